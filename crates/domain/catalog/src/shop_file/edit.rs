//! Turns a row into the edit of a stored or a new product.
//!
//! A later file often has only some columns, and must leave everything else as it is. That is simple where a column is one field, but some of
//! our fields come from several. In Shopify, a product is active only if both `Status` and `Published` say so. A file with just
//! `Status = active` must not publish a product that the first file hid with `Published = false`.
//!
//! The values of missing columns are therefore taken from the stored product. Where its fields do not show them, a private attribute does:
//! here, `hidden_by` remembers which column has made the product a draft.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};

use super::Variant;
use super::identity::Role;
use super::prices::{Prices, Pricing};
use super::product::UNCATEGORIZED;
use super::values::{clip, join, paragraphs};
use crate::model::input::MAX_DESCRIPTION_HTML;
use crate::model::{MAX_DESCRIPTION, html};
use crate::{Product, Status};

/// Attribute with the SKU cell of a variant that has a derived SKU.
pub(crate) const ORIGINAL_SKU: &str = "original_sku";
/// Private attribute with the columns that keep a product from being active.
const HIDDEN_BY: &str = "hidden_by";
/// Private attribute that marks a variation whose component is the stock of its parent.
pub(crate) const SHARES_STOCK: &str = "shares_stock";
/// Private attribute that names the paragraphs of the description.
const DESCRIPTION_PARTS: &str = "description_parts";
const PARTS: [&str; 3] = ["short", "long", "variation"];

/// Columns that can each turn a field off, and whether they do. A missing column or an empty cell has no entry.
pub(super) type Vetoes = BTreeMap<&'static str, bool>;

/// The cells of a row that give a field only together with other columns.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Cells {
    pub(super) prices: Prices,
    pub(super) hidden: Vetoes,
    pub(super) is_archived: bool,
    /// The columns that hide the stored variants of the product. They answer for missing columns of a new variant.
    pub(super) hiding_others: Vec<&'static str>,
    pub(super) stock: StockCells,
    /// Whether each of the [`PARTS`] is in the description of the patch; `None` if its column is missing.
    pub(super) description: [Option<bool>; 3],
    /// Whether the category of the patch is Shopify's product category, in a file without the type.
    pub(super) lacks_type: bool,
    /// Attributes of the patch whose visibility the file does not give.
    pub(super) unplaced: Vec<String>,
}

#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct StockCells {
    pub is_tracked: Option<bool>,
    /// Whether a new product is untracked, although the row does not say so clearly enough to change a stored one.
    pub starts_untracked: bool,
    /// Whether the variant has the stock of its parent.
    pub is_shared: bool,
    /// Whether the row shows that a variation does not have the stock of its parent. If both are false, the file does not say.
    pub is_own: bool,
}

impl StockCells {
    /// Sets or removes [`SHARES_STOCK`], if the row says whose stock the variant has.
    pub(super) fn mark(&self, patch: &mut Value) {
        if self.is_shared || self.is_own {
            patch["private_attributes"][SHARES_STOCK] = json!(self.is_shared.then_some(true));
        }
    }
}

/// The result of comparing a row with the stored products.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "they are independent flags")]
pub(crate) struct Match {
    /// Whether no product had the SKU.
    pub is_new: bool,
    /// Whether the row replaces the options of a stored variant.
    pub sets_options: bool,
    /// Whether the row replaces the position of a stored variant.
    pub sets_position: bool,
    /// Whether the file lacks the fields that the variant has from its product.
    pub is_detached: bool,
}

impl Variant {
    /// Returns the JSON Merge Patch that applies the row to a stored product, or that creates one from `{}`.
    pub fn edit(&self, current: Option<&Product>) -> Value {
        let mut patch = self.patch.clone();
        let mut cells = self.cells.clone();
        let private = json!(current.and_then(|product| product.private_attributes.reveal()));
        if let Some(current) = current {
            if self.matched.is_detached {
                self.detach(&mut patch, &mut cells);
            }
            cells.keep_category(current, &mut patch);
            cells.keep_visibility(&private, &mut patch);
        }
        let is_priced = self.price(current, &mut patch);
        self.status(current, is_priced, &private, &mut cells, &mut patch);
        let starts_untracked = current.is_none() && cells.stock.starts_untracked;
        if let Some(is_tracked) = cells.stock.is_tracked.or(starts_untracked.then_some(false)) {
            patch["track_stock"] = is_tracked.into();
        }
        cells.describe(current, &private, &mut patch);
        self.place(current, &mut patch);
        if current.is_some() {
            return patch;
        }
        let mut new = self.defaults.clone();
        json_patch::merge(&mut new, &patch);
        new
    }

    /// Lets a new variant take the fields of its product that the file lacks from the `stored` variants. Otherwise a price list with
    /// a further size would publish a draft, and outside of its category.
    pub(crate) fn join(&mut self, stored: &[Product]) {
        let Some(other) = stored.iter().find(|variant| variant.unreadable.is_empty()) else {
            return;
        };
        self.defaults["category"] = json!(other.category);
        self.defaults["collections"] = json!(other.collections);
        self.defaults["description"] = json!(other.description);
        self.defaults["description_html"] = json!(other.description_html);
        self.defaults["seo_title"] = json!(other.seo_title);
        self.defaults["seo_description"] = json!(other.seo_description);
        let attributes = json!(other.attributes);
        for name in ["brand", "tags"] {
            if let Some(value) = attributes.get(name) {
                self.defaults["attributes"][name] = value.clone();
            }
        }
        if stored
            .iter()
            .all(|variant| variant.status != Status::Active)
        {
            let private = json!(other.private_attributes.reveal());
            let causes: Vec<_> = strings(&private[HIDDEN_BY]).collect();
            let main = self.main_status_column();
            let hides =
                |column: &&str| causes.contains(column) || (causes.is_empty() && *column == main);
            let columns = ["status", "published", "visibility", "type"].into_iter();
            self.cells.hiding_others = columns.filter(hides).collect();
        }
    }

    fn main_status_column(&self) -> &'static str {
        if self.identity.is_shopify() {
            "status"
        } else {
            "published"
        }
    }

    /// Whether the row shows that this variation does not share the stock of its parent.
    pub(crate) fn has_own_stock(&self) -> bool {
        self.cells.stock.is_own
    }

    /// Returns the fields of a new draft that holds the [shared stock](Variant::pool) of this variant, except for its SKU.
    pub(crate) fn pool_product(&self) -> Value {
        let name = self.patch["name"]
            .as_str()
            .unwrap_or(&self.identity.slug.text);
        json!({
            "name": format!("{} (shared stock)", clip(name, 180)),
            "category": self.patch.get("category").unwrap_or(&self.defaults["category"]),
            "regular_price": 0,
            "currency": self.cells.prices.currency,
        })
    }

    /// Whether the file has a price column, and the row has no price.
    pub(crate) fn lacks_price(&self) -> bool {
        let prices = &self.cells.prices;
        prices.has_column && prices.sale.price.or(None).or(prices.price).is_none()
    }

    /// Returns the kind of a warning if shoppers will not pay what the row says.
    pub(crate) fn price_warning(&self, stored: Option<Pricing>) -> Option<&'static str> {
        self.cells.prices.apply(stored.unwrap_or_default()).warning
    }

    /// Removes all that a variant has from its product. An empty cell of a variation means "as the parent".
    fn detach(&self, patch: &mut Value, cells: &mut Cells) {
        let all = patch.take();
        let is_shopify = self.identity.is_shopify();
        let is_own = |value: &&Value| is_shopify || !value.is_null();
        *patch = json!({});
        if let Some(barcode) = all.get("barcode") {
            patch["barcode"] = barcode.clone();
        }
        if let Some(weight) = all.get("weight_grams").filter(is_own) {
            patch["weight_grams"] = weight.clone();
        }
        if let Some(cost) = all.get("cost").filter(is_own) {
            patch["cost"] = cost.clone();
        }
        cells.hidden.retain(|_, is_hidden| *is_hidden);
        cells.lacks_type = false;
        cells.unplaced = Vec::new();
        if !is_shopify {
            cells.stock.is_tracked.take_if(|is_tracked| !*is_tracked);
        }
    }

    /// Sets the regular price and the sale. Returns whether the product has a price.
    fn price(&self, current: Option<&Product>, patch: &mut Value) -> bool {
        let prices = &self.cells.prices;
        let stored = current.map(Pricing::of).unwrap_or_default();
        let new = prices.apply(stored);
        let needs_price = current.is_none() && (new.is_priced || prices.has_column);
        patch["currency"] = prices.currency.clone().into();
        if needs_price || (current.is_some() && new.pricing.regular != stored.regular) {
            patch["regular_price"] = new.pricing.regular.into();
        }
        if new.pricing.sale != stored.sale {
            patch["sale"] = json!(new.pricing.sale);
        }
        new.is_priced
    }

    fn status(
        &self,
        current: Option<&Product>,
        is_priced: bool,
        private: &Value,
        cells: &mut Cells,
        patch: &mut Value,
    ) {
        let old = current.map_or(Status::Active, |product| product.status);
        let main = self.main_status_column();
        for column in cells.hiding_others.iter().filter(|_| current.is_none()) {
            cells.hidden.entry(*column).or_insert(true);
        }
        if current.is_some() && cells.hidden.is_empty() {
            return;
        }
        let is_archived = match cells.hidden.get("status") {
            Some(_) => cells.is_archived,
            None => old == Status::Archived,
        };
        if old == Status::Archived || (current.is_none() && self.identity.role == Role::Orphan) {
            let is_off = cells.hidden.entry(main).or_insert(true);
            *is_off |= current.is_none();
        }
        if is_priced || current.is_none() {
            cells.hidden.insert("price", !is_priced);
        }
        let recorded = (old != Status::Active).then_some(&private[HIDDEN_BY]);
        let record = &mut patch["private_attributes"][HIDDEN_BY];
        let status = if !is_off(&cells.hidden, main, recorded, record) {
            Status::Active
        } else if is_archived {
            Status::Archived
        } else {
            Status::Draft
        };
        patch["status"] = status.as_str().into();
    }

    /// Sets the SKU, the slug, the position and the options.
    fn place(&self, current: Option<&Product>, patch: &mut Value) {
        let identity = &self.identity;
        let is_new = current.is_none();
        patch["sku"] = self.sku.clone().into();
        if current.is_none_or(|product| product.sku != self.sku) {
            let original =
                Some(&identity.own_sku).filter(|sku| !sku.is_empty() && **sku != self.sku);
            patch["attributes"][ORIGINAL_SKU] = json!(original);
        }
        if is_new || (identity.slug.is_stated && !self.matched.is_detached) {
            patch["slug"] = identity.slug.text.clone().into();
        }
        if is_new || self.matched.sets_position {
            patch["position"] = identity.position.into();
        }
        let old = current.iter().flat_map(|product| &product.options);
        if !is_new && !self.matched.sets_options {
            // The row of a parent lists the values of all its variations.
            if let Some(Value::Object(attributes)) = patch.get_mut("attributes") {
                attributes.retain(|name, _| old.clone().all(|option| option != name));
            }
            return;
        }
        for name in old {
            let _null_if_missing = &mut patch["attributes"][name];
        }
        for slot in identity.filled() {
            patch["attributes"][&slot.name] = slot.value.clone().into();
        }
        let options = identity.filled().filter(|_| !identity.is_duplicate);
        patch["options"] = options.map(|slot| slot.name.clone()).collect();
    }
}

impl Cells {
    /// Completes the description with the stored parts whose columns are missing.
    fn describe(&self, current: Option<&Product>, private: &Value, patch: &mut Value) {
        let Some(new) = patch["description"].as_str() else {
            return;
        };
        let old = current.map_or("", |product| &product.description);
        let names: Vec<_> = strings(&private[DESCRIPTION_PARTS]).collect();
        let stored_parts = |whole| {
            if names.len() == str::split(whole, "\n\n").count() {
                split(whole, PARTS.map(|name| names.contains(&name)))
            } else {
                ["", whole, ""]
            }
        };
        let mut parts = stored_parts(old);
        let mut formatted = stored_parts(
            current
                .and_then(|product| product.description_html.as_deref())
                .unwrap_or_default(),
        );
        let new = split(new, self.description.map(|has_part| has_part == Some(true)));
        for at in (0..PARTS.len()).filter(|at| self.description[*at].is_some()) {
            parts[at] = new[at];
            formatted[at] = patch["description_html"][at].as_str().unwrap_or_default();
        }
        let (text, has_parts) = join_description(parts);
        let html = join_html(parts, has_parts, formatted);
        let text = clip(&text, MAX_DESCRIPTION).to_owned();
        let names = PARTS.iter().zip(split(&text, has_parts));
        let names: Vec<_> = names
            .filter(|entry| !entry.1.is_empty())
            .map(|entry| *entry.0)
            .collect();
        let is_usual = matches!(names[..], [] | ["long"]);
        patch["private_attributes"][DESCRIPTION_PARTS] = json!((!is_usual).then_some(names));
        patch["description"] = text.into();
        patch["description_html"] = html.into();
    }

    /// Keeps a category that came from Shopify's type, which outranks the product category.
    fn keep_category(&self, current: &Product, patch: &mut Value) {
        let old = &current.category;
        if !self.lacks_type || old == UNCATEGORIZED || patch["category"] == **old {
            return;
        }
        let is_path = old.replace(" / ", "").contains('/');
        if !is_path || !json!(current.attributes)["product_category"].is_null() {
            let path = patch
                .as_object_mut()
                .and_then(|fields| fields.remove("category"));
            patch["attributes"]["product_category"] =
                json!(path.filter(|path| path != UNCATEGORIZED));
        }
    }

    /// Keeps private attributes private, unless the file says that they are visible.
    fn keep_visibility(&self, private: &Value, patch: &mut Value) {
        for name in self
            .unplaced
            .iter()
            .filter(|name| private.get(name).is_some())
        {
            if let Some(value) = patch["attributes"]
                .as_object_mut()
                .and_then(|attributes| attributes.remove(name))
            {
                patch["private_attributes"][name] = value;
            }
        }
    }
}

/// Tells whether any column turns a field off, and writes these columns to `record`, unless it is only the `main` one.
///
/// `recorded` is the earlier record of a field that is off now. It answers for the columns that the file lacks.
fn is_off(vetoes: &Vetoes, main: &str, recorded: Option<&Value>, record: &mut Value) -> bool {
    let mut causes: BTreeSet<_> = recorded.into_iter().flat_map(strings).collect();
    if recorded.is_some() && causes.is_empty() {
        causes.insert(main);
    }
    causes.retain(|column| !vetoes.contains_key(*column));
    causes.extend(vetoes.iter().filter(|veto| *veto.1).map(|veto| *veto.0));
    let is_usual = causes.iter().all(|column| *column == main);
    *record = json!((!is_usual).then_some(&causes));
    !causes.is_empty()
}

fn strings(list: &Value) -> impl Iterator<Item = &str> {
    let items = list.as_array().into_iter().flatten();
    items.filter_map(Value::as_str)
}

/// Joins the [`PARTS`] of a description without the repeated ones, and tells which it contains. No part of a file has an empty line.
pub(super) fn join_description(mut parts: [&str; 3]) -> (String, [bool; 3]) {
    if parts[..2].contains(&parts[2]) {
        parts[2] = "";
    }
    if parts[0] == parts[1] {
        parts[0] = "";
    }
    let texts: Vec<_> = parts.into_iter().filter(|part| !part.is_empty()).collect();
    (texts.join("\n\n"), parts.map(|part| !part.is_empty()))
}

/// Joins the formatted [`PARTS`] like [`join_description`], and marks up those that are only text. Returns `None` if no part is
/// formatted, or if the result is too large.
fn join_html(texts: [&str; 3], has_parts: [bool; 3], formatted: [&str; 3]) -> Option<String> {
    let used = (0..PARTS.len())
        .filter(|at| has_parts[*at] || (texts[*at].is_empty() && !formatted[*at].is_empty()));
    used.clone().find(|at| !formatted[*at].is_empty())?;
    let parts = used.map(|at| match formatted[at] {
        "" => paragraphs(&html_escape::encode_text(texts[at])),
        html => html.to_owned(),
    });
    html::sanitize(&join(parts, "\n\n")).filter(|html| html.chars().count() <= MAX_DESCRIPTION_HTML)
}

/// Reverses [`join_description`].
fn split(text: &str, has_parts: [bool; 3]) -> [&str; 3] {
    let mut texts = text.split("\n\n");
    has_parts.map(|has| has.then(|| texts.next()).flatten().unwrap_or_default())
}
