use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use serde::{Deserialize, Serialize};
use stanchion_catalog::{LanguageTag, MAX_LIMIT, SearchMiss};
use stanchion_shop::problems::to_problem;
use stanchion_web::extract::{Query, QueryParameters};
use stanchion_web::problem::{Problem, ProblemKind};
use utoipa::{IntoParams, ToSchema};

use super::language::{LanguageQuery, check_locale};
use crate::Storefront;
use crate::problems::SearchMissProblems;

/// List of missed searches.
#[derive(Serialize, ToSchema)]
pub(crate) struct SearchMissList {
    /// The 200 most frequent texts, by descending count.
    items: Vec<SearchMiss>,
}

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct MissQuery {
    /// The search text
    q: String,
    /// Tag of one of the shop's locales; omit it for the original language
    #[param(value_type = Option<String>)]
    locale: Option<LanguageTag>,
}

impl QueryParameters for MissQuery {}

/// List the searches that found nothing or lost a word
///
/// Searches by callers without `catalog:write` appear within about five seconds. Nothing about the
/// caller is stored, and a text is deleted 30 days after its last miss.
#[utoipa::path(get, path = "/v1/search/misses", tag = "catalog", params(LanguageQuery),
    responses((status = 200, description = "The most frequent misses", body = SearchMissList), SearchMissProblems))]
pub(crate) async fn list_search_misses(
    State(storefront): State<Arc<Storefront>>,
    Query(query): Query<LanguageQuery>,
) -> Result<Json<SearchMissList>, Problem> {
    let locale = query.locale.as_ref();
    check_locale(&storefront, locale).await?;
    let misses = storefront
        .shop
        .catalog()
        .search_misses(locale, MAX_LIMIT)
        .await;
    let items = misses.map_err(to_problem)?;
    Ok(Json(SearchMissList { items }))
}

/// Dismiss a missed search
///
/// The text is listed again if another search for it misses.
#[utoipa::path(delete, path = "/v1/search/misses", tag = "catalog", params(MissQuery),
    responses((status = 204, description = "The text was deleted"), SearchMissProblems))]
pub(crate) async fn delete_search_miss(
    State(storefront): State<Arc<Storefront>>,
    Query(query): Query<MissQuery>,
) -> Result<StatusCode, Problem> {
    let locale = query.locale.as_ref();
    check_locale(&storefront, locale).await?;
    if !storefront.search.delete_miss(locale, &query.q).await? {
        return Err(ProblemKind::NOT_FOUND.into());
    }
    Ok(StatusCode::NO_CONTENT)
}
