use std::collections::BTreeSet;
use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use axum::http::header::CACHE_CONTROL;
use axum::response::Response;
use serde::{Deserialize, Serialize};
use stanchion_catalog::{Category, CategoryView, Fallbacks, LanguageTag};
use stanchion_shop::access::can_read_inactive;
use stanchion_shop::extract::{CategoryKey, CategoryQuery};
use stanchion_shop::problems::to_problem;
use stanchion_web::auth::Caller;
use stanchion_web::extract::{Query, QueryParameters};
use stanchion_web::problem::{Problem, ProblemKind};
use utoipa::{IntoParams, ToSchema};

use super::cached_list::cached_list;
use super::caching::{CacheHeaders, NO_STORE};
use super::locale::read_fallbacks;
use super::search::need_for_latest;
use crate::problems::CategoryProblems;
use crate::{Freshness, ListKey, Storefront, json};

/// List of categories.
#[derive(Serialize, ToSchema)]
pub(crate) struct CategoryList {
    /// Categories by key, at most 10,000.
    items: Vec<CategoryView>,
}

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct ReadQuery {
    /// Whether to add `rule` and `translations` to a category that has them. Requires
    /// `catalog:write`
    #[serde(default)]
    details: bool,
    /// A language tag such as `fr-CH`. Each text is then translated, and falls back to `fr` and
    /// then to the original
    #[param(value_type = Option<String>)]
    locale: Option<LanguageTag>,
}

impl QueryParameters for ReadQuery {}

impl ReadQuery {
    /// Checks the parameters, and returns those that writes have too.
    fn check(&self, caller: &Caller) -> Result<CategoryQuery, Problem> {
        if self.details && self.locale.is_some() {
            let detail = "`details` cannot be combined with `locale`: it returns the originals and all translations";
            return Err(Problem::new(ProblemKind::BAD_REQUEST).detail(detail));
        }
        let query = CategoryQuery {
            details: self.details,
        };
        query.authorize(caller)?;
        Ok(query)
    }
}

fn view(category: Category, query: CategoryQuery, locale: Option<&Fallbacks>) -> CategoryView {
    let Some(locale) = locale else {
        return query.view(category);
    };
    let mut view = category.translated(locale).view();
    view.locale = Some(locale.tag().to_owned());
    view
}

/// Returns the categories that shoppers see because of a rule. Editors see all categories anyway.
async fn filled_by_rules(
    storefront: &Storefront,
    caller: &Caller,
    request: &CacheHeaders,
) -> Arc<BTreeSet<String>> {
    if can_read_inactive(caller) {
        return Arc::default();
    }
    let latest = need_for_latest(caller, request);
    // Boxed, so that the middleware does not copy the state of a wait for the index.
    Box::pin(storefront.search.filled_by_rules(latest)).await
}

/// List categories, sorted by key
///
/// Callers without `catalog:write` see only categories that have an active product, directly, by
/// their rule or in a descendant, and only active products in `featured`.
#[utoipa::path(get, path = "/v1/categories", tag = "catalog", params(ReadQuery), responses(
    (status = 200, description = "All categories", body = CategoryList, headers(
        ("ETag" = String, description = "Hash of the body; send it in `If-None-Match` to get 304 if nothing has changed"),
        ("Cache-Control" = String, description = "Caching rules"),
        ("Cache-Status" = String, description = "How the server's cache was used (RFC 9211)"),
    )),
))]
pub(crate) async fn list_categories(
    State(storefront): State<Arc<Storefront>>,
    caller: Caller,
    request: CacheHeaders,
    Query(query): Query<ReadQuery>,
) -> Result<Response, Problem> {
    let shown = query.check(&caller)?;
    let all = can_read_inactive(&caller);
    let freshness = request.freshness.unwrap_or(Freshness::Known);
    let locale = match &query.locale {
        Some(tag) => Some(
            storefront
                .cache
                .fallbacks(tag, freshness, &caller)
                .await?
                .value,
        ),
        None => None,
    };
    let filled = filled_by_rules(&storefront, &caller, &request).await;
    let load = || {
        let locale = locale.clone();
        let filled = Arc::clone(&filled);
        let catalog = storefront.shop.catalog().clone();
        async move {
            let categories = catalog.list_categories(all, &filled).await?;
            let items = categories
                .into_iter()
                .map(|category| view(category, shown, locale.as_ref()))
                .collect();
            json(&CategoryList { items })
        }
    };
    let key = ListKey::Categories {
        all,
        filled_by_rules: Arc::clone(&filled),
        details: query.details,
        locales: locale
            .as_ref()
            .map(|locale| locale.tags().map(str::to_owned).collect()),
    };
    let mut response = cached_list(&storefront, &caller, &request, &key, load).await?;
    if query.details {
        response.headers_mut().insert(CACHE_CONTROL, NO_STORE);
    }
    Ok(response)
}

/// Get a category
///
/// You can pass the category's slug or one of its old slugs instead of its key. The response is not
/// cached, so a storefront should list the categories instead.
#[utoipa::path(get, path = "/v1/categories/{key}", tag = "catalog", params(CategoryKey, ReadQuery),
    responses((status = 200, description = "The category", body = CategoryView), CategoryProblems))]
pub(crate) async fn get_category(
    State(storefront): State<Arc<Storefront>>,
    CategoryKey(key): CategoryKey,
    caller: Caller,
    request: CacheHeaders,
    Query(query): Query<ReadQuery>,
) -> Result<Json<CategoryView>, Problem> {
    let shown = query.check(&caller)?;
    let filled = filled_by_rules(&storefront, &caller, &request).await;
    let categories = storefront
        .shop
        .catalog()
        .list_categories(can_read_inactive(&caller), &filled)
        .await
        .map_err(to_problem)?;
    // A slug leads to one category at most, so only a key can compete with it.
    let matches = categories.into_iter().filter(|category| {
        category.key == key || category.slug == key || category.old_slugs.contains(&key)
    });
    let category = matches.max_by_key(|category| category.key == key);
    let category = category.ok_or(ProblemKind::NOT_FOUND)?;
    let locale = read_fallbacks(storefront.shop.catalog(), query.locale.as_ref(), &caller).await?;
    Ok(Json(view(category, shown, locale.as_ref())))
}
