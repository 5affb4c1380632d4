//! The step between reading a file and writing the catalog.
//!
//! A reader turns the rows of one product into a [`Draft`], without looking at the catalog. The
//! import loads the stored products that the draft names, and the draft plans its change from them,
//! without I/O. If another client changes one of these products before the plan is written, the
//! import loads it again and asks for a new plan.

use std::collections::{BTreeSet, HashMap};

use stanchion_catalog::{Markets, Product, ProductInput};
use stanchion_kernel::{Timestamp, Uuid};

use crate::{BadLine, StatedStock};

/// What a file says about one product.
pub(crate) trait Draft: Send + Sync + 'static {
    /// Lists everything that can identify the product, and every slug and SKU that the plan may
    /// give it.
    fn keys(&self) -> Keys;

    /// Number of rows or variants, which bounds the length of a transaction.
    fn rows(&self) -> usize;

    /// Approximate memory in bytes, which bounds the size of a batch.
    fn bytes(&self) -> usize;

    /// Plans the change. `stored` has the owners of all [`Draft::keys`].
    fn plan(&self, stored: &Stored, context: &Context) -> Plan;
}

/// Names by which stored products are looked up.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Keys {
    pub ids: Vec<Uuid>,
    pub slugs: Vec<String>,
    /// Normalized SKUs.
    pub skus: Vec<String>,
}

/// The facts that are the same for all drafts of an import.
#[derive(Clone)]
pub(crate) struct Context {
    /// The currency of the shop, or else that of the import's options.
    pub currency: Option<String>,
    pub markets: Markets,
    /// The tags of the shop's locales.
    pub locales: BTreeSet<String>,
    pub now: Timestamp,
}

/// Stored products, including unreadable ones, which would otherwise be created a second time.
#[derive(Debug, Default)]
pub(crate) struct Stored {
    products: HashMap<Uuid, Product>,
    slugs: HashMap<String, Uuid>,
    skus: HashMap<String, Uuid>,
}

impl Stored {
    /// Adds a product, or replaces an older version of it.
    pub(crate) fn insert(&mut self, product: Product) {
        if let Some(old) = self.products.remove(&product.id) {
            self.slugs.remove(&old.fields.slug);
            for variant in &old.variants {
                self.skus.remove(&variant.fields.sku);
            }
        }
        self.slugs.insert(product.fields.slug.clone(), product.id);
        for variant in &product.variants {
            self.skus.insert(variant.fields.sku.clone(), product.id);
        }
        self.products.insert(product.id, product);
    }

    pub(crate) fn with_id(&self, id: Uuid) -> Option<&Product> {
        self.products.get(&id)
    }

    pub(crate) fn with_slug(&self, slug: &str) -> Option<&Product> {
        self.with_id(*self.slugs.get(slug)?)
    }

    pub(crate) fn with_sku(&self, sku: &str) -> Option<&Product> {
        self.with_id(*self.skus.get(sku)?)
    }
}

/// The change that a draft makes.
#[derive(Debug, Default)]
pub struct Plan {
    /// Id of the stored product; `None` for a new one.
    pub product: Option<Uuid>,
    /// Id of a product that the rows may describe under a new handle. It keeps selling in their
    /// place, so it is not missing.
    pub twin: Option<Uuid>,
    /// The product afterwards; `None` if nothing is to be written, for example because all rows
    /// were rejected.
    pub input: Option<ProductInput>,
    /// The accepted rows. Each counts once in the summary.
    pub rows: Vec<Row>,
    /// The rows that were left out.
    pub rejected: Vec<BadLine>,
    /// Findings, each with its line, its kind and an example.
    pub warnings: Vec<(u64, &'static str, String)>,
    /// Quantities and backorder settings by final SKU, each with its line.
    pub stocks: Vec<(u64, StatedStock)>,
    /// The product's images, if the file says anything about them.
    pub gallery: Option<Gallery>,
}

/// An accepted row of a file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Row {
    /// Line of NDJSON, or row as a spreadsheet numbers it.
    pub line: u64,
    /// Final SKU of its variant; `None` if it describes only the product.
    pub sku: Option<String>,
}

/// The images that a file lists for a product.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Gallery {
    /// Images in order, each URL once.
    pub images: Vec<ImageLink>,
    /// SKUs of the variants whose own image the file states, also if it states that they have none.
    pub stated_skus: Vec<String>,
    /// The parts that the file can state.
    pub columns: ImageColumns,
}

/// The columns that make up the images of a product. Those that a file lacks must not change the
/// stored images.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "they are independent flags")]
pub struct ImageColumns {
    /// Whether the file lists all images of the product. Otherwise it has only those of some
    /// variants, and removes no other.
    pub has_gallery: bool,
    /// Whether it gives the order of the images.
    pub has_order: bool,
    /// Whether it has alternative texts.
    pub has_alt: bool,
    /// Whether a URL was invalid, which may have been meant for a stored image.
    pub has_invalid: bool,
}

/// An image on the server of the old shop.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ImageLink {
    /// URL with the scheme `http` or `https`.
    pub url: String,
    /// Alternative text of at most 1,000 characters; can be empty.
    pub alt: String,
    /// Final SKUs of the variants that it shows.
    pub skus: Vec<String>,
}
