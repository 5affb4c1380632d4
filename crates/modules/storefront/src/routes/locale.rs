//! The parameter `locale` on routes that do not use the cache.

use stanchion_catalog::{Catalog, Fallbacks, LanguageTag};
use stanchion_shop::access::can_read_inactive;
use stanchion_web::Problem;
use stanchion_web::auth::Caller;

/// Reads the requested locales from the database. These routes already hold a slot of the guard,
/// and a load of the cache would wait for a second one.
pub(super) async fn read_fallbacks(
    catalog: &Catalog,
    tag: Option<&LanguageTag>,
    caller: &Caller,
) -> Result<Option<Fallbacks>, Problem> {
    let Some(tag) = tag else { return Ok(None) };
    let locales = catalog.locales().await?;
    Ok(Some(locales.fallbacks(tag, can_read_inactive(caller))))
}
