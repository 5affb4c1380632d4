//! The markets of the shop.

use std::sync::Arc;

use axum::extract::{FromRequestParts, State};
use axum::http::header::IF_MATCH;
use axum::http::request::Parts;
use axum::http::{HeaderMap, StatusCode};
use axum::response::Response;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use stanchion_catalog::{
    CatalogError, Market, MarketEdit, MarketStatus, Markets, Rounding, currency,
};
use stanchion_shop::access::{can_read_inactive, can_read_market};
use stanchion_shop::problems::to_problem;
use stanchion_storefront::{CacheHeaders, Freshness, with_status};
use stanchion_web::auth::Caller;
use stanchion_web::conditional::{required_version, versioned};
use stanchion_web::describe::OptionalIfMatch;
use stanchion_web::extract::{Query, QueryParameters, Strict, named};
use stanchion_web::problem::{Problem, ProblemKind};
use utoipa::{IntoParams, ToSchema};

use crate::Merchant;
use crate::problems::{MarketProblems, PutMarketProblems};

/// A country or a group of customers with its own prices. Callers without `catalog:write` get only
/// `key`, `currency` and `decimals`.
#[derive(Default, Serialize, ToSchema)]
#[schema(as = Market)]
pub(crate) struct MarketView {
    /// Value of the parameter `market`.
    #[schema(example = "ch")]
    key: String,
    /// ISO 4217 code.
    #[schema(example = "CHF")]
    currency: String,
    /// Number of decimal places of that currency by ISO 4217.
    #[schema(maximum = 3, example = 2)]
    decimals: u32,
    /// Who can see its prices.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    status: Option<MarketStatus>,
    /// The value of one unit of the shop's currency in this one.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false, example = "0.94")]
    rate: Option<String>,
    /// How converted prices end.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    rounding: Option<Rounding>,
    /// Whether converted prices get the shop's sales.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    follows_sales: Option<bool>,
    /// Version: 1 for a new market. It rises with every change.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    version: Option<i64>,
}

impl MarketView {
    fn new(market: &Market, caller: &Caller) -> Self {
        let fields = &market.fields;
        let public = Self {
            key: market.key.clone(),
            currency: fields.currency.clone(),
            decimals: currency::decimals(&fields.currency),
            ..Self::default()
        };
        if !can_read_inactive(caller) {
            return public;
        }
        Self {
            status: Some(fields.status),
            rate: fields.rate.map(String::from),
            rounding: fields.rounding,
            follows_sales: fields.follows_sales,
            version: Some(market.version),
            ..public
        }
    }
}

/// The markets that the caller can see.
#[derive(Serialize, ToSchema)]
pub(crate) struct MarketList {
    /// At most 32 markets, ordered by key.
    items: Vec<MarketView>,
}

/// The writable fields of a market. A missing field keeps its value, and `null` removes it.
#[derive(ToSchema)]
#[serde(deny_unknown_fields)]
#[expect(
    dead_code,
    reason = "it only describes the body, which is merged as JSON"
)]
pub(crate) struct MarketInput {
    /// Active ISO 4217 code. A new market needs it, and it cannot be changed.
    #[schema(nullable = false, pattern = "^[A-Z]{3}$", example = "CHF")]
    currency: Option<String>,
    /// Who can see its prices. A new market is a `draft` by default.
    #[schema(nullable = false)]
    status: Option<MarketStatus>,
    /// The value of one unit of the shop's currency in this one: above 0 and at most 10^7, with up
    /// to 12 decimal places. Without a rate, only variants that have their own price are for sale.
    #[schema(pattern = r"^[0-9]{1,8}(\.[0-9]{1,12})?$", example = "0.94")]
    rate: Option<String>,
    /// How converted prices end.
    rounding: Option<Rounding>,
    /// Whether converted prices get the shop's sales. A market with a `rate` needs it.
    follows_sales: Option<bool>,
    /// Must be the key in the path, if it is sent.
    key: Option<String>,
    /// Ignored, so that you can send back the response to a `GET`.
    decimals: Option<u32>,
    /// Ignored too; the precondition is `If-Match`.
    version: Option<i64>,
}

#[derive(IntoParams)]
#[into_params(names("key"), parameter_in = Path)]
pub(crate) struct MarketKey(
    /// Key of the market
    #[param(pattern = "^[a-z0-9-]{1,32}$", example = "ch")]
    String,
);

impl MarketKey {
    /// Names the market in its entity tag.
    fn resource(&self) -> String {
        format!("/v1/markets/{}", self.0)
    }
}

impl<S: Send + Sync> FromRequestParts<S> for MarketKey {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Self, Problem> {
        named(parts, state, |key| Some(Self(key))).await
    }
}

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct PutQuery {
    /// Confirms that the rate of a private or public market is removed, or changes by more than
    /// 20 %
    #[serde(default)]
    force: bool,
}

impl QueryParameters for PutQuery {}

/// List markets
///
/// Everyone gets the public markets. Private ones need `markets:read`, and drafts `catalog:write`.
/// Editors always get the current list. For other callers it is cached like a product page, and so
/// stays available during a database outage.
#[utoipa::path(get, path = "/v1/markets", tag = "catalog",
    responses((status = 200, description = "The markets", body = MarketList)))]
pub(crate) async fn list_markets(
    State(merchant): State<Arc<Merchant>>,
    caller: Caller,
    request: CacheHeaders,
) -> Result<Response, Problem> {
    let freshness = if can_read_inactive(&caller) {
        Freshness::Latest
    } else {
        request.freshness.unwrap_or(Freshness::Known)
    };
    let markets = merchant
        .products
        .cache()
        .markets(freshness, &caller)
        .await?;
    let items = markets
        .value
        .iter()
        .filter(|market| can_read_market(&caller, market))
        .map(|market| MarketView::new(market, &caller))
        .collect();
    let response = versioned(
        merchant.shop.host(),
        "/v1/markets",
        None,
        &MarketList { items },
    );
    Ok(with_status(response, markets.source))
}

/// Get a market
#[utoipa::path(get, path = "/v1/markets/{key}", tag = "catalog", params(MarketKey),
    responses(
        (status = 200, description = "The market", body = MarketView,
            headers(("ETag" = String, description = "Its version, for `If-Match`"))),
        MarketProblems,
    ))]
pub(crate) async fn get_market(
    State(merchant): State<Arc<Merchant>>,
    key: MarketKey,
    caller: Caller,
) -> Result<Response, Problem> {
    let markets = read(&merchant).await?;
    let market = markets.get(&key.0).ok_or(ProblemKind::NOT_FOUND)?;
    Ok(respond(&merchant, &key, market, &caller))
}

/// Create or update a market
///
/// Changing a market requires `If-Match`, and cannot be undone. It sends `market.updated`, and
/// changes no product's version. A market cannot be deleted; make it a `draft` instead.
#[utoipa::path(put, path = "/v1/markets/{key}", tag = "catalog", params(MarketKey, PutQuery, OptionalIfMatch), request_body = MarketInput,
    responses(
        (status = 200, description = "Updated market", body = MarketView,
            headers(("ETag" = String, description = "Its version, for `If-Match`"))),
        (status = 201, description = "New market", body = MarketView,
            headers(("ETag" = String, description = "Its version, for `If-Match`"))),
        PutMarketProblems,
    ))]
pub(crate) async fn put_market(
    State(merchant): State<Arc<Merchant>>,
    key: MarketKey,
    caller: Caller,
    headers: HeaderMap,
    Query(query): Query<PutQuery>,
    Strict {
        value: mut fields, ..
    }: Strict<Map<String, Value>>,
) -> Result<(StatusCode, Response), Problem> {
    if fields
        .remove("key")
        .is_some_and(|sent| !sent.is_null() && sent != key.0)
    {
        return Err(Problem::invalid("/key", "must be the key in the path"));
    }
    fields.remove("decimals");
    fields.remove("version");
    let mut version = required_version(merchant.shop.host(), &key.resource(), &headers)?;
    if version.is_none() && headers.contains_key(IF_MATCH) {
        // `*` stands for the version that exists.
        let markets = read(&merchant).await?;
        let market = markets
            .get(&key.0)
            .ok_or(CatalogError::VersionChanged("market"));
        version = Some(market.map_err(to_problem)?.version);
    }
    let edit = MarketEdit {
        fields,
        version,
        force: query.force,
    };
    let saved = merchant.products.put_market(&key.0, edit, &caller).await?;
    let status = if saved.is_new {
        StatusCode::CREATED
    } else {
        StatusCode::OK
    };
    Ok((status, respond(&merchant, &key, &saved.market, &caller)))
}

async fn read(merchant: &Merchant) -> Result<Markets, Problem> {
    Ok(merchant.shop.catalog().markets().await?)
}

fn respond(merchant: &Merchant, key: &MarketKey, market: &Market, caller: &Caller) -> Response {
    let view = MarketView::new(market, caller);
    versioned(
        merchant.shop.host(),
        &key.resource(),
        Some(market.version),
        &view,
    )
}
