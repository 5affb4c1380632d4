//! The routes of pages, lists, search, availability and the change feed.

mod availability;
mod cached_list;
mod caching;
mod categories;
mod changes;
mod locale;
mod products;
mod search;
mod variants;

use std::sync::Arc;

use stanchion_guard::Class::{Lists, Reads, Searches, Writes};
use stanchion_shop::access::{EDIT, READ};
use stanchion_web::auth::Access::Key;
use stanchion_web::auth::Scope::ChangesRead;
use stanchion_web::{Route, RouteKind};
use utoipa_axum::routes;

use crate::Storefront;
pub use caching::{CacheHeaders, JSON, PRIVATE, with_status};

pub(crate) fn all() -> Vec<Route<Arc<Storefront>>> {
    [
        of_products(),
        of_categories(),
        of_search_tuning(),
        of_variants(),
    ]
    .concat()
}

fn of_products() -> Vec<Route<Arc<Storefront>>> {
    vec![
        Route::new(routes!(products::get::get_product), READ, Reads)
            .kind(RouteKind::Light)
            .compressed(),
        Route::new(routes!(products::list::list_products), READ, Lists)
            .kind(RouteKind::Light)
            .compressed(),
        Route::new(routes!(search::search_products), READ, Searches)
            .kind(RouteKind::Light)
            .compressed(),
        Route::new(
            routes!(products::related::list_related_products),
            READ,
            Searches,
        )
        .kind(RouteKind::Light)
        .compressed(),
        Route::new(routes!(products::view::count_product_view), READ, Lists)
            .volatile()
            .kind(RouteKind::Light),
        Route::new(routes!(changes::list_changes), Key(ChangesRead), Reads)
            .kind(RouteKind::LongPoll),
    ]
}

fn of_categories() -> Vec<Route<Arc<Storefront>>> {
    vec![
        Route::new(routes!(categories::list_categories), READ, Lists)
            .kind(RouteKind::Light)
            .compressed(),
        Route::new(routes!(categories::get_category), READ, Lists),
    ]
}

fn of_search_tuning() -> Vec<Route<Arc<Storefront>>> {
    vec![
        Route::new(routes!(search::misses::list_search_misses), EDIT, Lists),
        Route::new(routes!(search::misses::delete_search_miss), EDIT, Writes),
        Route::new(routes!(search::synonyms::get_synonyms), EDIT, Reads),
        Route::new(routes!(search::synonyms::put_synonyms), EDIT, Writes),
    ]
}

fn of_variants() -> Vec<Route<Arc<Storefront>>> {
    vec![
        Route::new(routes!(variants::get::get_variant), READ, Reads),
        Route::new(routes!(variants::list::list_variants), READ, Lists).compressed(),
        Route::new(routes!(availability::get_availability), READ, Reads),
    ]
}
