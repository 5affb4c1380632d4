//! New and amended reservations.

use std::collections::BTreeSet;
use std::time::Duration;

use stanchion_kernel::Uuid;

use super::Decider;
use crate::model::{
    HeldLine, Line, Lines, MovementKind, Outcome, Refusal, Reservation, Short, State, StockRow,
};

impl Decider {
    pub(super) fn reserve(
        &mut self,
        id: Uuid,
        lines: &Lines,
        ttl: Duration,
        reference: Option<String>,
    ) -> Result<Reservation, Refusal> {
        // An earlier attempt made it. The caller gets its first state, even if it is settled by now.
        if let Some(made) = self.reservations.get(&id) {
            let first = |line| HeldLine::new(line, HeldLine::units(&made.lines, &line.sku) > 0);
            let lines = lines.iter().map(first).collect();
            return Ok(Reservation::held(
                id,
                lines,
                reference,
                made.created_at,
                ttl,
            ));
        }
        let lines = self.hold(id, &[], lines)?;
        let made = Reservation::held(id, lines, reference, self.now, ttl);
        self.reservations.insert(id, made.clone());
        self.plan.made.push(made.clone());
        Ok(made)
    }

    pub(super) fn amend(
        &mut self,
        seen: &Reservation,
        lines: Option<&Lines>,
        ttl: Option<Duration>,
        longest: Duration,
        if_version: Option<i64>,
    ) -> Result<Outcome, Refusal> {
        let mut reservation = self.unexpired(seen.id)?;
        if reservation.state != State::Held {
            return Err(Refusal::Settled { reservation });
        }
        if if_version.is_some_and(|version| version != reservation.version) {
            return Err(Refusal::ReservationChanged { reservation });
        }
        if let Some(lines) = lines {
            reservation.lines = match self.hold(seen.id, &reservation.lines, lines) {
                // Without locks, the rows may have been read before the other amendment, and the lines after it.
                Err(_) if reservation.version != seen.version => return Ok(Outcome::Stale),
                held => held?,
            };
        }
        if let Some(ttl) = ttl {
            let created_at = reservation.created_at;
            let latest = created_at
                .saturating_add(longest)
                .max(reservation.expires_at);
            reservation.expires_at = self.now.max(created_at).saturating_add(ttl).min(latest);
        }
        Ok(Outcome::Amended(self.update(reservation)))
    }

    /// Whether a reservation holds units of a SKU whose row the command has not asked for, or that may have had no row then.
    pub(super) fn is_stale(&self, seen: &Reservation) -> bool {
        let is_new = |line: &HeldLine| line.counted && HeldLine::units(&seen.lines, &line.sku) == 0;
        let found = self.reservations.get(&seen.id);
        found.is_some_and(|found| found.state == State::Held && found.lines.iter().any(is_new))
    }

    /// Reserves and releases the difference between the `old` and the `wanted` lines, or refuses and changes nothing.
    fn hold(
        &mut self,
        id: Uuid,
        old: &[HeldLine],
        wanted: &Lines,
    ) -> Result<Vec<HeldLine>, Refusal> {
        // A line that does not grow keeps its record, so that it is never refused. Any other follows the present switch as a whole.
        let line = |line: &Line| {
            let kept = old
                .iter()
                .find(|old| old.sku == line.sku && old.quantity >= line.quantity);
            let counted = kept.map_or(!self.uncounted.contains(&line.sku), |kept| kept.counted);
            HeldLine::new(line, counted)
        };
        let new: Vec<HeldLine> = wanted.iter().map(line).collect();
        let short = new.iter().filter(|line| line.counted).filter_map(|line| {
            let free = self.row(&line.sku).map_or(0, StockRow::available);
            let available = free + HeldLine::units(old, &line.sku);
            (available < line.quantity).then(|| Short {
                sku: line.sku.clone(),
                requested: line.quantity,
                available,
            })
        });
        let short: Vec<Short> = short.collect();
        if !short.is_empty() {
            return Err(Refusal::Insufficient { lines: short });
        }
        let skus: BTreeSet<&str> = old.iter().chain(&new).map(|line| &*line.sku).collect();
        for sku in skus {
            let (before, after) = (HeldLine::units(old, sku), HeldLine::units(&new, sku));
            let kind = match before {
                _ if before == after => continue,
                0 => MovementKind::Reserved,
                _ => MovementKind::Amended,
            };
            self.change(sku, kind, (0, after - before), Some(id), None);
        }
        Ok(new)
    }
}
