//! The responses that clients send back, each with the markers by which it is recognized.
//! `docs/compatibility.md` promises these markers.

use std::sync::LazyLock;

use stanchion_catalog::CategoryView;
use stanchion_storefront::{ProductPage, VariantItem};
use stanchion_web::ResponseShape;

use super::categories::CategoryPatch;
use super::locales::{LocaleInput, LocaleView};
use super::markets::{MarketInput, MarketView};
use super::products::schemas::{ProductPatch, VariantPatch};
use super::shop::{ShopDocument, ShopInput};

const VARIANT_MARKERS: &[&str] = &["id", "product_id"];

/// A product, in a `PUT` or in a line of an import.
pub(crate) static PRODUCT: LazyLock<ResponseShape> = LazyLock::new(|| {
    ResponseShape::new::<ProductPage, ProductPatch>(&["id", "version", "created_at", "updated_at"])
        .with_part("variants", VARIANT_MARKERS)
        // An attempt to set `price`, or to save the `variant` of an item of a list, must fail
        // instead of having no effect.
        .keeping(&["price", "variant"])
});

pub(super) fn variant() -> ResponseShape {
    ResponseShape::new::<VariantItem, VariantPatch>(VARIANT_MARKERS)
        // The handler checks a `currency`. A variant from its product's page has the other two.
        .keeping(&["currency", "availability", "locations"])
}

pub(super) fn category() -> ResponseShape {
    ResponseShape::new::<CategoryView, CategoryPatch>(&["key", "created_at"])
}

pub(super) fn shop() -> ResponseShape {
    ResponseShape::new::<ShopDocument, ShopInput>(&["currency", "decimals"])
}

pub(super) fn market() -> ResponseShape {
    ResponseShape::new::<MarketView, MarketInput>(&["key", "version"])
}

pub(super) fn locale() -> ResponseShape {
    ResponseShape::new::<LocaleView, LocaleInput>(&["tag", "version"])
}
