//! Who may call a route, and which products a caller can see.

use std::sync::Arc;

use stanchion_catalog::{Market, MarketStatus, Markets, Status};
use stanchion_web::Problem;
use stanchion_web::auth::{Access, Caller, Scope};

use crate::ShopProblem;

/// Access to the public part of the catalog.
pub const READ: Access = Access::AnonymousRead(Scope::CatalogRead);
/// Access of those who edit the catalog.
pub const EDIT: Access = Access::Key(Scope::CatalogWrite);

/// Whether the caller can see products that are not active, and private attributes.
pub fn can_read_inactive(caller: &Caller) -> bool {
    caller.scopes.allows(Scope::CatalogWrite)
}

/// Whether the caller can see products with this status.
pub fn can_read(caller: &Caller, status: Status) -> bool {
    status == Status::Active || can_read_inactive(caller)
}

/// Whether the caller can see a market and its prices.
pub fn can_read_market(caller: &Caller, market: &Market) -> bool {
    match market.fields.status {
        MarketStatus::Public => true,
        MarketStatus::Private => caller.scopes.allows(Scope::MarketsRead),
        MarketStatus::Draft => can_read_inactive(caller),
    }
}

/// Finds the market that a request names.
///
/// # Errors
/// `unknown-market`, which is the same for a typo and for a market that the caller may not see.
pub fn find_market(markets: &Markets, key: &str, caller: &Caller) -> Result<Arc<Market>, Problem> {
    let detail = "`market` must be one of the keys that `GET /v1/markets` lists for you";
    markets
        .get(key)
        .filter(|market| can_read_market(caller, market))
        .cloned()
        .ok_or_else(|| Problem::new(ShopProblem::UNKNOWN_MARKET).detail(detail))
}
