use std::time::Duration;

use stanchion_kernel::Uuid;

use super::{Subject, lines, refusal, reserve_for};
use crate::model::{Refusal, Short, State};

pub(super) async fn a_commit_sells_and_a_release_returns_units(subject: Subject) {
    subject.receive("A", 10).await;
    let sold = subject.hold(&[("A", 3)]).await;
    let returned = subject.hold(&[("A", 4)]).await;
    assert_eq!(subject.counts("A").await, (10, 7));
    let sold = subject.other.commit(sold.id, None, None, None).await;
    let sold = sold.expect("committed");
    assert_eq!(sold.state, State::Committed);
    assert_eq!(sold.lines[0].committed, Some(3));
    assert!(sold.settled_at.is_some());
    assert_eq!(subject.counts("A").await, (7, 4));
    let returned = subject.release(returned.id).await;
    assert_eq!(returned.state, State::Released);
    assert_eq!(returned.lines[0].committed, None);
    assert_eq!(subject.counts("A").await, (7, 0));
    let id = Uuid::from_u128(1);
    let missing = subject.stock.commit(id, None, None, None).await;
    assert_eq!(refusal(missing), Refusal::NoReservation { id });
}

pub(super) async fn a_partial_commit_releases_the_rest(subject: Subject) {
    subject.receive("A", 10).await;
    subject.receive("B", 10).await;
    let reserved = subject.hold(&[("A", 5), ("B", 2)]).await;
    let part = Some(lines(&[("A", 3)]));
    let sold = subject.stock.commit(reserved.id, part, None, None).await;
    let sold = sold.expect("committed").lines;
    let committed: Vec<_> = sold.iter().map(|line| line.committed).collect();
    assert_eq!(committed, [Some(3), Some(0)]);
    assert_eq!(subject.counts("A").await, (7, 0));
    assert_eq!(subject.counts("B").await, (10, 0));
}

pub(super) async fn a_commit_cannot_exceed_the_reservation(subject: Subject) {
    subject.receive("A", 10).await;
    let reserved = subject.hold(&[("A", 5)]).await;
    let more = Some(lines(&[("A", 6), ("B", 1)]));
    let refused = subject.stock.commit(reserved.id, more, None, None).await;
    let short = |sku: &str, requested, available| Short {
        sku: sku.to_owned(),
        requested,
        available,
        component: None,
    };
    let lines = vec![short("A", 6, 5), short("B", 1, 0)];
    assert_eq!(refusal(refused), Refusal::MoreThanReserved { lines });
    assert_eq!(subject.counts("A").await, (10, 5));
}

pub(super) async fn a_repeated_commit_or_release_gets_the_same_result(subject: Subject) {
    subject.receive("A", 10).await;
    let stock = &subject.stock;
    let other = &subject.other;
    let first = subject.hold(&[("A", 2)]).await.id;
    let second = subject.hold(&[("A", 2)]).await.id;
    let sold = subject.commit(first).await;
    let again = other.commit(first, None, None, None).await;
    assert_eq!(again.expect("committed"), sold);
    let returned = subject.release(second).await;
    let again = other.release(second, None, None).await;
    assert_eq!(again.expect("released"), returned);
    // After the commit, a release and a commit of other lines are refused.
    let reservation = sold;
    let settled = Refusal::Settled { reservation };
    assert_eq!(refusal(stock.release(first, None, None).await), settled);
    let part = Some(lines(&[("A", 1)]));
    assert_eq!(
        refusal(stock.commit(first, part, None, None).await),
        settled
    );
    assert_eq!(subject.counts("A").await, (8, 0));
}

pub(super) async fn an_expired_reservation_cannot_be_committed(subject: Subject) {
    subject.receive("A", 10).await;
    let short = reserve_for(&[("A", 4)], Duration::from_micros(1));
    let reserved = subject.reserve(short).await;
    subject.passes(reserved.expires_at).await;
    match refusal(subject.other.commit(reserved.id, None, None, None).await) {
        Refusal::Settled { reservation } => assert_eq!(reservation.state, State::Expired),
        other => panic!("expected `Settled`, got {other:?}"),
    }
    assert_eq!(subject.counts("A").await, (10, 0));
    let found = subject.reservation(reserved.id).await;
    assert_eq!(found.map(|found| found.state), Some(State::Expired));
}

pub(super) async fn exactly_one_of_commit_release_and_expiry_wins(subject: Subject) {
    subject.receive("A", 1_000).await;
    // Without this reservation the database would reject a second release, because less than nothing would be reserved.
    subject.hold(&[("A", 100)]).await;
    let stock = &subject.stock;
    let other = &subject.other;
    let mut sold = 0;
    for round in 0..12 {
        let ttl = Duration::from_millis(round % 4).max(Duration::from_micros(1));
        let reserved = subject.reserve(reserve_for(&[("A", 2)], ttl)).await;
        let id = reserved.id;
        let (committed, released, expired) = tokio::join!(
            stock.commit(id, None, None, None),
            other.release(id, None, None),
            other.expire_due(10),
        );
        subject.passes(reserved.expires_at).await;
        expired.expect("ended");
        stock.expire_due(10).await.expect("ended");
        let late = stock.commit(id, None, None, None).await;
        let state = subject.reservation(id).await.expect("found").state;
        let is_sold = state == State::Committed;
        assert_eq!(committed.is_ok(), is_sold, "{committed:?}");
        assert_eq!(released.is_ok(), state == State::Released, "{released:?}");
        assert_eq!(late.is_ok(), is_sold, "{late:?}");
        sold += if is_sold { 2 } else { 0 };
    }
    assert_eq!(subject.counts("A").await, (1_000 - sold, 100));
}

pub(super) async fn an_expired_reservation_is_ended_once(subject: Subject) {
    subject.receive("A", 100).await;
    let mut last = subject.hold(&[("A", 1)]).await.created_at;
    for _ in 0..5 {
        let short = reserve_for(&[("A", 3)], Duration::from_micros(1));
        last = last.max(subject.reserve(short).await.expires_at);
    }
    subject.passes(last).await;
    let (here, there) = tokio::join!(subject.stock.expire_due(4), subject.other.expire_due(4));
    let rest = subject.stock.expire_due(4).await.expect("ended");
    assert_eq!(here.expect("ended") + there.expect("ended") + rest, 5);
    assert_eq!(subject.counts("A").await, (100, 1));
    assert_eq!(subject.stock.expire_due(4).await.expect("ended"), 0);
}
