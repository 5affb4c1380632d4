//! Checks that every response was decided for its request while the client waited.

use std::collections::BTreeMap;

use stanchion_stock::command::{Action, Command, End};
use stanchion_stock::{Outcome, Refusal, StockError};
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
    between: (usize, usize),
) -> Result<(), &'static str> {
    let was_decided = match response {
        Response::Nothing => true,
        Response::Error(StockError::Refused(Refusal::NoReservation { id })) => {
            return if names(request, id) && !was_made(history, id) {
                Ok(())
            } else {
                Err("the reservation exists")
            };
        }
        Response::Error(StockError::Refused(refusal)) => decided(
            history,
            request,
            between,
            |outcome| matches!(outcome, Outcome::Refused(decided) if decided == refusal),
        ),
        Response::Reservation(response) => decided(history, request, between, |outcome| {
            matches!(outcome, Outcome::Reserved(decided) | Outcome::Settled(decided)
                if decided == response)
        }),
        Response::Row(response) => decided(
            history,
            request,
            between,
            |outcome| matches!(outcome, Outcome::Changed(decided) if decided == response),
        ),
        Response::Error(StockError::Contended { rows: response }) => {
            let (since, until) = between;
            let mut events = history.events[since..until].iter();
            events.any(|event| matches!(event, Event::Read { rows, .. } if rows == response))
        }
        Response::Error(error) => return is_expected(error),
    };
    if was_decided {
        Ok(())
    } else {
        Err("no such outcome was decided during the call")
    }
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

fn decided(
    history: &History,
    request: &Request,
    (since, until): (usize, usize),
    is_response: impl Fn(&Outcome) -> bool,
) -> bool {
    let meanwhile = history.events[since..until].iter();
    let decisions = meanwhile.filter_map(|event| match event {
        Event::Decided(decision) if decision.position > since => Some(decision),
        _ => None,
    });
    let mut decided = decisions.flat_map(|decision| &decision.decided);
    decided.any(|(command, outcome)| is_response(outcome) && is_of(command, request))
}

fn names(request: &Request, reservation: &stanchion_kernel::Uuid) -> bool {
    matches!(&request.change, Change::Commit { id, .. } | Change::Release { id } if id == reservation)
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
            let of_key = |key: &IdempotencyKey| {
                let IdempotencyKey {
                    caller,
                    route,
                    key,
                    fingerprint,
                } = key.clone();
                (caller, route, key, fingerprint)
            };
            of_key(key) == of_key(asked)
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
            Action::Reserve { lines, ttl, .. },
            Change::Reserve {
                lines: asked,
                ttl_us,
            },
        ) => lines == asked && ttl.as_micros() == u128::from(*ttl_us),
        (
            Action::Settle {
                id,
                end: End::Commit(lines),
                ..
            },
            Change::Commit {
                id: asked,
                lines: these,
            },
        ) => id == asked && lines == these,
        (
            Action::Settle {
                id,
                end: End::Release,
                ..
            },
            Change::Release { id: asked },
        ) => id == asked,
        (
            Action::Adjust {
                sku,
                delta,
                reason,
                if_version,
            },
            Change::Adjust {
                sku: asked,
                delta: units,
                if_version: version,
            },
        ) => {
            (sku, delta, if_version) == (asked, units, version)
                && *reason == Some(request.operation.to_string())
        }
        (
            Action::SetLowStock { sku, threshold },
            Change::SetLowStock {
                sku: asked,
                threshold: at,
            },
        ) => (sku, threshold) == (asked, at),
        _ => false,
    }
}
