//! What a reader gets to see of a stored product.
//!
//! A page, a list and a cart must agree on what is for sale and at which price. So every view
//! starts from [`Product::shown_to`], which gives an editor everything and a shopper the product's
//! public part. Markets and locales are applied to that public part, see
//! [`ViewInputs`](super::ViewInputs). Carts and searches do not load whole products, so they call
//! [`Offer::in_market`] for a single variant.

use std::collections::{BTreeMap, HashSet};

use stanchion_kernel::Uuid;

use super::{
    MarketEntryView, ProductDetails, ProductItem, ProductSummary, ProductView, TranslationView,
    VariantView,
};
use crate::model::{
    Fallbacks, FoundVariant, Image, ImageState, Market, MarketEntry, Price, PriceRange, Product,
    ProductLink, Sale, ShopPrice, Variant, arrange_options,
};

/// Number of images in an item of a list: one to show, and one for when the pointer is over it.
pub(super) const ITEM_IMAGES: usize = 2;

/// Everything besides the product that a public view depends on. The default has the shop's own
/// prices and texts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct ViewContext<'a> {
    /// The market that decides the prices and what is for sale.
    pub market: Option<&'a Market>,
    /// The locales that decide the texts.
    pub locale: Option<&'a Fallbacks>,
}

impl<'a> ViewContext<'a> {
    /// Creates a context. The caller must check that the reader may see the market.
    pub const fn new(market: Option<&'a Market>) -> Self {
        Self {
            market,
            locale: None,
        }
    }

    /// Sets the locales. They may include drafts only if the reader is an editor.
    #[must_use]
    pub const fn with_locale(self, locale: Option<&'a Fallbacks>) -> Self {
        Self { locale, ..self }
    }

    /// Returns the tag that marks the products and variants of a view.
    pub fn locale_tag(self) -> Option<&'a str> {
        self.locale.map(Fallbacks::tag)
    }

    /// Returns the market's key, which marks the products and variants of a view.
    pub fn market_key(self) -> Option<&'a str> {
        self.market.map(|market| market.key.as_str())
    }
}

/// The reader of a view.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Audience {
    /// Gets neither private fields nor disabled variants. The caller must check
    /// [`Product::is_public`] itself.
    Public,
    /// Gets everything as it is stored. This needs the scope `catalog:write`, and must never be
    /// cached.
    Editor,
}

/// A product as an audience sees it, and the source of all its views.
///
/// No write accepts it or its views, because saving a shopper's view would erase whatever it leaves
/// out. A write starts from the stored product:
///
/// ```
/// # use stanchion_catalog::{Audience, Catalog, Product};
/// fn save(catalog: &Catalog, product: &Product, audience: Audience) {
///     let shown = product.shown_to(audience);
///     let write = catalog.prepare(Some(product), product.to_input());
/// }
/// ```
///
/// This does not compile:
///
/// ```compile_fail,E0599
/// # use stanchion_catalog::{Audience, Catalog, Product};
/// fn save(catalog: &Catalog, product: &Product, audience: Audience) {
///     let shown = product.shown_to(audience);
///     let write = catalog.prepare(Some(product), shown.to_input());
/// }
/// ```
#[derive(Debug)]
pub struct ShownProduct<'a> {
    product: &'a Product,
    audience: Audience,
    /// Includes the variants that the audience does not get.
    pub(super) all_variants: Vec<ShownVariant<'a>>,
}

/// A variant as an audience sees it.
#[derive(Debug)]
pub struct ShownVariant<'a> {
    variant: &'a Variant,
    audience: Audience,
    offer: Offer<'a>,
}

/// A [`FoundVariant`] as an audience sees it.
#[derive(Debug)]
#[non_exhaustive]
pub struct StandaloneVariant<'a> {
    /// The variant.
    pub variant: ShownVariant<'a>,
    /// Its product.
    pub product: ProductLink,
    /// Its image, if one was read.
    pub image: Option<Image>,
}

/// Whether a variant is for sale, and at which price. Amounts are in minor units.
#[derive(Clone, Copy, Debug)]
pub(super) struct Offer<'a> {
    pub(super) enabled: bool,
    pub(super) regular_price: i64,
    pub(super) sale: Option<Sale>,
    /// What a shopper pays now.
    pub(super) amount: i64,
    pub(super) currency: &'a str,
}

impl<'a> Offer<'a> {
    pub(super) fn price(&self) -> Price {
        Price::new(self.amount, self.regular_price, self.currency.to_owned())
    }

    /// Turns the shop's public offer into a market's. `own` is the variant's entry for that market.
    ///
    /// A variant that is not for sale in the market counts as disabled. Its amounts are still the
    /// shop's, so do not show them.
    pub(super) fn in_market(self, market: &'a Market, own: MarketEntry) -> Self {
        let shop = ShopPrice {
            regular_price: self.regular_price,
            sale: self.sale,
            currency: self.currency,
        };
        match market.fields.price(shop, own) {
            Some(price) => Self {
                enabled: self.enabled,
                regular_price: price.regular_price,
                sale: price.sale,
                amount: price.amount(),
                currency: &market.fields.currency,
            },
            None => Self {
                enabled: false,
                ..self
            },
        }
    }
}

impl Audience {
    /// Returns a private value if this audience may see it, and it is not empty.
    fn private<T: Clone + Default + PartialEq>(self, value: &T) -> Option<T> {
        (self == Self::Editor && *value != T::default()).then(|| value.clone())
    }
}

impl Product {
    /// Returns the product as an audience sees it. This reads neither the database nor the clock.
    pub fn shown_to(&self, audience: Audience) -> ShownProduct<'_> {
        ShownProduct {
            product: self,
            audience,
            all_variants: self
                .variants
                .iter()
                .map(|variant| variant.shown_to(audience))
                .collect(),
        }
    }
}

impl Variant {
    /// The part of [`Product::shown_to`] for one variant. The caller must check that the audience
    /// may see it at all.
    pub fn shown_to(&self, audience: Audience) -> ShownVariant<'_> {
        let sale = match audience {
            Audience::Public => self.current_sale(),
            Audience::Editor => self.fields.sale,
        };
        ShownVariant {
            variant: self,
            audience,
            offer: Offer {
                enabled: self.fields.enabled,
                regular_price: self.fields.regular_price,
                sale,
                amount: self.price.amount,
                currency: &self.price.currency,
            },
        }
    }

    /// Whether the variant is enabled, and for sale in a market.
    pub fn is_for_sale_in(&self, market: &Market) -> bool {
        self.offer_in(market).enabled
    }

    /// Returns the price that a shopper pays in a market. Check [`Variant::is_for_sale_in`] first.
    pub fn price_in(&self, market: &Market) -> Price {
        self.offer_in(market).price()
    }

    fn offer_in<'a>(&'a self, market: &'a Market) -> Offer<'a> {
        let shop = self.shown_to(Audience::Public).offer;
        shop.in_market(market, self.market_entry(&market.key))
    }
}

impl FoundVariant {
    /// Like [`Variant::shown_to`], with what was read of the product.
    pub fn shown_to(&self, audience: Audience) -> StandaloneVariant<'_> {
        StandaloneVariant {
            variant: self.variant.shown_to(audience),
            product: self.product.clone(),
            image: self.image.clone(),
        }
    }
}

impl<'a> ShownProduct<'a> {
    /// Iterates over the variants that the audience gets.
    pub fn variants(&self) -> impl Iterator<Item = &ShownVariant<'a>> {
        self.all_variants
            .iter()
            .filter(|variant| self.audience == Audience::Editor || variant.offer.enabled)
    }

    /// Iterates over the images that the audience gets. One that shows only disabled variants is
    /// private.
    pub fn images(&self) -> impl Iterator<Item = &'a Image> + use<'a> {
        let disabled = self
            .all_variants
            .iter()
            .filter(|variant| !variant.offer.enabled);
        let hidden = hidden_images(
            disabled.flat_map(ShownVariant::image_ids),
            self.variants().flat_map(ShownVariant::image_ids),
        );
        self.product
            .images
            .iter()
            .filter(move |image| !hidden.contains(&image.id))
    }

    /// Returns the fields that pages and lists share.
    pub fn summary(&self) -> ProductSummary {
        let product = self.product;
        let fields = &product.fields;
        ProductSummary {
            id: product.id,
            slug: fields.slug.clone(),
            name: fields.name.clone(),
            status: fields.status,
            market: None,
            locale: None,
            labels: None,
            categories: fields.categories.clone(),
            options: arrange_options(
                &fields.options,
                self.variants().map(|shown| &shown.variant.fields.options),
            ),
            attributes: fields.attributes.clone(),
            private_attributes: self.audience.private(&*fields.private_attributes),
            version: product.revision.version,
            created_at: product.created_at,
            updated_at: product.revision.updated_at,
        }
    }

    /// Returns everything but the variants.
    pub fn details(&self) -> ProductDetails {
        let fields = &self.product.fields;
        ProductDetails {
            summary: self.summary(),
            description: fields.description.clone(),
            description_html: fields.description_html.clone(),
            seo_title: fields.seo_title.clone(),
            seo_description: fields.seo_description.clone(),
            images: self.images().cloned().collect(),
            translations: BTreeMap::new(),
        }
    }

    /// Returns the translations if the audience is an editor. Like a variant's markets, they are in
    /// a response only on request.
    pub fn translations(&self) -> BTreeMap<String, TranslationView> {
        let fields = &self.product.fields;
        match self.audience {
            Audience::Editor => TranslationView::of_each(&fields.translations, fields.originals()),
            Audience::Public => BTreeMap::new(),
        }
    }

    /// Returns the product with its variants.
    pub fn view(&self) -> ProductView {
        ProductView {
            details: self.details(),
            variants: self.variants().map(ShownVariant::view).collect(),
        }
    }

    /// Returns the product as an item of a list.
    pub fn item(&self) -> Option<ProductItem> {
        let variants = self.item_variants();
        let first = *variants.first()?;
        let amounts = variants.iter().map(|variant| variant.offer.amount);
        let lowest = amounts.clone().min()?;
        Some(ProductItem {
            summary: self.summary(),
            images: first.pick_images(&self.ready_images()).cloned().collect(),
            variant_count: variants.len(),
            variant: VariantView {
                description: None,
                ..first.view()
            },
            price_range: PriceRange::new(lowest, amounts.max()?, first.offer.currency),
        })
    }

    /// Lists the variants that an item summarizes. If all are disabled, it lists those, because
    /// editors still find such a product.
    pub(super) fn item_variants(&self) -> Vec<&ShownVariant<'a>> {
        let mut variants: Vec<_> = self.variants().collect();
        if variants.is_empty() {
            variants.extend(&self.all_variants);
        }
        variants
    }

    /// Lists the images that an item can show.
    pub fn ready_images(&self) -> Vec<&'a Image> {
        self.images()
            .filter(|image| image.state == ImageState::Ready)
            .collect()
    }
}

impl<'a> ShownVariant<'a> {
    /// Returns the variant's id.
    pub fn id(&self) -> Uuid {
        self.variant.id
    }

    /// Returns all fields that the audience gets.
    pub fn view(&self) -> VariantView {
        let Self {
            variant,
            audience,
            offer,
        } = self;
        let fields = &variant.fields;
        VariantView {
            id: variant.id,
            product_id: variant.product_id,
            market: None,
            locale: None,
            sku: fields.sku.clone(),
            options: fields.options.clone(),
            position: fields.position.unwrap_or_default(),
            enabled: offer.enabled,
            description: Some(fields.description.clone()).filter(|text| !text.is_empty()),
            regular_price: offer.regular_price,
            sale: offer.sale,
            price: offer.price(),
            lowest_prior_price: None,
            markets: BTreeMap::new(),
            cost: audience.private(&*fields.cost).flatten(),
            barcode: fields.barcode.clone(),
            weight_grams: fields.weight_grams,
            track_stock: fields.track_stock,
            components: audience.private(&fields.components),
            image_ids: fields.image_ids.clone(),
            attributes: fields.attributes.clone(),
            private_attributes: audience.private(&*fields.private_attributes),
            version: variant.edited.version,
        }
    }

    /// Like [`ShownVariant::view`], but an editor also gets `markets`. Clients must ask for them.
    pub fn view_with_markets(&self) -> VariantView {
        let mut view = self.view();
        let entries = self.audience.private(&self.variant.fields.markets);
        for (key, entry) in entries.unwrap_or_default() {
            let shown = MarketEntryView {
                regular_price: entry.regular_price,
                sale: entry.sale,
                enabled: entry.enabled,
                currency: None,
            };
            view.markets.insert(key, shown);
        }
        view
    }

    /// Picks an item's images from the product's ready ones, starting with those that show this
    /// variant.
    pub(super) fn pick_images(&self, ready: &[&'a Image]) -> impl Iterator<Item = &'a Image> {
        let is_own = |image: &&Image| self.image_ids().contains(&image.id);
        let own = ready.iter().copied().filter(is_own);
        let others = ready.iter().copied().filter(move |image| !is_own(image));
        own.chain(others).take(ITEM_IMAGES)
    }

    fn image_ids(&self) -> &'a [Uuid] {
        &self.variant.fields.image_ids
    }
}

/// Returns the ids of the images that show only disabled variants.
pub(super) fn hidden_images<'a>(
    of_disabled: impl Iterator<Item = &'a Uuid>,
    of_shown: impl Iterator<Item = &'a Uuid>,
) -> HashSet<&'a Uuid> {
    let mut hidden: HashSet<&Uuid> = of_disabled.collect();
    if !hidden.is_empty() {
        for id in of_shown {
            hidden.remove(id);
        }
    }
    hidden
}
