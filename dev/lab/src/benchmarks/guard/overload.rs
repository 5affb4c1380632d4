//! Searches at twice the capacity beside reservations, with and without the guard.

use std::sync::Arc;
use std::time::Duration;

use anyhow::ensure;

use super::Options;
use super::arrivals::{Clients, Outcome};
use super::shop::Shop;
use crate::database::Database;
use crate::load::{self, Window};
use crate::report::Report;
use crate::server::Server;

const BUYERS_PER_SECOND: f64 = 50.0;
/// Number of clients that measure the capacity.
const CLIENTS: usize = 8;
const PATIENCE: Duration = Duration::from_secs(2);
const NO_CACHE: (&str, &str) = ("STANCHION_CACHE__L1_BYTES", "0");
const NOT_ADAPTIVE: (&str, &str) = ("STANCHION_GUARD__ADAPTIVE", "false");
const NO_BOUND: (&str, &str) = ("STANCHION_SERVER__MAX_IN_FLIGHT", "100000");

pub(super) async fn measure(options: &Options, report: &mut Report) -> anyhow::Result<()> {
    for database in Database::ALL {
        let shop = Shop::new(database, options.products).await?;
        let window = Window::of(options.seconds);
        let idle = buy(&shop, &shop.serve(&[NO_CACHE]).await?, window).await;
        let unloaded = idle.accepted.ms(0.95);
        let (before, _) = closed_loop(&shop, CLIENTS, window).await?;
        for clients in [1, 2] {
            let (rate, p95) =
                closed_loop(&shop, clients, Window::of(options.seconds.div_ceil(2))).await?;
            let name = format!(
                "{}, no overload: reservations beside searches, {clients} at a time",
                database.title()
            );
            let beside = format!(
                "searches reach {:.0} % of the capacity",
                100.0 * rate / before
            );
            report.note(&name, format!("p95 {p95:.1} ms"), beside);
        }
        let window = Window {
            // The beginning of an overload is treated as a burst.
            warm_up: Duration::from_secs(15),
            ..window
        };
        let overload = async |variables| {
            let server = shop.serve(variables).await?;
            let searches = Clients::new(server.address(), shop.searches.clone(), PATIENCE);
            anyhow::Ok(tokio::join!(
                searches.arrive(2.0 * before, window),
                buy(&shop, &server, window)
            ))
        };
        let guarded = overload(&[NO_CACHE]).await?;
        let (after, _) = closed_loop(&shop, CLIENTS, Window::of(options.seconds)).await?;
        let capacity = before.midpoint(after);
        for (name, has_target, (searches, sales)) in [
            ("with the guard", true, guarded),
            (
                "only `max_in_flight`",
                false,
                overload(&[NO_CACHE, NOT_ADAPTIVE]).await?,
            ),
            (
                "without any limit",
                false,
                overload(&[NO_CACHE, NOT_ADAPTIVE, NO_BOUND]).await?,
            ),
        ] {
            let name = format!("{}, {name}", database.title());
            add_rows(
                report,
                (&name, has_target),
                (&searches, capacity),
                (&sales, unloaded),
            );
        }
    }
    Ok(())
}

async fn buy(shop: &Shop, server: &Server, window: Window) -> Outcome {
    let buyers = Clients::new(server.address(), shop.reservations.clone(), PATIENCE);
    buyers.arrive(BUYERS_PER_SECOND, window).await
}

/// Searches per second of clients that wait for their responses, and the p95 of reservations beside them in milliseconds.
async fn closed_loop(shop: &Shop, count: usize, window: Window) -> anyhow::Result<(f64, f64)> {
    let server = shop.serve(&[NO_CACHE, NOT_ADAPTIVE]).await?;
    let clients = Clients::new(server.address(), shop.searches.clone(), PATIENCE);
    let search = move |share| {
        let send = Arc::clone(&clients).send(share);
        async move {
            ensure!(send.await? == 200, "a search has failed");
            Ok(())
        }
    };
    let (searched, sales) =
        tokio::join!(load::run(count, window, search), buy(shop, &server, window));
    Ok((searched?.per_second(), sales.accepted.ms(0.95)))
}

fn add_rows(
    report: &mut Report,
    (name, has_target): (&str, bool),
    (searches, capacity): (&Outcome, f64),
    (sales, unloaded): (&Outcome, f64),
) {
    let target = |text| if has_target { text } else { "" };
    let (share, p95) = (searches.goodput / capacity, sales.accepted.ms(0.95));
    report.row(
        &format!("{name}: goodput of searches"),
        format!(
            "{:.0}/s, p95 {:.0} ms",
            searches.goodput,
            searches.accepted.ms(0.95)
        ),
        format!("{:.0} % of the capacity of {capacity:.0}/s", 100.0 * share),
        target("≥ 90 %"),
        has_target.then_some(share >= 0.9),
    );
    report.row(
        &format!("{name}: reservations"),
        format!(
            "p95 {p95:.1} ms, {} of {} within a second",
            sales.useful,
            sales.all.count()
        ),
        format!("{:.1} × {unloaded:.1} ms without load", p95 / unloaded),
        target("≤ 2 ×"),
        has_target.then_some(sales.useful > 0 && p95 <= 2.0 * unloaded),
    );
}
