//! The quantities for `sort=stock`. No index contains them, so each page reads those of all SKUs,
//! like a sorted list of stock levels.

use stanchion_guard::Class;
use stanchion_search::Units;
use stanchion_shop::problems::to_problem;
use stanchion_store::query::Query;
use stanchion_web::auth::{Caller, Scope, forbidden};
use stanchion_web::problem::{Problem, ProblemKind};

use crate::Storefront;

const UNITS: &str = "SELECT sku, CASE WHEN components IS NULL THEN on_hand END AS units
    FROM stanchion_stock.stock WHERE on_hand > 0 OR components IS NOT NULL";

/// Reads the units on hand for an editor who may see them. It takes the slot of a list, so that it
/// does not hold up searches.
pub(super) async fn read(storefront: &Storefront, caller: &Caller) -> Result<Units, Problem> {
    for scope in [Scope::CatalogWrite, Scope::StockRead] {
        if !caller.scopes.allows(scope) {
            return Err(forbidden(scope));
        }
    }
    let store = storefront.shop.host().store.clone();
    let read = async move {
        let rows: Vec<(String, Option<i64>)> = Query::new("search_units", UNITS)
            .read(&store, |row| {
                Ok((row.lossy_text("sku")?, row.get("units")?))
            })
            .await
            .map_err(to_problem)?;
        Ok(rows.into_iter().collect::<Units>())
    };
    // A task keeps its slot if the client disconnects.
    tokio::spawn(storefront.cache.admitted(Class::Lists, Some(caller), read))
        .await
        .map_err(|_| ProblemKind::INTERNAL)?
}
