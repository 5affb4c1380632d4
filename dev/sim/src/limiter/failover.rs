//! Faults of the nodes.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use super::Store;
use super::history::Event;
use super::world::World;

/// Repeats failovers or restarts until the clients are done. All nodes work afterwards.
pub(super) async fn failing_over(world: Arc<World>, done: Arc<AtomicBool>) {
    let random = &world.random;
    loop {
        world.time.pass(random.millis(100, 2500)).await;
        if done.load(Ordering::SeqCst) {
            return;
        }
        if world.setup.store == Store::Database {
            restart(&world).await;
            continue;
        }
        match random.between(0, 3) {
            0 => crash(&world).await,
            1 => command(&world).await,
            _ => partition(&world).await,
        }
    }
}

/// The database is unreachable for a while, and has all its commits afterwards.
async fn restart(world: &World) {
    world.fault("restart");
    world.pair().set_up(false);
    world.time.pass(world.random.millis(1, 1_000)).await;
    world.pair().set_up(true);
}

/// The primary crashes and loses its data. It returns as an empty replica.
async fn crash(world: &World) {
    let random = &world.random;
    let old = world.pair().elected();
    world.pair().part(world.time.elapsed());
    world.pair().crash(old);
    world.time.pass(random.millis(1, 300)).await;
    promote(world, "crash").await;
    world.time.pass(random.millis(0, 500)).await;
    world.pair().follow(old);
}

/// The replica is promoted by a command. The old primary continues until it notices its missing
/// replica or is reconfigured.
async fn command(world: &World) {
    let random = &world.random;
    let old = world.pair().elected();
    cut_off(world);
    promote(world, "command").await;
    world.time.pass(random.millis(0, 300)).await;
    world.pair().follow(old);
}

/// A partition separates the primary and some servers. Other servers reach both nodes. The replica
/// is usually promoted.
async fn partition(world: &World) {
    let random = &world.random;
    let old = world.pair().elected();
    cut_off(world);
    world.set_reach(|| {
        let both = random.permille(200);
        let here = random.permille(500);
        let mut reach = [both || !here; 2];
        reach[old] = both || here;
        reach
    });
    world.time.pass(random.millis(10, 300)).await;
    if random.permille(850) {
        promote(world, "partition").await;
    } else {
        world.fault("partition alone");
    }
    let longest = *random.pick(&[500, 3000]);
    world.time.pass(random.millis(50, longest)).await;
    world.set_reach(|| [true; 2]);
    let follower = 1 - world.pair().elected();
    world.pair().follow(follower);
}

fn cut_off(world: &World) {
    let random = &world.random;
    let tick = world.setup.tick;
    let silent = random.up_to(tick);
    let look = random.up_to(tick);
    world.time.catch_up();
    world.pair().cut(world.time.elapsed(), silent, look);
}

/// Promotes the other node, which soon gets a replica.
async fn promote(world: &World, why: &'static str) {
    let node = world.pair().promote();
    let at = world.time.elapsed();
    world.recorder.record(Event::Promoted { node, at, why });
    world.time.pass(world.random.millis(0, 100)).await;
    world.pair().has_spare();
}

/// Steps the wall clocks of the nodes within the configured difference.
pub(super) async fn stepping(world: Arc<World>, done: Arc<AtomicBool>) {
    let random = &world.random;
    let most_us = (world.setup.clock_error / 2).as_micros() as u64;
    let mut ahead = [0_i64; 2];
    loop {
        world.time.pass(random.millis(100, 1500)).await;
        if done.load(Ordering::SeqCst) {
            return;
        }
        let node = random.index(2);
        let by_us = random.between(0, most_us).cast_signed() - ahead[node];
        ahead[node] += by_us;
        let (clock, hand) = world.pair().clock(node);
        world.time.step(&clock, hand, by_us);
        let at = world.time.elapsed();
        world.recorder.record(Event::Stepped { at, by_us });
    }
}

/// Duration of a server's suspension.
pub(super) fn pause(world: &World) -> Duration {
    let life = u64::try_from(world.setup.terms.lifetime.as_millis()).unwrap_or(1);
    world.random.millis(5, 3 * life / 2)
}
