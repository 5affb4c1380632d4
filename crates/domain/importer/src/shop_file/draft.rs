//! What a file of Shopify or WooCommerce says about one product.
//!
//! A later file often has only some columns, so nearly every value here can be unknown.
//! [`super::matching`] finds the stored product and variants, and [`super::edit`] applies the
//! values to them.

use std::collections::{BTreeMap, HashSet};
use std::sync::Arc;

use stanchion_catalog::{AttributeValue, OptionValues, Product};

use super::markets::MarketPrices;
use super::prices::{Cell, Prices};
use crate::BadLine;
use crate::plan::{Context, Draft, ImageColumns, ImageLink, Keys, Plan, Stored};

/// The rows of one product, or a row that cannot be read.
#[derive(Clone, Debug, PartialEq)]
pub struct ShopProduct {
    pub(super) rows: Option<ProductRows>,
    pub(super) rejected: Vec<BadLine>,
}

/// The readable rows of a product.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct ProductRows {
    pub is_shopify: bool,
    pub shape: Shape,
    pub columns: KnownColumns,
    pub currency: String,
    /// The product's handle in Shopify, or its ID in WooCommerce.
    pub source_id: Option<String>,
    /// The slugs that it may have, the preferred one first. WooCommerce has several, because names
    /// can repeat.
    pub slugs: Vec<String>,
    /// The name in its first row.
    pub name: Option<String>,
    /// `None` if the file lacks the product's own row.
    pub cells: Option<ProductCells>,
    /// At least one row.
    pub variants: Vec<VariantRow>,
    pub pool: Option<Pool>,
    /// The product's images in order, each URL once.
    pub images: Vec<ImageLink>,
    pub image_columns: ImageColumns,
    /// The hashes of all SKUs in the file.
    pub file_skus: Arc<HashSet<u64>>,
}

/// The parts of a product that a file has.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Shape {
    /// The product's row and some or all of its variants.
    Family,
    /// No variant. The product's row stands in for one, in case the product is new.
    Parent,
    /// Variants without the product's row.
    Orphans,
    /// A simple product of WooCommerce.
    Single,
    /// A row of a file without `Handle` or `Type`, such as a price list. It changes only its stored
    /// variant.
    List,
}

/// The columns whose absence limits what a file can do.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct KnownColumns {
    pub has_sku: bool,
    /// Whether the file has names and prices. Only then can it add products and variants, or
    /// restore withdrawn ones.
    pub has_products: bool,
    /// Whether the file gives the order of the variants.
    pub has_order: bool,
}

/// The product's own fields.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct ProductCells {
    pub description: Option<Description>,
    pub seo_title: Cell<String>,
    pub seo_description: Cell<String>,
    pub categories: Categories,
    pub hidden: Vetoes,
    pub is_archived: bool,
    /// Keys of markets, each with whether the product is for sale there.
    pub included: Vec<(String, bool)>,
    pub attributes: AttributeCells,
}

/// Columns that can each hide a product or a variant, and whether they do. A missing column or an
/// empty cell has no entry.
pub(super) type Vetoes = BTreeMap<&'static str, bool>;

/// A description, which WooCommerce has in the two columns `summary` and `description`.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Description {
    pub text: String,
    pub html: Option<String>,
}

#[derive(Clone, Debug, PartialEq)]
pub(super) enum Categories {
    Unknown,
    /// WooCommerce lists all, here with the main one first.
    All(Vec<String>),
    /// Shopify has only candidates for the main one: the merchant's own product type, and a
    /// category of its standard taxonomy.
    Main {
        kind: Cell<String>,
        standard: Cell<String>,
    },
}

/// Attributes by name.
pub(super) type AttributeCells = BTreeMap<String, AttributeCell>;

#[derive(Clone, Debug, PartialEq)]
pub(super) struct AttributeCell {
    /// `None` removes the attribute.
    pub value: Option<AttributeValue>,
    /// `None` if the file does not say.
    pub is_public: Option<bool>,
}

/// The stock that variations of WooCommerce share with their parent.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Pool {
    /// SKUs for the variant that holds it.
    pub skus: Vec<String>,
    pub quantity: i64,
    pub backorders: Option<bool>,
}

/// The row of a variant.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct VariantRow {
    /// Row as a spreadsheet numbers it: the header is row 1.
    pub line: u64,
    /// Its ID in WooCommerce.
    pub source_id: Option<String>,
    /// The SKU cell, even if it is not usable.
    pub sku: String,
    pub claim: Claim,
    /// SKUs for the case that it cannot have its own, the preferred one first. Empty if nothing
    /// else identifies the row.
    pub derived: Vec<String>,
    /// The option columns of the file, also the empty ones.
    pub slots: Vec<Slot>,
    /// Its option values; empty if an earlier row of the product has the same.
    pub options: OptionValues,
    pub prices: Prices,
    pub markets: Vec<MarketPrices>,
    pub cost: Cell<i64>,
    pub weight_grams: Cell<i64>,
    pub barcode: Cell<String>,
    pub stock: StockCells,
    pub is_taxable: Option<bool>,
    pub requires_shipping: Option<bool>,
    /// Present if the row is a variation of WooCommerce.
    pub variation: Option<VariationCells>,
    /// The images that show this variant; `None` if the file has no column for them.
    pub images: Option<Vec<ImageLink>>,
}

/// The right of a row to its SKU.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Claim {
    /// The SKU is empty, damaged or too long.
    None,
    /// No other row has the SKU.
    Sole,
    /// This is the first of several rows with the SKU.
    First,
    /// An earlier row has the SKU. Contains its number.
    After(u64),
}

/// The columns of one option.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Slot {
    /// Number in the header, from 1.
    pub number: usize,
    pub name: String,
    pub value: String,
    /// Whether the file has the name, or says that there is none. Otherwise `name` is made up.
    pub is_named: bool,
}

#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct StockCells {
    /// Available units, which are negative if more were sold than there are.
    pub quantity: Option<i64>,
    pub backorders: Option<bool>,
    pub is_tracked: Option<bool>,
    /// Whether a new variant is untracked, although the row does not say so clearly enough to
    /// change a stored one.
    pub starts_untracked: bool,
    /// Whether a variation has the stock of its parent.
    pub is_shared: Option<bool>,
}

/// The columns that describe the variant in the row of a variation, and the product in any other
/// row.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct VariationCells {
    pub description: Option<String>,
    pub hidden: Vetoes,
    pub attributes: AttributeCells,
}

impl ShopProduct {
    /// Plans the import of these rows into a catalog that has the given products, without a
    /// database. The plan's input has not been [prepared](stanchion_catalog::prepare) yet.
    pub fn plan_for(&self, products: &[Product]) -> Plan {
        let mut stored = Stored::default();
        for product in products {
            stored.insert(product.clone());
        }
        self.plan_from(&stored)
    }

    fn plan_from(&self, stored: &Stored) -> Plan {
        let mut plan = self
            .rows
            .as_ref()
            .map_or_else(Plan::default, |rows| rows.plan(stored));
        plan.rejected.extend(self.rejected.iter().cloned());
        plan.rejected.sort_by_key(|row| row.line);
        plan
    }
}

impl Draft for ShopProduct {
    fn keys(&self) -> Keys {
        let Some(rows) = &self.rows else {
            return Keys::default();
        };
        let of_variants = rows.variants.iter().flat_map(VariantRow::possible_skus);
        let of_pool = rows.pool.iter().flat_map(|pool| &pool.skus);
        Keys {
            ids: Vec::new(),
            slugs: rows.slugs.clone(),
            skus: of_variants.chain(of_pool).cloned().collect(),
        }
    }

    fn rows(&self) -> usize {
        self.rows.as_ref().map_or(0, |rows| rows.variants.len())
    }

    fn bytes(&self) -> usize {
        const REJECTED_ROW: usize = 200;
        self.rejected.len() * REJECTED_ROW + self.rows.as_ref().map_or(0, ProductRows::bytes)
    }

    fn plan(&self, stored: &Stored, _: &Context) -> Plan {
        self.plan_from(stored)
    }
}

/// Approximate memory of the short fields of a row.
const ROW_BYTES: usize = 1_000;
/// Approximate memory of an item of a list, without its text.
const ITEM_BYTES: usize = 80;

fn attribute_bytes(attributes: &AttributeCells) -> usize {
    let values = attributes.values().filter_map(|cell| cell.value.as_ref());
    let scalars = values.flat_map(AttributeValue::scalars);
    let texts: usize = scalars
        .map(|scalar| ITEM_BYTES + scalar.to_string().len())
        .sum();
    attributes.len() * ITEM_BYTES + texts
}

fn image_bytes(image: &ImageLink) -> usize {
    ITEM_BYTES + image.url.len() + image.alt.len()
}

impl ProductRows {
    fn bytes(&self) -> usize {
        let mut bytes = ROW_BYTES + self.images.iter().map(image_bytes).sum::<usize>();
        if let Some(cells) = &self.cells {
            bytes += attribute_bytes(&cells.attributes);
            if let Some(description) = &cells.description {
                bytes += description.text.len() + description.html.as_ref().map_or(0, String::len);
            }
        }
        bytes + self.variants.iter().map(VariantRow::bytes).sum::<usize>()
    }
}

impl VariantRow {
    /// Approximate memory in bytes.
    pub(super) fn bytes(&self) -> usize {
        let slots = self
            .slots
            .iter()
            .map(|slot| ITEM_BYTES + 2 * slot.value.len());
        let images = self.images.iter().flatten().map(image_bytes);
        let variation = self.variation.iter().map(|cells| {
            cells.description.as_ref().map_or(0, String::len) + attribute_bytes(&cells.attributes)
        });
        let markets = self.markets.len() * ITEM_BYTES;
        ROW_BYTES + markets + slots.chain(images).chain(variation).sum::<usize>()
    }

    /// Returns the row's own SKU, if it gets that one unless a stored variant has it.
    pub(super) fn claimed_sku(&self) -> Option<&String> {
        matches!(self.claim, Claim::Sole | Claim::First).then_some(&self.sku)
    }

    pub(super) fn possible_skus(&self) -> impl Iterator<Item = &String> {
        self.claimed_sku().into_iter().chain(&self.derived)
    }

    /// Lists the slots with a value.
    pub(super) fn filled_slots(&self) -> impl Iterator<Item = &Slot> {
        self.slots.iter().filter(|slot| !slot.value.is_empty())
    }
}
