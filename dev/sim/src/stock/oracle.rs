//! The oracle: decides all commands again, one after another, and compares the outcomes with the
//! history.

mod effects;
mod holds;
mod ledger;
mod levels;
mod model;
mod orders;
mod responses;
mod steps;

use crate::Breach;
use crate::stock::history::{Decision, Event, History};
use model::Model;

/// Checks a history.
///
/// # Errors
/// The first broken promise.
pub fn check(history: &History) -> Result<(), Breach> {
    judge(history)
        .map_err(|Found { at, what }| Breach::after(history.seed, what, &history.events, at))
}

/// A broken promise, and the number of events that show it.
struct Found {
    at: usize,
    what: String,
}

impl From<String> for Found {
    fn from(what: String) -> Self {
        let at = usize::MAX;
        Self { at, what }
    }
}

fn judge(history: &History) -> Result<(), Found> {
    let model = replay(history)?;
    ledger::check(&model, &history.left)?;
    responses::check(history)?;
    Ok(effects::check(history)?)
}

/// Decides all commands again in order.
fn replay(history: &History) -> Result<Model, Found> {
    let mut model = Model::default();
    for (at, event) in in_order(history) {
        let right = match event {
            Event::Decided(decision) => decide(&mut model, decision),
            Event::Read { rows, .. } => rows.iter().try_for_each(|row| {
                require_equal("a row that was read", &Some(row), &model.rows.get(&row.sku))
            }),
            _ => Ok(()),
        };
        right.map_err(|what| Found { at: at + 1, what })?;
    }
    Ok(model)
}

/// Sorts decisions and reads by their positions. Decisions without a commit come before the commit
/// at the same position.
fn in_order(history: &History) -> Vec<(usize, &Event)> {
    let moment = |(at, event): &(usize, &Event)| match event {
        Event::Decided(decision) => (decision.position, decision.is_commit),
        _ => (*at, false),
    };
    let mut events: Vec<(usize, &Event)> = history.events.iter().enumerate().collect();
    events.sort_by_key(moment);
    events
}

fn decide(model: &mut Model, decision: &Decision) -> Result<(), String> {
    model.begin(decision);
    for (command, outcome) in &decision.decided {
        let expected = model.respond(decision, command, outcome);
        if let Some(objection) = model.objection.take() {
            return Err(format!("{command:?} led to {outcome:?}, but {objection}"));
        }
        if *outcome != expected {
            return require_equal(&format!("the outcome of {command:?}"), outcome, &expected);
        }
    }
    for row in &decision.rows {
        require_equal(
            "a row that was written",
            &Some(row),
            &model.rows.get(&row.sku),
        )?;
    }
    Ok(())
}

fn require_equal<T: PartialEq + std::fmt::Debug + ?Sized>(
    what: &str,
    found: &T,
    expected: &T,
) -> Result<(), String> {
    if found == expected {
        Ok(())
    } else {
        Err(format!("{what} is\n     {found:?}\nnot  {expected:?}"))
    }
}
