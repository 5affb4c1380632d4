use std::collections::BTreeSet;

use stanchion_sim::stock::{Change, Decision, Event, Response, Simulation};
use stanchion_stock::command::{Action, End};
use stanchion_stock::{Counted, Outcome, Refusal, State, StockError};
use stanchion_store::StoreError;

/// Number of seeds within which every listed event must happen.
const SEEDS: u64 = 400;

const EVENTS: &[&str] = &[
    "adjusted at a version",
    "ambiguous count",
    "amendment after a commit",
    "amendment after a release",
    "amendment after an amendment",
    "amendment after the expiry",
    "amendment refused",
    "backorder amended",
    "backorder sold",
    "batch",
    "bundle amended",
    "bundle edited",
    "bundle sold",
    "busy",
    "commit after an amendment",
    "conflict",
    "contended",
    "count",
    "count as expected",
    "count below reserved",
    "count conflict",
    "count of a locked row",
    "count of owed units",
    "count unchanged",
    "counted line ends after the switch",
    "crash",
    "expiry after an amendment",
    "full queue",
    "insufficient",
    "key reused",
    "late commit",
    "late statement",
    "limit below the shortfall",
    "locked row",
    "lost commit",
    "lost response",
    "lost statement",
    "low stock set",
    "more than reserved",
    "no reservation",
    "no response",
    "only uncounted lines",
    "out of bounds",
    "partial commit",
    "release after an amendment",
    "released",
    "reservation changed",
    "several lines",
    "several short lines",
    "shared component",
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
    "version conflict",
];

#[test]
fn the_seeds_cover_all_events() {
    let mut met = BTreeSet::new();
    for seed in 0..SEEDS {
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
        met.extend(contents(outcome));
        if let Outcome::Settled(ended) = outcome {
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
fn contents(outcome: &Outcome) -> Vec<&'static str> {
    let (reservation, names) = match outcome {
        Outcome::Amended(reservation) => (
            reservation,
            [
                "backorder amended",
                "bundle amended",
                "split line amended",
                "shared component",
            ],
        ),
        Outcome::Settled(reservation) if reservation.state == State::Committed => (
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
    Some(match (action, outcome) {
        (Action::Amend { seen, .. }, Outcome::Amended(now)) if now.version > seen.version + 1 => {
            "amendment after an amendment"
        }
        (Action::Amend { seen, .. }, Outcome::Refused(Refusal::Settled { reservation }))
            if seen.state == State::Held =>
        {
            match reservation.state {
                State::Committed => "amendment after a commit",
                State::Released => "amendment after a release",
                State::Expired | State::Held => "amendment after the expiry",
            }
        }
        (Action::Settle { seen, end, .. }, Outcome::Settled(now))
            if now.version > seen.version + i64::from(now.state != State::Held) =>
        {
            match end {
                End::Commit(_) => "commit after an amendment",
                End::Release => "release after an amendment",
                End::Expire => "expiry after an amendment",
            }
        }
        _ => return None,
    })
}

fn decision_of(action: &Action, outcome: &Outcome) -> Option<&'static str> {
    Some(match (action, outcome) {
        (Action::Amend { .. }, Outcome::Refused(Refusal::Insufficient { .. })) => {
            "amendment refused"
        }
        (Action::Count { .. }, Outcome::Refused(Refusal::OutOfBounds { .. })) => {
            "count below reserved"
        }
        (_, Outcome::Refused(refusal)) => return refused(refusal),
        (_, Outcome::Stale) => "stale",
        (_, Outcome::Unchanged(_)) => "count unchanged",
        (_, Outcome::Reserved(made)) if made.lines.iter().all(|line| !line.counted) => {
            "only uncounted lines"
        }
        (Action::Count { count, .. }, _) => count.expected.map_or("count", |_| "count as expected"),
        (_, Outcome::Unexpanded(_)) => "unknown components",
        (Action::Configure(_), Outcome::Changed(row)) if row.accepted_shortfall > 0 => {
            "limit below the shortfall"
        }
        (Action::Configure(_), _) => "low stock set",
        (Action::Transfer(_), _) => "transfer",
        (Action::SetComponents { .. }, _) => "bundle edited",
        (Action::Settle { end, .. }, Outcome::Settled(_)) => match end {
            End::Commit(Some(_)) => "partial commit",
            End::Release => "released",
            End::Expire => "swept",
            End::Commit(None) => return None,
        },
        _ => return None,
    })
}

fn refused(refusal: &Refusal) -> Option<&'static str> {
    Some(match refusal {
        Refusal::Insufficient { lines } if lines.len() > 1 => "several short lines",
        Refusal::Insufficient { lines } if lines[0].component.is_some() => "short component",
        Refusal::Insufficient { .. } => "insufficient",
        Refusal::AmbiguousCount { .. } => "ambiguous count",
        Refusal::Owed { .. } => "count of owed units",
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
