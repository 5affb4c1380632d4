//! Path parameters of the shop.

use axum::extract::FromRequestParts;
use axum::http::request::Parts;
use stanchion_catalog::{is_slug, normalize_sku};
use stanchion_kernel::Uuid;
use stanchion_stock::MAX_SKU;
use stanchion_web::extract::named;
use stanchion_web::problem::Problem;

/// SKU in a path, normalized. An invalid SKU returns `not-found`.
pub(crate) struct Sku(pub(crate) String);

impl<S: Send + Sync> FromRequestParts<S> for Sku {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Self, Problem> {
        let can_be = |sku: &str| sku.chars().count() <= MAX_SKU && !sku.contains('\0');
        let sku = named(parts, state, |sku| {
            Some(normalize_sku(sku)).filter(|sku| can_be(sku))
        });
        sku.await.map(Self)
    }
}

/// The id or the slug of a product in a path. Anything else returns `not-found`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum ProductRef {
    Id(Uuid),
    Slug(String),
}

impl<S: Send + Sync> FromRequestParts<S> for ProductRef {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Self, Problem> {
        let read = |text: String| match Uuid::try_parse(&text) {
            Ok(id) => Some(Self::Id(id)),
            Err(_) => is_slug(&text).then_some(Self::Slug(text)),
        };
        named(parts, state, read).await
    }
}

/// Describes the parameter of [`ProductRef`].
#[derive(utoipa::IntoParams)]
#[into_params(names("product"), parameter_in = Path)]
#[expect(dead_code, reason = "it exists only for the OpenAPI document")]
pub(crate) struct ProductPath(
    /// Id of the product, or a slug that it has or had
    #[param(min_length = 1, max_length = 200)]
    String,
);

/// File name of a rendition in a path. An invalid name returns `not-found`.
pub(crate) struct RenditionName(pub(crate) String);

/// Maximum length of the file name of a rendition.
const MAX_RENDITION_NAME: usize = 100;

impl<S: Send + Sync> FromRequestParts<S> for RenditionName {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Self, Problem> {
        let is_plain =
            |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit() || b".-".contains(&byte);
        let can_be = |name: &str| name.len() <= MAX_RENDITION_NAME && name.bytes().all(is_plain);
        let name = named(parts, state, |name| can_be(&name).then_some(name));
        name.await.map(Self)
    }
}

/// Key of a category in a path.
#[derive(utoipa::IntoParams)]
#[into_params(names("key"), parameter_in = Path)]
pub(crate) struct CategoryKey(
    /// Key of the category, with `%2F` for a slash
    pub(crate) String,
);

impl<S: Send + Sync> FromRequestParts<S> for CategoryKey {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Self, Problem> {
        let key = named(parts, state, |key| (!key.contains('\0')).then_some(key));
        key.await.map(Self)
    }
}
