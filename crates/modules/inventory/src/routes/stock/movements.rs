use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use serde::{Deserialize, Serialize};
use stanchion_shop::problems::to_problem;
use stanchion_stock::{LedgerEntry, OpeningBalance, Retention};
use stanchion_web::extract::{PageSize, Query, QueryParameters};
use stanchion_web::problem::Problem;
use utoipa::{IntoParams, ToSchema};

use crate::Inventory;
use crate::routes::extract::Sku;

/// Page of the ledger of a SKU.
#[derive(Serialize, ToSchema)]
pub(crate) struct MovementPage {
    /// Movements, newest first.
    items: Vec<LedgerEntry>,
    /// Totals by location of the older movements that `stock.retention_days` has removed; only on
    /// the last page.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    opening_balances: Vec<OpeningBalance>,
    /// The SKUs that the variant had before it was renamed or restored, the latest first; only on
    /// the last page.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    former_skus: Vec<FormerSku>,
    /// Value of `cursor` for the next page; `null` on the last page.
    next_cursor: Option<String>,
}

/// An earlier SKU of a variant, under which its history continues.
#[derive(Serialize, ToSchema)]
struct FormerSku {
    /// The SKU.
    sku: String,
    /// Value of `cursor` for the movements of that SKU, which skips those of any variant that has
    /// taken it since.
    cursor: String,
}

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct MovementsQuery {
    /// Maximum number of movements; default 50
    #[serde(default)]
    #[param(inline)]
    limit: PageSize,
    /// `next_cursor` of the previous page
    #[param(value_type = Option<String>)]
    cursor: Option<i64>,
}

impl QueryParameters for MovementsQuery {}

/// List a SKU's stock movements
///
/// The movements and the opening balances add up to the stock level. They remain after the variant
/// is deleted, and an unknown SKU has none.
#[utoipa::path(get, path = "/v1/stock/{sku}/movements", tag = "stock",
    params(
        ("sku" = String, Path, description = "The SKU", min_length = 1, max_length = 64),
        MovementsQuery,
    ),
    responses(
        (status = 200, description = "Page of results", body = MovementPage),
        (status = 404, description = "The SKU is invalid (`not-found`)", body = stanchion_web::problem::ProblemSchema,
            content_type = "application/problem+json"),
    ))]
pub(crate) async fn list_movements(
    State(inventory): State<Arc<Inventory>>,
    Sku(sku): Sku,
    Query(query): Query<MovementsQuery>,
) -> Result<Json<MovementPage>, Problem> {
    let stock = inventory.shop.stock();
    let page = stock.movements(&sku, query.cursor, query.limit.get()).await;
    let page = page.map_err(to_problem)?;
    let mut items = page.items;
    let mut opening_balances = Vec::new();
    if page.next.is_none() && items.last().is_none_or(|oldest| oldest.version > 1) {
        let retention = Retention::new(&inventory.shop.host().store);
        opening_balances = retention.opening_balances(&sku).await.map_err(to_problem)?;
        // Movements may have been folded since they were read.
        items.retain(|item| {
            opening_balances
                .iter()
                .all(|balance| balance.version < item.version)
        });
    }
    let mut previous = Vec::new();
    if page.next.is_none() {
        previous = stock.former_skus(&sku).await.map_err(to_problem)?;
    }
    let former_skus = previous.into_iter().map(|name| FormerSku {
        sku: name.sku,
        cursor: (name.last_version + 1).to_string(),
    });
    Ok(Json(MovementPage {
        former_skus: former_skus.collect(),
        items,
        opening_balances,
        next_cursor: page.next.map(|version| version.to_string()),
    }))
}
