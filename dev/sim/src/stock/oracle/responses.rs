//! Checks that every response was decided for its request while the client waited.

use std::collections::BTreeMap;

use stanchion_stock::command::{Action, Command};
use stanchion_stock::{Adjust, Configure, Count, Counted, Outcome, Refusal, StockError, Transfer};
use stanchion_store::StoreError;
use stanchion_store::idempotency::IdempotencyKey;

use super::Found;
use crate::stock::history::{Change, Event, History, Request, Response};

pub(super) fn check(history: &History) -> Result<(), Found> {
    let mut asked: BTreeMap<usize, (usize, &Request)> = BTreeMap::new();
    let mut quiet = false;
    for (at, event) in history.events.iter().enumerate() {
        match event {
            Event::Quiet => quiet = true,
            Event::Requested { call, request, .. } => {
                asked.insert(*call, (at, request));
            }
            Event::Answered { call, response } => {
                let Some((since, request)) = asked.remove(call) else {
                    return Err(format!("call {call} has a response but no request").into());
                };
                let right = if quiet && !matches!(response, Response::Row(_)) {
                    Err("a server without faults must succeed")
                } else {
                    check_response(history, request, response, (since, at))
                };
                right.map_err(|why| Found {
                    at: at + 1,
                    what: format!("call {call}, {request:?}, response {response:?}: {why}"),
                })?;
            }
            _ => {}
        }
    }
    Ok(())
}

fn check_response(
    history: &History,
    request: &Request,
    response: &Response,
    (since, until): (usize, usize),
) -> Result<(), &'static str> {
    let meanwhile = &history.events[since..until];
    let mut outcomes = outcomes(meanwhile, since, request);
    let was_decided = match response {
        Response::Nothing => true,
        Response::Error(StockError::Refused(Refusal::NoReservation { id })) => {
            return if names(request, id) && !was_made(history, id) {
                Ok(())
            } else {
                Err("the reservation exists")
            };
        }
        Response::Error(StockError::Refused(refusal)) => outcomes
            .any(|outcome| matches!(outcome, Outcome::Refused(decided) if decided == refusal)),
        Response::Reservation(response) => outcomes.any(|outcome| match outcome {
            Outcome::Reserved(decided) | Outcome::Updated(decided) => decided == response,
            _ => false,
        }),
        Response::Row(response) => outcomes
            .any(|outcome| matches!(outcome, Outcome::Changed(decided) if decided == response)),
        Response::Counts(results) => {
            let decided: Vec<&Outcome> = outcomes.collect();
            let told: Vec<_> = results.iter().filter_map(counted).collect();
            told.len() == decided.len() && told.iter().all(|entry| decided.contains(&entry))
        }
        Response::Error(StockError::Contended { rows: response }) => meanwhile
            .iter()
            .any(|event| matches!(event, Event::Read { rows, .. } if rows == response)),
        // Counts report a conflict after their last attempt as it is.
        Response::Error(StockError::Store(StoreError::Conflict(_)))
            if matches!(request.change, Change::Count(_)) =>
        {
            true
        }
        Response::Error(error) => return is_expected(error),
    };
    if was_decided {
        Ok(())
    } else {
        Err("no such outcome was decided during the call")
    }
}

/// The outcome that the result of a count reports; `None` if it was not decided.
fn counted(result: &Counted) -> Option<Outcome> {
    Some(match result.clone() {
        Counted::Changed(row) => Outcome::Changed(row),
        Counted::Unchanged(row) => Outcome::Unchanged(row),
        Counted::Conflict(current) => Outcome::Refused(Refusal::CountConflict { current }),
        Counted::Superseded => Outcome::Refused(Refusal::Superseded),
        Counted::Refused(refusal) => Outcome::Refused(refusal),
        Counted::Locked | Counted::Invalid(_) => return None,
    })
}

/// Checks that an error is one that a caller may get.
fn is_expected(error: &StockError) -> Result<(), &'static str> {
    match error {
        StockError::Busy { .. }
        | StockError::Store(
            StoreError::Busy(_) | StoreError::Unavailable(_) | StoreError::CommitUnknown(_),
        ) => Ok(()),
        _ => Err("a caller must not get this error"),
    }
}

/// Lists the outcomes for a request that took effect after the position `since`.
fn outcomes<'a>(
    events: &'a [Event],
    since: usize,
    request: &Request,
) -> impl Iterator<Item = &'a Outcome> {
    let decisions = events.iter().filter_map(move |event| match event {
        Event::Decided(decision) if decision.position > since => Some(decision),
        _ => None,
    });
    let decided = decisions.flat_map(|decision| &decision.decided);
    decided.filter_map(|(command, outcome)| is_of(command, request).then_some(outcome))
}

fn names(request: &Request, reservation: &stanchion_kernel::Uuid) -> bool {
    matches!(&request.change, Change::Update { id, .. } if id == reservation)
}

fn was_made(history: &History, id: &stanchion_kernel::Uuid) -> bool {
    history.left.reservations.iter().any(|one| one.id == *id)
}

/// Whether a command belongs to a request.
pub(super) fn is_of(command: &Command, request: &Request) -> bool {
    is_key_of(command.key.as_ref(), request) && is_action_of(&command.action, request)
}

fn is_key_of(key: Option<&IdempotencyKey>, request: &Request) -> bool {
    match (key, &request.key) {
        (Some(key), Some(asked)) => {
            (&key.caller, &key.route, &key.key, key.fingerprint)
                == (&asked.caller, &asked.route, &asked.key, asked.fingerprint)
        }
        // The ledger adds an internal key to changes without an id.
        (Some(key), None) => key.route == "internal",
        (None, None) => true,
        (None, Some(_)) => false,
    }
}

fn is_action_of(action: &Action, request: &Request) -> bool {
    match (action, &request.change) {
        (
            Action::Reserve {
                lines,
                locations,
                ttl,
                ..
            },
            Change::Reserve {
                lines: asked,
                locations: listed,
                ttl_us,
            },
        ) => (lines, locations) == (asked, listed) && ttl.as_micros() == u128::from(*ttl_us),
        (
            Action::Update {
                seen,
                step,
                if_version,
            },
            Change::Update {
                id,
                step: asked,
                if_version: version,
            },
        ) => (seen.id, step, if_version) == (*id, asked, version),
        (Action::Count { count, reason, .. }, Change::Count(counts)) => {
            let values = |count: &Count| {
                (
                    count.sku.clone(),
                    count.location.clone(),
                    count.on_hand,
                    count.counted_at,
                    count.expected,
                )
            };
            counts.iter().any(|asked| values(asked) == values(count))
                && *reason == Some(request.operation.to_string())
        }
        (Action::Adjust(adjust), Change::Adjust(asked)) => {
            let values = |adjust: &Adjust| {
                (
                    adjust.sku.clone(),
                    adjust.location.clone(),
                    adjust.delta,
                    adjust.reason.clone(),
                    adjust.if_version,
                )
            };
            values(adjust) == values(asked)
        }
        (Action::Transfer(transfer), Change::Transfer(asked)) => {
            let values = |transfer: &Transfer| {
                [&transfer.sku, &transfer.from, &transfer.to].map(String::clone)
            };
            (values(transfer), transfer.quantity, &transfer.reason)
                == (values(asked), asked.quantity, &asked.reason)
        }
        (Action::Configure(configure), Change::Configure(asked)) => {
            let values = |configure: &Configure| {
                (
                    configure.sku.clone(),
                    configure.low_stock,
                    configure.backorder_limit,
                )
            };
            values(configure) == values(asked)
        }
        (Action::SetComponents { sku, components }, Change::SetComponents(kit, asked)) => {
            (sku, components) == (kit, asked)
        }
        _ => false,
    }
}
