//! The background tasks of the inventory.

mod quantities;
mod sales;
mod stock;

use stanchion_shop::Shop;

/// Starts the tasks. Reservations still expire while the switch `read-only` is enabled.
pub(crate) fn start(shop: &Shop) {
    let host = shop.host();
    let stock = shop.stock();
    let background = &host.background;
    stock::start_cleanup(background, stock);
    background.clean_up(
        "quantity-changes",
        quantities::INTERVAL,
        host.store.clone(),
        quantities::announce,
    );
    background.clean_up(
        "sales-totals",
        sales::TALLY_INTERVAL,
        shop.clone(),
        sales::tally,
    );
    background.run("times-on-sale", shop.clone(), sales::trace);
    background.run("stock-unshipped", stock.clone(), stock::measure_unshipped);
    background.run("stock-threshold", shop.clone(), stock::apply_threshold);
    let settings = &shop.settings().stock;
    if settings
        .retention_days
        .or(settings.cart_retention_days)
        .is_some()
    {
        background.run("stock-retention", shop.clone(), stock::retain);
    }
}
