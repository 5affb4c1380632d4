//! The faults with locations, bundles and counts that other systems have shipped, as distortions of
//! a correct decision.

use stanchion_stock::command::{Action, Batch, Command, Step};
use stanchion_stock::decide::{Plan, View, decide};
use stanchion_stock::{DEFAULT_LOCATION, Lines, Outcome, Reservation};

use crate::stock::Wrong;

/// Decides a batch, with the fault if it is one of these.
pub(super) fn decide_with(
    wrong: Option<Wrong>,
    mut view: View,
    batch: &Batch,
) -> (Vec<Outcome>, Plan) {
    let step = match &*batch.commands {
        [
            Command {
                action: Action::Update { step, .. },
                ..
            },
        ] => Some(step),
        _ => None,
    };
    match (wrong, step) {
        (Some(Wrong::ChecksEachLineAlone), _) if each_line_passes(&view, batch) => {
            return decide_with_plenty(view, batch);
        }
        (Some(Wrong::ConfirmsMissingUnits), Some(Step::Confirm { .. }))
            if view
                .reservations
                .iter()
                .all(|cart| cart.expires_at > view.now) =>
        {
            return decide_with_plenty(view, batch);
        }
        (Some(Wrong::ShipsFromAnotherLocation), Some(Step::Fulfill { .. })) => {
            let lines = view
                .reservations
                .iter_mut()
                .flat_map(|reservation| &mut reservation.lines);
            lines
                .flat_map(|line| &mut line.allocations)
                .for_each(|allocation| DEFAULT_LOCATION.clone_into(&mut allocation.location));
        }
        (Some(Wrong::CountsAsOfArrival), _) => {
            view.histories
                .values_mut()
                .flat_map(|history| &mut history.movements)
                .for_each(|movement| movement.moved = 0);
        }
        _ => {}
    }
    let (mut outcomes, mut plan) = decide(view, batch);
    let moves = match step {
        Some(Step::Amend { .. }) => wrong == Some(Wrong::MovesHoldsUnchecked),
        Some(_) => false,
        None => wrong == Some(Wrong::ReservesAtOneLocation),
    };
    if let [Outcome::Reserved(reservation) | Outcome::Updated(reservation)] = &mut outcomes[..]
        && moves
    {
        move_to_default(reservation, &mut plan);
    }
    (outcomes, plan)
}

/// Decides as if the default location had enough of everything.
fn decide_with_plenty(mut view: View, batch: &Batch) -> (Vec<Outcome>, Plan) {
    const PLENTY: i64 = 1_000;
    for row in view.rows.iter_mut().filter(|row| row.components.is_empty()) {
        row.on_hand += PLENTY;
    }
    let (outcomes, mut plan) = decide(view, batch);
    for (_, row) in &mut plan.rows {
        row.on_hand -= PLENTY;
    }
    (outcomes, plan)
}

/// Whether a new reservation is refused although each of its lines would pass alone.
fn each_line_passes(view: &View, batch: &Batch) -> bool {
    let [command] = &*batch.commands else {
        return false;
    };
    let passes = |command: Command| {
        let commands = [command].into();
        matches!(
            decide(
                view.clone(),
                &Batch {
                    commands,
                    ..batch.clone()
                }
            )
            .0[..],
            [Outcome::Reserved(_)]
        )
    };
    let Action::Reserve { lines, .. } = &command.action else {
        return false;
    };
    let alone = lines.iter().map(|line| {
        let mut alone = command.clone();
        if let Action::Reserve { lines, .. } = &mut alone.action {
            *lines = Lines::one(&line.sku, line.quantity).expect("a valid line");
        }
        alone
    });
    !passes(command.clone()) && alone.into_iter().all(passes)
}

/// Holds the units of the written lines at the default location, whether it has them or not.
fn move_to_default(reservation: &mut Reservation, plan: &mut Plan) {
    for line in &mut reservation.lines {
        let Some((_, row)) = plan.rows.iter_mut().find(|(_, row)| row.sku == line.sku) else {
            continue;
        };
        for allocation in &mut line.allocations {
            if let Some(units) = row.elsewhere.get_mut(&allocation.location) {
                units.reserved -= allocation.quantity;
            }
            DEFAULT_LOCATION.clone_into(&mut allocation.location);
        }
    }
    let planned = plan
        .made
        .iter_mut()
        .chain(plan.updated.iter_mut().map(|(_, updated)| updated));
    planned.for_each(|planned| planned.clone_from(reservation));
}
