//! The records that the search index stores, and the items that are built from them.
//!
//! A product has one record, and each of its variants has another, so a hit reads two records however many variants there are. They hold
//! the shop's own prices as numbers, and each search derives its reader's prices from those.
//!
//! A search builds dozens of items, and decoding every image and attribute only to encode it again would slow it down. So a record is a
//! JSON array without field names, and the fields that are the same for every reader stay encoded, as a [`RawValue`].
//!
//! If you change a record, raise `FORMAT` in the search crate, so that existing indexes are rebuilt.

use std::borrow::Cow;
use std::ops::RangeInclusive;

use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use stanchion_kernel::Timestamp;

use super::shown::Offer;
use super::{Audience, ProductSummary, VariantView, ViewContext};
use crate::{Image, MarketEntry, Money, Price, PriceRange, PriorPrices, Product, Sale};

/// The encoded records of a product. They have no private fields.
#[derive(Debug)]
pub struct ItemRecords {
    /// The product's own record.
    pub product: String,
    /// A record for each variant in order, including the disabled ones, which editors can search for.
    pub variants: Vec<String>,
}

impl ItemRecords {
    /// Encodes a product with the shop's own prices.
    pub fn new(product: &Product, prior: &PriorPrices) -> serde_json::Result<Self> {
        let shown = product.shown_to(Audience::Public(ViewContext::default()));
        let ready = shown.ready_images();
        let variants = shown.all_variants.iter().map(|variant| {
            let images: Vec<_> = variant.pick_images(&ready).collect();
            VariantRecord::encode(variant.view().with_prior_price(prior), &images)
        });
        Ok(Self {
            product: ProductRecord::encode(shown.summary(), shown.item_variants().len())?,
            variants: variants.collect::<Result<_, _>>()?,
        })
    }
}

#[derive(Debug, Serialize, Deserialize)]
struct ProductRecord<'a> {
    #[serde(borrow)]
    id: &'a RawValue,
    slug: &'a RawValue,
    name: &'a RawValue,
    status: &'a RawValue,
    categories: &'a RawValue,
    options: Vec<OptionRecord<'a>>,
    attributes: &'a RawValue,
    version: i64,
    created_at: &'a RawValue,
    updated_at: &'a RawValue,
    variant_count: usize,
}

impl ProductRecord<'_> {
    fn encode(summary: ProductSummary, variant_count: usize) -> serde_json::Result<String> {
        // Every field is named, so that the compiler asks for a new one.
        let ProductSummary {
            id,
            slug,
            name,
            status,
            categories,
            options,
            attributes,
            private_attributes: _,
            market: _,
            version,
            created_at,
            updated_at,
        } = summary;
        let options: Vec<_> = options
            .iter()
            .map(|option| (&option.name, &option.values))
            .collect();
        serde_json::to_string(&(
            id,
            slug,
            name,
            status,
            categories,
            options,
            attributes,
            version,
            created_at,
            updated_at,
            variant_count,
        ))
    }
}

#[derive(Debug, Serialize, Deserialize)]
struct OptionRecord<'a> {
    #[serde(borrow)]
    name: Text<'a>,
    values: Vec<Text<'a>>,
}

/// A string that is copied only if it contains an escape. Within a `Vec`, serde would always copy a bare `Cow`.
#[derive(Debug, Serialize, Deserialize)]
struct Text<'a>(#[serde(borrow)] Cow<'a, str>);

#[derive(Deserialize)]
struct VariantRecord<'a> {
    offer: OfferRecord,
    #[serde(borrow)]
    images: &'a RawValue,
    id: &'a RawValue,
    sku: &'a RawValue,
    options: &'a RawValue,
    position: i64,
    barcode: Option<&'a RawValue>,
    weight_grams: Option<i64>,
    track_stock: bool,
    image_ids: &'a RawValue,
    attributes: &'a RawValue,
    version: i64,
}

/// Amounts are in minor units of the shop's currency.
#[derive(Deserialize)]
struct OfferRecord {
    enabled: bool,
    regular_price: i64,
    /// The price of the sale in effect, and its start and end in microseconds.
    sale: Option<(i64, [Option<i64>; 2])>,
    amount: i64,
    lowest_prior_price: Option<i64>,
}

impl VariantRecord<'_> {
    fn encode(view: VariantView, images: &[&Image]) -> serde_json::Result<String> {
        // Every field is named, so that the compiler asks for a new one.
        let VariantView {
            id,
            product_id: _,
            sku,
            options,
            position,
            enabled,
            description: _,
            regular_price,
            sale,
            price,
            lowest_prior_price,
            cost: _,
            barcode,
            weight_grams,
            track_stock,
            components: _,
            image_ids,
            attributes,
            private_attributes: _,
            market: _,
            version,
        } = view;
        let sale = sale.map(|sale| {
            let dates = [sale.starts_at, sale.ends_at];
            (sale.price, dates.map(|date| date.map(Timestamp::as_micros)))
        });
        let prior = lowest_prior_price.map(|prior| prior.amount);
        let offer = (enabled, regular_price, sale, price.amount, prior);
        serde_json::to_string(&(
            offer,
            images,
            id,
            sku,
            options,
            position,
            barcode,
            weight_grams,
            track_stock,
            image_ids,
            attributes,
            version,
        ))
    }
}

impl OfferRecord {
    fn to_offer<'a>(&self, currency: &'a str) -> Offer<'a> {
        Offer {
            enabled: self.enabled,
            regular_price: self.regular_price,
            sale: self.sale.map(|(price, [start, end])| Sale {
                price,
                starts_at: start.map(Timestamp::from_micros),
                ends_at: end.map(Timestamp::from_micros),
            }),
            amount: self.amount,
            currency,
        }
    }
}

/// An item that is built from [`ItemRecords`]. Its JSON has the fields of a [`ProductItem`](super::ProductItem).
#[derive(Debug, Serialize)]
pub struct IndexedItem<'a> {
    #[serde(flatten)]
    product: ProductRecord<'a>,
    images: &'a RawValue,
    variant: IndexedVariant<'a>,
    price_range: PriceRange,
}

/// The fields of a [`VariantView`] that an item has.
#[derive(Debug, Serialize)]
struct IndexedVariant<'a> {
    id: &'a RawValue,
    product_id: &'a RawValue,
    sku: &'a RawValue,
    options: &'a RawValue,
    position: i64,
    enabled: bool,
    regular_price: i64,
    #[serde(skip_serializing_if = "Option::is_none")]
    sale: Option<Sale>,
    price: Price,
    #[serde(skip_serializing_if = "Option::is_none")]
    lowest_prior_price: Option<Money>,
    #[serde(skip_serializing_if = "Option::is_none")]
    barcode: Option<&'a RawValue>,
    #[serde(skip_serializing_if = "Option::is_none")]
    weight_grams: Option<i64>,
    track_stock: bool,
    image_ids: &'a RawValue,
    attributes: &'a RawValue,
    version: i64,
}

impl<'a> IndexedItem<'a> {
    /// Builds an item from a product's record, followed by that of one variant. `prices` covers the matching variants, and `currency` is
    /// the shop's.
    ///
    /// # Errors
    /// If a record is missing or damaged.
    pub fn new(
        records: &'a str,
        prices: RangeInclusive<i64>,
        currency: &str,
        context: ViewContext<'_>,
    ) -> serde_json::Result<Self> {
        let mut records = serde_json::Deserializer::from_str(records);
        let product = ProductRecord::deserialize(&mut records)?;
        let variant = VariantRecord::deserialize(&mut records)?;
        records.end()?;

        let offer = Audience::Public(context)
            .offer(variant.offer.to_offer(currency), MarketEntry::default());
        Ok(Self {
            images: variant.images,
            variant: IndexedVariant {
                id: variant.id,
                product_id: product.id,
                sku: variant.sku,
                options: variant.options,
                position: variant.position,
                enabled: offer.enabled,
                regular_price: offer.regular_price,
                sale: offer.sale,
                price: offer.price(),
                lowest_prior_price: variant
                    .offer
                    .lowest_prior_price
                    .map(|amount| Money::new(amount, currency)),
                barcode: variant.barcode,
                weight_grams: variant.weight_grams,
                track_stock: variant.track_stock,
                image_ids: variant.image_ids,
                attributes: variant.attributes,
                version: variant.version,
            },
            product,
            price_range: PriceRange::new(*prices.start(), *prices.end(), offer.currency),
        })
    }
}
