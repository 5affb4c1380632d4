//! Decides which stored product and which of its variants the rows of a shop file describe.
//!
//! A merchant imports an export, edits the old shop, and imports the next one. SKUs alone cannot
//! tell what is what: they are often missing, and duplicating a product in Shopify copies them. If
//! a row for "Linen shirt, M" carries the SKU of the stored "Cotton shirt, M", trusting the SKU
//! would overwrite the cotton shirt and hand its stock to another product.
//!
//! So the product is found first, by its handle in Shopify and by its ID or its SKUs in
//! WooCommerce, and rows are then paired only with that product's variants. A SKU stays with its
//! current owner. A row that could be several variants is rejected, because a wrong guess would go
//! unnoticed.

use std::collections::HashSet;

use stanchion_catalog::{FieldError, OptionValues, Product, ProductOption, Variant, VariantFields};
use stanchion_kernel::Uuid;

use super::draft::{Claim, ProductRows, Shape, Slot, VariantRow};
use crate::plan::{Plan, Stored};
use crate::{BadLine, Reason};

/// Note with the handle under which a product was created. It still finds the product after the
/// merchant has changed the slug.
pub(super) const HANDLE: &str = "shopify_handle";
/// Note with the ID of a product or a variant in WooCommerce, which tells namesakes apart and
/// outlasts a change of the SKU.
pub(super) const WOOCOMMERCE_ID: &str = "woocommerce_id";
/// Note with the SKU cell of a variant that has a derived SKU.
pub(super) const ORIGINAL_SKU: &str = "sku";

const NEEDS_OPTIONS: &str = "the file does not tell the product's variants apart: add `Handle`, `Option1 Name`, `Option1 Value` and \
    the other option columns, and include the product's first row";
const NEEDS_ATTRIBUTES: &str = "the file does not tell the product's variations apart: add `ID`, `Type`, `Parent` and all \
    attribute columns, and include the parent's row";
pub(super) const NEEDS_EXPORT: &str = "it is not in the catalog, and only a file with names and prices can add it: include \
    Shopify's `Title` and `Variant Price`, or WooCommerce's `Name` and `Regular price`";
const NEEDS_SKU: &str =
    "it has no SKU of its own: add the columns `ID` and `SKU`, or give it a unique SKU";
const OPTIONS_TAKEN: &str =
    "a variant that is not in the file has these option values: change or delete that variant";

/// An accepted row.
pub(super) struct Matched<'a> {
    pub row: &'a VariantRow,
    /// Index of its stored variant; `None` if it is new.
    pub at: Option<usize>,
    /// The SKU that the variant gets.
    pub sku: String,
}

pub(super) fn unmatched(row: &VariantRow, reason: &str) -> BadLine {
    let message = format!("cannot be matched safely, because {reason}");
    BadLine {
        line: row.line,
        reason: Reason::Invalid(vec![FieldError::new("/sku", message)]),
    }
}

impl ProductRows {
    /// Finds the stored product.
    pub(super) fn find<'a>(&self, stored: &'a Stored) -> Option<&'a Product> {
        let mut by_slug = self.slugs.iter().filter_map(|slug| stored.with_slug(slug));
        let skus = self.variants.iter().flat_map(VariantRow::possible_skus);
        let mut by_sku = skus.filter_map(|sku| stored.with_sku(sku));
        let is_source = |product: &&Product| self.is_source_of(product);
        match (self.is_shopify, self.shape) {
            (true, Shape::List) => {
                let has_title = |product: &&Product| {
                    self.name
                        .as_ref()
                        .is_none_or(|name| *name == product.fields.name)
                };
                by_sku
                    .find(has_title)
                    .filter(|_| self.variants[0].claim == Claim::Sole)
            }
            (true, _) => {
                // The merchant may have given the slug to another product.
                let of_slug = by_slug.next();
                of_slug
                    .into_iter()
                    .chain(by_sku)
                    .find(is_source)
                    .or(of_slug)
            }
            (false, _) => by_slug.chain(by_sku).find(is_source).or_else(|| {
                let mut rows = self.variants.iter();
                rows.find_map(|row| self.woocommerce_owner(row, stored))
            }),
        }
    }

    /// Whether an earlier import has read the product from rows with this handle or ID.
    pub(super) fn is_source_of(&self, product: &Product) -> bool {
        let note = if self.is_shopify {
            HANDLE
        } else {
            WOOCOMMERCE_ID
        };
        self.source_id.is_some() && product.fields.origin.get(note) == self.source_id.as_ref()
    }

    /// Finds the product that has a row's variant. A SKU has passed to another product if both the
    /// ID and the name differ.
    fn woocommerce_owner<'a>(&self, row: &VariantRow, stored: &'a Stored) -> Option<&'a Product> {
        if let Some(product) = row.derived.iter().find_map(|sku| stored.with_sku(sku)) {
            return Some(product);
        }
        let product = stored.with_sku(row.claimed_sku()?)?;
        let variant = product.variant_with_sku(&row.sku)?;
        let ids = variant
            .fields
            .origin
            .get(WOOCOMMERCE_ID)
            .zip(row.source_id.as_ref());
        let is_certain =
            row.claim == Claim::Sole && ids.is_none_or(|(stored, listed)| stored == listed);
        (is_certain || self.name.as_ref() == Some(&product.fields.name)).then_some(product)
    }

    /// Pairs the rows with the stored variants, and chooses their SKUs. Adds the rows for which
    /// that fails to the plan.
    ///
    /// The rows `have_all_options` if other values than the stored ones mean a change or another
    /// variant, and not a missing column.
    pub(super) fn match_rows(
        &self,
        variants: &[Variant],
        have_all_options: bool,
        skus: &mut Skus<'_>,
        plan: &mut Plan,
    ) -> Vec<Matched<'_>> {
        let needs_options = if self.is_shopify {
            NEEDS_OPTIONS
        } else {
            NEEDS_ATTRIBUTES
        };
        let is_only_variant = self.variants.len() == 1 && variants.len() <= 1;
        let mut pairs = Pairs::new(variants);
        for row in &self.variants {
            let is_anonymous = row.sku.is_empty() && row.source_id.is_none();
            if is_anonymous && !self.is_shopify {
                plan.rejected.push(unmatched(row, NEEDS_SKU));
            } else if is_anonymous && !is_only_variant && row.filled_slots().next().is_none() {
                plan.rejected.push(unmatched(row, needs_options));
            } else {
                pairs.rows.push((row, None));
            }
        }
        pairs.pair_first(|row, stored| {
            row.source_id.is_some() && stored.origin.get(WOOCOMMERCE_ID) == row.source_id.as_ref()
        });
        if have_all_options {
            pairs.pair_by_sku_and_options();
        } else {
            pairs.pair_unambiguous(|row, stored| {
                let needs_no_sku = self.is_shopify && row.claim == Claim::None;
                (needs_no_sku || row.names(stored)) && row.may_have(&stored.options)
            });
        }
        let unlisted = pairs.free().map(|at| &variants[at].fields.options);
        let taken_options: HashSet<_> = unlisted.filter(|options| !options.is_empty()).collect();
        let mut matched = Vec::new();
        for (row, at) in pairs.rows {
            let problem = match at {
                _ if have_all_options && taken_options.contains(&row.options) => {
                    Some(OPTIONS_TAKEN)
                }
                Some(_) => None,
                None if !have_all_options => Some(needs_options),
                None => (!self.columns.has_products).then_some(NEEDS_EXPORT),
            };
            if let Some(reason) = problem {
                plan.rejected.push(unmatched(row, reason));
            } else {
                let sku = at
                    .map(|at| variants[at].fields.sku.clone())
                    .unwrap_or_default();
                matched.push(Matched { row, at, sku });
            }
        }
        skus.give_own(&mut matched);
        matched.retain_mut(|Matched { row, at, sku }| {
            // With a further option, the old SKU would name only a part of what it stood for.
            let is_divided = have_all_options
                && at.is_some_and(|at| variants[at].fields.options.len() < row.options.len());
            let has_no_sku = self.columns.has_sku && row.sku.is_empty();
            let is_outdated = is_divided && has_no_sku && !row.derived.contains(sku);
            if (sku.is_empty() || is_outdated)
                && let Some(derived) = skus.take_first(&row.derived)
            {
                *sku = derived;
            }
            if sku.is_empty() {
                plan.rejected.push(unmatched(row, NEEDS_SKU));
            }
            !sku.is_empty()
        });
        matched
    }
}

impl VariantRow {
    /// Whether the columns can describe all options of a product that has these now, so that they
    /// may replace them.
    pub(super) fn covers(&self, options: &[ProductOption]) -> bool {
        let has_column = |(option, number): (&ProductOption, usize)| {
            self.slots.iter().any(|slot| {
                // A name without a value is another attribute, for which a variation accepts any
                // value.
                let replaces = slot.is_named && slot.name.is_empty() == slot.value.is_empty();
                slot.name == option.name || (slot.number == number && replaces)
            })
        };
        let has_name =
            |slot: &Slot| slot.is_named || options.iter().any(|option| option.name == slot.name);
        options.iter().zip(1..).all(has_column) && self.filled_slots().all(has_name)
    }

    /// Whether the row can be the variant with these options, although the file lacks some of their
    /// columns.
    fn may_have(&self, options: &OptionValues) -> bool {
        self.filled_slots()
            .all(|slot| match options.get(&slot.name) {
                Some(value) => *value == slot.value,
                None => options.values().any(|value| *value == slot.value),
            })
    }

    /// Whether the variant has the row's SKU, or one that was derived in its place.
    fn names(&self, variant: &VariantFields) -> bool {
        variant.sku == self.sku
            || self.derived.contains(&variant.sku)
            || variant.origin.get(ORIGINAL_SKU) == Some(&self.sku)
    }
}

/// Rows, and the indexes of the stored variants that were found for them so far.
struct Pairs<'r, 'v> {
    rows: Vec<(&'r VariantRow, Option<usize>)>,
    variants: &'v [Variant],
    is_paired: Vec<bool>,
}

impl<'v> Pairs<'_, 'v> {
    fn new(variants: &'v [Variant]) -> Self {
        Self {
            rows: Vec::new(),
            variants,
            is_paired: vec![false; variants.len()],
        }
    }

    /// Lists the indexes of the rows without a variant.
    fn open(&self) -> Vec<usize> {
        (0..self.rows.len())
            .filter(|row| self.rows[*row].1.is_none())
            .collect()
    }

    /// Lists the indexes of the variants without a row.
    fn free(&self) -> impl Iterator<Item = usize> {
        (0..self.variants.len()).filter(|at| !self.is_paired[*at])
    }

    fn pair(&mut self, row: usize, at: usize) {
        self.rows[row].1 = Some(at);
        self.is_paired[at] = true;
    }

    /// Gives each open row the first free variant that fits.
    fn pair_first(&mut self, fits: impl Fn(&VariantRow, &VariantFields) -> bool) {
        for row in self.open() {
            let found = self
                .free()
                .find(|at| fits(self.rows[row].0, &self.variants[*at].fields));
            if let Some(at) = found {
                self.pair(row, at);
            }
        }
    }

    /// Pairs a row with a variant only if it fits no other variant, and no other row is left with
    /// that one.
    fn pair_unambiguous(&mut self, fits: impl Fn(&VariantRow, &VariantFields) -> bool) {
        let mut candidates = vec![Vec::new(); self.variants.len()];
        for row in self.open() {
            let mut fitting = (0..self.variants.len())
                .filter(|at| fits(self.rows[row].0, &self.variants[*at].fields));
            if let (Some(only), None) = (fitting.next(), fitting.next()) {
                candidates[only].push(row);
            }
        }
        for (at, rows) in candidates.iter().enumerate() {
            if let ([row], false) = (&rows[..], self.is_paired[at]) {
                self.pair(*row, at);
            }
        }
    }

    /// Pairs rows that have all options, from the surest match to the loosest.
    fn pair_by_sku_and_options(&mut self) {
        let variants = self.variants;
        // Among several variants, the lack of options identifies none.
        let is_distinct =
            |stored: &VariantFields| variants.len() == 1 || !stored.options.is_empty();
        self.pair_first(|row, stored| row.names(stored) && row.options == stored.options);

        // A variant whose SKU has left the file is known by its options. Its new SKU may be that of
        // another variant, which is next.
        let is_gone = |pairs: &Self, at: usize| {
            let mut open = pairs.rows.iter().filter(|(_, found)| found.is_none());
            open.all(|(row, _)| row.sku != variants[at].fields.sku)
        };
        let mut waiting: Vec<_> = self.free().collect();
        while let Some(at) = waiting.pop() {
            let stored = &variants[at].fields;
            if self.is_paired[at] || !is_distinct(stored) || !is_gone(self, at) {
                continue;
            }
            if let Some(row) = self
                .open()
                .into_iter()
                .find(|row| self.rows[*row].0.options == stored.options)
            {
                self.pair(row, at);
                let sku = &self.rows[row].0.sku;
                waiting.extend(
                    variants
                        .iter()
                        .position(|variant| variant.fields.sku == *sku),
                );
            }
        }

        // A SKU alone identifies its variant, unless the old shop uses it for several.
        let mut seen = HashSet::new();
        let listed = self.rows.iter().map(|(row, _)| row.sku.clone());
        let mut repeated: HashSet<_> = listed.filter(|sku| !seen.insert(sku.clone())).collect();
        repeated.extend(
            variants
                .iter()
                .filter_map(|variant| variant.fields.origin.get(ORIGINAL_SKU).cloned()),
        );
        self.pair_first(|row, stored| row.sku == stored.sku && !repeated.contains(&row.sku));

        self.pair_first(|row, stored| {
            is_distinct(stored) && have_same_values(&row.options, &stored.options)
        });
    }
}

/// Whether options were added, removed or renamed, and the other values have stayed.
fn have_same_values(a: &OptionValues, b: &OptionValues) -> bool {
    let within = |a: &OptionValues, b: &OptionValues| {
        a.values().all(|value| b.values().any(|own| own == value))
    };
    !a.keys().eq(b.keys()) && (within(a, b) || within(b, a))
}

/// Hands out the SKUs of one product.
pub(super) struct Skus<'a> {
    stored: &'a Stored,
    product: Option<Uuid>,
    /// The SKUs of the product's variants, as the plan has them so far.
    taken: HashSet<String>,
}

impl<'a> Skus<'a> {
    pub(super) fn new(stored: &'a Stored, product: Option<&Product>) -> Self {
        let variants = product.into_iter().flat_map(|product| &product.variants);
        Self {
            stored,
            product: product.map(|product| product.id),
            taken: variants.map(|variant| variant.fields.sku.clone()).collect(),
        }
    }

    /// Takes a SKU, and returns whether it was free.
    fn take(&mut self, sku: &str) -> bool {
        let owner = self.stored.with_sku(sku);
        owner.is_none_or(|owner| Some(owner.id) == self.product)
            && self.taken.insert(sku.to_owned())
    }

    pub(super) fn take_first(&mut self, skus: &[String]) -> Option<String> {
        skus.iter().find(|sku| self.take(sku)).cloned()
    }

    /// Gives each row its own SKU if that is free, or becomes free because another row gives it up.
    fn give_own(&mut self, rows: &mut [Matched<'_>]) {
        let mut has_freed = true;
        while has_freed {
            has_freed = false;
            for matched in rows.iter_mut() {
                if let Some(own) = matched.row.claimed_sku()
                    && self.take(own)
                {
                    let previous = std::mem::replace(&mut matched.sku, own.clone());
                    has_freed |= self.taken.remove(&previous);
                }
            }
        }
    }
}
