//! Follows documents through [`ProductEdit`], [`prepare`] and [`Write::applied_to`] to the views,
//! without a database.

mod documents;
mod preconditions;
mod sales;
mod variants;
mod views;

use serde_json::{Value, json};
use stanchion_kernel::{Clock, Entropy, Ids, Timestamp};

use super::{EditKind, ProductEdit};
use crate::{Audience, CatalogError, Precondition, Product, ProductInput, Saved, Write, prepare};

/// A time in 2023, in microseconds.
const START: i64 = 1_700_000_000_000_000;
const NOW: Timestamp = Timestamp::from_micros(START);

fn ids() -> Ids {
    Ids::new(Clock::system(), Entropy::system())
}

/// Returns the product as a database would have it after the write.
fn store(current: Option<&Product>, write: &Write) -> Product {
    let saved = Saved {
        slug: write.fields.slug.clone(),
        currency: "EUR".to_owned(),
        updated_at: Timestamp::from_micros(START + write.version),
    };
    write.applied_to(current.cloned(), saved)
}

fn try_create(document: Value) -> Result<Product, CatalogError> {
    let write = prepare(&ids(), None, ProductInput::from_json(document)?)?;
    Ok(store(None, &write.unwrap()))
}

fn write_if(
    product: &Product,
    precondition: &Precondition,
    edit: &ProductEdit,
) -> Result<Option<Write>, CatalogError> {
    let input = edit.apply(Some(product), precondition, NOW)?;
    prepare(&ids(), Some(product), input)
}

fn write(
    product: &Product,
    kind: EditKind,
    document: Value,
) -> Result<Option<Write>, CatalogError> {
    let edit = ProductEdit::parse(document, kind)?;
    write_if(product, &Precondition::Any, &edit)
}

/// Applies a valid document that changes something.
#[track_caller]
fn edited(product: &Product, kind: EditKind, document: Value) -> Product {
    let write = write(product, kind, document).unwrap();
    store(Some(product), &write.unwrap())
}

#[track_caller]
fn patched(product: &Product, patch: Value) -> Product {
    edited(product, EditKind::Patch, patch)
}

/// The sorted pointers of the invalid fields; empty if the result is valid.
#[track_caller]
fn pointers<T>(result: Result<T, CatalogError>) -> String {
    let errors = match result {
        Ok(_) => Vec::new(),
        Err(CatalogError::Invalid(errors)) => errors,
        Err(other) => panic!("{other:?}"),
    };
    let mut pointers: Vec<String> = errors.into_iter().map(|error| error.pointer).collect();
    pointers.sort();
    pointers.join(" ")
}

/// The product as an editor reads it.
fn read(product: &Product) -> Value {
    json!(product.shown_to(Audience::Editor).view())
}

fn skus(product: &Product) -> Vec<&str> {
    let variants = product.variants.iter();
    variants.map(|variant| &*variant.fields.sku).collect()
}

/// A product with one variant, which is on sale.
fn lamp() -> Product {
    let lamp = json!({"sku": "LAMP", "name": "Lamp", "slug": "lamp", "status": "active", "regular_price": 4999, "sale": {"price": 1900},
        "attributes": {"color": "red", "watts": 40}});
    try_create(lamp).unwrap()
}

/// A product with the variants `S`, `M` and `L`.
fn shirt() -> Product {
    let variant = |size| json!({"sku": size, "options": {"Size": size}, "regular_price": 2900});
    let variants = ["S", "M", "L"].map(variant);
    let shirt = json!({"name": "Shirt", "slug": "shirt", "status": "active", "variants": variants});
    try_create(shirt).unwrap()
}
