use std::sync::Arc;
use std::time::Duration;

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use serde::{Deserialize, Serialize};
use stanchion_web::auth::{ApiKey, Caller, NameSet, Scope};
use stanchion_web::describe::ContentProblems;
use stanchion_web::extract::Strict;
use stanchion_web::json::not_null;
use stanchion_web::keys::NewKey;
use stanchion_web::problem::{Problem, ProblemKind};
use utoipa::ToSchema;

use super::view::KeyView;
use crate::Ops;
use crate::problems::{GrantProblems, people_problem};

const MAX_NAME: usize = 100;
/// Ten years.
const MAX_LIFE_SECONDS: u64 = 10 * 366 * 24 * 60 * 60;

/// New API key.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct KeyInput {
    /// Name with 1 to 100 characters, without control characters.
    #[schema(min_length = 1, max_length = 100, example = "web shop")]
    name: String,
    /// Scopes of the key. The caller must have all of them.
    #[schema(value_type = Vec<Scope>, min_items = 1, example = json!(["catalog:read"]))]
    scopes: Vec<String>,
    /// Queues to which the key is limited. The caller must have all of them. By default the key has
    /// the same queues as the caller.
    #[serde(default, deserialize_with = "not_null")]
    #[schema(nullable = false, min_items = 1, max_items = 100, example = json!(["mail"]))]
    queues: Option<Vec<String>>,
    /// Rate limits to which the key is restricted. The caller must have all of them. By default the
    /// key has the same limits as the caller.
    #[serde(default, deserialize_with = "not_null")]
    #[schema(nullable = false, min_items = 1, max_items = 100, example = json!(["searches"]))]
    limits: Option<Vec<String>>,
    /// Lifetime in seconds. The maximum, which is also the default, is the remaining lifetime of
    /// the key that creates this one, or `auth.key_max_days` if a token creates it.
    #[serde(default, deserialize_with = "not_null")]
    #[schema(nullable = false, minimum = 1, maximum = 316_224_000)]
    expires_in_seconds: Option<u64>,
}

/// Created API key.
#[derive(Serialize, ToSchema)]
pub(crate) struct CreatedKey {
    /// The secret API key. It cannot be read again.
    key: String,
    #[serde(flatten)]
    record: KeyView,
}

/// Create an API key
///
/// The response contains the secret. You cannot read it again later, because only a keyed hash is
/// stored. When you revoke the key that created it, you choose whether the new key stays valid.
///
/// A person must have signed in within the last ten minutes. After they are removed or get another
/// role or password, their keys and the descendants of those keys stay valid, but can no longer
/// manage people or keys. If their role comes from a group, their keys never can.
#[utoipa::path(post, path = "/v1/keys", tag = "keys", request_body = KeyInput, responses(
    (status = 201, description = "The key", body = CreatedKey),
    ContentProblems,
    GrantProblems,
))]
pub(crate) async fn create_key(
    State(ops): State<Arc<Ops>>,
    caller: Caller,
    input: Strict<KeyInput>,
) -> Result<(StatusCode, Json<CreatedKey>), Problem> {
    let mut new = check(input.value, &caller)?;
    let lives = [new.expires_in, ops.auth.max_key_life(&caller)];
    new.expires_in = lives.into_iter().flatten().min();
    let made = ops
        .people
        .create_key(new, &caller)
        .await
        .map_err(people_problem)?;
    tracing::info!(id = %made.record.id, name = made.record.name, by = caller.key(), "API key created");
    let key = ApiKey {
        id: made.record.id,
        secret: made.secret,
    };
    let orphaned = ops.people.orphaned_keys(&[made.record.id]).await?;
    let view = CreatedKey {
        key: key.to_string(),
        record: KeyView::new(made.record, &orphaned),
    };
    Ok((StatusCode::CREATED, Json(view)))
}

fn check(input: KeyInput, caller: &Caller) -> Result<NewKey, Problem> {
    let mut errors = Vec::new();
    let mut refuse =
        |pointer: &str, message: &str| errors.push((pointer.to_owned(), message.to_owned()));
    let length = input.name.chars().count();
    if !(1..=MAX_NAME).contains(&length) || input.name.chars().any(char::is_control) {
        refuse(
            "/name",
            "must have 1 to 100 characters without control characters",
        );
    }
    if input.scopes.is_empty() {
        refuse("/scopes", "must name at least one scope");
    }
    let mut scopes: Vec<Scope> = Vec::new();
    for (n, name) in input.scopes.iter().enumerate() {
        match name.parse() {
            Ok(scope) if scopes.contains(&scope) => {
                refuse(&format!("/scopes/{n}"), "is listed twice");
            }
            Ok(scope) => scopes.push(scope),
            Err(error) => refuse(&format!("/scopes/{n}"), &error.to_string()),
        }
    }
    if input
        .expires_in_seconds
        .is_some_and(|life| !(1..=MAX_LIFE_SECONDS).contains(&life))
    {
        refuse(
            "/expires_in_seconds",
            &format!("must be from 1 to {MAX_LIFE_SECONDS}"),
        );
    }
    let queues = input.queues.as_deref().map(NameSet::queues).transpose();
    if let Err(error) = &queues {
        refuse("/queues", &error.to_string());
    }
    let limits = input.limits.as_deref().map(NameSet::limits).transpose();
    if let Err(error) = &limits {
        refuse("/limits", &error.to_string());
    }
    if !errors.is_empty() {
        return Err(Problem::new(ProblemKind::VALIDATION).errors(errors));
    }
    if let Some(scope) = scopes.iter().find(|scope| !caller.scopes.allows(**scope)) {
        return Err(Problem::new(ProblemKind::FORBIDDEN)
            .detail(format!("the caller lacks the scope `{scope}`"))
            .with("scope", scope.as_str()));
    }
    for queue in input.queues.iter().flatten() {
        caller.require_queue(queue)?;
    }
    for limit in input.limits.iter().flatten() {
        caller.require_limit(limit)?;
    }
    Ok(NewKey {
        queues: queues
            .ok()
            .flatten()
            .unwrap_or_else(|| caller.queues.clone()),
        limits: limits
            .ok()
            .flatten()
            .unwrap_or_else(|| caller.limits.clone()),
        name: input.name,
        scopes: scopes.into_iter().map(|scope| scope.to_string()).collect(),
        expires_in: input.expires_in_seconds.map(Duration::from_secs),
        created_by: caller.creator(),
    })
}
