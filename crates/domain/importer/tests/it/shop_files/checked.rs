//! The guarantees of the reader for any input. The fuzz target `shop_file` uses this file too.

use std::io::Cursor;

use stanchion_catalog::{Product, ProductInput, Saved, prepare};
use stanchion_importer::shop_file::{
    Inventory, Mapping, Options, Reader, Report, ShopFileError, ShopProduct,
};
use stanchion_kernel::{Clock, Entropy, Ids, Timestamp};

/// 2030-03-17.
const NOW: Timestamp = Timestamp::from_micros(1_900_000_000_000_000);

/// Returns the product as a database would store it; `None` if it is unchanged. Panics if it is
/// invalid.
pub(crate) fn save(current: Option<&Product>, input: &ProductInput) -> Option<Product> {
    let ids = Ids::new(Clock::system(), Entropy::system());
    let prepared = prepare(&ids, current, input.clone());
    let write = prepared.unwrap_or_else(|error| panic!("{error:?} in {input:?}"))?;
    let saved = Saved {
        slug: write.fields.slug.clone(),
        currency: write.currency.clone().expect("a shop file has a currency"),
        updated_at: NOW,
    };
    Some(write.applied_to(current.cloned(), saved))
}

/// Reads a file. Panics if it would create an invalid product in an empty catalog.
pub(crate) fn read(
    file: &[u8],
    currency: &str,
) -> Result<(Vec<ShopProduct>, Report), ShopFileError> {
    if let Ok(inventory) = Inventory::open(vec![Cursor::new(file)], &Mapping::default()) {
        let names = inventory.locations().clone();
        for row in inventory.flat_map(|rows| rows.expect("an open file can be read")) {
            assert!(
                row.levels
                    .iter()
                    .all(|(name, _)| !name.is_empty() && names.contains(name))
            );
        }
    }
    let currency = currency.to_owned();
    let mut reader = Reader::open(
        vec![Cursor::new(file)],
        &Mapping::default(),
        &Options { currency, now: NOW },
    )?;
    let products: Vec<_> = reader
        .by_ref()
        .map(|product| product.expect("an open file can be read"))
        .collect();
    for product in &products {
        let plan = product.plan_for(&[]);
        assert!(
            !plan.rows.is_empty() || !plan.rejected.is_empty(),
            "{product:?}"
        );
        if let Some(input) = plan.input {
            let created = save(None, &input).expect("a new product is written");
            for sku in plan.rows.iter().filter_map(|row| row.sku.as_ref()) {
                assert!(created.variant_with_sku(sku).is_some(), "{product:?}");
            }
        }
    }
    Ok((products, reader.report()))
}
