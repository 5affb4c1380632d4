//! Roles of people, which are names for sets of scopes.

use std::str::FromStr;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::scope::Scope;

/// A person's role. An `owner` has all scopes, an `editor` has `catalog:write` and `stock:read`, and `warehouse` has `catalog:read` and
/// `stock:write`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize, ToSchema)]
#[serde(rename_all = "lowercase")]
#[schema(as = PersonRole)]
pub enum Role {
    /// Can do everything, including managing people.
    Owner,
    /// Changes the catalog, and sees the stock.
    Editor,
    /// Changes the stock, and sees the active products.
    Warehouse,
}

impl Role {
    /// Returns the role's name.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Owner => "owner",
            Self::Editor => "editor",
            Self::Warehouse => "warehouse",
        }
    }

    /// Returns the role's scopes.
    pub const fn scopes(self) -> &'static [Scope] {
        match self {
            Self::Owner => &Scope::ALL,
            Self::Editor => &[Scope::CatalogWrite, Scope::StockRead],
            Self::Warehouse => &[Scope::CatalogRead, Scope::StockWrite],
        }
    }
}

impl FromStr for Role {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        [Self::Owner, Self::Editor, Self::Warehouse]
            .into_iter()
            .find(|role| role.as_str() == text)
            .ok_or("must be owner, editor or warehouse")
    }
}
