//! Reads the row of a product.

use std::collections::HashSet;
use std::sync::Arc;

use stanchion_catalog::limits::{
    MAX_ATTRIBUTE_NAME, MAX_ATTRIBUTE_TEXT, MAX_ATTRIBUTES, MAX_CATEGORY, MAX_DESCRIPTION,
    MAX_DESCRIPTION_HTML, MAX_LIST, MAX_NAME, MAX_PRODUCT_CATEGORIES, MAX_SEO_DESCRIPTION,
};
use stanchion_catalog::{AttributeValue, Market, Scalar, html, is_slug, slugify};
use stanchion_kernel::Timestamp;

use super::columns::Custom;
use super::draft::{AttributeCell, AttributeCells, Categories, Description, ProductCells, Vetoes};
use super::index::{Index, handle, hash, sku};
use super::prices::Cell;
use super::table::Row;
use super::values::{self, Markup, clip, join, list, one_line, paragraphs};
use super::{MAX_GALLERY, Warnings};
use crate::plan::ImageLink;

/// Largest length of a URL, in bytes.
const MAX_URL: usize = 2_000;
/// Largest number of characters that are read from the list of an attribute.
const MAX_LIST_TEXT: usize = 4_000;
/// What Shopify and WooCommerce export for a product without a category.
const UNCATEGORIZED: &str = "Uncategorized";

/// State of the second pass.
pub(super) struct Mapper {
    pub index: Index,
    pub warnings: Warnings,
    pub currency: String,
    /// The markets that columns are mapped to.
    pub markets: Arc<[Arc<Market>]>,
    pub now: Timestamp,
    /// Hashes of the slugs so far.
    pub used_slugs: HashSet<u64>,
    /// Whether the current product has an image whose URL is invalid.
    pub has_invalid_image: bool,
}

/// Returns the slug of the product `id` if another one has `slug`.
fn second_slug(slug: &str, id: &str) -> String {
    format!("{}-{:06x}", clip(slug, 180), hash(id) >> 40)
}

/// Lists the slugs that a handle of Shopify can have got from [`Mapper::slugs`], the most specific
/// one first.
pub(super) fn possible_slugs(handle: &str) -> Vec<String> {
    let stem = stem(handle);
    match handle {
        "" => Vec::new(),
        _ if is_slug(handle) => vec![handle.to_owned()],
        _ if handle.to_lowercase().replace(' ', "-") == stem => {
            vec![second_slug(&stem, handle), stem]
        }
        _ => vec![second_slug(&stem, handle)],
    }
}

fn stem(handle: &str) -> String {
    let stem = slugify(handle);
    Some(clip(&stem, 180))
        .filter(|slug| is_slug(slug))
        .unwrap_or("product")
        .to_owned()
}

/// Makes a valid name for an option, which keeps its spelling.
pub(super) fn option_name(text: &str) -> String {
    clip(&one_line(&text.replace(':', " ")), MAX_ATTRIBUTE_NAME).to_owned()
}

/// Makes a valid name for an attribute. It is lowercase, so that `Color` and `color` become one
/// facet.
pub(super) fn attribute_name(text: &str) -> String {
    option_name(&text.to_lowercase())
}

/// Reads the columns that can hide a product or a variation.
pub(super) fn vetoes(row: &Row) -> Vetoes {
    let vetoes = [
        ("status", !row.text("status").eq_ignore_ascii_case("active")),
        ("published", row.flag("published") == Some(false)),
        ("visibility", row.text("visibility") == "hidden"),
        ("type", row.is("grouped") || row.is("external")),
    ];
    // The type of Shopify is a category.
    let is_stated =
        |column| !(row.text(column).is_empty() || (column == "type" && row.is_shopify()));
    vetoes
        .into_iter()
        .filter(|veto| is_stated(veto.0))
        .collect()
}

impl Mapper {
    /// Converts a cell to a single line of at most `max_length` characters.
    pub(super) fn line(&mut self, row: &Row, text: &str, max_length: usize) -> String {
        let line = one_line(&html_escape::decode_html_entities(text));
        self.shorten(row, &line, max_length)
    }

    pub(super) fn shorten(&mut self, row: &Row, text: &str, max_length: usize) -> String {
        let short = clip(text, max_length);
        if short.len() < text.len() {
            // The text can be private.
            self.warnings.add(row, "shortened", row.text("name"));
        }
        short.to_owned()
    }

    /// Removes empty and repeated items, and all after the first `max_length`.
    fn limit(&mut self, row: &Row, items: &mut Vec<String>, max_length: usize) {
        let mut seen = HashSet::new();
        items.retain(|item| !item.is_empty() && seen.insert(item.clone()));
        if items.len() > max_length {
            self.warnings.add(row, "too_many", row.text("name"));
            items.truncate(max_length);
        }
    }

    /// Converts a description to its text and its markup.
    pub(super) fn description_part(&mut self, row: &Row, cell: &str) -> (String, Markup) {
        for kind in values::losses(cell) {
            self.warnings.add(row, kind, row.text("name"));
        }
        if row.is_shopify() {
            return values::description(cell, false);
        }
        let parts = cell.split("\\\\n").map(|part| part.replace("\\n", "\n"));
        values::description(&join(parts, "\\n"), true)
    }

    /// Reads the description, which in WooCommerce starts with the short one.
    fn description(&mut self, head: &Row) -> Option<Description> {
        head.get("description")?;
        let columns = ["summary", "description"];
        let mut parts =
            Vec::from(columns.map(|column| self.description_part(head, head.text(column))));
        if !parts[0].0.is_empty() && parts[0].0 == parts[1].0 {
            parts.remove(0);
        }
        // A part that is only an image has no text.
        parts.retain(|(text, markup)| match markup {
            Markup::Plain => !text.is_empty(),
            Markup::Sanitized(html) => !text.is_empty() || !html.is_empty(),
            Markup::TooLarge => true,
        });
        let texts = parts
            .iter()
            .map(|part| &part.0)
            .filter(|text| !text.is_empty());
        let text = self.shorten(head, &join(texts, "\n\n"), MAX_DESCRIPTION);
        let mut html = None;
        if parts.iter().any(|part| !matches!(part.1, Markup::Plain)) {
            let marked_up = parts.into_iter().map(|(text, markup)| match markup {
                Markup::Plain => {
                    // Escaping multiplies the length, and a longer text could not fit anyway.
                    let text = clip(&text, MAX_DESCRIPTION_HTML);
                    Some(paragraphs(&html_escape::encode_text(text)))
                }
                Markup::Sanitized(html) => Some(html),
                Markup::TooLarge => None,
            });
            html = marked_up
                .collect::<Option<Vec<_>>>()
                .and_then(|parts| html::sanitize(&parts.join("\n\n")))
                .filter(|html| html.chars().count() <= MAX_DESCRIPTION_HTML);
            if html.is_none() {
                self.warnings.add(head, "shortened", head.text("name"));
            }
        }
        Some(Description { text, html })
    }

    pub(super) fn image(&mut self, row: &Row, url: &str, alt: &str) -> Option<ImageLink> {
        let scheme = if url.starts_with("//") { "https:" } else { "" };
        let url = format!("{scheme}{url}").replace(' ', "%20");
        let is_web = url.starts_with("https://") || url.starts_with("http://");
        if is_web && url.len() <= MAX_URL && !url.contains(char::is_control) {
            let alt = self.line(row, alt, MAX_ATTRIBUTE_TEXT);
            return Some(ImageLink {
                url,
                alt,
                skus: Vec::new(),
            });
        }
        if !url.is_empty() {
            self.warnings.add(row, "invalid_image", &url);
            self.has_invalid_image = true;
        }
        None
    }

    /// Reads the column of images, which is a list in WooCommerce.
    pub(super) fn images(&mut self, row: &Row) -> Vec<ImageLink> {
        let cell = row.text("images");
        let is_one = row.is_shopify() && cell.matches("://").count() < 2;
        let urls = if is_one {
            vec![cell.to_owned()]
        } else {
            list(cell)
        };
        let mut seen = HashSet::new();
        let urls = urls
            .iter()
            .filter(|url| seen.insert(*url))
            .take(MAX_GALLERY + 1);
        urls.filter_map(|url| self.image(row, url, row.text("alt")))
            .collect()
    }

    /// Lists the slugs that a product can have. No other product of the file starts with the same
    /// one.
    pub(super) fn slugs(&mut self, head: &Row) -> Vec<String> {
        let handle = handle(head);
        if head.is_shopify() && is_slug(&handle) && self.used_slugs.insert(hash(&handle)) {
            return vec![handle];
        }
        let stem = stem(&handle);
        let mut id = match head.text("id") {
            "" if head.is_shopify() => handle.clone(),
            "" => format!("{handle}//{}", sku(head)),
            id => id.to_owned(),
        };
        let second = second_slug(&stem, &id);
        // `cap™` must not become `cap`, which another file can have.
        let has_lost_symbols = head.is_shopify() && handle.to_lowercase().replace(' ', "-") != stem;
        let mut slug = if has_lost_symbols {
            second.clone()
        } else {
            stem.clone()
        };
        while self.index.first_rows.contains_key(&hash(&slug))
            || !self.used_slugs.insert(hash(&slug))
        {
            slug = second_slug(&stem, &id);
            id = hash(format!("{id}/{}", head.place.0)).to_string();
        }
        if slug != handle {
            self.warnings.add(head, "changed_slug", &slug);
        }
        let mut slugs = vec![slug.clone()];
        if !head.is_shopify() {
            slugs.extend([second, stem].into_iter().filter(|other| *other != slug));
        }
        slugs
    }

    /// Reads the product's own fields.
    pub(super) fn product(&mut self, head: &Row) -> ProductCells {
        self.warn_if_hidden(head);
        ProductCells {
            description: self.description(head),
            seo_title: self.seo_text(head, "seo_title", MAX_NAME),
            seo_description: self.seo_text(head, "seo_description", MAX_SEO_DESCRIPTION),
            categories: self.categories(head),
            hidden: vetoes(head),
            is_archived: head.text("status").eq_ignore_ascii_case("archived"),
            included: self.included(head),
            attributes: self.attributes(head),
        }
    }

    fn seo_text(&mut self, row: &Row, field: &'static str, max_length: usize) -> Cell<String> {
        // A shop that has changed its SEO plugin has the columns of both.
        let columns = row.columns.fields.range((field, 0)..=(field, u32::MAX));
        let texts = columns.map(|(_, at)| row.cell(*at));
        let best = texts.min_by_key(|text| (text.is_empty(), values::has_placeholder(text)));
        match best.map(|text| self.line(row, text, max_length)) {
            None => Cell::Unknown,
            Some(line) if line.is_empty() => Cell::Empty,
            Some(line) if !row.is_shopify() && values::has_placeholder(&line) => {
                self.warnings.add(row, "seo_template", &line);
                Cell::Unknown
            }
            Some(line) => Cell::Filled(line),
        }
    }

    /// Converts a path such as `Men > Tops` to the key of a category.
    fn category(&mut self, head: &Row, path: &str) -> String {
        // A slash between spaces does not separate levels.
        let levels = path
            .split('>')
            .map(|level| one_line(&level.replace('/', " / ")));
        let key = self.line(
            head,
            &join(levels.filter(|level| !level.is_empty()), "/"),
            MAX_CATEGORY,
        );
        // These cannot be a segment of a URL.
        if matches!(&*key, "." | "..") {
            String::new()
        } else {
            key
        }
    }

    fn categories(&mut self, head: &Row) -> Categories {
        if head.is_shopify() {
            let [kind, standard] = ["type", "categories"].map(|field| {
                match head.get(field).map(|path| self.category(head, path)) {
                    None => Cell::Unknown,
                    Some(key) if key.is_empty() || key == UNCATEGORIZED => Cell::Empty,
                    Some(key) => Cell::Filled(key),
                }
            });
            let has_key = matches!(kind, Cell::Filled(_)) || matches!(standard, Cell::Filled(_));
            if !has_key && head.columns.has(&["type", "categories"]) {
                self.warnings.add(head, "no_category", head.text("name"));
            }
            return Categories::Main { kind, standard };
        }
        let Some(paths) = head.get("categories").map(list) else {
            return Categories::Unknown;
        };
        let mut keys: Vec<_> = paths.iter().map(|path| self.category(head, path)).collect();
        let is_stated = keys.iter().any(|key| !key.is_empty());
        keys.retain(|key| key != UNCATEGORIZED);
        self.limit(head, &mut keys, MAX_PRODUCT_CATEGORIES);
        if let Some(first) = keys.first() {
            // A product is often in both `Men` and `Men > Tops`.
            let prefix = format!("{first}/");
            let main = keys.iter().rposition(|key| key.starts_with(&prefix));
            keys[..=main.unwrap_or(0)].rotate_right(1);
        } else {
            self.warnings.add(head, "no_category", head.text("name"));
        }
        if is_stated {
            Categories::All(keys)
        } else {
            Categories::Unknown
        }
    }

    /// Warns if the import hides something that the old shop does not call a draft.
    pub(super) fn warn_if_hidden(&mut self, row: &Row) {
        let vetoes = vetoes(row);
        let status = row.text("status").to_lowercase();
        let is_meant = matches!(&*status, "draft" | "archived") || row.text("published") == "-1";
        if vetoes.get("type") == Some(&true) {
            self.warnings.add(row, "not_sellable", row.text("name"));
        } else if vetoes.values().any(|hides| *hides) && !is_meant {
            self.warnings.add(row, "hidden", row.text("name"));
        }
    }

    fn attributes(&mut self, head: &Row) -> AttributeCells {
        let mut cells = AttributeCells::new();
        if let Some(text) = head.get("brand") {
            let value = self.value(head, text, !head.is_shopify());
            self.put(head, &mut cells, "brand", value, Some(true));
        }
        if let Some(text) = head.get("tags") {
            let tags = self.value(head, text, true);
            let tags = tags.map(|tags| AttributeValue::Many(tags.scalars().to_vec()));
            self.put(head, &mut cells, "tags", tags, Some(true));
        }
        if let Some(is_gift_card) = head.flag("gift_card") {
            let value = is_gift_card.then_some(AttributeValue::One(Scalar::Bool(true)));
            self.put(head, &mut cells, "gift_card", value, Some(true));
            if is_gift_card {
                self.warnings.add(head, "gift_card", head.text("name"));
            }
        }
        for [name, values, visible] in head.options().filter(|_| !head.is_shopify()) {
            let value = self.value(head, values, true);
            let is_public = (!visible.is_empty()).then_some(visible != "0");
            self.put(head, &mut cells, name, value, is_public);
        }
        self.metafields(head, &mut cells);
        cells
    }

    pub(super) fn metafields(&mut self, row: &Row, cells: &mut AttributeCells) {
        for (column, name, kind) in &row.columns.custom {
            let value = match row.cell(*column) {
                text if *kind == Custom::Taxonomy => self.value(row, &text.replace(';', ","), true),
                text => self.value(row, text, false),
            };
            self.put(row, cells, name, value, Some(*kind != Custom::Private));
        }
    }

    /// Converts a cell to nothing, a string, or a list of several strings.
    fn value(&mut self, row: &Row, text: &str, is_list: bool) -> Option<AttributeValue> {
        let mut items = if is_list {
            list(&self.shorten(row, text, MAX_LIST_TEXT))
        } else {
            vec![text.to_owned()]
        };
        for item in &mut items {
            *item = self.line(row, item, MAX_ATTRIBUTE_TEXT);
        }
        self.limit(row, &mut items, MAX_LIST);
        let mut scalars: Vec<_> = items.into_iter().map(Scalar::Text).collect();
        if scalars.len() > 1 {
            Some(AttributeValue::Many(scalars))
        } else {
            scalars.pop().map(AttributeValue::One)
        }
    }

    /// Adds an attribute, and leaves room for `product_category`. An empty cell does not replace a
    /// value of the same row.
    fn put(
        &mut self,
        row: &Row,
        cells: &mut AttributeCells,
        name: &str,
        value: Option<AttributeValue>,
        is_public: Option<bool>,
    ) {
        let name = attribute_name(name);
        if name.is_empty() {
            return;
        }
        let new = AttributeCell { value, is_public };
        let is_private = |cell: &AttributeCell| cell.is_public == Some(false);
        let is_rival =
            |cell: &&AttributeCell| cell.value.is_some() && is_private(cell) == is_private(&new);
        if new.value.is_none() {
            cells.entry(name).or_insert(new);
        } else if cells.values().filter(is_rival).count() < MAX_ATTRIBUTES - 1 {
            cells.insert(name, new);
        } else {
            self.warnings.add(row, "too_many", &name);
        }
    }
}
