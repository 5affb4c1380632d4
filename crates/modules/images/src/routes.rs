//! The routes of images and their renditions.

mod extract;
mod images;
mod media;

use std::sync::Arc;

use stanchion_guard::Class::{Reads, Writes};
use stanchion_shop::access::{EDIT, READ};
use stanchion_web::{Route, RouteKind};
use utoipa_axum::routes;

use crate::Images;

pub(crate) fn all() -> Vec<Route<Arc<Images>>> {
    vec![
        Route::new(routes!(images::get::get_image), READ, Reads),
        Route::new(routes!(media::get_rendition), READ, Reads).kind(RouteKind::Download),
        Route::new(routes!(images::add::create_image), EDIT, Writes).kind(RouteKind::Upload),
        Route::new(routes!(images::patch::update_image), EDIT, Writes),
        Route::new(routes!(images::delete::delete_image), EDIT, Writes),
    ]
}
