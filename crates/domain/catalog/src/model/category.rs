use serde::{Deserialize, Serialize};
use stanchion_kernel::Timestamp;
use utoipa::ToSchema;

/// A category. The first product of a category creates it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Category {
    /// Name of the category.
    pub name: String,
    /// Time of creation.
    #[schema(value_type = String, format = DateTime)]
    pub created_at: Timestamp,
}
