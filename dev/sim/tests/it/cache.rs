use std::time::Duration;

use stanchion_sim::cache::{Design, Policy, Run};

const RUN: Run = Run {
    seed: 1,
    design: Design::Followed,
    policy: Policy::CacheAside,
    ttl: Duration::from_mins(1),
    servers: 4,
    clients: 256,
    products: 10_000,
    rate: 2_000.0,
    write_share: 0.01,
    lost_share: 0.0,
    round_trip: Duration::from_micros(500),
    load_time: Duration::ZERO,
    duration: Duration::from_secs(20),
};

#[test]
fn entries_with_a_time_to_live_are_stale_on_other_servers() {
    let design = Design::InEachServer;
    let stale = Run { design, ..RUN }.simulate().stale;
    assert!(
        stale.elsewhere > 0 && stale.longest > Duration::from_secs(1),
        "{stale:?}"
    );
}

#[test]
fn entries_that_follow_the_feed_are_current_after_its_delivery() {
    let stale = RUN.simulate().stale;
    assert_eq!(stale.at_the_writer, 0);
    assert!(stale.longest < Duration::from_millis(250), "{stale:?}");
}

#[test]
fn write_back_loses_only_the_writes_since_it_last_saved() {
    let lost_after = |millis| {
        let run = Run {
            design: Design::Shared,
            policy: Policy::WriteBack,
            write_share: 0.1,
            duration: Duration::from_millis(millis),
            ..RUN
        };
        run.simulate().lost_writes
    };
    // There are 200 writes per second, and the cache saves them every two seconds.
    assert!((300..460).contains(&lost_after(3_900)));
    assert!((1..60).contains(&lost_after(4_100)));
}
