use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use serde::{Deserialize, Serialize};
use stanchion_catalog::Page;
use stanchion_catalog::history::{ActionFilter, ActionView};
use stanchion_shop::problems::{PageProblems, to_problem};
use stanchion_web::extract::{Id, PageSize, Query, QueryParameters};
use stanchion_web::problem::Problem;
use utoipa::{IntoParams, ToSchema};

use crate::Merchant;
use crate::problems::ActionProblems;

/// Page of actions.
#[derive(Serialize, ToSchema)]
pub(crate) struct ActionPage {
    /// Actions, newest first.
    items: Vec<ActionView>,
    /// Value of `cursor` for the next page; `null` on the last page.
    next_cursor: Option<String>,
}

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct ActionsQuery {
    /// Only the actions with this `author_id`
    author: Option<String>,
    /// Whether to leave out single edits, of which an ERP can make thousands
    #[serde(default)]
    hide_edits: bool,
    /// Maximum number of actions; default 50
    #[serde(default)]
    #[param(inline)]
    limit: PageSize,
    /// `next_cursor` of the previous page
    cursor: Option<String>,
}

impl QueryParameters for ActionsQuery {}

/// List the actions of the last 90 days
///
/// An action is one save, import, bulk change or undo. A save or an import that changes nothing is
/// not listed.
#[utoipa::path(get, path = "/v1/actions", tag = "catalog", params(ActionsQuery),
    responses((status = 200, description = "Page of results", body = ActionPage), PageProblems))]
pub(crate) async fn list_actions(
    State(merchant): State<Arc<Merchant>>,
    Query(query): Query<ActionsQuery>,
) -> Result<Json<ActionPage>, Problem> {
    let filter = ActionFilter {
        author: query.author,
        hide_edits: query.hide_edits,
    };
    let catalog = merchant.shop.catalog();
    let page = catalog.actions(filter, query.cursor.as_deref(), query.limit.get());
    let Page { items, next_cursor } = page.await.map_err(to_problem)?;
    Ok(Json(ActionPage { items, next_cursor }))
}

/// Get an action and its progress
#[utoipa::path(get, path = "/v1/actions/{id}", tag = "catalog",
    params(("id" = stanchion_kernel::Uuid, Path, description = "Id of the action")),
    responses((status = 200, description = "The action", body = ActionView), ActionProblems))]
pub(crate) async fn get_action(
    State(merchant): State<Arc<Merchant>>,
    Id(id): Id,
) -> Result<Json<ActionView>, Problem> {
    let action = merchant.shop.catalog().action(id).await;
    Ok(Json(action.map_err(to_problem)?))
}
