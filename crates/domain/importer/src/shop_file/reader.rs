//! The second pass over a file of Shopify or WooCommerce, which reads it product by product.

use std::collections::HashSet;
use std::io::{Read, Seek};
use std::sync::Arc;

use stanchion_catalog::limits::{MAX_NAME, MAX_PRODUCT_BYTES, MAX_VARIANTS};
use stanchion_catalog::{Markets, currency};

use super::draft::{KnownColumns, ProductRows, Shape, ShopProduct};
use super::index::{Entry, Index, bad_row, handle};
use super::large_descriptions::{BoundedRow, TOO_LARGE};
use super::markets::named_markets;
use super::product::Mapper;
use super::table::{Row, Table};
use super::values::{clip, one_line};
use super::variant::{Family, source_id};
use super::{Format, MAX_GALLERY, Mapping, Options, Report, ShopFileError, Warnings};
use crate::plan::{ImageColumns, ImageLink};
use crate::{BadLine, ImportFailure};

const NO_ROOM: &str =
    "its product already has 2,048 variants or 16 MiB: split the product in the old shop";

/// Iterator over the products of a file. It blocks, and it ends after an error.
///
/// It holds an index with a fixed size for each row, of which a file has at most 2,000,000, one
/// product, and a few rows of at most 16 MiB. Only a file in UTF-16, of at most 64 MiB, is held as
/// a whole.
pub struct Reader<R> {
    table: Table<R>,
    mapper: Mapper,
    report: Report,
    file_skus: Arc<HashSet<u64>>,
}

impl<R: Read + Seek> Reader<R> {
    /// Reads all files once from their start, so an unreadable file fails before its first product.
    /// The input needs no buffer.
    pub fn open(
        files: Vec<R>,
        mapping: &Mapping,
        options: &Options,
    ) -> Result<Self, ShopFileError> {
        let currency = options.currency.to_uppercase();
        if !currency::is_known(&currency) {
            return Err(ShopFileError::Currency(options.currency.clone()));
        }
        let mut table = Table::open(files, mapping)?;
        let mut warnings = Warnings::default();
        let other = match table.columns.format {
            Format::Shopify | Format::WooCommerce => None,
            Format::ShopifyInventory => {
                Some("the file is an inventory export, which has no products")
            }
            Format::Stanchion => Some(
                "the file is in Stanchion's CSV format, not an export from another shop system",
            ),
        };
        if let Some(reason) = other {
            return Err(ShopFileError::Invalid(reason.to_owned()));
        }
        let index = Index::read(&mut table, &mut warnings)?;
        let columns = table.columns.clone();
        if let Some((at, first)) = columns.guessed.zip(index.entries.front()) {
            warnings.add(
                &BoundedRow::read(&mut table, first.place)?.row,
                "columns_by_position",
                &columns.headers[at],
            );
        }
        let report = table.report();
        let file_skus = Arc::new(index.skus.keys().copied().collect());
        let mapper = Mapper {
            index,
            warnings,
            currency,
            markets: Arc::default(),
            now: options.now,
            used_slugs: HashSet::new(),
            has_invalid_image: false,
        };
        Ok(Self {
            table,
            mapper,
            report,
            file_skus,
        })
    }

    /// Number of rows of the file, without the header.
    pub fn rows(&self) -> u64 {
        self.mapper.index.rows
    }

    /// Reports on the products that were read so far.
    pub fn report(&self) -> Report {
        let mut report = self.report.clone();
        report.warnings.extend(self.mapper.warnings.to_vec());
        report
    }

    /// Whether the file can create products, unlike a list of prices or quantities.
    pub(crate) fn has_products(&self) -> bool {
        self.table.columns.has_products()
    }

    /// Looks up the markets that columns are mapped to. These columns cannot be read without their
    /// currencies.
    pub(crate) fn find_markets(&mut self, markets: &Markets) -> Result<(), ImportFailure> {
        let mapped = self.table.columns.markets.keys();
        let keys = mapped.map(|(_, key)| key.as_str()).collect();
        self.mapper.markets = named_markets(keys, markets)?;
        Ok(())
    }

    fn read(&mut self) -> Result<Option<ShopProduct>, ShopFileError> {
        let index = &mut self.mapper.index;
        if let Some((row, reason)) = index.damaged.pop_front() {
            return Ok(Some(ShopProduct {
                rows: None,
                rejected: vec![bad_row(row, reason)],
            }));
        }
        let Some(first) = index.entries.front().copied() else {
            return Ok(None);
        };
        let length = index
            .entries
            .partition_point(|entry| entry.first_row == first.first_row);
        let mut entries: Vec<Entry> = index.entries.drain(..length).collect();
        let head = entries
            .iter()
            .find(|entry| entry.is_head)
            .copied()
            .unwrap_or(first);
        let BoundedRow { row, is_too_large } = BoundedRow::read(&mut self.table, head.place)?;
        if is_too_large {
            // Without their product's row, the others would create a product without a name.
            let rest = entries.iter().filter(|entry| entry.place.0 != head.place.0);
            let damaged = &mut self.mapper.index.damaged;
            damaged.extend(rest.map(|entry| (entry.place.0, TOO_LARGE)));
            return Ok(Some(ShopProduct {
                rows: None,
                rejected: vec![bad_row(head.place.0, TOO_LARGE)],
            }));
        }
        let (mut rows, mut family) = self.read_head(row, head, &entries)?;
        entries.retain(|entry| entry.is_variant);
        if entries.is_empty() {
            entries.push(head);
        }
        let rejected = self.read_variants(&entries, &mut family, &mut rows)?;
        rows.image_columns.has_invalid = self.mapper.has_invalid_image;
        if rows.variants.is_empty() {
            return Ok(Some(ShopProduct {
                rows: None,
                rejected,
            }));
        }
        let own_images = rows
            .variants
            .iter()
            .flat_map(|row| row.images.iter().flatten());
        let urls: HashSet<_> = rows
            .images
            .iter()
            .chain(own_images)
            .map(|image| &image.url)
            .collect();
        if urls.len() > MAX_GALLERY {
            self.mapper
                .warnings
                .add(&family.head, "too_many", &family.slug);
        }
        self.report.images += urls.len().min(MAX_GALLERY) as u64;
        self.report.products += 1;
        self.report.variants += rows.variants.len() as u64;
        rows.images.truncate(MAX_GALLERY);
        Ok(Some(ShopProduct {
            rows: Some(rows),
            rejected,
        }))
    }

    /// Reads everything but the variants. `head` is the product's own row, or else its first one.
    fn read_head(
        &mut self,
        head: Row,
        head_entry: Entry,
        entries: &[Entry],
    ) -> Result<(ProductRows, Family), ShopFileError> {
        let is_shopify = head.is_shopify();
        let shape = shape(
            &head,
            head_entry.is_head,
            entries.iter().any(|entry| entry.is_variant),
        );
        let has_cells = head_entry.is_head && shape != Shape::List;
        self.mapper.has_invalid_image = false;
        let images = if is_shopify {
            self.shopify_gallery(entries)?
        } else if has_cells {
            self.mapper.images(&head)
        } else {
            Vec::new()
        };
        let mapper = &mut self.mapper;
        let slugs = match shape {
            Shape::List => Vec::new(),
            _ => mapper.slugs(&head),
        };
        let slug = slugs.first().cloned().unwrap_or_default();
        let name =
            Some(mapper.line(&head, head.text("name"), MAX_NAME)).filter(|name| !name.is_empty());
        if has_cells && head.get("name").is_some() && name.is_none() {
            mapper.warnings.add(&head, "no_name", &slug);
        }
        let is_shared = head.is("variable")
            && entries
                .iter()
                .any(|entry| entry.is_variant && !entry.has_quantity);
        let pool = is_shared.then(|| mapper.pool(&head, &slugs)).flatten();
        let has_position = head.get("position").is_some();
        let has_order = is_shopify || shape == Shape::Single || has_position;
        let rows = ProductRows {
            is_shopify,
            shape,
            columns: KnownColumns {
                has_sku: head.get("sku").is_some(),
                has_products: head.columns.has_products(),
                has_order,
            },
            currency: mapper.currency.clone(),
            source_id: if is_shopify {
                Some(clip(&one_line(&handle(&head)), 2 * MAX_NAME).to_owned())
                    .filter(|handle| !handle.is_empty())
            } else {
                source_id(&head).filter(|_| has_cells)
            },
            slugs,
            name,
            cells: has_cells.then(|| mapper.product(&head)),
            variants: Vec::new(),
            pool,
            images,
            image_columns: ImageColumns {
                has_gallery: head.get("images").is_some(),
                has_order: if is_shopify { has_position } else { has_order },
                has_alt: head.get("alt").is_some(),
                has_invalid: false,
            },
            file_skus: Arc::clone(&self.file_skus),
        };
        let family = Family {
            head,
            shape,
            slug,
            has_pool: rows.pool.is_some(),
            option_names: Vec::new(),
            seen: HashSet::new(),
        };
        Ok((rows, family))
    }

    /// Collects the images of a product in Shopify, which has one in each row.
    fn shopify_gallery(&mut self, entries: &[Entry]) -> Result<Vec<ImageLink>, ShopFileError> {
        let mut images: Vec<(u32, ImageLink)> = Vec::new();
        for entry in entries {
            let row = BoundedRow::read(&mut self.table, entry.place)?.row;
            let position = row.text("position").parse().unwrap_or(u32::MAX);
            for image in self.mapper.images(&row) {
                if images.len() <= MAX_GALLERY
                    && images.iter().all(|(_, known)| known.url != image.url)
                {
                    images.push((position, image));
                }
            }
        }
        images.sort_by_key(|(position, _)| *position);
        Ok(images.into_iter().map(|(_, image)| image).collect())
    }

    /// Adds the variants to `rows`, and returns those that cannot be read.
    fn read_variants(
        &mut self,
        entries: &[Entry],
        family: &mut Family,
        rows: &mut ProductRows,
    ) -> Result<Vec<BadLine>, ShopFileError> {
        let mut rejected = Vec::new();
        let mut bytes = 0;
        let room = MAX_VARIANTS - usize::from(family.has_pool);
        for (count, entry) in entries.iter().enumerate() {
            if count >= room || bytes > MAX_PRODUCT_BYTES {
                // There can be millions, so they are reported one at a time.
                self.mapper
                    .index
                    .damaged
                    .push_back((entry.place.0, NO_ROOM));
                continue;
            }
            let BoundedRow { row, is_too_large } = BoundedRow::read(&mut self.table, entry.place)?;
            // Shopify's variants have no description of their own.
            if is_too_large && !row.is_shopify() {
                rejected.push(bad_row(entry.place.0, TOO_LARGE));
                continue;
            }
            match self.mapper.variant(family, &row) {
                Ok(variant) => {
                    bytes += variant.bytes();
                    rows.variants.push(variant);
                }
                Err(bad) => rejected.push(bad),
            }
        }
        Ok(rejected)
    }
}

/// Tells what the rows of a product are. Its `first` row `is_head` if it has the fields of the
/// product.
fn shape(first: &Row, is_head: bool, has_variants: bool) -> Shape {
    if first.columns.is_list() {
        Shape::List
    } else if !first.is_shopify() && is_head && !first.is("variable") {
        Shape::Single
    } else if !has_variants {
        Shape::Parent
    } else if is_head {
        Shape::Family
    } else {
        Shape::Orphans
    }
}

impl<R: Read + Seek> Iterator for Reader<R> {
    type Item = Result<ShopProduct, ShopFileError>;

    fn next(&mut self) -> Option<Self::Item> {
        self.read()
            .inspect_err(|_| {
                self.mapper.index.entries.clear();
                self.mapper.index.damaged.clear();
            })
            .transpose()
    }
}
