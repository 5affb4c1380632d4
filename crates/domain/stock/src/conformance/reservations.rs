use std::time::Duration;

use futures_util::future::join_all;
use stanchion_kernel::Uuid;

use super::{Fault, Faulty, Subject, config, is_short, over, refusal, reserve, reserve_for};
use crate::model::{Refusal, Short, State};
use crate::{Invalid, Release, StockConfig, StockError, Strategy};

pub(super) async fn reserved_units_are_not_available(subject: Subject) {
    subject.receive("A", 5).await;
    let reserved = subject.hold(&[("A", 3)]).await;
    assert_eq!(reserved.state, State::Held);
    assert!(reserved.expires_at > reserved.created_at);
    let found = subject.other.reservation(reserved.id).await;
    assert_eq!(found.expect("a result"), Some(reserved));
    let row = subject.row("A").await;
    assert_eq!((row.on_hand, row.reserved, row.available()), (5, 3, 2));
    let refused = refusal(subject.stock.reserve(reserve(&[("A", 3)]), None).await);
    let line = Short {
        sku: "A".to_owned(),
        requested: 3,
        available: 2,
        component: None,
    };
    assert_eq!(refused, Refusal::Insufficient { lines: vec![line] });
    assert_eq!(subject.counts("A").await, (5, 3));
    assert_eq!(subject.reservation(Uuid::from_u128(1)).await, None);
}

pub(super) async fn all_lines_are_reserved_or_none(subject: Subject) {
    subject.receive("A", 5).await;
    subject.receive("B", 1).await;
    let short = subject.stock.reserve(reserve(&[("A", 1), ("B", 2)]), None);
    assert!(is_short(&short.await));
    let both = subject.stock.reserve(reserve(&[("A", 6), ("C", 1)]), None);
    let all = "not enough units: A: 6 requested, 5 available; C: 1 requested, 0 available";
    assert_eq!(refusal(both.await).to_string(), all);
    assert_eq!(subject.counts("A").await, (5, 0));
    let reserved = subject.hold(&[("B", 1), ("A", 2)]).await;
    let skus = reserved.lines.iter().map(|line| line.sku.as_str());
    assert_eq!(skus.collect::<Vec<_>>(), ["A", "B"]);
    assert_eq!(subject.counts("A").await, (5, 2));
    assert_eq!(subject.counts("B").await, (1, 1));
}

pub(super) async fn a_small_request_after_a_refused_one_succeeds(subject: Subject) {
    subject.receive("A", 10).await;
    let calls = [8, 50, 2, 30].map(|units| {
        let stock = subject.stock.clone();
        async move { stock.reserve(reserve(&[("A", units)]), None).await }
    });
    let responses = join_all(calls).await;
    let succeeded: Vec<bool> = responses.iter().map(Result::is_ok).collect();
    assert_eq!(succeeded, [true, false, true, false], "{responses:?}");
    assert_eq!(subject.counts("A").await, (10, 10));
}

pub(super) async fn concurrent_calls_on_two_servers_never_oversell(subject: Subject) {
    subject.receive("A", 40).await;
    let calls = (0..32).map(|n| {
        let stock = subject.server(n);
        tokio::spawn(async move {
            let mut reserved = 0;
            for _ in 0..3 {
                let response = stock.reserve(reserve(&[("A", 1)]), None).await;
                assert!(response.is_ok() || is_short(&response), "{response:?}");
                reserved += i64::from(response.is_ok());
            }
            reserved
        })
    });
    let reserved = join_all(calls).await.into_iter();
    let reserved: i64 = reserved.map(Result::unwrap_or_default).sum();
    assert_eq!(reserved, 40);
    assert_eq!(subject.counts("A").await, (40, 40));
}

pub(super) async fn opposite_line_orders_on_two_servers_never_fail(subject: Subject) {
    for sku in ["A", "B", "C"] {
        subject.receive(sku, 1_000).await;
    }
    // With a single attempt, a deadlock is an error. The optimistic strategy needs retries by
    // design.
    let strategy = subject.stock.config().strategy;
    let is_optimistic = strategy == Strategy::Optimistic;
    let config = StockConfig {
        attempts: if is_optimistic { 200 } else { 1 },
        ..config(strategy)
    };
    let stock = over(subject.stock.backend(), config.clone());
    let other = over(subject.other.backend(), config);
    let requests = [
        [("A", 1), ("B", 1)],
        [("B", 1), ("A", 1)],
        [("C", 1), ("A", 1)],
        [("B", 1), ("C", 1)],
    ];
    let calls = (0..16).map(|n| {
        let stock = [&stock, &other][n % 2].clone();
        tokio::spawn(async move {
            for round in 0..5 {
                let request = reserve(&requests[(n + round) % requests.len()]);
                let reserved = stock.reserve(request, None).await.expect("reserved");
                let released = stock.release(reserved.id, Release::default(), None).await;
                released.expect("released");
            }
        })
    });
    for call in join_all(calls).await {
        call.expect("no call fails");
    }
    assert_eq!(subject.counts("A").await, (1_000, 0));
}

pub(super) async fn a_lifetime_out_of_bounds_is_invalid(subject: Subject) {
    subject.receive("A", 1).await;
    for ttl in [Duration::ZERO, Duration::from_hours(100 * 365 * 24)] {
        let request = reserve_for(&[("A", 1)], ttl);
        let response = subject.stock.reserve(request, None).await;
        let is_invalid = matches!(response, Err(StockError::Invalid(Invalid::Ttl { .. })));
        assert!(is_invalid, "{response:?}");
    }
    assert_eq!(subject.counts("A").await, (1, 0));
}

pub(super) async fn exhausted_attempts_return_the_current_row(subject: Subject) {
    subject.receive("A", 7).await;
    let config = StockConfig {
        attempts: 3,
        ..config(subject.stock.config().strategy)
    };
    let stock = over(
        Faulty::new(subject.stock.backend(), Fault::Conflicts),
        config,
    );
    match stock.reserve(reserve(&[("A", 1)]), None).await {
        Err(StockError::Contended { rows }) => assert_eq!(rows, [subject.row("A").await]),
        other => panic!("expected contention, got {other:?}"),
    }
}
