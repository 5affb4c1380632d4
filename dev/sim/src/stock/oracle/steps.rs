//! The model's life of a reservation: which step is allowed when, and what it changes.

use stanchion_kernel::Uuid;
use stanchion_stock::command::Step;
use stanchion_stock::{
    HeldLine, Line, LineTotals, Lines, MovementKind, Refusal, Reservation, Short, State,
};

use super::levels::{require_known, require_sellable};
use super::model::{Decided, Deltas, Model, allowed_locations};
use super::orders::{Shipment, check_confirmation, check_move, check_reduction, progress, shipped};
use super::require_equal;

impl Model {
    pub(super) fn update(
        &mut self,
        id: Uuid,
        step: &Step,
        if_version: Option<i64>,
    ) -> Decided<Reservation> {
        let has_expired = self.expire_if_due(id);
        let before = self
            .reservations
            .get(&id)
            .cloned()
            .ok_or(Refusal::NoReservation { id })?;
        let (is_done, is_allowed) = match (step, before.state) {
            (Step::Expire, state) => (has_expired || state == State::Held, false),
            (Step::Release, state) => (state == State::Released, state != State::Fulfilled),
            (Step::Confirm { lines, .. }, State::Confirmed | State::Fulfilled) => (
                lines.as_ref().is_none_or(|paid| {
                    *paid == all_of(&before) || paid.iter().eq(&before.confirmed_lines)
                }),
                false,
            ),
            (Step::Return { .. }, _) | (_, State::Held) => (false, true),
            (Step::Amend { ttl, .. }, state) => (false, state == State::Confirmed && ttl.is_none()),
            (_, state) => (false, matches!(state, State::Confirmed | State::Expired)),
        };
        if !is_done && !is_allowed {
            return Err(Refusal::Settled {
                reservation: before,
            });
        }
        // The version of a cart stays good for its payment. A repeated step may name the version
        // before its first attempt.
        let is_for_cart = before.confirmed_at.is_none() || matches!(step, Step::Confirm { .. });
        let oldest = before.held_version.filter(|_| is_for_cart);
        let oldest = oldest.unwrap_or(before.version - i64::from(is_done));
        if if_version.is_some_and(|version| !(oldest..=before.version).contains(&version)) {
            return Err(Refusal::ReservationChanged {
                reservation: before,
            });
        }
        if is_done {
            return Ok(before);
        }
        self.take_step(&before, step)
    }

    /// Ends a cart if its time is over, and returns whether it was.
    pub(super) fn expire_if_due(&mut self, id: Uuid) -> bool {
        let is_due = |cart: &&Reservation| cart.state == State::Held && cart.expires_at <= self.now;
        let Some(cart) = self.reservations.get(&id).filter(is_due).cloned() else {
            return false;
        };
        let expired = Reservation {
            state: State::Expired,
            ..cart.clone()
        };
        self.store(&cart, expired, Deltas::new(), &[MovementKind::Expired]);
        true
    }

    fn take_step(&mut self, before: &Reservation, step: &Step) -> Decided<Reservation> {
        use MovementKind::{
            Amended, Confirmed, Fulfilled, Imported, Reallocated, Released, Reserved, Returned,
        };
        let mut after = before.clone();
        let mut physical = Deltas::new();
        let kinds: &[_] = match step {
            Step::Amend {
                lines,
                locations,
                ttl,
                longest,
                ..
            } => {
                if let Some(ttl) = ttl {
                    let latest = before.created_at.saturating_add(*longest);
                    after.expires_at = self.now.saturating_add(*ttl).min(latest);
                }
                // The workload does not change the lines and the locations at once.
                if let Some(listed) = locations {
                    require_sellable(listed)?;
                    after.locations.clone_from(listed);
                    after.lines = self.adopt(&after, &all_of(before), check_move)?;
                } else if let Some(wanted) = lines {
                    after.lines = self.replace_lines(before, wanted)?;
                }
                &[Reserved, Amended, Reallocated]
            }
            Step::Confirm { lines, only_held } => {
                let paid = lines.clone().unwrap_or_else(|| all_of(before));
                require_within(&paid, &before.lines, |line| line.quantity)
                    .map_err(|lines| Refusal::MoreThanReserved { lines })?;
                self.confirm(&mut after, *only_held)?;
                after.confirmed_lines = lines.iter().flat_map(Lines::iter).cloned().collect();
                after.lines = match before.state {
                    State::Expired => self.hold(before, &paid)?,
                    _ => self.adopt(before, &paid, check_confirmation)?,
                };
                let is_untouched = |line: &HeldLine| line.fulfilled == 0 && line.returned == 0;
                self.object(require_equal(
                    "nothing shipped",
                    &after.lines.iter().all(is_untouched),
                    &true,
                ));
                &[Reserved, Amended, Reallocated, Confirmed]
            }
            Step::Fulfill {
                lines,
                location,
                only_held,
                ..
            } => {
                require_sellable(location.as_slice())?;
                self.confirm(&mut after, *only_held)?;
                let shipment = Shipment {
                    named: lines.as_ref(),
                    location: location.as_deref(),
                    suppliers: location
                        .as_deref()
                        .map_or_else(|| allowed_locations(before), |only| vec![only]),
                };
                return self.fulfill(
                    before,
                    after,
                    &shipment,
                    &[
                        Reserved,
                        Amended,
                        Reallocated,
                        Confirmed,
                        Imported,
                        Fulfilled,
                    ],
                );
            }
            Step::Return {
                lines, location, ..
            } => {
                require_known(location.as_deref())?;
                require_within(lines, &before.lines, |line| line.fulfilled - line.returned)
                    .map_err(|lines| Refusal::MoreThanShipped { lines })?;
                physical = take_return(&mut after, lines, location.as_deref());
                &[Returned]
            }
            Step::Release => {
                after.state = State::Released;
                &[Released]
            }
            Step::StartCounting { .. } => unreachable!("a switch needs a shared transaction"),
            Step::Unfulfill { .. } | Step::ExpireNow => {
                unreachable!("only the month takes these steps")
            }
            Step::Expire => unreachable!("a cart expires before every step"),
        };
        Ok(self.store(before, after, physical, kinds))
    }

    fn replace_lines(&mut self, before: &Reservation, wanted: &Lines) -> Decided<Vec<HeldLine>> {
        if before.state == State::Held {
            return self.hold(before, wanted);
        }
        require_within(wanted, &before.lines, |line| line.quantity)
            .map_err(|lines| Refusal::MoreThanReserved { lines })?;
        let lines = before.lines.iter();
        let too_small = lines.filter(|line| wanted.quantity_of(&line.sku) < line.fulfilled);
        let skus: Vec<_> = too_small.map(|line| line.sku.clone()).collect();
        if !skus.is_empty() {
            return Err(Refusal::AlreadyShipped { skus });
        }
        self.adopt(before, wanted, check_reduction)
    }

    fn confirm(&self, cart: &mut Reservation, only_held: bool) -> Decided<()> {
        if only_held && cart.state == State::Expired {
            let reservation = cart.clone();
            return Err(Refusal::Expired { reservation });
        }
        cart.state = State::Confirmed;
        cart.confirmed_at.get_or_insert(self.now);
        Ok(())
    }

    fn fulfill(
        &mut self,
        before: &Reservation,
        mut after: Reservation,
        shipment: &Shipment<'_>,
        kinds: &[MovementKind],
    ) -> Decided<Reservation> {
        if let Some(named) = shipment.named
            && let Err(lines) = require_within(named, &before.lines, |line| line.quantity - line.fulfilled)
            // A cart is confirmed first, which may fail for another reason.
            && (before.state == State::Confirmed || !self.is_told_insufficient())
        {
            return Err(Refusal::MoreThanReserved { lines });
        }
        after.lines = self.adopt(before, &all_of(before), |cart, told| match told {
            Ok(lines) if before.state == State::Held => {
                shipment.check_lines(&cart.at_payment(), lines)
            }
            Ok(lines) => shipment.check_lines(cart, lines),
            Err(short) => shipment.check_refusal(cart, before.state, short),
        })?;
        let earlier = shipped(&before.lines);
        let mut physical = Deltas::new();
        let mut unshelved = Vec::new();
        for (shelf @ (sku, location), units) in shipped(&after.lines) {
            let exempt = self.shipped_without_stock(before, &after, shelf);
            let units = units - earlier.get(&shelf).unwrap_or(&0) - exempt;
            let taken = self.take_from_shelf(sku, location, units);
            if taken < units || exempt > 0 {
                unshelved.push(sku.to_owned());
            }
            if taken < units && shipment.named.is_none() {
                self.object(Err(format!(
                    "{location} does not have {units} units of {sku}"
                )));
            }
            physical
                .entry((sku.to_owned(), location.to_owned()))
                .or_default()
                .on_hand = -taken;
        }
        let returned = |lines| {
            progress(lines)
                .into_iter()
                .map(|(.., returned)| returned)
                .sum::<i64>()
        };
        self.object(require_equal(
            "the returns",
            &returned(&after.lines),
            &returned(&before.lines),
        ));
        let after = self.store(before, after, physical, kinds);
        if shipment.named.is_none() && shipment.can_ship_any(&after.lines, &self.rows_as_read()) {
            self.object(Err("more units could ship".to_owned()));
        }
        for sku in unshelved {
            if shipment.has_free_units(&sku, &self.rows_as_read()) {
                self.object(Err(format!("a shipped unit of {sku} may still be on sale")));
            }
        }
        Ok(after)
    }

    /// Stores the next version of a reservation, and books its movements.
    fn store(
        &mut self,
        before: &Reservation,
        mut after: Reservation,
        physical: Deltas,
        kinds: &[MovementKind],
    ) -> Reservation {
        after.version += 1;
        if after.state == State::Confirmed
            && after
                .lines
                .iter()
                .all(|line| line.fulfilled == line.quantity)
        {
            after.state = State::Fulfilled;
        }
        if before.state == State::Held && after.state != State::Held {
            after.held_version = Some(before.version);
        }
        after.settled_at = (!after.state.is_open()).then_some(self.now);
        count_totals(before, &mut after);
        self.book(before, &after, physical, kinds);
        self.reservations.insert(after.id, after.clone());
        after
    }
}

/// Adds a step to the totals of an order. The ledger derives them instead.
fn count_totals(before: &Reservation, after: &mut Reservation) {
    if before.confirmed_at.is_none() && after.confirmed_at.is_some() {
        let ordered = |line: &HeldLine| LineTotals {
            sku: line.sku.clone(),
            ordered: line.quantity,
            ..LineTotals::default()
        };
        after.totals = after.lines.iter().map(ordered).collect();
    }
    let is_canceled = before.state == State::Confirmed && after.state == State::Released;
    for totals in &mut after.totals {
        let find = |lines: &[HeldLine]| {
            let found = lines.iter().find(|line| line.sku == totals.sku);
            found.cloned().unwrap_or_default()
        };
        let old = find(&before.lines);
        let new = find(&after.lines);
        if is_canceled {
            totals.canceled += new.quantity - new.fulfilled;
        } else if before.state == State::Confirmed {
            totals.canceled += old.quantity - new.quantity;
        }
        totals.fulfilled = new.fulfilled;
        totals.returned = new.returned;
    }
}

/// Records a return in an order. Returns the restocked units.
fn take_return(order: &mut Reservation, returned: &Lines, location: Option<&str>) -> Deltas {
    let mut restocked = Deltas::new();
    for line in &mut order.lines {
        let count = returned.quantity_of(&line.sku);
        line.returned += count;
        for component in &mut line.components {
            component.returned += component.quantity / line.quantity * count;
        }
        for part in line.parts().iter().filter(|part| part.counted) {
            if let Some(location) = location {
                let shelf = restocked
                    .entry((part.sku.clone(), location.to_owned()))
                    .or_default();
                shelf.on_hand += part.quantity / line.quantity * count;
            }
        }
    }
    restocked
}

fn all_of(reservation: &Reservation) -> Lines {
    let lines = reservation.lines.iter().map(|line| Line {
        sku: line.sku.clone(),
        quantity: line.quantity,
    });
    Lines::new(lines.collect()).expect("the lines of a reservation are valid")
}

/// Names the `wanted` lines that exceed the `limit` of their line in a reservation.
fn require_within(
    wanted: &Lines,
    lines: &[HeldLine],
    limit: fn(&HeldLine) -> i64,
) -> Result<(), Vec<Short>> {
    let mut too_many = Vec::new();
    for Line { sku, quantity } in wanted.iter() {
        let available = lines.iter().find(|line| line.sku == *sku).map_or(0, limit);
        if *quantity > available {
            too_many.push(Short {
                sku: sku.clone(),
                requested: *quantity,
                available,
                component: None,
            });
        }
    }
    too_many.is_empty().then_some(()).ok_or(too_many)
}
