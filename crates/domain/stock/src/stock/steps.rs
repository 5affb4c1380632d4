//! The life of a reservation after it was made.

use stanchion_kernel::Uuid;
use stanchion_store::Transaction;
use stanchion_store::idempotency::IdempotencyKey;

use super::{Stock, reborrow, refused, reservation};
use crate::backend::corrupt;
use crate::command::{Action, Step};
use crate::error::StockError;
use crate::model::{Outcome, Refusal, Reservation};
use crate::request::{
    Amend, Confirm, Expire, Fulfill, Release, Return, Unfulfill, check_key, check_location,
    check_locations, check_ttl,
};

impl Stock {
    /// Changes the lines, the locations or the lifetime of a cart, or reduces or moves the
    /// unshipped units of an order. Only the difference is reserved or released, and a refusal
    /// leaves the reservation as it was.
    ///
    /// # Errors
    /// [`StockError::Refused`] with [`Refusal::NoReservation`], [`Refusal::Settled`] or
    /// [`Refusal::ReservationChanged`], and for an order with [`Refusal::MoreThanReserved`] or
    /// [`Refusal::AlreadyShipped`]; otherwise as for [`Stock::reserve`].
    pub async fn amend(
        &self,
        id: Uuid,
        amend: Amend,
        tx: Option<&mut dyn Transaction>,
    ) -> Result<Reservation, StockError> {
        check_ttl(amend.ttl, self.config())?;
        check_locations(amend.locations.as_deref().unwrap_or_default())?;
        let step = Step::Amend {
            lines: amend.lines,
            locations: amend.locations,
            ttl: amend.ttl,
            longest: self.config().longest_ttl,
            use_safety_stock: amend.use_safety_stock,
        };
        self.take_step(id, step, amend.if_version, amend.key, tx)
            .await
    }

    /// Turns a cart into an order once it is paid for. Its units stay on hand until
    /// [`Stock::fulfill`], and no longer expire.
    ///
    /// It succeeds only if the units are on the shelf or may be backordered. An expired cart is
    /// reserved again first. Repeating the call changes nothing, even after the order has shipped.
    /// A call with other lines gets [`Refusal::Settled`].
    ///
    /// # Errors
    /// [`StockError::Refused`] with [`Refusal::NoReservation`], [`Refusal::Settled`],
    /// [`Refusal::Expired`], [`Refusal::ReservationChanged`] or [`Refusal::MoreThanReserved`];
    /// otherwise as for [`Stock::reserve`].
    pub async fn confirm(
        &self,
        id: Uuid,
        confirm: Confirm,
        tx: Option<&mut dyn Transaction>,
    ) -> Result<Reservation, StockError> {
        let step = Step::Confirm {
            lines: confirm.lines,
            only_held: confirm.only_held,
        };
        self.take_step(id, step, confirm.if_version, confirm.key, tx)
            .await
    }

    /// Records a shipment, which lowers `on_hand` and `confirmed` together. The rest of the order
    /// stays confirmed.
    ///
    /// A held or expired cart is first confirmed in full, in the same transaction, so a point of
    /// sale needs only this call.
    ///
    /// # Errors
    /// [`StockError::Refused`] with [`Refusal::Insufficient`] if a named line cannot ship, or if
    /// nothing can, or with [`Refusal::FutureTime`]; otherwise as for [`Stock::confirm`].
    pub async fn fulfill(
        &self,
        id: Uuid,
        fulfill: Fulfill,
        tx: Option<&mut dyn Transaction>,
    ) -> Result<Reservation, StockError> {
        check_location(fulfill.location.as_deref())?;
        let step = Step::Fulfill {
            lines: fulfill.lines,
            location: fulfill.location,
            occurred_at: fulfill.occurred_at,
            only_held: fulfill.only_held,
        };
        self.take_step(id, step, fulfill.if_version, fulfill.key, tx)
            .await
    }

    /// Reverses shipments that were recorded by mistake, the latest first. Their units return to
    /// the order as confirmed, and do not become available to others.
    ///
    /// The units are added back to `on_hand`, unless their location has been counted since, because
    /// that count already found them. In that case the SKU can become short.
    ///
    /// # Errors
    /// [`StockError::Refused`] with [`Refusal::Settled`] for a released order, with
    /// [`Refusal::NothingShipped`], or with [`Refusal::UnsellableLocations`]; otherwise as for
    /// [`Stock::take_return`].
    pub async fn unfulfill(
        &self,
        id: Uuid,
        unfulfill: Unfulfill,
        tx: Option<&mut dyn Transaction>,
    ) -> Result<Reservation, StockError> {
        let step = Step::Unfulfill {
            lines: unfulfill.lines,
        };
        self.take_step(id, step, unfulfill.if_version, unfulfill.key, tx)
            .await
    }

    /// Records that shipped units came back, and restocks them if the request names a location.
    ///
    /// # Errors
    /// [`StockError::Refused`] with [`Refusal::NoReservation`], [`Refusal::ReservationChanged`],
    /// [`Refusal::MoreThanShipped`], [`Refusal::AmbiguousSku`] or [`Refusal::NotRestockable`];
    /// otherwise as for [`Stock::adjust`].
    pub async fn take_return(
        &self,
        id: Uuid,
        returned: Return,
        tx: Option<&mut dyn Transaction>,
    ) -> Result<Reservation, StockError> {
        check_location(returned.location.as_deref())?;
        let step = Step::Return {
            lines: returned.lines,
            location: returned.location,
            occurred_at: returned.occurred_at,
        };
        self.take_step(id, step, returned.if_version, returned.key, tx)
            .await
    }

    /// Gives up a held cart by letting it expire now. A payment can still confirm it while its
    /// units are available. A reservation in any other state is returned unchanged, so this never
    /// cancels an order.
    ///
    /// # Errors
    /// [`StockError::Refused`] with [`Refusal::NoReservation`] or [`Refusal::ReservationChanged`];
    /// otherwise as for [`Stock::reserve`].
    pub async fn expire(
        &self,
        id: Uuid,
        expire: Expire,
        tx: Option<&mut dyn Transaction>,
    ) -> Result<Reservation, StockError> {
        self.take_step(id, Step::ExpireNow, expire.if_version, expire.key, tx)
            .await
    }

    /// Ends a cart, or cancels the unshipped units of an order. A released reservation cannot be
    /// confirmed any more. Repeating the call changes nothing.
    ///
    /// # Errors
    /// [`StockError::Refused`] with [`Refusal::NoReservation`], [`Refusal::ReservationChanged`], or
    /// [`Refusal::Settled`] if everything was shipped; otherwise as for [`Stock::reserve`].
    pub async fn release(
        &self,
        id: Uuid,
        release: Release,
        tx: Option<&mut dyn Transaction>,
    ) -> Result<Reservation, StockError> {
        self.take_step(id, Step::Release, release.if_version, release.key, tx)
            .await
    }

    /// Reads a reservation to learn its rows, and decides a step. Starts again if it got other SKUs
    /// in between.
    pub(super) async fn take_step(
        &self,
        id: Uuid,
        step: Step,
        if_version: Option<i64>,
        mut key: Option<IdempotencyKey>,
        mut tx: Option<&mut dyn Transaction>,
    ) -> Result<Reservation, StockError> {
        check_key(key.as_ref())?;
        // Without a key, a retry after a lost commit could ship twice, or undo a later amendment.
        if tx.is_none() && !step.is_repeatable() {
            key.get_or_insert_with(|| self.new_key());
        }
        let until = self.engine.until();
        let backend = &self.engine.backend;
        let mut already_read = self.seen.as_deref().filter(|seen| seen.id == id);
        for _ in 0..self.config().attempts.max(1) {
            let seen = match already_read.take() {
                Some(seen) => Some(seen.clone()),
                None => backend.reservation(reborrow(&mut tx), id).await?,
            };
            let seen = seen.ok_or_else(|| refused(Refusal::NoReservation { id }))?;
            let action = Action::Update {
                seen: seen.checked().map_err(corrupt)?,
                step: step.clone(),
                if_version,
            };
            match self.decide(action, key.clone(), reborrow(&mut tx)).await? {
                Outcome::Stale if self.engine.clock.monotonic() >= until => break,
                Outcome::Stale => {}
                outcome => return reservation(outcome),
            }
        }
        Err(self.engine.busy())
    }
}
