use serde::Serialize;
use utoipa::ToSchema;

/// A filter that matches nothing, whatever the rest of the request.
#[derive(Serialize, ToSchema)]
pub struct UnmatchedFilter {
    /// Name of the query parameter, such as `category`.
    pub name: String,
    /// Its value as it was sent.
    pub value: String,
}
