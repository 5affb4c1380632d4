//! Roles of people, which are names for sets of scopes.

use std::str::FromStr;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::scope::Scope;

/// A person's role. An `owner` has all scopes. A `manager` has `catalog:write` and `stock:write`,
/// an `editor` has `catalog:write` and `stock:read`, `warehouse` has `catalog:read` and
/// `stock:write`, and a `viewer` has `catalog:read` and `stock:read`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize, ToSchema)]
#[serde(rename_all = "lowercase")]
#[schema(as = PersonRole)]
pub enum Role {
    /// Can do everything, including managing people.
    Owner,
    /// Changes the catalog and the stock.
    Manager,
    /// Changes the catalog, and sees the stock.
    Editor,
    /// Changes the stock, and sees the active products.
    Warehouse,
    /// Sees the active products and the stock.
    Viewer,
}

impl Role {
    const ALL: [Self; 5] = [
        Self::Owner,
        Self::Manager,
        Self::Editor,
        Self::Warehouse,
        Self::Viewer,
    ];

    /// Returns the role's name.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Owner => "owner",
            Self::Manager => "manager",
            Self::Editor => "editor",
            Self::Warehouse => "warehouse",
            Self::Viewer => "viewer",
        }
    }

    /// Returns the role's scopes.
    pub const fn scopes(self) -> &'static [Scope] {
        match self {
            Self::Owner => &Scope::ALL,
            Self::Manager => &[Scope::CatalogWrite, Scope::StockWrite],
            Self::Editor => &[Scope::CatalogWrite, Scope::StockRead],
            Self::Warehouse => &[Scope::CatalogRead, Scope::StockWrite],
            Self::Viewer => &[Scope::CatalogRead, Scope::StockRead],
        }
    }
}

impl FromStr for Role {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        Self::ALL
            .into_iter()
            .find(|role| role.as_str() == text)
            .ok_or("must be owner, manager, editor, warehouse or viewer")
    }
}
