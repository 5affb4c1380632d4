//! The records that the search index stores, and the items that are built from them.
//!
//! A product has one record, and each of its variants has another, so a hit reads two records
//! however many variants there are. They hold the shop's prices and the variant's own prices in all
//! markets as numbers, and each search derives its reader's prices from those.
//!
//! A search builds dozens of items, and decoding every image and attribute only to encode it again
//! would slow it down. So a record is a JSON array without field names, and the fields that are the
//! same for every reader stay encoded, as a [`RawValue`].
//!
//! If you change a record, raise `FORMAT` in the search crate, so that existing indexes are
//! rebuilt.

mod assortment;
mod translated;

use std::borrow::Cow;
use std::ops::RangeInclusive;

use serde::de::Error as _;
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use stanchion_kernel::Timestamp;

use self::assortment::Assortment;
use self::translated::ItemLabels;
use super::shown::Offer;
use super::{Audience, ProductSummary, VariantView, ViewContext};
use crate::{
    Image, MarketEntries, MarketEntry, Money, Price, PriceRange, PriceTimeline, PriorPrices,
    Product, Sale, Translations,
};

/// The encoded records of a product. They have no private fields, but do have the prices of private
/// markets and the names in draft locales.
#[derive(Debug)]
pub struct ItemRecords {
    /// The product's own record.
    pub product: String,
    /// A record for each variant in order, including the disabled ones, which editors can search
    /// for.
    pub variants: Vec<String>,
}

impl ItemRecords {
    /// Encodes a product.
    pub fn new(product: &Product, prior: &PriorPrices) -> serde_json::Result<Self> {
        let shown = product.shown_to(Audience::Public);
        let ready = shown.ready_images();
        let variants = shown
            .all_variants
            .iter()
            .zip(&product.variants)
            .map(|(variant, stored)| {
                let images: Vec<_> = variant.pick_images(&ready).collect();
                VariantRecord::encode(
                    variant.view().with_prior_price(prior),
                    &images,
                    &stored.market_entries(),
                    prior.timeline(stored.id),
                )
            });
        let summary = shown.summary();
        let assortment = Assortment::encode(product, &summary.options, &ready)?;
        Ok(Self {
            product: ProductRecord::encode(
                summary,
                shown.item_variants().len(),
                assortment.as_deref(),
                &product.fields.translations,
            )?,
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
    /// An [`Assortment`].
    #[serde(skip_serializing)]
    assortment: Option<&'a RawValue>,
    /// The translated names, each with the tag of its locale.
    #[serde(skip_serializing)]
    names: Vec<(Text<'a>, &'a RawValue)>,
}

impl ProductRecord<'_> {
    fn encode(
        summary: ProductSummary,
        variant_count: usize,
        assortment: Option<&RawValue>,
        translations: &Translations,
    ) -> serde_json::Result<String> {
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
            locale: _,
            labels: _,
            version,
            created_at,
            updated_at,
        } = summary;
        let options: Vec<_> = options
            .iter()
            .map(|option| (&option.name, &option.values))
            .collect();
        let names: Vec<_> = translations
            .iter()
            .filter_map(|(tag, translation)| Some((tag, translation.texts.name.as_ref()?)))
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
            assortment,
            names,
        ))
    }
}

#[derive(Debug, Serialize, Deserialize)]
struct OptionRecord<'a> {
    #[serde(borrow)]
    name: Text<'a>,
    values: Vec<Text<'a>>,
}

/// A string that is copied only if it contains an escape. Within a `Vec`, serde would always copy a
/// bare `Cow`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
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
    markets: Vec<EntryRecord<'a>>,
    /// A [`PriceTimeline`], which only a sale in a market needs.
    timeline: Option<&'a RawValue>,
}

/// A [`MarketEntry`] without a past or future sale.
#[derive(Deserialize)]
struct EntryRecord<'a> {
    #[serde(borrow)]
    market: Text<'a>,
    enabled: bool,
    regular_price: Option<i64>,
    sale: Option<SaleRecord>,
}

/// The price of a sale, and its start and end in microseconds.
#[derive(Clone, Copy, Serialize, Deserialize)]
struct SaleRecord(i64, [Option<i64>; 2]);

impl From<Sale> for SaleRecord {
    fn from(sale: Sale) -> Self {
        let dates = [sale.starts_at, sale.ends_at];
        Self(sale.price, dates.map(|date| date.map(Timestamp::as_micros)))
    }
}

impl From<SaleRecord> for Sale {
    fn from(SaleRecord(price, [start, end]): SaleRecord) -> Self {
        Self {
            price,
            starts_at: start.map(Timestamp::from_micros),
            ends_at: end.map(Timestamp::from_micros),
        }
    }
}

/// Amounts are in minor units of the shop's currency.
#[derive(Deserialize)]
struct OfferRecord {
    enabled: bool,
    regular_price: i64,
    /// The sale in effect.
    sale: Option<SaleRecord>,
    amount: i64,
    lowest_prior_price: Option<i64>,
}

impl VariantRecord<'_> {
    fn encode(
        view: VariantView,
        images: &[&Image],
        entries: &MarketEntries,
        timeline: Option<&PriceTimeline>,
    ) -> serde_json::Result<String> {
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
            markets: _,
            cost: _,
            barcode,
            weight_grams,
            track_stock,
            components: _,
            image_ids,
            attributes,
            private_attributes: _,
            market: _,
            locale: _,
            version,
        } = view;
        let markets: Vec<_> = entries
            .iter()
            .map(|(market, entry)| {
                let sale = entry.sale.map(SaleRecord::from);
                (market, entry.enabled, entry.regular_price, sale)
            })
            .collect();
        let sale = sale.map(SaleRecord::from);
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
            markets,
            timeline,
        ))
    }

    fn entry(&self, context: ViewContext<'_>) -> Option<MarketEntry> {
        let key = context.market_key()?;
        let entry = self.markets.iter().find(|entry| entry.market.0 == key)?;
        Some(MarketEntry {
            regular_price: entry.regular_price,
            sale: entry.sale.map(Sale::from),
            enabled: entry.enabled,
        })
    }

    /// Returns the lowest prior price of a variant that is on sale for this reader. `currency` is
    /// the shop's.
    fn prior_price(
        &self,
        currency: &str,
        context: ViewContext<'_>,
    ) -> serde_json::Result<Option<Money>> {
        let Some(market) = context.market else {
            let amount = self.offer.lowest_prior_price;
            return Ok(amount.map(|amount| Money::new(amount, currency)));
        };
        let Some(timeline) = self.timeline else {
            return Ok(None);
        };
        let timeline: PriceTimeline = serde_json::from_str(timeline.get())?;
        Ok(timeline
            .prior_price(market, currency)
            .and_then(|prior| prior.complete()))
    }
}

impl OfferRecord {
    fn to_offer<'a>(&self, currency: &'a str) -> Offer<'a> {
        Offer {
            enabled: self.enabled,
            regular_price: self.regular_price,
            sale: self.sale.map(Sale::from),
            amount: self.amount,
            currency,
        }
    }
}

/// An item that is built from [`ItemRecords`]. Its JSON has the fields of a
/// [`ProductItem`](super::ProductItem).
#[derive(Debug, Serialize)]
pub struct IndexedItem<'a> {
    #[serde(flatten)]
    product: ProductRecord<'a>,
    #[serde(skip_serializing_if = "Option::is_none")]
    market: Option<&'a str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    locale: Option<&'a str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    labels: Option<ItemLabels<'a>>,
    images: Cow<'a, RawValue>,
    variant: IndexedVariant<'a>,
    price_range: PriceRange,
}

/// The fields of a [`VariantView`] that an item has.
#[derive(Debug, Serialize)]
struct IndexedVariant<'a> {
    id: &'a RawValue,
    product_id: &'a RawValue,
    #[serde(skip_serializing_if = "Option::is_none")]
    market: Option<&'a str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    locale: Option<&'a str>,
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
    /// Builds an item from a product's record, followed by that of one variant. `prices` covers the
    /// matching variants, and `currency` is the shop's. In a market, `for_sale` has the ascending
    /// indexes of the variants that it sells.
    ///
    /// # Errors
    /// If a record is missing or damaged, or if the market does not sell the variant.
    pub fn new(
        records: &'a str,
        prices: RangeInclusive<i64>,
        for_sale: &[usize],
        currency: &str,
        context: ViewContext<'a>,
    ) -> serde_json::Result<Self> {
        let mut records = serde_json::Deserializer::from_str(records);
        let mut product = ProductRecord::deserialize(&mut records)?;
        let variant = VariantRecord::deserialize(&mut records)?;
        records.end()?;

        let market = context.market_key();
        let mut offer = variant.offer.to_offer(currency);
        if let Some(market) = context.market {
            offer = offer.in_market(market, variant.entry(context).unwrap_or_default());
        }
        if market.is_some() && !offer.enabled {
            return Err(serde_json::Error::custom("the variant is not for sale"));
        }
        let lowest_prior_price = match offer.sale {
            Some(_) => variant.prior_price(currency, context)?,
            None => None,
        };
        let mut images = None;
        if market.is_some()
            && for_sale.len() < product.variant_count
            && let Some(assortment) = product.assortment
        {
            let assortment: Assortment<'_> = serde_json::from_str(assortment.get())?;
            assortment.narrow_options(&mut product.options, for_sale);
            images = assortment.pick_images(variant.image_ids, for_sale)?;
            product.variant_count = for_sale.len();
        }
        let mut labels = None;
        if let Some(fallbacks) = context.locale {
            product.name = product.translated_name(fallbacks);
            labels = Some(product.labels(&variant, fallbacks)?);
        }
        let locale = context.locale_tag();
        Ok(Self {
            market,
            locale,
            labels,
            images: images.map_or(Cow::Borrowed(variant.images), Cow::Owned),
            variant: IndexedVariant {
                id: variant.id,
                product_id: product.id,
                market,
                locale,
                sku: variant.sku,
                options: variant.options,
                position: variant.position,
                enabled: offer.enabled,
                regular_price: offer.regular_price,
                sale: offer.sale,
                price: offer.price(),
                lowest_prior_price,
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
