//! The fields that the variants of a product share.

use std::collections::{HashSet, VecDeque};

use serde_json::{Map, Value, json};
use stanchion_kernel::Timestamp;

use super::edit::{Cells, join_description};
use super::identity::{Role, Slug};
use super::index::{Entry, Index, handle, hash, sku};
use super::table::Row;
use super::values::{self, clip, join, list, one_line};
use super::{ImageLink, Warnings};
use crate::model::input::{
    MAX_ATTRIBUTE_NAME, MAX_ATTRIBUTE_TEXT, MAX_ATTRIBUTES, MAX_CATEGORY, MAX_COLLECTIONS,
    MAX_DESCRIPTION, MAX_DESCRIPTION_HTML, MAX_LIST, MAX_NAME, MAX_OPTIONS, MAX_SEO_DESCRIPTION,
};
use crate::tree::slugify;
use crate::{StatedStock, is_slug};

/// Largest number of images of a variant: the default of `media.max_per_product`.
pub(super) const MAX_IMAGES: usize = 50;
/// Largest length of a URL, in bytes.
const MAX_URL: usize = 2_000;
/// Largest number of characters that are read from the list of an attribute.
const MAX_LIST_TEXT: usize = 4_000;
/// Private attribute with the ID of a product in WooCommerce, which distinguishes products with the same name.
pub(crate) const SHOP_ID: &str = "woocommerce_id";
pub(super) const UNCATEGORIZED: &str = "Uncategorized";

/// A product whose variants are being read.
pub(super) struct Product {
    /// The row of the product, or the first variant of an orphan.
    pub head: Row,
    pub role: Role,
    pub slug: Slug,
    pub patch: Value,
    pub cells: Cells,
    pub gallery: Vec<ImageLink>,
    /// Variants that were not read yet.
    pub variants: VecDeque<Entry>,
    /// Number of variants that were read.
    pub count: usize,
    /// The stock of the parent, if variations share it.
    pub pool: Option<StatedStock>,
    /// Hashes of the option values and image URLs of the variants so far.
    pub seen: HashSet<u64>,
}

/// State of the second pass.
pub(super) struct Mapper {
    pub index: Index,
    pub warnings: Warnings,
    pub currency: String,
    pub now: Timestamp,
    /// Hashes of the slugs so far.
    pub slugs: HashSet<u64>,
    /// Whether the present product has an image whose URL is invalid.
    pub has_invalid_image: bool,
}

/// Tells what the rows of a product are. Its `first` row `is_head` if it has the fields of the product.
pub(super) fn role(first: &Row, is_head: bool, has_variants: bool) -> Role {
    match (first.is_shopify(), is_head, has_variants) {
        (true, true, _) => Role::Variant,
        (true, false, _) if first.get("name").is_none() => Role::Unknown,
        (true, false, false) | (false, true, false) => Role::Parent,
        (_, false, _) => Role::Orphan,
        (false, true, true) if first.text("type").is_empty() => Role::Unknown,
        (false, true, true) => Role::Variant,
    }
}

/// Returns the slug of the product `id` if another one has `slug`.
fn second_slug(slug: &str, id: &str) -> String {
    format!("{}-{:06x}", clip(slug, 180), hash(id) >> 40)
}

/// Lists the slugs that a handle of Shopify can have got from [`Mapper::slug`], the most specific one first.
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

pub(super) fn attribute_name(text: &str) -> String {
    let name = one_line(&text.to_lowercase().replace(':', " "));
    clip(&name, MAX_ATTRIBUTE_NAME).to_owned()
}

impl Mapper {
    /// Converts a cell to a single line of at most `max_length` characters.
    pub(super) fn line(&mut self, row: &Row, text: &str, max_length: usize) -> String {
        let line = one_line(&html_escape::decode_html_entities(text));
        self.shorten(row, &line, max_length)
    }

    fn shorten(&mut self, row: &Row, text: &str, max_length: usize) -> String {
        let short = clip(text, max_length);
        if short.len() < text.len() {
            // The text can be private.
            self.warnings.add(row, "shortened", row.text("name"));
        }
        short.to_owned()
    }

    /// Removes empty and repeated items, and all after the first `max_length`.
    pub(super) fn limit(&mut self, row: &Row, items: &mut Vec<String>, max_length: usize) {
        let mut seen = HashSet::new();
        items.retain(|item| !item.is_empty() && seen.insert(item.clone()));
        if items.len() > max_length {
            self.warnings.add(row, "too_many", row.text("name"));
            items.truncate(max_length);
        }
    }

    /// Sets the description, if the file has a column for it. `variation` is the own text of a variation.
    pub(super) fn description(
        &mut self,
        head: &Row,
        variation: Option<&str>,
        patch: &mut Value,
        cells: &mut Cells,
    ) {
        if !head.columns.has(&["summary", "description"]) {
            return;
        }
        let summary = head.get("summary").or(head.is_shopify().then_some(""));
        let columns = [summary, head.get("description"), variation];
        let parts = columns.map(Option::unwrap_or_default).map(|html| {
            if head.is_shopify() {
                return values::description(html, false);
            }
            let parts = html.split("\\\\n").map(|part| part.replace("\\n", "\n"));
            values::description(&join(parts, "\\n"), true)
        });
        let (text, has_parts) = join_description(parts.each_ref().map(|part| part.0.as_str()));
        // `Cells::describe` completes these parts. One that is only an image has no text.
        let formatted = parts
            .into_iter()
            .zip(has_parts)
            .map(|((text, html), is_used)| {
                let html = html.filter(|_| is_used || text.is_empty())?;
                let fits = html.chars().count() <= MAX_DESCRIPTION_HTML;
                if !fits {
                    self.warnings.add(head, "shortened", head.text("name"));
                }
                fits.then_some(html)
            });
        patch["description_html"] = formatted.collect();
        patch["description"] = self.shorten(head, &text, MAX_DESCRIPTION).into();
        cells.description = std::array::from_fn(|at| columns[at].map(|_| has_parts[at]));
    }

    pub(super) fn image(&mut self, row: &Row, url: &str, alt: &str) -> Option<ImageLink> {
        let scheme = if url.starts_with("//") { "https:" } else { "" };
        let url = format!("{scheme}{url}").replace(' ', "%20");
        let is_web = url.starts_with("https://") || url.starts_with("http://");
        if is_web && url.len() <= MAX_URL && !url.contains(char::is_control) {
            let alt = self.line(row, alt, MAX_ATTRIBUTE_TEXT);
            return Some(ImageLink { url, alt });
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
        let urls = urls.iter().take(MAX_IMAGES + 1);
        urls.filter_map(|url| self.image(row, url, row.text("alt")))
            .collect()
    }

    /// Makes a slug that no other product of the file has.
    pub(super) fn slug(&mut self, head: &Row) -> Slug {
        let handle = handle(head);
        let stem = &*stem(&handle);
        let mut id = match head.text("id") {
            "" if head.is_shopify() => handle.clone(),
            "" => format!("{handle}//{}", sku(head)),
            id => id.to_owned(),
        };
        let is_named = !head.is_shopify() && !handle.is_empty();
        let has_key = !head.text("id").is_empty() || !sku(head).is_empty();
        let source = if head.is_shopify() { "handle" } else { "type" };
        let mut slug = Slug {
            text: handle.clone(),
            is_stated: !handle.is_empty() && !head.text(source).is_empty(),
            plain: is_named.then(|| stem.to_owned()),
            second: (is_named && has_key).then(|| second_slug(stem, &id)),
        };
        if head.is_shopify() && is_slug(&handle) && self.slugs.insert(hash(&handle)) {
            return slug;
        }
        // `cap™` must not become `cap`, which another file can have.
        let has_lost_symbols = handle.to_lowercase().replace(' ', "-") != stem;
        slug.text = if head.is_shopify() && has_lost_symbols {
            second_slug(stem, &id)
        } else {
            stem.to_owned()
        };
        while self.index.groups.contains_key(&hash(&slug.text))
            || !self.slugs.insert(hash(&slug.text))
        {
            slug.text = second_slug(stem, &id);
            id = hash(format!("{id}/{}", head.place.0)).to_string();
        }
        if slug.text != handle && head.columns.has(&["name", "handle"]) {
            self.warnings.add(head, "changed_slug", &slug.text);
        }
        slug
    }

    /// Maps the row of a product.
    pub(super) fn shared(&mut self, head: &Row, patch: &mut Value, cells: &mut Cells) {
        *patch = json!({"attributes": {}, "private_attributes": {}});
        let name = self.line(head, head.text("name"), MAX_NAME);
        if !name.is_empty() {
            patch["name"] = name.into();
        }
        self.description(head, Some(""), patch, cells);
        for (field, max_length) in [
            ("seo_title", MAX_NAME),
            ("seo_description", MAX_SEO_DESCRIPTION),
        ] {
            if let Some(text) = head.get(field) {
                patch[field] =
                    json!(Some(self.line(head, text, max_length)).filter(|line| !line.is_empty()));
            }
        }
        if !head.text("id").is_empty() {
            let id = self.value(head, head.text("id"), false);
            patch["private_attributes"][SHOP_ID] = id;
        }
        self.categories(head, patch);
        cells.lacks_type = head.is_shopify() && head.get("categories").is_some();
        cells.lacks_type &= head.get("type").is_none();
        self.status(head, cells);
        for (field, is_list) in [("brand", !head.is_shopify()), ("tags", true)] {
            if let Some(text) = head.get(field) {
                let mut value = self.value(head, text, is_list);
                if field == "tags" && value.is_string() {
                    value = json!([value]);
                }
                patch["attributes"][field] = value;
            }
        }
        if let Some(is_gift_card) = head.flag("gift_card") {
            patch["attributes"]["gift_card"] = json!(is_gift_card.then_some(true));
            if is_gift_card {
                self.warnings.add(head, "gift_card", head.text("name"));
            }
        }
        for [name, values, visible] in head.options().filter(|_| !head.is_shopify()) {
            let value = self.value(head, values, true);
            self.put(head, patch, name, value, visible != "0");
            if visible.is_empty() && patch["attributes"].get(attribute_name(name)).is_some() {
                cells.unplaced.push(attribute_name(name));
            }
        }
        self.metafields(head, patch);
    }

    fn categories(&mut self, head: &Row, patch: &mut Value) {
        let mut paths = match (head.is_shopify(), head.get("type"), head.get("categories")) {
            (false, _, None) | (true, None, None) => return,
            (false, _, Some(paths)) => list(paths),
            (true, kind, path) => kind.into_iter().chain(path).map(str::to_owned).collect(),
        };
        for path in &mut paths {
            // A slash between spaces does not separate levels.
            let levels = path
                .split('>')
                .map(|level| one_line(&level.replace('/', " / ")));
            let levels = join(levels.filter(|level| !level.is_empty()), "/");
            *path = self.line(head, &levels, MAX_CATEGORY);
        }
        let is_stated = paths.iter().any(|path| !path.is_empty());
        paths.retain(|path| path != UNCATEGORIZED);
        self.limit(head, &mut paths, MAX_COLLECTIONS + 1);
        if paths.is_empty() {
            self.warnings.add(head, "no_category", head.text("name"));
            paths.push(UNCATEGORIZED.to_owned());
        }
        if head.is_shopify() {
            // Shopify does not export collections, so those that were added here must stay.
            patch["category"] = paths.remove(0).into();
            if head.columns.has(&["categories"]) {
                patch["attributes"]["product_category"] = json!(paths.first());
            }
        } else {
            // A product is often in both `Men` and `Men > Tops`.
            let prefix = format!("{}/", paths[0]);
            let main = paths
                .iter()
                .rposition(|path| path.starts_with(&prefix))
                .unwrap_or(0);
            patch["category"] = paths.remove(main).into();
            patch["collections"] = paths.into();
        }
        if !is_stated && let Value::Object(fields) = patch {
            fields.remove("category");
        }
    }

    /// Adds the columns that can hide a product. A variation is hidden by its own row and by that of its parent.
    pub(super) fn status(&mut self, row: &Row, cells: &mut Cells) {
        let status = row.text("status").to_lowercase();
        let is_unpublished = row.flag("published") == Some(false);
        let is_invisible = row.text("visibility") == "hidden";
        let is_unsellable = row.is("grouped") || row.is("external");
        for (column, hides) in [
            ("status", status != "active"),
            ("published", is_unpublished),
            ("visibility", is_invisible),
            ("type", is_unsellable),
        ] {
            // The type of Shopify is a category.
            if !(row.text(column).is_empty() || (column == "type" && row.is_shopify())) {
                *cells.hidden.entry(column).or_default() |= hides;
            }
        }
        cells.is_archived = status == "archived";
        let is_meant = status == "draft" || cells.is_archived || row.text("published") == "-1";
        let is_hidden = is_unpublished || is_invisible || !matches!(&*status, "" | "active");
        if is_unsellable {
            self.warnings.add(row, "not_sellable", row.text("name"));
        } else if is_hidden && !is_meant {
            self.warnings.add(row, "hidden", row.text("name"));
        }
    }

    pub(super) fn metafields(&mut self, row: &Row, patch: &mut Value) {
        for (column, name, is_public) in &row.columns.custom {
            let value = match row.cell(*column) {
                text if *is_public => self.value(row, &text.replace(';', ","), true),
                text => self.value(row, text, false),
            };
            self.put(row, patch, name, value, *is_public);
        }
    }

    /// Converts a cell to `null`, a string, or a list of several strings.
    fn value(&mut self, row: &Row, text: &str, is_list: bool) -> Value {
        let mut items = if is_list {
            list(&self.shorten(row, text, MAX_LIST_TEXT))
        } else {
            vec![text.to_owned()]
        };
        for item in &mut items {
            *item = self.line(row, item, MAX_ATTRIBUTE_TEXT);
        }
        self.limit(row, &mut items, MAX_LIST);
        if items.len() > 1 {
            items.into()
        } else {
            json!(items.first())
        }
    }

    /// Sets an attribute, and leaves room for the options and the original SKU. `null` does not replace a value of the same patch.
    fn put(&mut self, row: &Row, patch: &mut Value, name: &str, value: Value, is_public: bool) {
        let name = attribute_name(name);
        if name.is_empty() {
            return;
        }
        let mut fields = ["private_attributes", "attributes"];
        fields.rotate_left(is_public.into());
        let [field, other] = fields;
        let values = patch[field].as_object().into_iter().flat_map(Map::values);
        if value.is_null() {
            let _null_if_missing = &mut patch[field][&name];
        } else if values.filter(|value| !value.is_null()).count() < MAX_ATTRIBUTES - MAX_OPTIONS - 1
        {
            // The attribute may have had the other visibility in an earlier export.
            let _null_if_missing = &mut patch[other][&name];
            patch[field][&name] = value;
        } else {
            self.warnings.add(row, "too_many", &name);
        }
    }
}
