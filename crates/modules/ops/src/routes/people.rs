mod representation;

use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use serde::Deserialize;
use stanchion_kernel::Uuid;
use stanchion_web::Problem;
use stanchion_web::auth::Caller;
use stanchion_web::describe::ContentProblems;
use stanchion_web::extract::{Id, PageSize, Query, QueryParameters, Strict};
use stanchion_web::people::NewPerson;
use utoipa::IntoParams;

use super::keys::view::KeyView;
use crate::Ops;
use crate::creations::Creation;
use crate::problems::{GrantProblems, NotFoundProblems, PersonProblems, people_problem};
use representation::{LinkView, PersonDetails, PersonInput, PersonPage, PersonPatch};

pub(super) use representation::PersonView;

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct PeopleQuery {
    /// Maximum number of people; default 50
    #[serde(default)]
    #[param(inline)]
    limit: PageSize,
    /// `next_cursor` of the previous page
    cursor: Option<Uuid>,
}

impl QueryParameters for PeopleQuery {}

/// List people
///
/// Invited and removed people are included.
#[utoipa::path(get, path = "/v1/people", tag = "people",
    params(PeopleQuery),
    responses((status = 200, description = "Page of results", body = PersonPage)))]
pub(crate) async fn list_people(
    State(ops): State<Arc<Ops>>,
    Query(query): Query<PeopleQuery>,
) -> Result<Json<PersonPage>, Problem> {
    let limit = query.limit.get();
    let mut people = ops.people.list(query.cursor, limit + 1).await?;
    let has_more = people.len() > limit as usize;
    people.truncate(limit as usize);
    let next_cursor = people.last().filter(|_| has_more).map(|person| person.id);
    Ok(Json(PersonPage {
        items: people.into_iter().map(PersonView::from).collect(),
        next_cursor,
    }))
}

/// Get a person and what they have set up
#[utoipa::path(get, path = "/v1/people/{id}", tag = "people",
    params(("id" = Uuid, Path, description = "Id of the person")),
    responses((status = 200, description = "The person", body = PersonDetails), NotFoundProblems))]
pub(crate) async fn get_person(
    State(ops): State<Arc<Ops>>,
    Id(id): Id,
) -> Result<Json<PersonDetails>, Problem> {
    details(&ops, id).await.map(Json)
}

/// Invite a person
///
/// The server sends no mail, so pass the link on yourself. It works once, within 24 hours. If it
/// has expired unused, invite the person again: they keep their id, and get the new name and role.
///
/// To invite or change a person, you need every scope of their role. An account does not expire, so
/// tokens cannot manage people, and neither can API keys that expire or are restricted to certain
/// queues or limits. A person must have signed in within the last ten minutes.
#[utoipa::path(post, path = "/v1/people", tag = "people", request_body = PersonInput,
    responses((status = 201, description = "The invitation", body = LinkView), ContentProblems, GrantProblems))]
pub(crate) async fn invite_person(
    State(ops): State<Arc<Ops>>,
    caller: Caller,
    input: Strict<PersonInput>,
) -> Result<(StatusCode, Json<LinkView>), Problem> {
    let PersonInput { name, email, role } = input.value;
    let new = NewPerson { name, email, role };
    let link = ops
        .people
        .invite(new, Some(&caller))
        .await
        .map_err(people_problem)?;
    tracing::info!(person = %link.person.id, role = role.as_str(), by = caller.key(), "person invited");
    Ok((StatusCode::CREATED, Json(link.into())))
}

/// Change a person's name or role
///
/// A new role signs the person out on all servers within a second. It also ends their unused link,
/// and those that they created for others. Their API keys can no longer manage people or keys. A
/// role that comes from a group cannot be changed here, and gets 403.
#[utoipa::path(patch, path = "/v1/people/{id}", tag = "people",
    request_body(content((PersonPatch = "application/merge-patch+json"), (PersonPatch = "application/json"))),
    params(("id" = Uuid, Path, description = "Id of the person")),
    responses((status = 200, description = "The person", body = PersonView), ContentProblems, PersonProblems))]
pub(crate) async fn update_person(
    State(ops): State<Arc<Ops>>,
    caller: Caller,
    Id(id): Id,
    input: Strict<PersonPatch>,
) -> Result<Json<PersonView>, Problem> {
    let PersonPatch { name, role } = input.value;
    let person = ops
        .people
        .update(id, name, role, Some(&caller))
        .await
        .map_err(people_problem)?;
    tracing::info!(person = %id, role = person.role.as_str(), by = caller.key(), "person changed");
    Ok(Json(person.into()))
}

/// Remove a person
///
/// All servers reject their sessions within a second, and their links stop working. The API keys,
/// people, schedules and webhooks that they set up keep working, and the response lists them. Those
/// API keys can no longer manage people or keys.
#[utoipa::path(delete, path = "/v1/people/{id}", tag = "people",
    params(("id" = Uuid, Path, description = "Id of the person")),
    responses((status = 200, description = "The removed person", body = PersonDetails), PersonProblems))]
pub(crate) async fn delete_person(
    State(ops): State<Arc<Ops>>,
    caller: Caller,
    Id(id): Id,
) -> Result<Json<PersonDetails>, Problem> {
    ops.people
        .remove(id, Some(&caller))
        .await
        .map_err(people_problem)?;
    tracing::info!(person = %id, by = caller.key(), "person removed");
    details(&ops, id).await.map(Json)
}

/// Reset a password
///
/// This ends the person's password, sessions and previous link at once. The new link works once,
/// within 24 hours. Only `stanchion people reset-password` can reset the last owner's password. The
/// person's API keys can no longer manage people or keys.
///
/// It also unlinks their account at the identity provider, unless their role comes from a group.
/// The new link can link it again.
#[utoipa::path(post, path = "/v1/people/{id}/password-link", tag = "people",
    params(("id" = Uuid, Path, description = "Id of the person")),
    responses((status = 201, description = "The link", body = LinkView), PersonProblems))]
pub(crate) async fn create_password_link(
    State(ops): State<Arc<Ops>>,
    caller: Caller,
    Id(id): Id,
) -> Result<(StatusCode, Json<LinkView>), Problem> {
    let link = ops
        .people
        .create_link(id, Some(&caller))
        .await
        .map_err(people_problem)?;
    tracing::info!(person = %id, by = caller.key(), "password link created");
    Ok((StatusCode::CREATED, Json(link.into())))
}

async fn details(ops: &Ops, id: Uuid) -> Result<PersonDetails, Problem> {
    let person = ops.people.get(id).await.map_err(people_problem)?;
    let keys = ops.auth.keys().descendants(id).await?;
    let creations = Creation::list(&ops.host.store, ops.auth.keys(), id).await?;
    Ok(PersonDetails {
        creations,
        person: person.into(),
        valid_keys: KeyView::list(&ops.people, keys).await?,
    })
}
