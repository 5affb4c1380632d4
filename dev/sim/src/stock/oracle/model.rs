//! An independent model of the ledger that decides one command after another.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use stanchion_kernel::{Timestamp, Uuid};
use stanchion_stock::command::{Action, Command, End};
use stanchion_stock::{
    Count, HeldLine, Line, Lines, MAX_ON_HAND, Movement, MovementKind, Outcome, Refusal,
    Reservation, Short, State, StockRow,
};
use stanchion_store::idempotency::IdempotencyKey;

use crate::stock::history::Decision;

/// The expected content of the database.
#[derive(Debug, Default)]
pub(super) struct Model {
    pub(super) rows: BTreeMap<String, StockRow>,
    pub(super) reservations: BTreeMap<Uuid, Reservation>,
    pub(super) movements: Vec<Movement>,
    /// The first state of each reservation.
    made: BTreeMap<Uuid, Reservation>,
    uncounted: BTreeSet<String>,
    responses: BTreeMap<(String, String), First>,
}

/// The first result for a key.
#[derive(Debug)]
struct First {
    fingerprint: [u8; 32],
    outcome: Outcome,
    until: Timestamp,
}

type Decided<T> = Result<T, Refusal>;

impl Model {
    /// The expected outcome of a command. A key that expires during the transaction may count or not; `told` is the actual
    /// outcome, which shows it.
    pub(super) fn respond(
        &mut self,
        decision: &Decision,
        command: &Command,
        told: &Outcome,
    ) -> Outcome {
        let at = decision.at;
        self.uncounted.clone_from(&decision.uncounted);
        // A command may be put off without an effect, but only if another one has changed its reservation.
        if let Action::Amend { seen, .. } | Action::Settle { seen, .. } = &command.action
            && *told == Outcome::Stale
            && self.reservations.get(&seen.id) != Some(seen)
        {
            return Outcome::Stale;
        }
        let Some(key) = &command.key else {
            return self.act(at, &command.action);
        };
        if let Some(first) = self.responses.get(&name(key))
            && first.until > at
        {
            let again = match first.fingerprint == key.fingerprint {
                true => first.outcome.clone(),
                false => Outcome::Refused(Refusal::KeyReused),
            };
            if first.until > decision.ended || again == *told {
                return again;
            }
        }
        let outcome = self.act(at, &command.action);
        let first = First {
            fingerprint: key.fingerprint,
            outcome: outcome.clone(),
            until: at.saturating_add(decision.keep),
        };
        self.responses.insert(name(key), first);
        outcome
    }

    /// Returns the reservation of an action whose required version is out of date.
    fn changed(&self, at: Timestamp, action: &Action) -> Option<Reservation> {
        let (Action::Amend {
            seen, if_version, ..
        }
        | Action::Settle {
            seen, if_version, ..
        }) = action
        else {
            return None;
        };
        let (now, required) = (self.reservations.get(&seen.id)?, (*if_version)?);
        let is_changed = match (now.state, action) {
            (State::Held, _) => at < now.expires_at && required != now.version,
            (
                State::Committed,
                Action::Settle {
                    end: End::Commit(lines),
                    ..
                },
            ) => {
                sold(now) == wanted(now, lines.as_ref())
                    && !(now.version - 1..=now.version).contains(&required)
            }
            _ => false,
        };
        is_changed.then(|| now.clone())
    }

    fn act(&mut self, at: Timestamp, action: &Action) -> Outcome {
        if let Some(reservation) = self.changed(at, action) {
            return Outcome::Refused(Refusal::ReservationChanged { reservation });
        }
        let outcome = match action {
            Action::Reserve {
                id,
                lines,
                ttl,
                reference,
            } => self
                .reserve(at, *id, lines, *ttl, reference.clone())
                .map(Outcome::Reserved),
            Action::Amend {
                seen,
                lines,
                ttl,
                longest,
                ..
            } => self
                .amend(at, seen.id, lines.as_ref(), *ttl, *longest)
                .map(Outcome::Amended),
            Action::Settle { seen, end, .. } => self.settle(at, seen.id, end).map(Outcome::Settled),
            Action::Count { count, reason } => self.count(at, count, reason.clone()),
            Action::Adjust {
                sku,
                delta,
                reason,
                if_version,
            } => {
                let adjusted = self.adjust(at, sku, *delta, reason.clone(), *if_version);
                adjusted.map(Outcome::Changed)
            }
            Action::SetLowStock { sku, threshold, .. } => self
                .set_low_stock(at, sku, *threshold)
                .map(Outcome::Changed),
        };
        outcome.unwrap_or_else(Outcome::Refused)
    }

    fn reserve(
        &mut self,
        at: Timestamp,
        id: Uuid,
        lines: &Lines,
        ttl: Duration,
        reference: Option<String>,
    ) -> Decided<Reservation> {
        if let Some(made) = self.made.get(&id) {
            return Ok(made.clone());
        }
        let made = Reservation {
            id,
            state: State::Held,
            version: 1,
            reference,
            lines: self.hold(at, id, &[], lines)?,
            created_at: at,
            expires_at: at.saturating_add(ttl),
            settled_at: None,
        };
        self.made.insert(id, made.clone());
        self.reservations.insert(id, made.clone());
        Ok(made)
    }

    fn amend(
        &mut self,
        at: Timestamp,
        id: Uuid,
        lines: Option<&Lines>,
        ttl: Option<Duration>,
        longest: Duration,
    ) -> Decided<Reservation> {
        let mut reservation = self.settle(at, id, &End::Expire)?;
        if reservation.state == State::Expired {
            return Err(Refusal::Settled { reservation });
        }
        if let Some(lines) = lines {
            reservation.lines = self.hold(at, id, &reservation.lines, lines)?;
        }
        if let Some(ttl) = ttl {
            let latest = reservation.created_at.saturating_add(longest);
            reservation.expires_at = at.saturating_add(ttl).min(latest);
        }
        reservation.version += 1;
        self.reservations.insert(id, reservation.clone());
        Ok(reservation)
    }

    /// Replaces the `old` lines of a reservation, all or none. The switch of a SKU applies to a line that is new or grows.
    fn hold(
        &mut self,
        at: Timestamp,
        id: Uuid,
        old: &[HeldLine],
        lines: &Lines,
    ) -> Decided<Vec<HeldLine>> {
        // The units of each SKU before and after the change.
        let counted = old.iter().filter(|line| line.counted);
        let mut units: BTreeMap<_, _> = counted
            .map(|line| (&line.sku, (line.quantity, 0)))
            .collect();
        let (mut held, mut too_few) = (Vec::new(), Vec::new());
        for Line { sku, quantity } in lines.iter() {
            let counted = match old.iter().find(|old| old.sku == *sku) {
                Some(old) if *quantity <= old.quantity => old.counted,
                _ => !self.uncounted.contains(sku),
            };
            if counted {
                let (before, after) = units.entry(sku).or_default();
                *after = *quantity;
                let free = self.rows.get(sku).map_or(0, |it| it.on_hand - it.reserved);
                too_few
                    .extend((*after - *before > free).then(|| short(sku, *after, *before + free)));
            }
            held.push(HeldLine {
                sku: sku.clone(),
                quantity: *quantity,
                counted,
                committed: None,
            });
        }
        if !too_few.is_empty() {
            return Err(Refusal::Insufficient { lines: too_few });
        }
        for (sku, (before, after)) in units {
            let kind = match before {
                0 => MovementKind::Reserved,
                _ => MovementKind::Amended,
            };
            if before != after {
                self.move_units(at, sku, kind, (0, after - before), Some(id), None);
            }
        }
        Ok(held)
    }

    fn settle(&mut self, at: Timestamp, id: Uuid, end: &End) -> Decided<Reservation> {
        let Some(now) = self.reservations.get(&id).cloned() else {
            return Err(Refusal::NoReservation { id });
        };
        if now.state != State::Held {
            let again = now.state == end.state() && *end != End::Expire;
            return match end {
                End::Commit(lines) if again && sold(&now) == wanted(&now, lines.as_ref()) => {
                    Ok(now)
                }
                End::Release if again => Ok(now),
                _ => Err(Refusal::Settled { reservation: now }),
            };
        }
        let is_over = at >= now.expires_at;
        match end {
            End::Expire if is_over => Ok(self.end(at, now, State::Expired, None)),
            End::Expire => Ok(now),
            _ if is_over => {
                let reservation = self.end(at, now, State::Expired, None);
                Err(Refusal::Settled { reservation })
            }
            End::Release => Ok(self.end(at, now, State::Released, None)),
            End::Commit(lines) => {
                let lines = lines.as_ref();
                require_no_more(&now, lines)?;
                let sale = wanted(&now, lines);
                Ok(self.end(at, now, State::Committed, Some(&sale)))
            }
        }
    }

    /// Ends a reservation. Sold units leave the stock, and the rest is available again.
    fn end(
        &mut self,
        at: Timestamp,
        mut hold: Reservation,
        state: State,
        sale: Option<&[i64]>,
    ) -> Reservation {
        let kind = match state {
            State::Committed => MovementKind::Committed,
            State::Released => MovementKind::Released,
            State::Expired | State::Held => MovementKind::Expired,
        };
        for (index, line) in hold.lines.iter_mut().enumerate() {
            line.committed = sale.map(|sale| sale[index]);
            let deltas = (-line.committed.unwrap_or(0), -line.quantity);
            if line.counted {
                self.move_units(at, &line.sku, kind, deltas, Some(hold.id), None);
            }
        }
        hold.version += 1;
        hold.state = state;
        hold.settled_at = Some(at);
        self.reservations.insert(hold.id, hold.clone());
        hold
    }

    fn count(&mut self, at: Timestamp, count: &Count, reason: Option<String>) -> Decided<Outcome> {
        let current = self.row(at, &count.sku);
        match (count.expected, count.on_hand - current.on_hand) {
            (Some(expected), _) if expected != current.on_hand => {
                Err(Refusal::CountConflict { current })
            }
            (_, 0) => Ok(Outcome::Unchanged(current)),
            (_, delta) => self
                .adjust(at, &count.sku, delta, reason, None)
                .map(Outcome::Changed),
        }
    }

    fn row(&self, at: Timestamp, sku: &str) -> StockRow {
        let row = self.rows.get(sku).cloned();
        row.unwrap_or_else(|| no_row(at, sku))
    }

    fn adjust(
        &mut self,
        at: Timestamp,
        sku: &str,
        delta: i64,
        reason: Option<String>,
        if_version: Option<i64>,
    ) -> Decided<StockRow> {
        let current = self.row(at, sku);
        if if_version.is_some_and(|version| version != current.version) {
            return Err(Refusal::VersionConflict { current });
        }
        if !(current.reserved..=MAX_ON_HAND).contains(&(current.on_hand + delta)) {
            return Err(Refusal::OutOfBounds { current });
        }
        let kind = if delta > 0 {
            MovementKind::Received
        } else {
            MovementKind::Adjusted
        };
        Ok(self.move_units(at, sku, kind, (delta, 0), None, reason))
    }

    fn set_low_stock(&mut self, at: Timestamp, sku: &str, threshold: i64) -> Decided<StockRow> {
        match self.rows.get(sku) {
            None => Err(Refusal::UnknownSkus {
                skus: vec![sku.to_owned()],
            }),
            Some(row) if row.low_stock == threshold => Ok(row.clone()),
            Some(_) => {
                let mut row =
                    self.move_units(at, sku, MovementKind::LowStockSet, (0, 0), None, None);
                row.low_stock = threshold;
                self.rows.insert(sku.to_owned(), row.clone());
                Ok(row)
            }
        }
    }

    fn move_units(
        &mut self,
        at: Timestamp,
        sku: &str,
        kind: MovementKind,
        (on_hand_delta, reserved_delta): (i64, i64),
        reservation: Option<Uuid>,
        reason: Option<String>,
    ) -> StockRow {
        let row = self
            .rows
            .entry(sku.to_owned())
            .or_insert_with(|| no_row(at, sku));
        row.on_hand += on_hand_delta;
        row.reserved += reserved_delta;
        row.version += 1;
        row.updated_at = at;
        self.movements.push(Movement {
            sku: sku.to_owned(),
            version: row.version,
            kind,
            on_hand_delta,
            reserved_delta,
            reservation,
            reason,
        });
        row.clone()
    }
}

fn name(key: &IdempotencyKey) -> (String, String) {
    (format!("{} {}", key.caller, key.route), key.key.clone())
}

fn no_row(at: Timestamp, sku: &str) -> StockRow {
    StockRow {
        sku: sku.to_owned(),
        on_hand: 0,
        reserved: 0,
        version: 0,
        low_stock: 0,
        updated_at: at,
    }
}

fn short(sku: &str, requested: i64, available: i64) -> Short {
    Short {
        sku: sku.to_owned(),
        requested,
        available,
    }
}

/// The quantities to sell: all units, or those of `lines`.
fn wanted(hold: &Reservation, lines: Option<&Lines>) -> Vec<i64> {
    let each = hold.lines.iter();
    let each = each.map(|line| lines.map_or(line.quantity, |lines| lines.quantity_of(&line.sku)));
    each.collect()
}

fn sold(hold: &Reservation) -> Vec<i64> {
    let each = hold.lines.iter().map(|line| line.committed.unwrap_or(0));
    each.collect()
}

fn require_no_more(hold: &Reservation, lines: Option<&Lines>) -> Decided<()> {
    let mut too_many = Vec::new();
    for line in lines.into_iter().flat_map(Lines::iter) {
        let held = hold.lines.iter().find(|held| held.sku == line.sku);
        let held = held.map_or(0, |held| held.quantity);
        if line.quantity > held {
            too_many.push(short(&line.sku, line.quantity, held));
        }
    }
    if too_many.is_empty() {
        Ok(())
    } else {
        Err(Refusal::MoreThanReserved { lines: too_many })
    }
}
