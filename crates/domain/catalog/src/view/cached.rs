//! A market's view of a product that is only at hand as the shop's public view.
//!
//! The cache holds that view, and not the stored product with its private fields. A market can only change prices and remove variants, so
//! the view and a few more numbers are enough for all markets, at any rate.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use stanchion_kernel::Uuid;

use super::shown::{Offer, hidden_images};
use super::{Audience, ProductDetails, VariantView, ViewContext};
use crate::model::arrange_options;
use crate::{Market, MarketEntries, PriceTimeline, PriorPrices, Product};

/// What the markets need to know about a product's variants besides their public view. It contains the prices of private markets.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct MarketInputs {
    entries: BTreeMap<Uuid, MarketEntries>,
    timelines: BTreeMap<Uuid, PriceTimeline>,
}

impl MarketInputs {
    /// Collects the inputs of the enabled variants.
    pub fn new(product: &Product, prior: &PriorPrices) -> Self {
        let mut inputs = Self::default();
        for variant in product
            .variants
            .iter()
            .filter(|variant| variant.fields.enabled)
        {
            let entries = variant.market_entries();
            if !entries.is_empty() {
                inputs.entries.insert(variant.id, entries);
            }
            if let Some(timeline) = prior.timeline(variant.id) {
                inputs.timelines.insert(variant.id, timeline.clone());
            }
        }
        inputs
    }

    /// Whether the public view alone is enough.
    pub fn is_empty(&self) -> bool {
        self.entries.is_empty() && self.timelines.is_empty()
    }

    /// Returns the variants' own entries. Unlike their timelines, these change only together with the product.
    pub fn into_entries(self) -> BTreeMap<Uuid, MarketEntries> {
        self.entries
    }

    /// Turns the shop's public view into a market's. Variants that are not for sale there become disabled, and the caller must drop them.
    pub fn apply<'a>(
        &self,
        market: &Market,
        details: &mut ProductDetails,
        variants: impl Iterator<Item = &'a mut VariantView>,
    ) {
        let mut shown: Vec<&VariantView> = Vec::new();
        let mut disabled: Vec<&VariantView> = Vec::new();
        for variant in variants {
            self.reprice(market, variant);
            if variant.enabled {
                shown.push(variant);
            } else {
                disabled.push(variant);
            }
        }
        let hidden = hidden_images(
            disabled.iter().flat_map(|variant| &variant.image_ids),
            shown.iter().flat_map(|variant| &variant.image_ids),
        );
        details.images.retain(|image| !hidden.contains(&image.id));
        let summary = &mut details.summary;
        summary.options = arrange_options(
            &summary.options,
            shown.iter().map(|variant| &variant.options),
        );
        summary.market = Some(market.key.clone());
    }

    fn reprice(&self, market: &Market, variant: &mut VariantView) {
        let shop = Offer {
            enabled: variant.enabled,
            regular_price: variant.regular_price,
            sale: variant.sale,
            amount: variant.price.amount,
            currency: &variant.price.currency,
        };
        let own = self
            .entries
            .get(&variant.id)
            .and_then(|entries| entries.get(&market.key));
        let audience = Audience::Public(ViewContext::new(Some(market)));
        let offer = audience.offer(shop, own.copied().unwrap_or_default());
        variant.lowest_prior_price = offer
            .sale
            .and(self.timelines.get(&variant.id))
            .and_then(|timeline| timeline.prior_price(market, shop.currency)?.complete());
        variant.market = Some(market.key.clone());
        variant.enabled = offer.enabled;
        variant.regular_price = offer.regular_price;
        variant.sale = offer.sale;
        variant.price = offer.price();
    }
}
