//! The routes of products, images, stock and the change feed.

mod actions;
mod availability;
mod cached_list;
mod caching;
mod catalog;
mod categories;
mod changes;
mod extract;
mod form;
mod images;
mod locations;
mod media;
mod products;
mod replay;
mod reservations;
pub(crate) mod response_shapes;
mod search;
mod shop;
mod stock;
mod variants;
mod visibility;

use std::sync::Arc;

use stanchion_guard::Class::{Bulk, Lists, Reads, Sales, Searches, Writes};
use stanchion_web::auth::Access::{self, AnonymousRead, Key};
use stanchion_web::auth::Scope::{CatalogRead, CatalogWrite, ChangesRead, StockRead, StockWrite};
use stanchion_web::{Route, RouteKind};
use utoipa_axum::routes;

use crate::Shop;
pub(crate) use extract::ProductRef;

/// Access to the public part of the catalog.
const READ: Access = AnonymousRead(CatalogRead);
const EDIT: Access = Key(CatalogWrite);
const SELL: Access = Key(StockWrite);

pub(crate) fn all() -> Vec<Route<Arc<Shop>>> {
    [
        of_products(),
        of_search_tuning(),
        of_prices(),
        of_history(),
        of_variants(),
        of_categories(),
        of_images(),
        of_locations(),
        of_stock(),
        of_orders(),
        of_stock_settings(),
    ]
    .concat()
}

fn of_products() -> Vec<Route<Arc<Shop>>> {
    vec![
        Route::new(routes!(products::get::get_product), READ, Reads)
            .kind(RouteKind::Light)
            .compressed(),
        Route::new(routes!(products::list::list_products), READ, Lists)
            .kind(RouteKind::Light)
            .compressed(),
        Route::new(routes!(categories::list_categories), READ, Lists)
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
        Route::new(routes!(products::create::create_product), EDIT, Writes),
        Route::new(routes!(products::update::put_product), EDIT, Writes)
            .accepts_response(response_shapes::PRODUCT.clone()),
        Route::new(routes!(products::update::update_product), EDIT, Writes),
        Route::new(routes!(products::delete::delete_product), EDIT, Writes),
        Route::new(routes!(catalog::import::import_catalog), EDIT, Bulk)
            .kind(RouteKind::Stream)
            .schema::<catalog::import::ImportLine>(),
        Route::new(
            routes!(catalog::export::export_catalog),
            Key(CatalogRead),
            Bulk,
        )
        .kind(RouteKind::Stream)
        .compressed(),
        Route::new(routes!(changes::list_changes), Key(ChangesRead), Reads)
            .kind(RouteKind::LongPoll),
    ]
}

fn of_search_tuning() -> Vec<Route<Arc<Shop>>> {
    vec![
        Route::new(routes!(search::misses::list_search_misses), EDIT, Lists),
        Route::new(routes!(search::misses::delete_search_miss), EDIT, Writes),
        Route::new(routes!(search::synonyms::get_synonyms), EDIT, Reads),
        Route::new(routes!(search::synonyms::put_synonyms), EDIT, Writes)
            .accepts_response(response_shapes::synonyms()),
    ]
}

fn of_prices() -> Vec<Route<Arc<Shop>>> {
    vec![
        Route::new(routes!(variants::prices::list_price_changes), EDIT, Lists),
        Route::new(routes!(shop::get_shop), READ, Reads),
        Route::new(routes!(shop::put_shop), EDIT, Writes).accepts_response(response_shapes::shop()),
    ]
}

fn of_history() -> Vec<Route<Arc<Shop>>> {
    vec![
        Route::new(routes!(actions::list::list_actions), EDIT, Lists).compressed(),
        Route::new(routes!(actions::list::get_action), EDIT, Reads),
        Route::new(routes!(actions::changes::list_action_changes), EDIT, Lists).compressed(),
        Route::new(routes!(actions::changes::list_skipped_changes), EDIT, Lists).compressed(),
        Route::new(routes!(actions::changes::list_product_history), EDIT, Lists).compressed(),
        Route::new(routes!(actions::start::preview_action), EDIT, Bulk)
            .volatile()
            .repeatable(),
        Route::new(routes!(actions::start::start_action), EDIT, Writes),
        Route::new(routes!(actions::cancel::cancel_action), EDIT, Writes).repeatable(),
    ]
}

fn of_categories() -> Vec<Route<Arc<Shop>>> {
    vec![
        Route::new(routes!(categories::get_category), READ, Lists),
        Route::new(routes!(categories::put_category), EDIT, Writes)
            .accepts_response(response_shapes::category()),
        Route::new(routes!(categories::update_category), EDIT, Writes),
        Route::new(routes!(categories::delete_category), EDIT, Writes),
    ]
}

fn of_variants() -> Vec<Route<Arc<Shop>>> {
    vec![
        Route::new(routes!(variants::get::get_variant), READ, Reads),
        Route::new(routes!(variants::list::list_variants), READ, Lists).compressed(),
        Route::new(routes!(variants::update::update_variant), EDIT, Writes),
        Route::new(routes!(variants::update::put_variant), EDIT, Writes)
            .accepts_response(response_shapes::variant()),
        Route::new(routes!(variants::update::delete_variant), EDIT, Writes),
        Route::new(routes!(availability::get_availability), READ, Reads),
    ]
}

fn of_images() -> Vec<Route<Arc<Shop>>> {
    vec![
        Route::new(routes!(images::get::get_image), READ, Reads),
        Route::new(routes!(media::get_rendition), READ, Reads).kind(RouteKind::Download),
        Route::new(routes!(images::add::create_image), EDIT, Writes).kind(RouteKind::Upload),
        Route::new(routes!(images::patch::update_image), EDIT, Writes),
        Route::new(routes!(images::delete::delete_image), EDIT, Writes),
    ]
}

fn of_locations() -> Vec<Route<Arc<Shop>>> {
    vec![
        Route::new(routes!(locations::list_locations), Key(StockRead), Lists),
        Route::new(routes!(locations::get_location), Key(StockRead), Reads),
        Route::new(routes!(locations::put_location), SELL, Writes)
            .accepts_response(response_shapes::location()),
        Route::new(routes!(locations::delete_location), SELL, Writes),
    ]
}

fn of_stock() -> Vec<Route<Arc<Shop>>> {
    vec![
        Route::new(routes!(stock::list::list_stock), Key(StockRead), Lists).compressed(),
        Route::new(
            routes!(stock::movements::list_movements),
            Key(StockRead),
            Lists,
        )
        .compressed(),
        Route::new(
            routes!(reservations::list::list_reservations),
            Key(StockRead),
            Lists,
        )
        .compressed(),
        Route::new(routes!(stock::get::get_stock), Key(StockRead), Reads),
        Route::new(routes!(stock::adjust::adjust_stock), SELL, Writes),
        Route::new(routes!(stock::counts::count_stock), SELL, Bulk)
            .kind(RouteKind::Stream)
            .schema::<stock::counts::CountLine>(),
        Route::new(routes!(stock::transfer::transfer_stock), SELL, Writes),
        Route::new(routes!(stock::patch::update_stock), SELL, Writes),
        Route::new(
            routes!(reservations::get::get_reservation),
            Key(StockRead),
            Reads,
        ),
        Route::new(
            routes!(reservations::create::create_reservation),
            SELL,
            Sales,
        ),
        Route::new(
            routes!(reservations::update::update_reservation),
            SELL,
            Sales,
        ),
    ]
}

fn of_orders() -> Vec<Route<Arc<Shop>>> {
    vec![
        Route::new(
            routes!(reservations::confirm::confirm_reservation),
            SELL,
            Sales,
        ),
        Route::new(
            routes!(reservations::fulfill::fulfill_reservation),
            SELL,
            Sales,
        ),
        Route::new(
            routes!(reservations::unfulfill::unfulfill_reservation),
            SELL,
            Writes,
        ),
        Route::new(
            routes!(reservations::returns::return_reservation),
            SELL,
            Writes,
        ),
        Route::new(
            routes!(reservations::expire::expire_reservation),
            SELL,
            Sales,
        ),
        Route::new(
            routes!(reservations::release::release_reservation),
            SELL,
            Sales,
        ),
    ]
}

fn of_stock_settings() -> Vec<Route<Arc<Shop>>> {
    vec![
        Route::new(
            routes!(stock::settings::get_stock_settings),
            Key(StockRead),
            Reads,
        ),
        Route::new(routes!(stock::settings::put_stock_settings), SELL, Writes)
            .accepts_response(response_shapes::stock_settings()),
    ]
}
