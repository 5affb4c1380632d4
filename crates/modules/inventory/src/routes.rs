//! The routes of stock, locations, reservations and reports.

mod extract;
mod locations;
mod replay;
mod reports;
mod reservations;
mod stock;

use std::sync::Arc;

use stanchion_guard::Class::{Bulk, Lists, Reads, Sales, Writes};
use stanchion_web::auth::Access::{self, Key};
use stanchion_web::auth::Scope::{StockRead, StockWrite};
use stanchion_web::{Route, RouteKind};
use utoipa_axum::routes;

use crate::Inventory;

const SELL: Access = Key(StockWrite);

pub(crate) fn all() -> Vec<Route<Arc<Inventory>>> {
    [
        of_locations(),
        of_stock(),
        of_orders(),
        of_stock_settings(),
        of_reports(),
    ]
    .concat()
}

fn of_locations() -> Vec<Route<Arc<Inventory>>> {
    vec![
        Route::new(routes!(locations::list_locations), Key(StockRead), Lists),
        Route::new(routes!(locations::get_location), Key(StockRead), Reads),
        Route::new(routes!(locations::put_location), SELL, Writes),
        Route::new(routes!(locations::delete_location), SELL, Writes),
    ]
}

fn of_stock() -> Vec<Route<Arc<Inventory>>> {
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

fn of_orders() -> Vec<Route<Arc<Inventory>>> {
    vec![
        Route::new(
            routes!(reservations::movements::list_reservation_movements),
            Key(StockRead),
            Lists,
        )
        .compressed(),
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

fn of_stock_settings() -> Vec<Route<Arc<Inventory>>> {
    vec![
        Route::new(
            routes!(stock::settings::get_stock_settings),
            Key(StockRead),
            Reads,
        ),
        Route::new(routes!(stock::settings::put_stock_settings), SELL, Writes),
    ]
}

/// A report that reads all variants is bulk work, so that its time does not lower the limit of
/// ordinary lists.
fn of_reports() -> Vec<Route<Arc<Inventory>>> {
    use reports::{sales, settings, stock};
    const READ: Access = Key(StockRead);
    vec![
        Route::new(routes!(sales::get_sales_report), READ, Lists).compressed(),
        Route::new(routes!(sales::get_best_sellers_report), READ, Bulk).compressed(),
        Route::new(routes!(sales::get_unsold_report), READ, Bulk).compressed(),
        Route::new(routes!(stock::get_stock_value_report), READ, Bulk).compressed(),
        Route::new(routes!(stock::get_reorder_report), READ, Bulk).compressed(),
        Route::new(routes!(settings::get_report_settings), READ, Reads),
        Route::new(routes!(settings::put_report_settings), SELL, Writes),
    ]
}
