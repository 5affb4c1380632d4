//! Applies the cells of a file to the fields of a product and its variants.
//!
//! A later file often has only some columns, and must leave everything else as it is. That is
//! simple where a column is one field, but some of our fields come from several. In Shopify, a
//! product is active only if both `Status` and `Published` say so. A file with just
//! `Status = active` must not publish a product that the first file hid with `Published = false`.
//! The fields alone cannot tell that, so a note in the product's [`Origin`] remembers which column
//! has made it a draft.

use std::collections::BTreeSet;

use stanchion_catalog::{
    AttributeValue, Attributes, Origin, Private, ProductFields, Scalar, Status, VariantFields,
};

use super::draft::{AttributeCell, Categories, ProductCells, VariantRow, Vetoes};
use super::prices::{Cell, Pricing};
use crate::withdrawn;

/// Note with the columns that keep a product from being active, or a variant from being enabled.
pub(super) const HIDDEN_BY: &str = "hidden_by";

impl ProductCells {
    /// Applies everything but the attributes, which depend on the options.
    pub(super) fn apply(&self, is_shopify: bool, fields: &mut ProductFields) {
        if let Some(description) = &self.description {
            fields.description.clone_from(&description.text);
            fields.description_html.clone_from(&description.html);
        }
        fields.seo_title = self.seo_title.clone().or(fields.seo_title.take());
        fields.seo_description = self
            .seo_description
            .clone()
            .or(fields.seo_description.take());
        self.categories.apply(fields);
        if !self.hidden.is_empty() {
            self.apply_status(if is_shopify { "status" } else { "published" }, fields);
        }
    }

    fn apply_status(&self, main_column: &'static str, fields: &mut ProductFields) {
        let mut vetoes = self.hidden.clone();
        let was_archived = fields.status == Status::Archived;
        let is_archived = if vetoes.contains_key("status") {
            self.is_archived
        } else {
            was_archived
        };
        if was_archived {
            vetoes.entry(main_column).or_insert(true);
        }
        let was_hidden = fields.status != Status::Active;
        fields.status = if !is_hidden(was_hidden, &vetoes, main_column, &mut fields.origin) {
            Status::Active
        } else if is_archived {
            Status::Archived
        } else {
            Status::Draft
        };
    }
}

impl Categories {
    fn apply(&self, fields: &mut ProductFields) {
        let categories = &mut fields.categories;
        match self {
            Self::Unknown => {}
            Self::All(all) => categories.clone_from(all),
            Self::Main { kind, standard } => {
                let path = standard.clone().or(None);
                // The type outranks the standard category, also one that an earlier file had and
                // this one lacks.
                let is_outranked = *kind == Cell::Unknown && !categories.is_empty();
                // Shopify does not export its collections, so the further categories stay. The main
                // one is replaced but never removed, because the next would take its place, and
                // each further import would remove another one.
                if let Some(main) = kind
                    .clone()
                    .or(None)
                    .or(path.clone().filter(|_| !is_outranked))
                {
                    let further = categories
                        .iter()
                        .skip(1)
                        .filter(|key| **key != main)
                        .cloned();
                    *categories = std::iter::once(main.clone()).chain(further).collect();
                }
                if *standard != Cell::Unknown {
                    let path = path.filter(|path| categories.first() != Some(path));
                    let value = path.map(|path| AttributeValue::One(Scalar::Text(path)));
                    fields.attributes.set("product_category", value);
                }
            }
        }
    }
}

impl AttributeCell {
    pub(super) fn apply(&self, name: &str, public: &mut Attributes, private: &mut Attributes) {
        // A private attribute stays private, unless the file says that it is visible.
        let is_public = self.is_public.unwrap_or(private.get(name).is_none());
        let (own, other) = if is_public {
            (public, private)
        } else {
            (private, public)
        };
        own.set(name, self.value.clone());
        if self.value.is_some() {
            other.set(name, None);
        }
    }
}

/// The way in which a row relates to its variant.
#[derive(Clone, Copy)]
pub(super) struct Reading {
    pub is_new: bool,
    /// Whether it is a variation whose parent is not in the file. An empty cell then means "as the
    /// parent", which is unknown.
    pub lacks_parent: bool,
}

impl VariantRow {
    /// Applies the cells that need no other variant. Returns the kind of a warning if shoppers will
    /// not pay what the row says.
    pub(super) fn apply(
        &self,
        reading: Reading,
        fields: &mut VariantFields,
    ) -> Option<&'static str> {
        let repriced = self.prices.apply(Pricing::of(fields));
        fields.regular_price = repriced.pricing.regular;
        fields.sale = repriced.pricing.sale;
        let inherited = |cell: Cell<i64>, stored: Option<i64>| {
            cell.or(stored).or(stored.filter(|_| reading.lacks_parent))
        };
        fields.cost = Private(inherited(self.cost, *fields.cost));
        fields.weight_grams = inherited(self.weight_grams, fields.weight_grams);
        fields.barcode = self.barcode.clone().or(fields.barcode.take());
        fields.track_stock = match self.stock.is_tracked {
            None if reading.is_new => !self.stock.starts_untracked,
            Some(is_tracked) if is_tracked || reading.is_new || !reading.lacks_parent => is_tracked,
            _ => fields.track_stock,
        };
        // Nearly every variant has both flags, so only the exceptions are stored.
        for (name, flag) in [
            ("taxable", self.is_taxable),
            ("requires_shipping", self.requires_shipping),
        ] {
            if let Some(flag) = flag {
                let value = AttributeValue::One(Scalar::Bool(false));
                fields.attributes.set(name, (!flag).then_some(value));
            }
        }
        let mut vetoes = Vetoes::new();
        if let Some(variation) = &self.variation {
            vetoes.clone_from(&variation.hidden);
            if let Some(description) = &variation.description {
                fields.description.clone_from(description);
            }
            for (name, cell) in &variation.attributes {
                cell.apply(name, &mut fields.attributes, &mut fields.private_attributes);
            }
        }
        if repriced.is_priced || reading.is_new {
            vetoes.insert("price", !repriced.is_priced);
        }
        fields.enabled = !is_hidden(!fields.enabled, &vetoes, "published", &mut fields.origin);
        repriced.warning
    }
}

/// Notes that a product or a variant is off sale until a file has it again. [`withdrawn::renew`]
/// fills in the version.
pub(crate) fn mark_withdrawn(origin: &mut Origin) {
    origin.remove(HIDDEN_BY);
    origin.insert(withdrawn::NOTE.to_owned(), "new".to_owned());
}

/// Tells whether any column hides a product or a variant. The note answers for the columns that the
/// file lacks, and is updated.
///
/// Without a note, the cause is the `main_column`. So what the merchant has hidden here stays
/// hidden unless the file has that column.
fn is_hidden(was_hidden: bool, vetoes: &Vetoes, main_column: &str, origin: &mut Origin) -> bool {
    let noted = origin.remove(HIDDEN_BY);
    let earlier = noted.as_deref().unwrap_or(main_column).split(' ');
    let mut causes: BTreeSet<&str> = earlier
        .filter(|column| was_hidden && !vetoes.contains_key(*column))
        .collect();
    for (column, hides) in vetoes {
        if *hides {
            causes.insert(column);
        }
    }
    if causes.iter().any(|column| *column != main_column) {
        let columns: Vec<_> = causes.iter().copied().collect();
        origin.insert(HIDDEN_BY.to_owned(), columns.join(" "));
    }
    !causes.is_empty()
}

pub(super) fn set_note(origin: &mut Origin, note: &str, value: Option<String>) {
    match value {
        Some(value) => origin.insert(note.to_owned(), value),
        None => origin.remove(note),
    };
}
