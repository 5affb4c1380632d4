//! The guide "Take a payment", followed by a backend whose requests are repeated.
//!
//! Customers reload the checkout, and providers deliver webhooks twice, sometimes days apart. So
//! each event of a story is repeated at each later moment, and the story must still end in the same
//! way.

mod backend;
mod refunds;

use futures_util::{StreamExt as _, stream};
use stanchion_testkit::on_both_databases;

use self::Event::{
    Abandoned, Adjust, Cancel, ChangeCart, Checkout, HoldRunsOut, Paid, Pending, Return,
    RivalReserves, Ship, TakeBack,
};
use self::backend::{Backend, Recipe};
use super::shop::stock_shop;
use crate::shop::Shop;
use crate::world::World;

on_both_databases! {
    the_payment_guide_survives_the_repeat_of_any_request_at_any_later_moment
    #[ignore = "slow"]
    slow_the_payment_guide_survives_each_repeat_on_its_own
    giving_up_carts_with_release_loses_orders_and_takes_payments_for_released_carts
}

/// Something that happens to a cart with one of a shop's two kettles. A letter names a payment
/// session.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Event {
    /// The customer opens the checkout. A repeat can open another session, which expires at the end
    /// of the story.
    Checkout(char),
    Paid(char),
    /// A bank transfer is on its way.
    Pending(char),
    /// The session has expired, or its payment has failed.
    Abandoned(char),
    /// The customer chooses this quantity.
    ChangeCart(i64),
    HoldRunsOut,
    /// Another customer tries to reserve both kettles.
    RivalReserves,
    Adjust(i64),
    Ship,
    TakeBack,
    Return,
    Cancel,
}

#[derive(Debug, PartialEq)]
enum Fault {
    /// A paid order has ended, although the merchant has not canceled it.
    LostOrder,
    /// A session is open for a cart that can never be confirmed.
    PayableReleasedCart,
}

/// The events of each story, and its ending.
#[rustfmt::skip]
const STORIES: &[(&[Event], &str)] = &[
    PAID_AT_ONCE,
    NEVER_PAID,
    // Shipments and cancellations.
    (&[Checkout('a'), Paid('a'), Ship, TakeBack], "confirmed, 1 of 2 available, kept a"),
    (&[Checkout('a'), Paid('a'), Ship, TakeBack, Ship, Return], "fulfilled, 2 of 2 available, kept a"),
    (&[Checkout('a'), Paid('a'), Cancel], "released, 2 of 2 available, kept a"),
    // Two sessions.
    (&[Checkout('a'), Checkout('b'), Abandoned('a'), Paid('b')], "confirmed, 1 of 2 available, kept b"),
    (&[Checkout('a'), Checkout('b'), Paid('b'), Abandoned('a')], "confirmed, 1 of 2 available, kept b"),
    (&[Checkout('a'), Checkout('b'), Paid('b'), Paid('a')], "confirmed, 1 of 2 available, refunded a, kept b"),
    (&[Checkout('a'), ChangeCart(2), Abandoned('a'), Checkout('b'), Paid('b')], "confirmed, 0 of 2 available, kept b"),
    // Late payments.
    (&[Checkout('a'), HoldRunsOut, Paid('a')], "confirmed, 1 of 2 available, kept a"),
    (&[Checkout('a'), HoldRunsOut, RivalReserves, Paid('a')], "released, 0 of 2 available, refunded a"),
    // Slow payments.
    (&[Checkout('a'), Pending('a'), Abandoned('a')], "expired, 2 of 2 available"),
    (&[Checkout('a'), Checkout('b'), Pending('b'), Abandoned('a'), RivalReserves, Paid('b')], "confirmed, 1 of 2 available, kept b"),
    (&[Checkout('a'), Checkout('b'), Abandoned('a'), Pending('b'), Paid('b')], "confirmed, 1 of 2 available, kept b"),
    (&[Checkout('a'), Checkout('b'), Pending('b'), Paid('a'), Abandoned('b')], "confirmed, 1 of 2 available, kept a"),
    // Confirmations that fail, and would succeed later.
    (&[Checkout('a'), Adjust(-2), Paid('a'), Adjust(2)], "released, 2 of 2 available, refunded a"),
    (&[Checkout('a'), Pending('a'), ChangeCart(2), Paid('a'), ChangeCart(1), Checkout('b')], "expired, 2 of 2 available, refunded a"),
];
const PAID_AT_ONCE: (&[Event], &str) = (
    &[Checkout('a'), Paid('a')],
    "confirmed, 1 of 2 available, kept a",
);
const NEVER_PAID: (&[Event], &str) = (
    &[Checkout('a'), Abandoned('a')],
    "expired, 2 of 2 available",
);

/// The order in which to walk a story, as indexes of its events.
type Schedule = Vec<usize>;

/// Follows each event with a repeat of all events so far.
fn with_all_repeats(length: usize) -> Vec<Schedule> {
    let mut schedule = Vec::new();
    for moment in 0..length {
        schedule.push(moment);
        schedule.extend(0..=moment);
    }
    vec![schedule]
}

/// Gives each repeat its own schedule, so that no other repeat can hide its effect.
fn with_one_repeat(length: usize) -> Vec<Schedule> {
    let mut schedules = Vec::new();
    for moment in 0..length {
        for repeated in 0..=moment {
            let mut schedule: Schedule = (0..length).collect();
            schedule.insert(moment + 1, repeated);
            schedules.push(schedule);
        }
    }
    schedules
}

/// Walks a story with a new product, and describes its ending.
async fn walk(
    shop: &Shop,
    recipe: Recipe,
    sku: String,
    events: &[Event],
    schedule: &[usize],
) -> Result<String, Fault> {
    shop.world.product(&shop.key, &sku, "active").await;
    shop.receive(&sku, 2).await;
    let ttl_seconds = if events.contains(&HoldRunsOut) {
        1
    } else {
        2400
    };
    let mut backend = Backend::new(shop, recipe, &sku, ttl_seconds);
    for &index in schedule {
        backend
            .handle(events[index], &format!("{sku}-{index}"))
            .await;
        backend.check().await?;
    }
    backend.finish().await
}

async fn assert_endings(shop: &Shop, schedules: fn(usize) -> Vec<Schedule>) {
    let mut walks = Vec::new();
    for &(events, expected) in STORIES {
        for schedule in schedules(events.len()) {
            let sku = format!("KETTLE-{}", walks.len());
            walks.push(async move {
                let ending = walk(shop, Recipe::Guide, sku, events, &schedule).await;
                assert_eq!(
                    ending.as_deref(),
                    Ok(expected),
                    "{events:?} in the order {schedule:?}"
                );
            });
        }
    }
    stream::iter(walks)
        .for_each_concurrent(4, |walk| walk)
        .await;
    shop.assert_sound().await;
}

async fn the_payment_guide_survives_the_repeat_of_any_request_at_any_later_moment(world: World) {
    let shop = stock_shop(world).await;
    assert_endings(&shop, with_all_repeats).await;
}

async fn slow_the_payment_guide_survives_each_repeat_on_its_own(world: World) {
    let shop = stock_shop(world).await;
    assert_endings(&shop, with_one_repeat).await;
}

async fn giving_up_carts_with_release_loses_orders_and_takes_payments_for_released_carts(
    world: World,
) {
    let shop = stock_shop(world).await;
    for ((events, _), fault) in [
        (PAID_AT_ONCE, Fault::LostOrder),
        (NEVER_PAID, Fault::PayableReleasedCart),
    ] {
        let once = walk(
            &shop,
            Recipe::Release,
            format!("{fault:?}-1"),
            events,
            &[0, 1],
        )
        .await;
        assert_eq!(once.err(), None);
        // The customer opens the checkout again.
        let repeated = walk(
            &shop,
            Recipe::Release,
            format!("{fault:?}-2"),
            events,
            &[0, 1, 0],
        )
        .await;
        assert_eq!(repeated, Err(fault));
    }
}
