//! Parameters that the routes of several modules share.

use axum::extract::FromRequestParts;
use axum::http::request::Parts;
use stanchion_catalog::history::Action;
use stanchion_catalog::{Catalog, CatalogError, Category, CategoryView, is_slug};
use stanchion_kernel::Uuid;
use stanchion_web::auth::{Caller, Scope, forbidden};
use stanchion_web::extract::{QueryParameters, named};
use stanchion_web::problem::{Problem, ProblemKind};

use crate::ShopError;
use crate::access::can_read_inactive;

/// The id or the slug of a product in a path. Anything else returns `not-found`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ProductRef {
    /// An id, which may not exist.
    Id(Uuid),
    /// A current or previous slug.
    Slug(String),
}

impl ProductRef {
    /// Finds the id of the product in the database, also by a slug that it had before. An id is not
    /// looked up.
    pub async fn resolve(&self, catalog: &Catalog) -> Result<Uuid, ShopError> {
        let id = match self {
            Self::Id(id) => Some(*id),
            Self::Slug(slug) => catalog.resolve_slug(slug).await?,
        };
        Ok(id.ok_or(CatalogError::NotFound)?)
    }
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
pub struct ProductPath(
    /// Id of the product, or a slug that it has or had
    #[param(min_length = 1, max_length = 200)]
    String,
);

/// The header `Action-Key`.
#[derive(utoipa::IntoParams)]
#[into_params(names("Action-Key"), parameter_in = Header)]
pub struct ActionKey(
    /// Key chosen by the client. For an hour, its requests with the same key are one action in the
    /// history, unless that is undone
    #[param(min_length = 1, max_length = 255, pattern = "^[!-~]+$")]
    Option<String>,
);

impl ActionKey {
    /// Returns the action that records the request's changes.
    pub async fn action(&self, catalog: &Catalog, caller: &Caller) -> Result<Action, ShopError> {
        Ok(catalog.edit_by(caller.author(), self.0.as_deref()).await?)
    }
}

impl<S: Send + Sync> FromRequestParts<S> for ActionKey {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, Problem> {
        let Some(field) = parts.headers.get("action-key") else {
            return Ok(Self(None));
        };
        if !(1..=255).contains(&field.len()) || !field.as_bytes().iter().all(u8::is_ascii_graphic) {
            let detail = "`Action-Key` must have 1 to 255 visible ASCII characters";
            return Err(Problem::new(ProblemKind::BAD_REQUEST).detail(detail));
        }
        Ok(Self(field.to_str().ok().map(str::to_owned)))
    }
}

/// Key of a category in a path.
#[derive(utoipa::IntoParams)]
#[into_params(names("key"), parameter_in = Path)]
pub struct CategoryKey(
    /// Key of the category, with `%2F` for a slash
    pub String,
);

impl<S: Send + Sync> FromRequestParts<S> for CategoryKey {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Self, Problem> {
        let key = named(parts, state, |key| (!key.contains('\0')).then_some(key));
        key.await.map(Self)
    }
}

/// Query parameters of the routes that return categories.
#[derive(Clone, Copy, Debug, serde::Deserialize, utoipa::IntoParams)]
#[into_params(parameter_in = Query)]
pub struct CategoryQuery {
    /// Whether to add `rule` and `translations` to a category that has them. Requires
    /// `catalog:write`
    #[serde(default)]
    pub details: bool,
}

impl QueryParameters for CategoryQuery {}

impl CategoryQuery {
    /// Rejects `details` unless the caller is an editor, because a rule can name unreleased goods.
    pub fn authorize(self, caller: &Caller) -> Result<(), Problem> {
        if self.details && !can_read_inactive(caller) {
            return Err(forbidden(Scope::CatalogWrite));
        }
        Ok(())
    }

    /// Omits the details unless they were requested.
    pub fn view(self, category: Category) -> CategoryView {
        if self.details {
            category.view_with_details()
        } else {
            category.view()
        }
    }
}
