//! The background tasks of the storefront.

pub(crate) mod cache;
mod popularity;
mod unreadable;

use stanchion_shop::Shop;

pub(crate) fn start(shop: &Shop) {
    let background = &shop.host().background;
    let catalog = (shop.host().store.clone(), shop.catalog().clone());
    background.run("unreadable-products", catalog.clone(), unreadable::watch);
    background.run("popularity", catalog, popularity::maintain);
}
