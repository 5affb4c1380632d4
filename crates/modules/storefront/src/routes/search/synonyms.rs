use std::sync::Arc;

use axum::extract::State;
use axum::http::HeaderMap;
use axum::response::Response;
use serde::{Deserialize, Serialize};
use stanchion_catalog::{LanguageTag, StoredSynonyms};
use stanchion_shop::problems::to_problem;
use stanchion_web::conditional::{required_version, versioned};
use stanchion_web::describe::OptionalIfMatch;
use stanchion_web::extract::{Query, Strict};
use stanchion_web::problem::Problem;
use utoipa::ToSchema;

use super::language::{LanguageQuery, check_locale};
use crate::Storefront;
use crate::problems::{PutSynonymsProblems, SynonymsProblems};

/// All synonyms of one language.
#[derive(Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct Synonyms {
    /// Up to 1,000 groups of 2 to 20 words or phrases with the same meaning. A phrase has at most
    /// 50 characters. Groups that share a phrase can have 20 phrases together.
    #[schema(max_items = 1000, example = json!([["sofa", "couch"], ["hoodie", "hooded sweatshirt"]]))]
    groups: Vec<Vec<String>>,
}

/// Get the synonyms
#[utoipa::path(get, path = "/v1/search/synonyms", tag = "catalog", params(LanguageQuery),
    responses((status = 200, description = "All synonyms", body = Synonyms,
        headers(("ETag" = String, description = "Their version, for `If-Match`"))), SynonymsProblems))]
pub(crate) async fn get_synonyms(
    State(storefront): State<Arc<Storefront>>,
    Query(query): Query<LanguageQuery>,
) -> Result<Response, Problem> {
    let locale = query.locale.as_ref();
    check_locale(&storefront, locale).await?;
    let stored = storefront.shop.catalog().synonyms(locale).await;
    let StoredSynonyms { version, groups } = stored.map_err(to_problem)?;
    let synonyms = Synonyms { groups };
    Ok(versioned(
        storefront.shop.host(),
        &resource(locale),
        Some(version),
        &synonyms,
    ))
}

/// Replace the synonyms
///
/// A search for any phrase of a group also finds the others. The change reaches all servers within
/// a second. Send `If-Match` to avoid overwriting someone else's edit.
#[utoipa::path(put, path = "/v1/search/synonyms", tag = "catalog", params(LanguageQuery, OptionalIfMatch), request_body = Synonyms,
    responses(
        (status = 200, description = "The new synonyms", body = Synonyms,
            headers(("ETag" = String, description = "Their version, for `If-Match`"))),
        PutSynonymsProblems,
    ))]
pub(crate) async fn put_synonyms(
    State(storefront): State<Arc<Storefront>>,
    Query(query): Query<LanguageQuery>,
    headers: HeaderMap,
    Strict { value: input, .. }: Strict<Synonyms>,
) -> Result<Response, Problem> {
    let locale = query.locale.as_ref();
    check_locale(&storefront, locale).await?;
    let required = required_version(storefront.shop.host(), &resource(locale), &headers)?;
    let version = storefront
        .search
        .put_synonyms(locale, &input.groups, required)
        .await?;
    Ok(versioned(
        storefront.shop.host(),
        &resource(locale),
        Some(version),
        &input,
    ))
}

/// Names what an `ETag` belongs to, so that one language's does not match another's.
fn resource(locale: Option<&LanguageTag>) -> String {
    match locale {
        Some(tag) => format!("/v1/search/synonyms?locale={tag}"),
        None => "/v1/search/synonyms".to_owned(),
    }
}
