//! Places that keep stock.

use std::sync::Arc;

use axum::Json;
use axum::extract::{FromRequestParts, State};
use axum::http::StatusCode;
use axum::http::request::Parts;
use serde::{Deserialize, Serialize};
use stanchion_shop::problems::to_problem;
use stanchion_stock::{Location, LocationEdit};
use stanchion_web::extract::{Strict, named};
use stanchion_web::problem::{Problem, ProblemKind};
use utoipa::{IntoParams, ToSchema};

use crate::Inventory;
use crate::problems::{DeleteLocationProblems, LocationProblems, PutLocationProblems};

/// Code of a location in a path.
#[derive(IntoParams)]
#[into_params(names("code"), parameter_in = Path)]
pub(crate) struct Code(
    /// Code of the location
    #[param(pattern = "^[a-z0-9][a-z0-9_-]{0,31}$", example = "berlin")]
    String,
);

impl<S: Send + Sync> FromRequestParts<S> for Code {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Self, Problem> {
        named(parts, state, Some).await.map(Self)
    }
}

/// All locations.
#[derive(Serialize, ToSchema)]
pub(crate) struct LocationList {
    /// At most 32 locations, in the order in which reservations try them.
    items: Vec<Location>,
}

/// The fields of a location that clients set.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct LocationInput {
    /// Ignored if it is the code in the path, so that a client can send a location back.
    #[serde(default)]
    code: Option<String>,
    /// Display name.
    #[schema(min_length = 1, max_length = 200, example = "Berlin warehouse")]
    name: String,
    /// Reservations try locations with a lower number first. Without it, a new location gets 0, and
    /// an existing one keeps its priority.
    #[serde(default)]
    priority: Option<i32>,
    /// `false` for a location that holds damaged, quarantined or incoming units. It can change only
    /// while the location is empty. Without it, a new location is sellable, and an existing one
    /// stays as it is.
    #[serde(default)]
    sellable: Option<bool>,
    /// Whether shoppers may ask `/v1/availability` about this location. Without it, a new location
    /// is not public, and an existing one stays as it is.
    #[serde(default)]
    public: Option<bool>,
}

/// List locations
///
/// The location `default` always exists.
#[utoipa::path(get, path = "/v1/locations", tag = "stock",
    responses((status = 200, description = "All locations", body = LocationList)))]
pub(crate) async fn list_locations(
    State(inventory): State<Arc<Inventory>>,
) -> Result<Json<LocationList>, Problem> {
    let items = inventory
        .shop
        .locations()
        .list()
        .await
        .map_err(to_problem)?;
    Ok(Json(LocationList { items }))
}

/// Get a location
#[utoipa::path(get, path = "/v1/locations/{code}", tag = "stock", params(Code),
    responses((status = 200, description = "The location", body = Location), LocationProblems))]
pub(crate) async fn get_location(
    State(inventory): State<Arc<Inventory>>,
    Code(code): Code,
) -> Result<Json<Location>, Problem> {
    let all = inventory
        .shop
        .locations()
        .list()
        .await
        .map_err(to_problem)?;
    let location = all.into_iter().find(|location| location.code == code);
    Ok(Json(location.ok_or(ProblemKind::NOT_FOUND)?))
}

/// Create or update a location
///
/// A new priority applies to later reservations. Existing ones keep their allocations.
#[utoipa::path(put, path = "/v1/locations/{code}", tag = "stock", params(Code), request_body = LocationInput,
    responses(
        (status = 200, description = "Updated location", body = Location),
        (status = 201, description = "New location", body = Location),
        PutLocationProblems,
    ))]
pub(crate) async fn put_location(
    State(inventory): State<Arc<Inventory>>,
    Code(code): Code,
    input: Strict<LocationInput>,
) -> Result<(StatusCode, Json<Location>), Problem> {
    let LocationInput {
        code: repeated,
        name,
        priority,
        sellable,
        public,
    } = input.value;
    if repeated.is_some_and(|repeated| repeated != code) {
        return Err(Problem::invalid(
            "/code",
            "cannot change: create another location, and transfer the units",
        ));
    }
    let edit = LocationEdit {
        code,
        name,
        priority,
        sellable,
        public,
    };
    let (location, is_new) = inventory.sales.put_location(edit).await?;
    let status = if is_new {
        StatusCode::CREATED
    } else {
        StatusCode::OK
    };
    Ok((status, Json(location)))
}

/// Delete an empty location
///
/// It must have no units and no unshipped reservations. Its movements remain in the ledger. The
/// location `default` cannot be deleted.
#[utoipa::path(delete, path = "/v1/locations/{code}", tag = "stock", params(Code),
    responses((status = 204, description = "Deleted"), DeleteLocationProblems))]
pub(crate) async fn delete_location(
    State(inventory): State<Arc<Inventory>>,
    Code(code): Code,
) -> Result<StatusCode, Problem> {
    if inventory.sales.delete_location(&code).await? {
        Ok(StatusCode::NO_CONTENT)
    } else {
        Err(ProblemKind::NOT_FOUND.into())
    }
}
