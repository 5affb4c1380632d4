use std::collections::BTreeSet;

use stanchion_sim::stock::{Change, Decision, Event, Response, Simulation};
use stanchion_stock::command::{Action, Step};
use stanchion_stock::{Counted, Outcome, Refusal, Reservation, State, StockError};
use stanchion_store::StoreError;

use crate::seeds::known_first;

/// Number of seeds within which every listed event must happen.
const SEEDS: u64 = 400;
/// Seeds that have all listed events between them.
const KNOWN_SEEDS: [u64; 8] = [7, 18, 25, 29, 42, 48, 87, 114];

const EVENTS: &[&str] = &[
    "adjusted at a version",
    "already shipped",
    "ambiguous count",
    "amendment after a confirmation",
    "amendment after a release",
    "amendment after an amendment",
    "amendment after the expiry",
    "amendment refused",
    "backorder amended",
    "backorder shipped",
    "backorder sold",
    "batch",
    "bundle amended",
    "bundle edited",
    "bundle sold",
    "busy",
    "cart shipped",
    "confirmation after an amendment",
    "confirmation moves units",
    "confirmation of lost units refused",
    "confirmation repeated",
    "conflict",
    "contended",
    "count",
    "count as expected",
    "count causes a shortage",
    "count conflict",
    "count from the future",
    "count of a locked row",
    "count superseded",
    "count unchanged",
    "counted line ends after the switch",
    "crash",
    "expiry after an amendment",
    "full queue",
    "insufficient",
    "key reused",
    "late commit",
    "late confirmation",
    "late confirmation refused",
    "late count",
    "late statement",
    "limit causes a shortage",
    "locked row",
    "lost commit",
    "lost response",
    "lost statement",
    "low stock set",
    "more than reserved",
    "more than shipped",
    "no reservation",
    "no response",
    "only for a held cart",
    "only uncounted lines",
    "order canceled",
    "order moved",
    "order reduced",
    "out of bounds",
    "partial confirmation",
    "partial shipment",
    "release after an amendment",
    "released",
    "reservation changed",
    "return not restocked",
    "return restocked",
    "several lines",
    "several short lines",
    "shared component",
    "shipment after an amendment",
    "shipment from a named location",
    "shipment refused",
    "short component",
    "split line amended",
    "split line sold",
    "stale",
    "swept",
    "too late for its end",
    "transfer",
    "uncounted line ends after the switch",
    "unknown commit",
    "unknown components",
    "unknown location",
    "unreachable",
    "unsellable location",
    "unsellable units",
    "version conflict",
];

#[test]
fn the_seeds_cover_all_events() {
    let mut met = BTreeSet::new();
    for seed in known_first(&KNOWN_SEEDS, SEEDS) {
        for event in &(Simulation { seed, wrong: None }).run().events {
            match event {
                Event::Fault { what, .. } => met.extend([*what]),
                Event::Answered { response, .. } => met.extend(answered(response)),
                Event::Requested { request, .. } => met.extend(asked(&request.change)),
                Event::Decided(decision) => met.extend(decided(decision)),
                Event::Read { .. } | Event::Quiet => {}
            }
        }
        if EVENTS.iter().all(|event| met.contains(event)) {
            return;
        }
    }
    let missed: Vec<_> = EVENTS.iter().filter(|one| !met.contains(*one)).collect();
    assert!(missed.is_empty(), "these events never happened: {missed:?}");
}

fn answered(response: &Response) -> Option<&'static str> {
    Some(match response {
        Response::Nothing => "no response",
        Response::Counts(results) if results.contains(&Counted::Locked) => "count of a locked row",
        Response::Error(StockError::Contended { .. }) => "contended",
        Response::Error(StockError::Busy { .. }) => "full queue",
        Response::Error(StockError::Store(StoreError::CommitUnknown(_))) => "unknown commit",
        Response::Error(StockError::Refused(Refusal::NoReservation { .. })) => "no reservation",
        _ => return None,
    })
}

fn asked(change: &Change) -> Option<&'static str> {
    match change {
        Change::Reserve { lines, .. } if lines.single().is_none() => Some("several lines"),
        Change::Adjust(adjust) => adjust.if_version.map(|_| "adjusted at a version"),
        _ => None,
    }
}

fn decided(decision: &Decision) -> Vec<&'static str> {
    let mut met = Vec::new();
    for (command, outcome) in &decision.decided {
        met.extend(decision_of(&command.action, outcome));
        met.extend(race(&command.action, outcome));
        met.extend(contents(&command.action, outcome));
        if let (Action::Update { seen, step, .. }, Outcome::Updated(now)) =
            (&command.action, outcome)
        {
            met.extend(taken(seen, step, now));
        }
        if let Outcome::Updated(ended) = outcome
            && !ended.state.is_open()
        {
            for line in &ended.lines {
                match (line.counted, decision.uncounted.contains(&line.sku)) {
                    (true, true) => met.push("counted line ends after the switch"),
                    (false, false) => met.push("uncounted line ends after the switch"),
                    _ => {}
                }
            }
        }
    }
    if decision.decided.len() > 1 {
        met.push("batch");
    }
    met
}

/// Names the kinds of lines that were amended or sold.
fn contents(action: &Action, outcome: &Outcome) -> Vec<&'static str> {
    let (reservation, names) = match (action, outcome) {
        (
            Action::Update {
                step: Step::Amend { .. },
                ..
            },
            Outcome::Updated(reservation),
        ) => (
            reservation,
            [
                "backorder amended",
                "bundle amended",
                "split line amended",
                "shared component",
            ],
        ),
        (_, Outcome::Updated(reservation)) if reservation.confirmed_at.is_some() => (
            reservation,
            [
                "backorder sold",
                "bundle sold",
                "split line sold",
                "shared component",
            ],
        ),
        _ => return Vec::new(),
    };
    let held: Vec<_> = reservation
        .parts()
        .filter(|part| part.counted)
        .map(|part| &part.sku)
        .collect();
    let found = [
        reservation.parts().any(|part| part.backordered > 0),
        reservation
            .lines
            .iter()
            .any(|line| !line.components.is_empty()),
        reservation.parts().any(|part| part.allocations.len() > 1),
        held.iter().collect::<BTreeSet<_>>().len() < held.len(),
    ];
    names
        .into_iter()
        .zip(found)
        .filter_map(|(name, is_met)| is_met.then_some(name))
        .collect()
}

/// Names a command whose reservation was changed by another one, between its read and its decision.
fn race(action: &Action, outcome: &Outcome) -> Option<&'static str> {
    let Action::Update { seen, step, .. } = action else {
        return None;
    };
    Some(match (step, outcome) {
        _ if seen.state != State::Held => return None,
        (Step::Amend { .. }, Outcome::Refused(Refusal::Settled { reservation })) => {
            match reservation.state {
                State::Confirmed | State::Fulfilled => "amendment after a confirmation",
                State::Released => "amendment after a release",
                State::Expired | State::Held => "amendment after the expiry",
            }
        }
        (_, Outcome::Updated(now))
            if now.held_version.unwrap_or(now.version - 1) > seen.version =>
        {
            match step {
                Step::Amend { .. } => "amendment after an amendment",
                Step::Confirm { .. } => "confirmation after an amendment",
                Step::Fulfill { .. } => "shipment after an amendment",
                Step::Release => "release after an amendment",
                Step::Expire => "expiry after an amendment",
                Step::Return { .. }
                | Step::StartCounting { .. }
                | Step::Unfulfill { .. }
                | Step::ExpireNow => return None,
            }
        }
        _ => return None,
    })
}

/// Names a step that has succeeded.
fn taken(seen: &Reservation, step: &Step, now: &Reservation) -> Option<&'static str> {
    let backordered = |order: &Reservation| order.parts().map(|part| part.backordered).sum::<i64>();
    let has_moved = now.version == seen.version + 1 && now.lines != seen.lines;
    Some(match (step, seen.state) {
        (
            Step::Amend {
                locations: Some(_), ..
            },
            State::Confirmed,
        ) if has_moved => "order moved",
        (Step::Amend { .. }, State::Confirmed) if has_moved => "order reduced",
        (Step::Confirm { .. }, State::Expired) => "late confirmation",
        (Step::Confirm { lines: Some(_), .. }, State::Held) => "partial confirmation",
        (Step::Confirm { .. }, State::Held) if has_moved => "confirmation moves units",
        (Step::Confirm { .. }, State::Confirmed | State::Fulfilled) => "confirmation repeated",
        (Step::Fulfill { .. }, State::Held | State::Expired) => "cart shipped",
        (Step::Fulfill { .. }, _) if backordered(now) < backordered(seen) => "backorder shipped",
        (
            Step::Fulfill {
                location: Some(_), ..
            },
            _,
        ) => "shipment from a named location",
        (Step::Fulfill { .. }, _) if now.state == State::Confirmed => "partial shipment",
        (
            Step::Return {
                location: Some(_), ..
            },
            _,
        ) => "return restocked",
        (Step::Return { .. }, _) => "return not restocked",
        (Step::Release, State::Confirmed) => "order canceled",
        (Step::Release, _) => "released",
        (Step::Expire, _) => "swept",
        _ => return None,
    })
}

fn decision_of(action: &Action, outcome: &Outcome) -> Option<&'static str> {
    Some(match (action, outcome) {
        (Action::Update { seen, step, .. }, Outcome::Refused(Refusal::Insufficient { .. })) => {
            match step {
                Step::Amend { .. } => "amendment refused",
                Step::Confirm { .. } if seen.state == State::Expired => "late confirmation refused",
                Step::Confirm { .. } => "confirmation of lost units refused",
                _ => "shipment refused",
            }
        }
        (_, Outcome::Refused(refusal)) => return refused(refusal),
        (_, Outcome::Stale) => "stale",
        (_, Outcome::Unchanged(_)) => "count unchanged",
        (_, Outcome::Reserved(made)) if made.lines.iter().all(|line| !line.counted) => {
            "only uncounted lines"
        }
        (Action::Count { .. }, Outcome::Changed(row)) if row.shortage() > 0 => {
            "count causes a shortage"
        }
        (Action::Count { count, .. }, _) if count.counted_at.is_some() => "late count",
        (Action::Count { count, .. }, _) => count.expected.map_or("count", |_| "count as expected"),
        (_, Outcome::Unexpanded(_)) => "unknown components",
        (Action::Configure(_), Outcome::Changed(row)) if -row.available() > row.backorder_limit => {
            "limit causes a shortage"
        }
        (Action::Configure(_), _) => "low stock set",
        (_, Outcome::Changed(row)) if !row.unsellable.is_empty() => "unsellable units",
        (Action::Transfer(_), _) => "transfer",
        (Action::SetComponents { .. }, _) => "bundle edited",
        _ => return None,
    })
}

fn refused(refusal: &Refusal) -> Option<&'static str> {
    Some(match refusal {
        Refusal::Insufficient { lines } if lines.len() > 1 => "several short lines",
        Refusal::Insufficient { lines } if lines[0].component.is_some() => "short component",
        Refusal::Insufficient { .. } => "insufficient",
        Refusal::AmbiguousCount { .. } => "ambiguous count",
        Refusal::Superseded => "count superseded",
        Refusal::CountTime => "count from the future",
        Refusal::AlreadyShipped { .. } => "already shipped",
        Refusal::MoreThanShipped { .. } => "more than shipped",
        Refusal::UnsellableLocations { .. } => "unsellable location",
        Refusal::Expired { .. } => "only for a held cart",
        Refusal::UnknownLocations { .. } => "unknown location",
        Refusal::CountConflict { .. } => "count conflict",
        Refusal::Settled { reservation } if reservation.state == State::Expired => {
            "too late for its end"
        }
        Refusal::MoreThanReserved { .. } => "more than reserved",
        Refusal::ReservationChanged { .. } => "reservation changed",
        Refusal::VersionConflict { .. } => "version conflict",
        Refusal::OutOfBounds { .. } => "out of bounds",
        Refusal::KeyReused => "key reused",
        _ => return None,
    })
}
