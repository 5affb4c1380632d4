//! The routes of the merchant's writes, imports, exports and the history.

mod actions;
mod catalog;
mod categories;
mod locales;
mod markets;
mod products;
mod shop;
mod translations;
mod variants;

use std::sync::Arc;

use stanchion_guard::Class::{Bulk, Lists, Reads, Writes};
use stanchion_shop::access::{EDIT, READ};
use stanchion_web::auth::Access::Key;
use stanchion_web::auth::Scope::CatalogRead;
use stanchion_web::{Route, RouteKind};
use utoipa_axum::routes;

use crate::Merchant;

pub(crate) fn all() -> Vec<Route<Arc<Merchant>>> {
    [
        of_products(),
        of_prices(),
        of_languages(),
        of_translations(),
        of_history(),
        of_categories(),
        of_variants(),
    ]
    .concat()
}

fn of_products() -> Vec<Route<Arc<Merchant>>> {
    vec![
        Route::new(routes!(products::create::create_product), EDIT, Writes),
        Route::new(routes!(products::update::put_product), EDIT, Writes),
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
    ]
}

fn of_prices() -> Vec<Route<Arc<Merchant>>> {
    vec![
        Route::new(routes!(variants::prices::list_price_changes), EDIT, Lists),
        Route::new(routes!(shop::get_shop), READ, Reads),
        Route::new(routes!(shop::put_shop), EDIT, Writes),
        Route::new(routes!(markets::list_markets), READ, Reads).kind(RouteKind::Light),
        Route::new(routes!(markets::get_market), EDIT, Reads),
        Route::new(routes!(markets::put_market), EDIT, Writes),
    ]
}

fn of_languages() -> Vec<Route<Arc<Merchant>>> {
    vec![
        Route::new(routes!(locales::list_locales), READ, Reads),
        Route::new(routes!(locales::get_locale), EDIT, Reads),
        Route::new(routes!(locales::put_locale), EDIT, Writes),
    ]
}

fn of_translations() -> Vec<Route<Arc<Merchant>>> {
    vec![
        Route::new(routes!(translations::list_translations), EDIT, Bulk)
            .kind(RouteKind::Stream)
            .compressed(),
        Route::new(routes!(translations::save_translations), EDIT, Bulk)
            .kind(RouteKind::Stream)
            .repeatable(),
    ]
}

fn of_history() -> Vec<Route<Arc<Merchant>>> {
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

fn of_categories() -> Vec<Route<Arc<Merchant>>> {
    vec![
        Route::new(routes!(categories::put_category), EDIT, Writes),
        Route::new(routes!(categories::update_category), EDIT, Writes),
        Route::new(routes!(categories::delete_category), EDIT, Writes),
    ]
}

fn of_variants() -> Vec<Route<Arc<Merchant>>> {
    vec![
        Route::new(routes!(variants::update::update_variant), EDIT, Writes),
        Route::new(routes!(variants::update::put_variant), EDIT, Writes),
        Route::new(routes!(variants::update::delete_variant), EDIT, Writes),
    ]
}
