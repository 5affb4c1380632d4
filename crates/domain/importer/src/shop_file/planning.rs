//! Plans the change that the rows of a shop file make to one product.

use std::collections::{BTreeMap, BTreeSet};

use stanchion_catalog::{
    Component, Product, ProductFields, ProductInput, ProductOption, Status, VariantFields,
    VariantInput,
};

use super::MAX_GALLERY;
use super::draft::{Claim, ProductCells, ProductRows, Shape, VariantRow};
use super::edit::{HIDDEN_BY, Reading, set_note};
use super::index::hash;
use super::matching::{
    HANDLE, Matched, NEEDS_EXPORT, ORIGINAL_SKU, Skus, WOOCOMMERCE_ID, unmatched,
};
use super::product::attribute_name;
use crate::plan::{Gallery, ImageColumns, Plan, Row, Stored};
use crate::{StatedQuantity, StatedStock, withdrawn};

/// Note that marks the variant which holds the stock that the others share.
const IS_POOL: &str = "holds_shared_stock";
/// Note that marks the variant which a parent of WooCommerce has until its variations arrive.
const IS_PLACEHOLDER: &str = "placeholder";
/// The cause in the note [`HIDDEN_BY`] if a product may be another one under a new handle.
const NEW_HANDLE: &str = "handle";

const NEEDS_HANDLE: &str =
    "its SKU is missing, unknown or repeated, or does not fit its title: add the column `Handle`";
const NEEDS_FIRST_ROW: &str = "no product has its handle: include the product's first row";
const NEEDS_TYPE: &str = "no variant has its SKU: to create products, add WooCommerce's column `Type`, or map the columns";
const NOT_SIMPLE: &str = "it is a simple product, but its SKU belongs to a variation: correct `Type` and `Parent`, or change one SKU";
const NEEDS_ID: &str = "the file has none of its variations: add their rows, or the column `ID`";
const NEEDS_PARENT: &str =
    "it is a new variation, and the file lacks its parent: include the parent's row";
const POOL_SKU_TAKEN: &str =
    "another product has the SKU for the shared stock: give that product another one";

/// Whether a product has no variations, as far as the catalog can tell.
fn is_simple(product: &Product) -> bool {
    let id = product.fields.origin.get(WOOCOMMERCE_ID);
    matches!(&product.variants[..], [only] if only.fields.options.is_empty() && only.fields.origin.get(WOOCOMMERCE_ID) == id)
}

/// Whether a product is still a draft for no other reason than its new handle.
fn is_held_back(product: &ProductFields) -> bool {
    product.status == Status::Draft
        && product
            .origin
            .get(HIDDEN_BY)
            .is_some_and(|cause| cause == NEW_HANDLE)
}

fn is_pool(variant: &VariantFields) -> bool {
    variant.origin.contains_key(IS_POOL)
}

fn is_placeholder(variant: &VariantFields) -> bool {
    !variant.enabled && variant.origin.contains_key(IS_PLACEHOLDER)
}

fn stock(sku: &str, quantity: Option<i64>, backorders: Option<bool>) -> StatedStock {
    StatedStock {
        sku: sku.to_owned(),
        quantity: quantity.map(StatedQuantity::Available),
        backorders,
    }
}

impl ProductRows {
    pub(super) fn plan(&self, stored: &Stored) -> Plan {
        let current = self.find(stored);
        let planned = Planner::new(self, stored, current).and_then(Planner::finish);
        planned.unwrap_or_else(|reason| Plan {
            rejected: self
                .variants
                .iter()
                .map(|row| unmatched(row, reason))
                .collect(),
            ..Plan::default()
        })
    }

    /// Returns the fields that a new product starts from, or the reason why these rows cannot
    /// create one.
    fn new_fields(&self, stored: &Stored) -> Result<ProductFields, &'static str> {
        match self.shape {
            Shape::List if self.is_shopify => return Err(NEEDS_HANDLE),
            Shape::List => return Err(NEEDS_TYPE),
            _ if !self.columns.has_products => return Err(NEEDS_EXPORT),
            Shape::Orphans if !self.is_shopify => return Err(NEEDS_PARENT),
            Shape::Parent if self.cells.is_none() => return Err(NEEDS_FIRST_ROW),
            Shape::Parent if self.source_id.is_none() => return Err(NEEDS_ID),
            _ => {}
        }
        let mut fields = ProductFields {
            name: self
                .name
                .as_ref()
                .or(self.slugs.first())
                .cloned()
                .unwrap_or_default(),
            slug: self.free_slug(stored).unwrap_or_default(),
            status: if self.cells.is_some() {
                Status::Active
            } else {
                Status::Draft
            },
            ..ProductFields::default()
        };
        if self.is_shopify {
            set_note(&mut fields.origin, HANDLE, self.source_id.clone());
        }
        Ok(fields)
    }

    /// Finds a product that these rows may describe under a new handle: it has their title, and a
    /// SKU that no other row has.
    fn twin<'a>(&self, stored: &'a Stored) -> Option<&'a Product> {
        let rows = self.variants.iter();
        rows.filter(|row| self.is_shopify && row.claim == Claim::Sole)
            .filter_map(|row| stored.with_sku(&row.sku))
            .find(|owner| self.name.as_ref() == Some(&owner.fields.name))
    }

    fn free_slug(&self, stored: &Stored) -> Option<String> {
        self.slugs
            .iter()
            .find(|slug| stored.with_slug(slug).is_none())
            .cloned()
    }
}

/// A plan in the making. An error rejects all rows of the product.
struct Planner<'a> {
    rows: &'a ProductRows,
    stored: &'a Stored,
    current: Option<&'a Product>,
    input: ProductInput,
    plan: Plan,
}

impl<'a> Planner<'a> {
    fn new(
        rows: &'a ProductRows,
        stored: &'a Stored,
        current: Option<&'a Product>,
    ) -> Result<Self, &'static str> {
        let mut input = match current {
            Some(product)
                if rows.shape == Shape::Single
                    && !rows.is_source_of(product)
                    && !is_simple(product) =>
            {
                return Err(NOT_SIMPLE);
            }
            Some(product) => product.to_input(),
            None => ProductInput {
                fields: rows.new_fields(stored)?,
                ..ProductInput::default()
            },
        };
        input.currency = Some(rows.currency.clone());
        Ok(Self {
            rows,
            stored,
            current,
            input,
            plan: Plan {
                product: current.map(|product| product.id),
                ..Plan::default()
            },
        })
    }

    fn finish(mut self) -> Result<Plan, &'static str> {
        let rows = self.rows;
        let line = rows.variants[0].line;
        let has_other_variants = |product: &Product| rows.is_shopify || !is_simple(product);
        let mut matched = Vec::new();
        let mut is_whole = true;
        if rows.shape == Shape::Parent && self.current.is_some_and(has_other_variants) {
            self.plan.rows.push(Row { line, sku: None });
            self.plan
                .warnings
                .push((line, "no_variants", self.input.fields.slug.clone()));
        } else {
            (matched, is_whole) = self.plan_variants()?;
        }
        if self.plan.rows.is_empty() {
            return Ok(self.plan);
        }
        if self.current.is_none()
            && let Some(twin) = rows.twin(self.stored)
        {
            // Both would sell the same units. No column can lift this cause, so only the merchant
            // can publish the product.
            let fields = &mut self.input.fields;
            fields.status = Status::Draft;
            set_note(&mut fields.origin, HIDDEN_BY, Some(NEW_HANDLE.to_owned()));
            let example = format!("{} may now be {}", twin.fields.slug, fields.slug);
            self.plan.warnings.push((line, "changed_handle", example));
        }
        if let Some(cells) = &rows.cells {
            let fields = &mut self.input.fields;
            if (rows.columns.has_products || cells.hidden.contains_key("status"))
                && self.current.is_some_and(withdrawn::applies_to_product)
            {
                fields.origin.remove(withdrawn::NOTE);
                fields.status = Status::Active;
            }
            self.apply_identity();
            cells.apply(rows.is_shopify, &mut self.input.fields);
            self.apply_attributes(cells, &matched);
            for VariantInput { fields, .. } in &mut self.input.variants {
                for (key, is_included) in &cells.included {
                    fields.markets.entry(key.clone()).or_default().enabled = *is_included;
                }
            }
        }
        if is_held_back(&self.input.fields) {
            self.plan.twin = rows.twin(self.stored).map(|twin| twin.id);
        }
        self.plan.gallery = self.gallery(&matched, is_whole);
        self.plan.input = Some(self.input);
        Ok(self.plan)
    }

    /// Sets the name, and what follows from WooCommerce's name and ID. Its files have no slugs.
    fn apply_identity(&mut self) {
        let rows = self.rows;
        let fields = &mut self.input.fields;
        if let Some(name) = rows.name.as_ref().filter(|name| **name != fields.name) {
            fields.name.clone_from(name);
            if !rows.is_shopify
                && !rows.slugs.contains(&fields.slug)
                && let Some(slug) = rows.free_slug(self.stored)
            {
                fields.slug = slug;
            }
        }
        if !rows.is_shopify && rows.source_id.is_some() {
            set_note(&mut fields.origin, WOOCOMMERCE_ID, rows.source_id.clone());
        }
    }

    /// Applies the rows to the variants. Returns the accepted ones with their indexes in the input,
    /// and whether each variant has one.
    fn plan_variants(&mut self) -> Result<(Vec<Matched<'a>>, bool), &'static str> {
        let rows = self.rows;
        let mut variants = self.current.map_or(&[][..], |product| &product.variants);
        if rows.shape == Shape::Family && matches!(variants, [only] if is_placeholder(&only.fields))
        {
            variants = &[];
            self.input.variants.clear();
        }
        let mut options = &self.input.fields.options[..];
        if rows.is_shopify && rows.variants.len() >= variants.len() {
            // Variants can disagree on the names. A file that has them all needs only as many
            // columns as one variant has options.
            let counts = variants.iter().map(|variant| variant.fields.options.len());
            options = options.get(..counts.max().unwrap_or(0)).unwrap_or(options);
        }
        let covers_options = rows.variants.iter().all(|row| row.covers(options));
        let have_all_options =
            self.current.is_none() || (covers_options && rows.shape != Shape::List);
        let mut skus = Skus::new(self.stored, self.current);
        let mut matched = rows.match_rows(variants, have_all_options, &mut skus, &mut self.plan);
        let known = matched
            .iter()
            .filter(|accepted| accepted.at.is_some())
            .count();
        let is_whole = known
            >= variants
                .iter()
                .filter(|variant| !is_pool(&variant.fields))
                .count();
        let sets_order =
            self.current.is_none() || (have_all_options && is_whole && rows.columns.has_order);
        if let Some(first) = matched.first().filter(|_| rows.is_shopify) {
            self.rename_options(first.row, have_all_options);
        }
        let pool = self.plan_pool(&matched, &mut skus)?;
        for (accepted, position) in matched.iter_mut().zip(1..) {
            let at = self.apply_row(accepted);
            accepted.at = Some(at);
            let fields = &mut self.input.variants[at].fields;
            if have_all_options {
                fields.options.clone_from(&accepted.row.options);
            }
            if sets_order {
                fields.position = Some(position);
            }
            match (accepted.row.stock.is_shared, &pool) {
                (Some(true), Some(pool)) => fields.components = vec![pool.clone()],
                (Some(false), Some(pool)) if fields.components == std::slice::from_ref(pool) => {
                    fields.components.clear();
                }
                _ => {}
            }
        }
        if sets_order {
            self.input.fields.options = option_order(&matched);
        }
        Ok((matched, is_whole))
    }

    /// Renames options on all variants, also on those without a row, because in Shopify the names
    /// belong to the product.
    ///
    /// A new name replaces one that the row lacks: that of the option with the row's value, or else
    /// of the one in the same place.
    fn rename_options(&mut self, row: &VariantRow, have_all_options: bool) {
        let options = &mut self.input.fields.options;
        for slot in row.filled_slots().filter(|slot| slot.is_named) {
            if options.iter().any(|option| option.name == slot.name) {
                continue;
            }
            let fit = |at: &usize| {
                let is_in_place = have_all_options && at + 1 == slot.number;
                (options[*at].values.contains(&slot.value), is_in_place)
            };
            let renamed = (0..options.len())
                .filter(|at| row.slots.iter().all(|own| own.name != options[*at].name))
                .filter(|at| fit(at) != (false, false))
                .max_by_key(fit);
            let Some(at) = renamed else { continue };
            let previous = std::mem::replace(&mut options[at].name, slot.name.clone());
            for VariantInput { fields, .. } in &mut self.input.variants {
                if let Some(value) = fields.options.remove(&previous) {
                    fields.options.insert(slot.name.clone(), value);
                }
            }
        }
    }

    /// Applies a row to its variant, which is added if it is new. Returns the variant's index.
    fn apply_row(&mut self, Matched { row, at, sku }: &Matched<'_>) -> usize {
        let rows = self.rows;
        let reading = Reading {
            is_new: at.is_none(),
            lacks_parent: !rows.is_shopify
                && rows.cells.is_none()
                && !self.current.is_some_and(is_simple),
        };
        let at = at.unwrap_or_else(|| self.add_variant(VariantFields::new(sku.clone(), 0)));
        let variant = &mut self.input.variants[at];
        variant.pointer = Some(format!("/variants/{at}"));
        let fields = &mut variant.fields;
        let mut warn = |kind, example| self.plan.warnings.push((row.line, kind, example));
        if fields.sku != *sku {
            warn("changed_sku", format!("{} is now {sku}", fields.sku));
            let is_elsewhere = rows.file_skus.contains(&hash(&fields.sku))
                && rows.variants.iter().all(|own| own.sku != fields.sku);
            if is_elsewhere {
                warn(
                    "passed_sku",
                    format!("the units of {} are now at {sku}", fields.sku),
                );
            }
        }
        if reading.is_new || fields.sku != *sku {
            let original = Some(row.sku.clone()).filter(|own| !own.is_empty() && own != sku);
            set_note(&mut fields.origin, ORIGINAL_SKU, original);
            fields.sku.clone_from(sku);
        }
        if row.claim != Claim::None && row.sku != *sku {
            let slug = &self.input.fields.slug;
            let owner = match row.claim {
                Claim::After(first) => format!("row {first}"),
                _ => self
                    .stored
                    .with_sku(&row.sku)
                    .map_or(slug, |owner| &owner.fields.slug)
                    .clone(),
            };
            warn(
                "shared_sku",
                format!(
                    "{} belongs to {owner}, so {slug} has the SKU {sku}",
                    row.sku
                ),
            );
        }
        if row.source_id.is_some() {
            set_note(&mut fields.origin, WOOCOMMERCE_ID, row.source_id.clone());
        }
        let stored = variant.id.and_then(|_| self.current?.variants.get(at));
        if rows.columns.has_products && stored.is_some_and(withdrawn::applies_to_variant) {
            fields.origin.remove(withdrawn::NOTE);
            fields.enabled = true;
        }
        if let Some(kind) = row.apply(reading, fields) {
            warn(kind, sku.clone());
        }
        for prices in &row.markets {
            let entry = fields.markets.entry(prices.key.clone()).or_default();
            if let Some(kind) = prices.apply(entry, row.prices.now) {
                warn(kind, format!("{sku} in {}", prices.key));
            }
        }
        if reading.is_new && rows.shape == Shape::Parent && !rows.is_shopify {
            set_note(&mut fields.origin, IS_PLACEHOLDER, Some("true".to_owned()));
        }
        // Without a quantity, a variation follows the backorder setting of its parent.
        let quantity = row.stock.quantity;
        let backorders = row
            .stock
            .backorders
            .filter(|_| quantity.is_some() || !reading.lacks_parent);
        // The stock of a parent belongs to its variations.
        if (quantity.is_some() || backorders.is_some()) && !is_placeholder(fields) {
            self.plan
                .stocks
                .push((row.line, stock(sku, quantity, backorders)));
        }
        self.plan.rows.push(Row {
            line: row.line,
            sku: Some(sku.clone()),
        });
        at
    }

    fn add_variant(&mut self, mut fields: VariantFields) -> usize {
        if let Some(current) = self.current {
            fields.markets = current.inherited_entries();
        }
        let at = self.input.variants.len();
        self.input
            .variants
            .push(VariantInput::new(fields, format!("/variants/{at}")));
        at
    }

    /// Plans the stock that variations share, and returns one unit of it if the product has such
    /// stock.
    ///
    /// If a hoodie has 2 units for the sizes S, M and L, any size can be sold until both are gone.
    /// So the quantity goes to a disabled variant, the *pool*, and each variation becomes a bundle
    /// of one unit of it.
    fn plan_pool(
        &mut self,
        matched: &[Matched<'_>],
        skus: &mut Skus<'_>,
    ) -> Result<Option<Component>, &'static str> {
        // An export has no notes, so a product that was restored from one has a pool without its
        // mark.
        let pool_skus = self.rows.pool.as_ref().map_or(&[][..], |pool| &pool.skus);
        for (at, VariantInput { fields, .. }) in self.input.variants.iter_mut().enumerate() {
            if !fields.enabled
                && pool_skus.contains(&fields.sku)
                && matched.iter().all(|accepted| accepted.at != Some(at))
            {
                fields.origin.insert(IS_POOL.to_owned(), "true".to_owned());
            }
        }
        let stored = self
            .input
            .variants
            .iter()
            .find(|variant| is_pool(&variant.fields));
        let stored = stored.map(|variant| variant.fields.sku.clone());
        let unit = |sku| Component { sku, quantity: 1 };
        let first_user = matched
            .iter()
            .find(|accepted| accepted.row.stock.is_shared == Some(true));
        let rows = self.rows;
        let Some((pool, user)) = rows.pool.as_ref().zip(first_user) else {
            return Ok(stored.map(unit));
        };
        let is_new = stored.is_none();
        // The pool of a parent without a SKU is named after the slug that the product has got.
        let preferred = format!("{}-stock", self.input.fields.slug);
        let mut choices = pool.skus.clone();
        choices.sort_by_key(|sku| *sku != preferred);
        let sku = stored
            .or_else(|| skus.take_first(&choices))
            .ok_or(POOL_SKU_TAKEN)?;
        if is_new {
            let mut fields = VariantFields::new(sku.clone(), 0);
            fields.enabled = false;
            fields.origin.insert(IS_POOL.to_owned(), "true".to_owned());
            self.add_variant(fields);
        }
        let line = user.row.line;
        self.plan
            .stocks
            .push((line, stock(&sku, Some(pool.quantity), pool.backorders)));
        self.plan.warnings.push((line, "shared_stock", sku.clone()));
        Ok(Some(unit(sku)))
    }

    /// Applies the product's attributes. A parent in WooCommerce also lists all values of each
    /// option, and these describe only the variations that accept any of them.
    fn apply_attributes(&mut self, cells: &ProductCells, matched: &[Matched<'_>]) {
        let ProductInput {
            fields, variants, ..
        } = &mut self.input;
        let options = variants
            .iter()
            .flat_map(|variant| variant.fields.options.keys());
        let options: BTreeSet<&String> = options.filter(|_| !self.rows.is_shopify).collect();
        let options: BTreeMap<_, _> = options
            .into_iter()
            .map(|option| (attribute_name(option), option.clone()))
            .collect();
        for (name, cell) in &cells.attributes {
            let Some(option) = options.get(name) else {
                cell.apply(name, &mut fields.attributes, &mut fields.private_attributes);
                continue;
            };
            fields.attributes.set(name, None);
            for at in matched.iter().filter_map(|accepted| accepted.at) {
                let variant = &mut variants[at].fields;
                let accepts_any = !variant.options.contains_key(option);
                variant
                    .attributes
                    .set(name, cell.value.clone().filter(|_| accepts_any));
            }
        }
    }

    /// Lists the product's images, and then those that only its variants have. Without any, the
    /// stored images stay.
    fn gallery(&self, matched: &[Matched<'_>], is_whole: bool) -> Option<Gallery> {
        let rows = self.rows;
        let mut images = rows.images.clone();
        let mut stated_skus = Vec::new();
        for Matched { row, sku, .. } in matched {
            let own = row.images.as_ref();
            stated_skus.extend(own.map(|_| sku.clone()));
            for link in own.into_iter().flatten() {
                if images.len() < MAX_GALLERY && images.iter().all(|image| image.url != link.url) {
                    images.push(link.clone());
                }
                if let Some(image) = images.iter_mut().find(|image| image.url == link.url) {
                    image.skus.push(sku.clone());
                }
            }
        }
        // Shopify spreads the images over the rows of the variants, so a file with only some of
        // these has only some images.
        let has_gallery = rows.image_columns.has_gallery
            && rows.cells.is_some()
            && (is_whole || !rows.is_shopify);
        let columns = ImageColumns {
            has_gallery,
            has_order: rows.image_columns.has_order && has_gallery,
            ..rows.image_columns
        };
        (!images.is_empty()).then_some(Gallery {
            images,
            stated_skus,
            columns,
        })
    }
}

/// Lists the options in the order of their columns. Their values follow from the order of the
/// variants.
fn option_order(matched: &[Matched<'_>]) -> Vec<ProductOption> {
    let mut slots: Vec<_> = matched
        .iter()
        .flat_map(|accepted| accepted.row.filled_slots())
        .collect();
    slots.sort_by_key(|slot| slot.number);
    let mut options: Vec<ProductOption> = Vec::new();
    for slot in slots {
        if options.iter().all(|option| option.name != slot.name) {
            options.push(ProductOption {
                name: slot.name.clone(),
                values: Vec::new(),
            });
        }
    }
    options
}
