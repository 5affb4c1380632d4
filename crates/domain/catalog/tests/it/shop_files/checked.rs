//! The guarantees of the reader for any input. The fuzz target `shop_file` uses this file too.

use std::collections::HashSet;
use std::io::Cursor;

use stanchion_catalog::NewProduct;
use stanchion_catalog::shop_file::{
    Inventory, Options, Reader, Report, ShopFileError, ShopProduct,
};
use stanchion_kernel::Timestamp;

/// Reads a file on 2030-03-17. Panics if a variant with a name and a price is invalid, or has the option values of another one.
pub(crate) fn read(
    file: &[u8],
    currency: &str,
) -> Result<(Vec<ShopProduct>, Report), ShopFileError> {
    if let Ok(inventory) = Inventory::open(Cursor::new(file)) {
        let names = inventory.locations().clone();
        for row in inventory.flat_map(|rows| rows.expect("an open file can be read")) {
            assert!(
                row.levels
                    .iter()
                    .all(|(name, _)| !name.is_empty() && names.contains(name))
            );
        }
    }
    let now = Timestamp::from_micros(1_900_000_000_000_000);
    let currency = currency.to_owned();
    let mut reader = Reader::open(Cursor::new(file), &Options { currency, now })?;
    let products: Vec<_> = reader
        .by_ref()
        .map(|product| product.expect("an open file can be read"))
        .collect();
    let mut taken = HashSet::new();
    for variant in products.iter().flat_map(|product| &product.variants) {
        let document = variant.edit(None);
        if document
            .get("name")
            .and(document.get("regular_price"))
            .is_some()
        {
            let new = NewProduct::from_json(document)
                .unwrap_or_else(|error| panic!("{error:?} in {variant:?}"));
            assert_eq!(new.sku, variant.sku);
            let options: Vec<_> = new
                .attributes
                .iter()
                .filter(|attribute| new.options.iter().any(|name| name == attribute.0))
                .collect();
            assert!(options.is_empty() || taken.insert(format!("\n{:?}{options:?}", new.slug)));
        }
    }
    Ok((products, reader.report()))
}
