use std::collections::BTreeSet;

use stanchion_sim::stock::{Change, Decision, Event, Response, Simulation};
use stanchion_stock::command::{Action, End};
use stanchion_stock::{Outcome, Refusal, State, StockError};
use stanchion_store::StoreError;

/// Number of seeds within which every listed event must happen.
const SEEDS: u64 = 100;

const EVENTS: [&str; 29] = [
    "adjusted at a version",
    "batch",
    "busy",
    "conflict",
    "contended",
    "crash",
    "full queue",
    "no response",
    "insufficient",
    "key reused",
    "late commit",
    "late statement",
    "locked row",
    "lost response",
    "lost commit",
    "lost statement",
    "low stock set",
    "more than reserved",
    "no reservation",
    "out of bounds",
    "partial commit",
    "released",
    "several lines",
    "swept",
    "too late for its end",
    "unknown SKU",
    "unknown commit",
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
    }
    let missed: Vec<_> = EVENTS.iter().filter(|one| !met.contains(*one)).collect();
    assert!(missed.is_empty(), "these events never happened: {missed:?}");
}

fn answered(response: &Response) -> Option<&'static str> {
    Some(match response {
        Response::Nothing => "no response",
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
        Change::Adjust { if_version, .. } => if_version.map(|_| "adjusted at a version"),
        _ => None,
    }
}

fn decided(decision: &Decision) -> Vec<&'static str> {
    let each = decision.decided.iter();
    let mut met: Vec<&str> = each
        .filter_map(|(command, outcome)| decision_of(&command.action, outcome))
        .collect();
    if decision.decided.len() > 1 {
        met.push("batch");
    }
    met
}

fn decision_of(action: &Action, outcome: &Outcome) -> Option<&'static str> {
    Some(match (action, outcome) {
        (_, Outcome::Refused(refusal)) => return refused(refusal),
        (Action::SetLowStock { .. }, _) => "low stock set",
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
        Refusal::Insufficient { .. } => "insufficient",
        Refusal::UnknownSkus { .. } => "unknown SKU",
        Refusal::Settled { reservation } if reservation.state == State::Expired => {
            "too late for its end"
        }
        Refusal::MoreThanReserved { .. } => "more than reserved",
        Refusal::VersionConflict { .. } => "version conflict",
        Refusal::OutOfBounds { .. } => "out of bounds",
        Refusal::KeyReused => "key reused",
        _ => return None,
    })
}
