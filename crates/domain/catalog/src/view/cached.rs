//! A market's or a locale's view of a product, derived from the product's public part.
//!
//! That part consists of the shop's public view and the [`ViewInputs`], and is all that a cache
//! holds. A market can only change prices and remove variants, and a locale only replaces texts. So
//! neither needs the stored product, and neither can reveal one of its private fields.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use stanchion_kernel::Uuid;

use super::shown::{Offer, hidden_images};
use super::{ProductDetails, VariantView};
use crate::model::arrange_options;
use crate::{
    Breadcrumb, CategoryLink, Fallbacks, Market, MarketEntries, PriceTimeline, PriorPrices,
    Product, Texts,
};

/// What markets and locales need to know about a product besides its public view. It contains the
/// prices of private markets, and the texts of draft locales.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct ViewInputs {
    entries: BTreeMap<Uuid, MarketEntries>,
    timelines: BTreeMap<Uuid, PriceTimeline>,
    /// By the tag of their locale.
    texts: BTreeMap<String, Texts>,
    /// By the key of their category, and then by tag.
    breadcrumb_names: BTreeMap<String, BTreeMap<String, String>>,
}

impl ViewInputs {
    /// Collects the translations, and the inputs of the enabled variants.
    pub fn new(product: &Product, prior: &PriorPrices, breadcrumbs: &[Breadcrumb]) -> Self {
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
        for (tag, translation) in &product.fields.translations {
            inputs.texts.insert(tag.clone(), translation.texts.clone());
        }
        for Breadcrumb { link, names } in breadcrumbs {
            if !names.is_empty() {
                inputs
                    .breadcrumb_names
                    .insert(link.key.clone(), names.clone());
            }
        }
        inputs
    }

    /// Whether the public view alone is enough.
    pub fn is_empty(&self) -> bool {
        self.entries.is_empty()
            && self.timelines.is_empty()
            && self.texts.is_empty()
            && self.breadcrumb_names.is_empty()
    }

    /// Returns what two reads of an unchanged page have in common, which is everything but the
    /// timelines.
    pub fn into_comparable(self) -> impl PartialEq {
        (self.entries, self.texts, self.breadcrumb_names)
    }

    /// Turns the shop's public view into a market's. Variants that are not for sale there become
    /// disabled, and the caller must drop them.
    pub fn apply_market<'a>(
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

    /// Translates a public view. Apply the market first, or `labels` would reveal the values of
    /// variants that it does not sell.
    pub fn apply_locale<'a>(
        &self,
        locale: &Fallbacks,
        details: &mut ProductDetails,
        variants: impl Iterator<Item = &'a mut VariantView>,
        breadcrumbs: &mut [CategoryLink],
    ) {
        let mut attributes = Vec::new();
        for variant in variants {
            variant.locale = Some(locale.tag().to_owned());
            attributes.push(&variant.attributes);
        }
        let texts = locale.texts(|tag| self.texts.get(tag));
        details
            .summary
            .translate(locale, &texts, attributes.into_iter());
        details.translate(texts);
        for link in breadcrumbs {
            if let Some(names) = self.breadcrumb_names.get(&link.key)
                && let Some(name) = locale.tags().find_map(|tag| names.get(tag))
            {
                link.name.clone_from(name);
            }
        }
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
        let offer = shop.in_market(market, own.copied().unwrap_or_default());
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
