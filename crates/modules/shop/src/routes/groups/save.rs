use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use axum::http::header::IF_MATCH;
use axum::http::{HeaderMap, StatusCode};
use stanchion_web::auth::{Caller, Scope, forbidden};
use stanchion_web::conditional::Tags;
use stanchion_web::extract::Strict;
use stanchion_web::problem::{Problem, ProblemKind};

use super::patch::required_revision;
use super::representation::{Group, Reader};
use crate::problems::{DeleteProblems, GroupSaveProblems, to_problem};
use crate::products::save::{GroupInput, Save};
use crate::routes::extract::Slug;
use crate::{Shop, WriteOff};

/// Save a product with its variants
///
/// Creates, updates and deletes variants, copies images to them and sets their stock, all in one transaction. Fields and variants that the
/// body does not mention stay as they are. Without `If-Match`, the slug must be unused. Setting stock, or deleting a variant
/// that has units, also requires the scope `stock:write`. The response is the group, as returned with `details=true`.
#[utoipa::path(put, path = "/v1/groups/{slug}", tag = "catalog", request_body = GroupInput,
    params(
        ("slug" = String, Path, description = "Slug of the variants", min_length = 1, max_length = 200),
        ("If-Match" = Option<String>, Header, nullable = false, pattern = r#"^(\*|(W/)?"[!#-~]*")$"#,
            description = "`revision` of the group in quotes, or `*` for any revision. Leave it out to create the group"),
    ),
    responses(
        (status = 200, description = "Updated group", body = Group),
        (status = 201, description = "New group", body = Group),
        GroupSaveProblems,
    ))]
pub(crate) async fn save_group(
    State(shop): State<Arc<Shop>>,
    Slug(slug): Slug,
    caller: Caller,
    headers: HeaderMap,
    Strict { value: input, .. }: Strict<GroupInput>,
) -> Result<(StatusCode, Json<Group>), Problem> {
    if input.counts_stock() && !caller.scopes.allows(Scope::StockWrite) {
        return Err(forbidden(Scope::StockWrite));
    }
    let if_match = Tags::read(&headers, &IF_MATCH)?;
    let save = Save {
        slug: &slug,
        if_match: if_match.as_ref(),
        input: Some(&input),
        images: &shop.images,
        write_off: WriteOff::of(&caller),
    };
    shop.products.save_group(save).await?;
    let slug = input.slug(&slug).to_owned();
    let group = Group::read(&shop.products, slug, Reader::editor(&caller)).await;
    let group = group.map_err(to_problem)?.ok_or(ProblemKind::NOT_FOUND)?;
    let status = if_match.map_or(StatusCode::CREATED, |_| StatusCode::OK);
    Ok((status, Json(group)))
}

/// Delete a product with all its variants
///
/// Deletes all variants or none. The rules are the same as for deleting a single product: writing off units also requires the scope
/// `stock:write`, and no variant may be in a cart, in an unshipped order or in a bundle outside the group.
#[utoipa::path(delete, path = "/v1/groups/{slug}", tag = "catalog",
    params(
        ("slug" = String, Path, description = "Slug of the variants", min_length = 1, max_length = 200),
        ("If-Match" = String, Header, description = "`revision` of the group in quotes, or `*` for any revision",
            pattern = r#"^(\*|(W/)?"[!#-~]*")$"#),
    ),
    responses((status = 204, description = "Deleted"), DeleteProblems))]
pub(crate) async fn delete_group(
    State(shop): State<Arc<Shop>>,
    Slug(slug): Slug,
    caller: Caller,
    headers: HeaderMap,
) -> Result<StatusCode, Problem> {
    let save = Save {
        slug: &slug,
        if_match: Some(&required_revision(&headers)?),
        input: None,
        images: &shop.images,
        write_off: WriteOff::of(&caller),
    };
    shop.products.save_group(save).await?;
    Ok(StatusCode::NO_CONTENT)
}
