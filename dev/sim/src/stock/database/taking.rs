//! The writes of the statement that reserves a single line.

use stanchion_kernel::Timestamp;
use stanchion_stock::command::{Action, Command};
use stanchion_stock::decide::{Known, Plan};
use stanchion_stock::{
    DEFAULT_LOCATION, HeldLine, Line, Movement, MovementKind, Outcome, Reservation, State, StockRow,
};

pub(super) fn reservation(action: &Action, line: &Line, at: Timestamp) -> Reservation {
    let Action::Reserve {
        id, ttl, reference, ..
    } = action.clone()
    else {
        unreachable!("the statement only reserves");
    };
    Reservation {
        id,
        state: State::Held,
        version: 1,
        held_version: None,
        confirmed_lines: Vec::new(),
        totals: Vec::new(),
        imported: false,
        reference,
        locations: Vec::new(),
        lines: vec![HeldLine::new(line, true)],
        created_at: at,
        expires_at: at.saturating_add(ttl),
        confirmed_at: None,
        settled_at: None,
    }
}

pub(super) fn plan(
    command: &Command,
    row: StockRow,
    made: &Reservation,
    keep_until: Timestamp,
) -> Plan {
    let quantity = made.lines.iter().map(|line| line.quantity).sum();
    let at = made.created_at;
    let after = StockRow {
        reserved: row.reserved + quantity,
        version: row.version + 1,
        updated_at: at,
        ..row.clone()
    };
    let movement = Movement {
        sku: row.sku,
        version: after.version,
        kind: MovementKind::Reserved,
        location: DEFAULT_LOCATION.to_owned(),
        on_hand_delta: 0,
        reserved_delta: quantity,
        confirmed_delta: 0,
        unapplied_delta: 0,
        occurred_at: None,
        limit_delta: 0,
        reservation: Some(made.id),
        reason: None,
        author: None,
    };
    let known = command.key.clone().map(|key| Known {
        key,
        outcome: Outcome::Reserved(made.clone()),
    });
    Plan {
        now: at,
        rows: vec![(row.version, after)],
        movements: vec![movement],
        made: vec![made.clone()],
        outcomes: known.into_iter().collect(),
        keep_until,
        ..Plan::default()
    }
}
