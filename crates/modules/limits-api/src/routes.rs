//! The routes of `/v1/limits`.

mod bucket;
mod bulk_check;
mod check;
mod delete;
mod denials;
mod get;
mod list;
mod overrides;
mod own_limit;
mod put;
mod quota;
mod receipt;
mod representation;
mod usage;

use std::sync::Arc;

use stanchion_guard::Class::{Bulk, Control, Sales};
use stanchion_web::Route;
use stanchion_web::auth::Access::Key;
use stanchion_web::auth::Scope::{LimitsAdmin, LimitsCheck};
use utoipa_axum::routes;

use crate::LimitsApi;

pub(crate) fn all() -> Vec<Route<Arc<LimitsApi>>> {
    vec![
        // Checks are as important as sales, because they protect other services.
        Route::new(routes!(check::check_limits), Key(LimitsCheck), Sales).volatile(),
        Route::new(
            routes!(bulk_check::check_limits_in_bulk),
            Key(LimitsCheck),
            Sales,
        )
        .volatile()
        .bulk_of("POST /v1/limits/check"),
        Route::new(routes!(receipt::return_tokens), Key(LimitsCheck), Sales)
            .volatile()
            .repeatable(),
        Route::new(routes!(put::put_limit), Key(LimitsAdmin), Control),
        Route::new(routes!(list::list_limits), Key(LimitsAdmin), Bulk).compressed(),
        Route::new(routes!(get::get_limit), Key(LimitsAdmin), Bulk),
        Route::new(routes!(delete::delete_limit), Key(LimitsAdmin), Bulk),
        Route::new(routes!(bucket::get_bucket), Key(LimitsAdmin), Control),
        Route::new(routes!(bucket::reset_bucket), Key(LimitsAdmin), Control).volatile(),
        Route::new(routes!(bucket::refund_tokens), Key(LimitsAdmin), Sales).volatile(),
        Route::new(routes!(usage::list_quota_usage), Key(LimitsAdmin), Bulk).compressed(),
        Route::new(
            routes!(denials::list_denied_keys),
            Key(LimitsAdmin),
            Control,
        ),
        Route::new(routes!(overrides::list_overrides), Key(LimitsAdmin), Bulk).compressed(),
        Route::new(routes!(overrides::put_override), Key(LimitsAdmin), Control),
        Route::new(
            routes!(overrides::delete_override),
            Key(LimitsAdmin),
            Control,
        ),
    ]
}
