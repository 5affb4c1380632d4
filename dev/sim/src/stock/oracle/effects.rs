//! Checks that every effect belongs to one earlier request, and that failed requests had no effect.

use std::collections::{BTreeMap, BTreeSet};

use stanchion_stock::command::{Action, Command, Step};
use stanchion_stock::{Adjust, Outcome, StockError, Transfer};
use stanchion_store::StoreError;

use super::responses::is_of;
use crate::stock::history::{Change, Event, History, Request, Response};

pub(super) fn check(history: &History) -> Result<(), String> {
    was_asked_for(history)?;
    happened_once(history)?;
    did_not_happen(history)
}

/// Checks that each decided command has an earlier request.
fn was_asked_for(history: &History) -> Result<(), String> {
    let mut asked: Vec<&Request> = Vec::new();
    for event in &history.events {
        match event {
            Event::Requested { request, .. } => asked.push(request),
            Event::Decided(decision) => {
                for (command, _) in &decision.decided {
                    let is_sweep = is_sweep(command);
                    if !is_sweep && !asked.iter().any(|request| is_of(command, request)) {
                        return Err(format!("no request for {command:?}"));
                    }
                }
            }
            _ => {}
        }
    }
    Ok(())
}

fn is_sweep(command: &Command) -> bool {
    matches!(
        command.action,
        Action::Update {
            step: Step::Expire,
            ..
        }
    )
}

/// The operation of a command, if its values or its key contain the number, and the SKU of a count.
fn operation(command: &Command) -> Option<(u64, &str)> {
    match &command.action {
        Action::Reserve { ttl, .. }
        | Action::Update {
            step: Step::Amend { ttl: Some(ttl), .. },
            ..
        } => Some((u64::from(ttl.subsec_micros() % 1000), "")),
        Action::Adjust(Adjust { reason, .. }) | Action::Transfer(Transfer { reason, .. }) => {
            Some((reason.as_ref()?.parse().ok()?, ""))
        }
        Action::Update {
            step: Step::Amend { .. } | Step::Fulfill { .. } | Step::Return { .. },
            ..
        } => Some((command.key.as_ref()?.key.parse().ok()?, "")),
        Action::Count { count, reason, .. } => Some((reason.as_ref()?.parse().ok()?, &count.sku)),
        _ => None,
    }
}

/// The effects of operations: ids of reservations and SKUs, with their versions.
fn effects(history: &History) -> BTreeMap<(u64, &str), BTreeSet<String>> {
    let mut effects: BTreeMap<_, BTreeSet<String>> = BTreeMap::new();
    for event in &history.events {
        let Event::Decided(decision) = event else {
            continue;
        };
        for (command, outcome) in &decision.decided {
            let effect = match outcome {
                Outcome::Reserved(reservation) | Outcome::Updated(reservation) => {
                    format!("{} {}", reservation.id, reservation.version)
                }
                Outcome::Changed(row) => format!("{} {}", row.sku, row.version),
                _ => continue,
            };
            if let Some(operation) = operation(command) {
                effects.entry(operation).or_default().insert(effect);
            }
        }
    }
    effects
}

/// Checks that an operation has at most one effect while its key is stored.
fn happened_once(history: &History) -> Result<(), String> {
    let is_short =
        |event: &Event| matches!(event, Event::Decided(decision) if decision.keep < LONG_RETENTION);
    if history.events.iter().any(is_short) {
        return Ok(());
    }
    match effects(history)
        .iter()
        .find(|(_, effects)| effects.len() > 1)
    {
        Some((operation, effects)) => Err(format!("operation {operation:?} had {effects:?}")),
        None => Ok(()),
    }
}

/// Longer than any simulation.
const LONG_RETENTION: std::time::Duration = std::time::Duration::from_secs(3600);

/// Checks that an operation has no effect if all its responses say so.
fn did_not_happen(history: &History) -> Result<(), String> {
    let mut operations: BTreeMap<usize, u64> = BTreeMap::new();
    let mut possible: BTreeSet<u64> = BTreeSet::new();
    for event in &history.events {
        match event {
            Event::Requested { call, request, .. } => {
                operations.insert(*call, request.operation);
                // Some counts of a call may be stored before an error.
                if matches!(&request.change, Change::Count(counts) if counts.len() > 1) {
                    possible.insert(request.operation);
                }
            }
            Event::Answered { call, response } if may_have_happened(response) => {
                possible.extend(operations.get(call));
            }
            _ => {}
        }
    }
    let effects = effects(history);
    let mut impossible = effects
        .keys()
        .filter(|(operation, _)| !possible.contains(operation));
    match impossible.next() {
        Some((operation, _)) => Err(format!(
            "operation {operation} had an effect after its errors"
        )),
        None => Ok(()),
    }
}

fn may_have_happened(response: &Response) -> bool {
    match response {
        Response::Reservation(_) | Response::Row(_) | Response::Counts(_) | Response::Nothing => {
            true
        }
        Response::Error(error) => matches!(error, StockError::Store(StoreError::CommitUnknown(_))),
    }
}
