//! The product page: a product with its availability and its place among the categories.

mod reads;

use serde::{Deserialize, Serialize};
use stanchion_catalog::{
    Audience, CategoryLink, PageContent, PriorPrices, Product, ProductDetails, ShownProduct,
    ShownVariant, VariantView, ViewContext, ViewInputs,
};
use stanchion_shop::{Availability, Supply};
use stanchion_stock::{StockRow, Units};
use stanchion_web::auth::{Caller, Scope};
use utoipa::ToSchema;

pub(crate) use reads::PageReads;

/// Decides what a page contains. Only the shopper's page may be cached.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Reader {
    Shopper,
    /// Also gets private fields and disabled variants.
    Editor,
    /// Also gets `translations` and the variants' `markets`.
    Details,
    /// Also gets the units at each location.
    EditorWithStock,
}

impl Reader {
    /// Returns the reader for an editor who has asked for `details`.
    pub(crate) fn of_details(editor: &Caller) -> Self {
        if editor.scopes.allows(Scope::StockRead) {
            Self::EditorWithStock
        } else {
            Self::Details
        }
    }

    fn gets_details(self) -> bool {
        matches!(self, Self::Details | Self::EditorWithStock)
    }

    fn audience(self) -> Audience {
        match self {
            Self::Shopper => Audience::Public,
            Self::Editor | Self::Details | Self::EditorWithStock => Audience::Editor,
        }
    }
}

/// A product with everything that its page shows.
#[derive(Serialize, Deserialize, ToSchema)]
pub(crate) struct ProductPage {
    #[serde(flatten)]
    details: ProductDetails,
    /// Best availability of any enabled variant.
    availability: Availability,
    /// The main category with its ancestors, from the top level down; empty without a category.
    breadcrumbs: Vec<CategoryLink>,
    /// Variants by position, at most 2,048.
    variants: Vec<PageVariant>,
}

/// A variant with its availability.
#[derive(Serialize, Deserialize, ToSchema)]
pub(crate) struct PageVariant {
    #[serde(flatten)]
    variant: VariantView,
    /// Stock level. A bundle has the worst level of its components, given the units that it needs
    /// of each.
    availability: Availability,
    /// With `details=true` and the scope `stock:read`: the sellable locations that have units.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    locations: Option<Vec<VariantStock>>,
}

/// The units of a variant at one location.
#[derive(Serialize, Deserialize, ToSchema)]
struct VariantStock {
    /// Code of the location.
    location: String,
    /// Units at the location, including reserved ones.
    on_hand: i64,
    /// Reserved units.
    reserved: i64,
}

impl ProductPage {
    /// Builds a page. The caller must check that the reader may see the product at all.
    pub(crate) fn new(content: &PageContent, supply: &Supply, reader: Reader) -> Self {
        let product = content.product.shown_to(reader.audience());
        let variants = PageVariant::list(&product, supply, &content.prior, reader);
        let enabled = variants.iter().filter(|shown| shown.variant.enabled);
        let best = enabled.map(|shown| shown.availability).max();
        let mut details = product.details();
        if reader.gets_details() {
            details.translations = product.translations();
        }
        Self {
            details,
            availability: best.unwrap_or(Availability::SoldOut),
            breadcrumbs: content
                .breadcrumbs
                .iter()
                .map(|breadcrumb| breadcrumb.link.clone())
                .collect(),
            variants,
        }
    }

    /// Turns the shopper's page into that of a market, a locale or both; `None` if nothing is for
    /// sale in that market.
    pub(crate) fn into_view(
        mut self,
        context: ViewContext<'_>,
        inputs: &ViewInputs,
    ) -> Option<Self> {
        if let Some(market) = context.market {
            let variants = self.variants.iter_mut().map(|shown| &mut shown.variant);
            inputs.apply_market(market, &mut self.details, variants);
            self.variants.retain(|shown| shown.variant.enabled);
            self.availability = self.variants.iter().map(|shown| shown.availability).max()?;
        }
        if let Some(locale) = context.locale {
            let variants = self.variants.iter_mut().map(|shown| &mut shown.variant);
            inputs.apply_locale(locale, &mut self.details, variants, &mut self.breadcrumbs);
        }
        Some(self)
    }
}

impl PageVariant {
    /// Lists the variants that a reader gets. `supply` must contain the product's [`skus`].
    pub(crate) fn list(
        product: &ShownProduct<'_>,
        supply: &Supply,
        prior: &PriorPrices,
        reader: Reader,
    ) -> Vec<Self> {
        let show = |shown: &ShownVariant<'_>| {
            let view = if reader.gets_details() {
                shown.view_with_markets()
            } else {
                shown.view()
            };
            let variant = view.with_prior_price(prior);
            let sku = &variant.sku;
            Self {
                availability: supply.announced(sku, variant.track_stock),
                locations: (reader == Reader::EditorWithStock)
                    .then(|| VariantStock::list(supply.row(sku))),
                variant,
            }
        };
        product.variants().map(show).collect()
    }
}

impl VariantStock {
    fn list(row: Option<&StockRow>) -> Vec<Self> {
        let show = |(location, units): (&str, Units)| Self {
            location: location.to_owned(),
            on_hand: units.on_hand,
            reserved: units.reserved,
        };
        let locations = row.into_iter().flat_map(StockRow::locations);
        locations.map(show).collect()
    }
}

/// Lists the SKUs of all variants of a product.
pub(crate) fn skus(product: &Product) -> Vec<String> {
    let variants = product.variants.iter();
    variants.map(|variant| variant.fields.sku.clone()).collect()
}
