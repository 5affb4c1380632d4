use axum::Json;
use serde::Serialize;
use stanchion_kernel::Uuid;
use stanchion_web::auth::{Caller, Identity, Scope};
use utoipa::ToSchema;

/// The credentials of the request.
#[derive(Serialize, ToSchema)]
pub(crate) struct CurrentKey {
    /// Id of the API key; `null` for a person or a token.
    id: Option<Uuid>,
    /// Name of the API key or the person, or subject of the token.
    name: String,
    /// Scopes, including implied ones: `catalog:write` implies `catalog:read`.
    #[schema(example = json!(["catalog:read"]))]
    scopes: Vec<&'static str>,
    /// Queues to which the key is limited; `null` for all queues.
    #[schema(example = json!(["mail"]))]
    queues: Option<Vec<String>>,
    /// Rate limits to which the key is restricted; `null` for all limits.
    #[schema(example = json!(["searches"]))]
    limits: Option<Vec<String>>,
}

/// Get your own API key's name and scopes
///
/// A client can use them to hide actions that would be refused.
#[utoipa::path(get, path = "/v1/keys/current", tag = "keys",
    responses((status = 200, description = "The key", body = CurrentKey)))]
pub(crate) async fn get_current_key(caller: Caller) -> Json<CurrentKey> {
    let scopes = Scope::ALL
        .into_iter()
        .filter(|scope| caller.scopes.allows(*scope));
    Json(CurrentKey {
        id: match caller.identity {
            Identity::Key(id) => Some(id),
            Identity::Person(_) | Identity::Token(_) | Identity::Anonymous => None,
        },
        name: caller.name().to_owned(),
        scopes: scopes.map(Scope::as_str).collect(),
        queues: caller.queues.names().map(<[String]>::to_vec),
        limits: caller.limits.names().map(<[String]>::to_vec),
    })
}
