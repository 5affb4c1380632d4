use std::collections::BTreeSet;
use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use serde::{Deserialize, Serialize};
use stanchion_catalog::{Status, normalize_sku};
use stanchion_shop::access::{can_read, can_read_inactive};
use stanchion_shop::problems::to_problem;
use stanchion_shop::{Availability, ShopError, UnmatchedFilter};
use stanchion_stock::StockRow;
use stanchion_store::Cursors;
use stanchion_web::auth::Caller;
use stanchion_web::extract::{PageSize, Query, QueryParameters};
use stanchion_web::problem::{Problem, ProblemKind};
use utoipa::{IntoParams, ToSchema};

use super::representation::StockView;
use crate::Inventory;
use crate::stock_list::{StockQuery, StockSort};

/// Purpose of the key for cursors.
const CURSOR_CONTEXT: &str = "stanchion 2026-12 stock cursor check";
/// Longest `q` or `code`, in characters.
const MAX_TEXT: usize = 200;

/// Page of stock levels.
#[derive(Default, Serialize, ToSchema)]
pub(crate) struct StockPage {
    /// Stock levels in the order of `sort`.
    items: Vec<StockView>,
    /// Value of `cursor` for the next page; `null` on the last page.
    next_cursor: Option<String>,
    /// The filter `location`, if no location has that code. The page is then empty.
    unmatched_filters: Vec<UnmatchedFilter>,
}

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct StockListQuery {
    /// Only SKUs with this availability
    state: Option<Availability>,
    /// Only variants whose product has this status. A disabled variant of an active product counts
    /// as `draft`
    status: Option<Status>,
    /// Whether to list only SKUs with a `shortage`, at any of their locations
    #[serde(default)]
    short: bool,
    /// Search words; each must occur in the name, the SKU or the barcode
    #[param(max_length = 200)]
    q: Option<String>,
    /// A whole SKU, or a barcode with or without leading zeros
    #[param(max_length = 200)]
    code: Option<String>,
    /// Up to `limit` whole SKUs, instead of any other filter or order. The page has what
    /// `GET /v1/stock/{sku}` returns for each of them that belongs to a variant
    #[serde(default)]
    #[param(max_items = 100)]
    sku: Vec<String>,
    /// Only SKUs that this location carries. `state`, `sort` and `availability` then refer to its
    /// units, without backorders. At a location that is not sellable, all SKUs are sold out.
    location: Option<String>,
    /// Order; default `sku`
    #[serde(default)]
    #[param(inline)]
    sort: StockSort,
    /// Maximum number of stock levels; default 50
    #[serde(default)]
    #[param(inline)]
    limit: PageSize,
    /// `next_cursor` of the previous page
    cursor: Option<String>,
}

impl QueryParameters for StockListQuery {}

impl StockListQuery {
    /// Whether it has a filter other than `sku`, an order or a cursor.
    fn is_search(&self) -> bool {
        let texts = [&self.q, &self.code, &self.location, &self.cursor];
        texts.iter().any(|text| text.is_some())
            || self.state.is_some()
            || self.status.is_some()
            || self.short
            || self.sort != StockSort::Sku
    }
}

/// List stock levels
///
/// A variant that has never received stock is sold out, and one that does not track its stock is
/// always in stock. Callers without `catalog:write` find only variants that are for sale, unless
/// they name them with `sku`. If you sort by units, a SKU whose stock changes between two pages can
/// be skipped or repeated.
#[utoipa::path(get, path = "/v1/stock", tag = "stock",
    params(StockListQuery),
    responses((status = 200, description = "Page of results", body = StockPage)))]
pub(crate) async fn list_stock(
    State(inventory): State<Arc<Inventory>>,
    caller: Caller,
    Query(parameters): Query<StockListQuery>,
) -> Result<Json<StockPage>, Problem> {
    if !parameters.sku.is_empty() {
        return look_up(&inventory, &caller, parameters).await.map(Json);
    }
    let mut query = StockQuery {
        state: parameters.state,
        status: parameters.status,
        only_short: parameters.short,
        text: check_text("q", parameters.q)?.unwrap_or_default(),
        code: check_text("code", parameters.code)?,
        location: parameters.location,
        sort: parameters.sort,
    };
    let limit = parameters.limit.get();
    let store = &inventory.shop.host().store;
    let cursors = Cursors::new(store.instance().derive_key(CURSOR_CONTEXT));
    let order = [query.sort as u8; 16];
    let after = parameters.cursor.map(|text| {
        cursors
            .read(&order, &text)
            .ok_or(ProblemKind::INVALID_CURSOR)
    });
    let after = after.transpose()?;
    if let Some(unmatched) = unmatched_location(&inventory, query.location.as_deref()).await? {
        return Ok(Json(StockPage {
            unmatched_filters: vec![unmatched],
            ..StockPage::default()
        }));
    }
    if !can_read_inactive(&caller)
        && !can_read(&caller, *query.status.get_or_insert(Status::Active))
    {
        return Ok(Json(StockPage::default()));
    }
    let mut found = query
        .read(store, after, limit + 1)
        .await
        .map_err(ShopError::from)?;
    let has_more = found.len() > limit as usize;
    found.truncate(limit as usize);
    let last = found.last().filter(|_| has_more);
    let next_cursor = last.map(|(position, _)| cursors.write(&order, position));
    let skus: Vec<_> = found.iter().map(|(position, _)| &*position.sku).collect();
    let views = StockView::read(&inventory, &caller, &skus).await?;
    let items = views.into_iter().zip(found);
    let items = items.filter_map(|(view, (position, level))| {
        let view = view.or_else(|| damaged(position.sku))?;
        Some(match query.location {
            Some(_) => view.with_availability(level),
            None => view,
        })
    });
    Ok(Json(StockPage {
        items: items.collect(),
        next_cursor,
        unmatched_filters: Vec::new(),
    }))
}

/// Reads the stock levels that `sku` names.
async fn look_up(
    inventory: &Inventory,
    caller: &Caller,
    parameters: StockListQuery,
) -> Result<StockPage, Problem> {
    if parameters.is_search() || parameters.sku.len() > parameters.limit.get() as usize {
        let detail = "`sku` takes at most `limit` values, and no other filter, order or cursor";
        return Err(Problem::new(ProblemKind::BAD_REQUEST).detail(detail));
    }
    let mut skus = BTreeSet::new();
    for sku in parameters.sku {
        skus.extend(check_text("sku", Some(sku))?.map(normalize_sku));
    }
    let skus: Vec<_> = skus.iter().map(String::as_str).collect();
    let views = StockView::read(inventory, caller, &skus).await?;
    Ok(StockPage {
        items: views.into_iter().flatten().collect(),
        ..StockPage::default()
    })
}

/// Returns a list's filter `location` if no location has that code.
pub(crate) async fn unmatched_location(
    inventory: &Inventory,
    code: Option<&str>,
) -> Result<Option<UnmatchedFilter>, Problem> {
    let Some(code) = code else {
        return Ok(None);
    };
    let all = inventory
        .shop
        .locations()
        .list()
        .await
        .map_err(to_problem)?;
    let is_unknown = all.iter().all(|location| location.code != code);
    Ok(is_unknown.then(|| UnmatchedFilter {
        name: "location".to_owned(),
        value: code.to_owned(),
    }))
}

/// Stands in for a SKU that is not UTF-8, and so cannot be looked up. Any other missing variant has
/// just been deleted.
fn damaged(sku: String) -> Option<StockView> {
    let is_damaged = sku.contains(char::REPLACEMENT_CHARACTER);
    is_damaged.then(|| {
        StockView::without_variant(StockRow {
            sku,
            ..StockRow::default()
        })
    })
}

fn check_text(name: &str, text: Option<String>) -> Result<Option<String>, Problem> {
    if text
        .as_ref()
        .is_some_and(|text| text.chars().count() > MAX_TEXT || text.contains('\0'))
    {
        let detail = format!("`{name}` must have at most {MAX_TEXT} characters, and no NUL");
        return Err(Problem::new(ProblemKind::BAD_REQUEST).detail(detail));
    }
    Ok(text)
}
