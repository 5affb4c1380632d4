//! Single decisions at their boundaries: the microsecond of an expiry, the last unit, and the
//! version of a retry.

use std::time::Duration;

use stanchion_kernel::Author;
use stanchion_stock::command::{Action, Batch, Command, Step};
use stanchion_stock::decide::{Plan, View, decide};
use stanchion_stock::{
    Adjust, Configure, Lines, MAX_ON_HAND, MovementKind, Outcome, Refusal, Reservation, State,
    StockRow, Timestamp, Uuid,
};

const TTL: Duration = Duration::from_mins(1);

/// Returns a view in which `A` has ten units at version 5, three of which are held by its only
/// reservation.
fn view() -> View {
    let row = StockRow {
        sku: "A".to_owned(),
        on_hand: 10,
        reserved: 0,
        version: 4,
        low_stock: 2,
        has_own_low_stock: true,
        ..StockRow::default()
    };
    let before = View {
        rows: vec![row],
        ..View::default()
    };
    let (_, plan) = run(&before, reserve());
    View {
        rows: plan.rows.into_iter().map(|(_, row)| row).collect(),
        reservations: plan.made,
        ..before
    }
}

fn run(view: &View, action: Action) -> (Outcome, Plan) {
    let author = Author {
        id: "token:till".to_owned(),
        name: "till".to_owned(),
    };
    let command = Command {
        author: Some(author.into()),
        ..Command::new(action, None)
    };
    let batch = Batch {
        commands: [command].into(),
        is_retry: false,
        keep: Duration::ZERO,
        lock_wait: None,
    };
    let (mut outcomes, plan) = decide(view.clone(), &batch);
    (outcomes.remove(0), plan)
}

fn reserve() -> Action {
    Action::Reserve {
        id: Uuid::from_u128(1),
        lines: Lines::one("A", 3).unwrap(),
        locations: Vec::new(),
        ttl: TTL,
        reference: None,
        use_safety_stock: false,
    }
}

fn settle(view: &View, step: Step) -> (Outcome, Plan) {
    let seen = view.reservations[0].clone();
    let action = Action::Update {
        seen,
        step,
        if_version: None,
    };
    run(view, action)
}

fn confirm(lines: Option<Lines>) -> Step {
    Step::Confirm {
        lines,
        only_held: true,
    }
}

fn adjust(delta: i64) -> (Outcome, Plan) {
    run(&view(), Action::Adjust(Adjust::new("A", delta)))
}

fn set_low_stock(threshold: i64, version: i64) -> (Outcome, Plan) {
    let configure = Configure {
        sku: "A".to_owned(),
        low_stock: Some(threshold),
        if_version: Some(version),
        ..Configure::default()
    };
    run(&view(), Action::Configure(configure))
}

#[test]
fn a_reservation_expires_exactly_at_its_time() {
    let state_after = |elapsed, step| {
        let now = Timestamp::default().saturating_add(elapsed);
        let (_, plan) = settle(&View { now, ..view() }, step);
        plan.updated.first().map(|(_, updated)| updated.state)
    };
    let just_before = TTL.saturating_sub(Duration::from_micros(1));
    assert_eq!(state_after(just_before, Step::Expire), None);
    assert_eq!(state_after(TTL, Step::Expire), Some(State::Expired));
    assert_eq!(
        state_after(just_before, confirm(None)),
        Some(State::Confirmed)
    );
    assert_eq!(state_after(TTL, confirm(None)), Some(State::Expired));
}

#[test]
fn whoever_releases_an_overdue_cart_is_not_the_author_of_its_expiry() {
    let (_, in_time) = settle(&view(), Step::Release);
    assert!(in_time.movements[0].author.is_some());
    let now = Timestamp::default().saturating_add(TTL);
    let (_, overdue) = settle(&View { now, ..view() }, Step::Release);
    assert_eq!(overdue.movements[0].kind, MovementKind::Expired);
    assert_eq!(overdue.movements[0].author, None);
}

#[test]
fn an_expiry_is_not_counted_twice() {
    let mut view = view();
    view.reservations[0].state = State::Expired;
    let (outcome, plan) = settle(&view, Step::Expire);
    assert!(matches!(outcome, Outcome::Refused(Refusal::Settled { .. })));
    assert!(plan.is_empty());
}

#[test]
fn a_confirmation_may_name_all_reserved_units() {
    let all = confirm(Some(Lines::one("A", 3).unwrap()));
    let (_, plan) = settle(&view(), all);
    assert_eq!((plan.rows[0].1.on_hand, plan.rows[0].1.confirmed), (10, 3));
}

#[test]
fn a_retried_reservation_gets_its_first_result() {
    for counted in [true, false] {
        let mut view = view();
        view.reservations[0].lines[0].counted = counted;
        let (outcome, plan) = run(&view, reserve());
        assert_eq!(outcome, Outcome::Reserved(view.reservations.remove(0)));
        assert!(plan.is_empty());
    }
}

#[test]
fn an_amendment_is_refused_only_on_the_lines_that_its_caller_has_seen() {
    let view = view();
    let amend = |seen: Reservation| {
        let action = Action::Update {
            seen,
            step: Step::Amend {
                lines: Some(Lines::one("A", 11).unwrap()),
                locations: None,
                ttl: None,
                longest: TTL,
                use_safety_stock: false,
            },
            if_version: None,
        };
        run(&view, action).0
    };
    let mut seen = view.reservations[0].clone();
    assert!(matches!(amend(seen.clone()), Outcome::Refused(_)));
    seen.version -= 1;
    assert_eq!(amend(seen), Outcome::Stale);
}

#[test]
fn an_adjustment_can_reach_the_maximum_and_is_a_receipt_if_it_adds_units() {
    let kind = |delta| {
        adjust(delta)
            .1
            .movements
            .first()
            .map(|movement| movement.kind)
    };
    assert_eq!(kind(-1), Some(MovementKind::Adjusted));
    assert_eq!(kind(1), Some(MovementKind::Received));
    assert_eq!(kind(MAX_ON_HAND - 10), Some(MovementKind::Received));
    assert_eq!(kind(MAX_ON_HAND - 9), None);
}

#[test]
fn a_threshold_needs_the_current_version_unless_it_is_a_retry() {
    for (threshold, version, is_accepted) in [
        (1, 5, true),
        (1, 4, false),
        // The row has this threshold already.
        (2, 5, true),
        (2, 4, true),
        (2, 3, false),
    ] {
        let (outcome, _) = set_low_stock(threshold, version);
        let is_conflict = matches!(outcome, Outcome::Refused(Refusal::VersionConflict { .. }));
        assert_eq!(is_conflict, !is_accepted, "{threshold} at {version}");
    }
}
