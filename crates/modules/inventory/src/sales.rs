mod replays;

use std::collections::HashSet;
use std::sync::Arc;
use std::time::Duration;

use futures_util::TryFutureExt as _;
use stanchion_catalog::Status;
use stanchion_kernel::{Author, Uuid};
use stanchion_shop::{ATTEMPTS, Shop, ShopError, UnservedLine};
use stanchion_stock::command::Action;
use stanchion_stock::{
    Adjust, Amend, Configure, Confirm, Count, Counted, DefaultThreshold, Expire, Fulfill, Line,
    Lines, Location, LocationEdit, Locations, Refusal, Release, Reservation, Reserve, Return,
    Short, State, Stock, StockError, StockRow, Transaction, Transfer, Unfulfill,
};
use stanchion_store::idempotency::IdempotencyKey;
use stanchion_store::{Backend, Tx};

use replays::Replays;
pub(crate) use replays::Wanted;

/// The reason of the movements that an import causes.
pub const IMPORT_REASON: &str = "import";
/// Interval at which counts look whether another client still locks their variants.
const LOCK_POLL: Duration = Duration::from_millis(20);
/// Time for which a request applies a new default threshold, before it leaves the rest to the
/// background task.
const APPLY_TIME: Duration = Duration::from_secs(1);

/// Changes of stock and reservations. Cheap to clone.
///
/// Every change fails with [`ShopError::SwitchedOff`] while the switch `read-only` is enabled. The
/// status of a variant is cached for at most 500 ms: one that was disabled or archived can be sold
/// for this time.
#[derive(Clone, Debug)]
pub struct Sales {
    shop: Shop,
    stock: Stock,
    replays: Arc<Replays>,
}

impl Sales {
    /// Sells the variants of a shop.
    pub fn new(shop: Shop) -> Self {
        let stock = shop.stock().clone();
        Self {
            replays: Arc::new(Replays::new(shop.clone())),
            shop,
            stock,
        }
    }

    /// Returns the same service, whose stock movements name this author.
    #[must_use]
    pub fn by(&self, author: Author) -> Self {
        Self {
            stock: self.stock.with_author(author),
            ..self.clone()
        }
    }

    /// Returns the same service for a request whose [lookup](Sales::look_up) has read its
    /// reservation.
    pub(crate) fn with_seen(&self, seen: Option<Reservation>) -> Self {
        let mut sales = self.clone();
        if let Some(seen) = seen {
            sales.stock = self.stock.with_seen(seen);
        }
        sales
    }

    fn is_on_postgres(&self) -> bool {
        matches!(self.shop.host().store.backend(), Backend::Postgres(_))
    }

    /// Returns the locations, for reads.
    pub fn locations(&self) -> &Locations {
        self.shop.locations()
    }

    /// Returns the default low-stock threshold and safety stock, for reads.
    pub fn default_threshold(&self) -> DefaultThreshold {
        DefaultThreshold::new(&self.shop.host().store, &self.stock)
    }

    /// Sets the default low-stock threshold and, unless it is `None`, the default safety stock.
    /// Starts to apply them.
    pub async fn set_default_threshold(
        &self,
        low_stock: i64,
        safety_stock: Option<i64>,
    ) -> Result<(), ShopError> {
        self.shop.check_writable()?;
        let default = self.default_threshold();
        default.set(low_stock, safety_stock).await?;
        if let Ok(Err(error)) = tokio::time::timeout(APPLY_TIME, default.apply()).await {
            tracing::debug!(%error, "leaving the default threshold to the background task");
        }
        Ok(())
    }

    /// Creates or changes a location. Returns it, and whether it is new.
    pub async fn put_location(&self, edit: LocationEdit) -> Result<(Location, bool), ShopError> {
        self.shop.check_writable()?;
        Ok(self.shop.locations().put(edit).await?)
    }

    /// Deletes a location without units. Returns whether it existed.
    pub async fn delete_location(&self, code: &str) -> Result<bool, ShopError> {
        self.shop.check_writable()?;
        Ok(self.shop.locations().delete(code).await?)
    }

    /// Changes the number of units on hand of an existing variant. The variant is locked, so that
    /// it cannot be deleted or get another SKU at the same time.
    ///
    /// # Errors
    /// [`ShopError::UnknownSkus`], errors of the stock.
    pub async fn adjust(&self, adjust: Adjust) -> Result<StockRow, ShopError> {
        self.change(Change::Adjust(adjust)).await
    }

    /// Moves units to another location. Otherwise like [`Sales::adjust`].
    pub async fn transfer(&self, transfer: Transfer) -> Result<StockRow, ShopError> {
        self.change(Change::Transfer(transfer)).await
    }

    /// Changes a SKU's settings. Otherwise like [`Sales::adjust`].
    pub async fn configure(&self, configure: Configure) -> Result<StockRow, ShopError> {
        self.change(Change::Configure(configure)).await
    }

    async fn change(&self, mut change: Change) -> Result<StockRow, ShopError> {
        self.shop.check_writable()?;
        // An attempt with the same key finds the outcome of a lost commit.
        let (sku, key) = change.sku_and_key();
        let sku = sku.to_owned();
        let key = key.get_or_insert_with(|| self.stock.new_key()).clone();
        let mut attempts = 1..ATTEMPTS;
        loop {
            match self.try_change(&sku, &key, change.clone()).await {
                Err(error)
                    if (error.is_conflict() || error.is_duplicate() || error.is_lost())
                        && attempts.next().is_some() =>
                {
                    tracing::debug!(%error, "retrying a stock change");
                }
                outcome => return outcome,
            }
        }
    }

    async fn try_change(
        &self,
        sku: &str,
        key: &IdempotencyKey,
        change: Change,
    ) -> Result<StockRow, ShopError> {
        let mut tx = self.shop.begin_with_reads().await?;
        let catalog = self.shop.catalog();
        let changed = if self.is_on_postgres() {
            let lock = catalog.lock_sku_query(sku);
            self.stock
                .change_behind(&mut tx, lock, change.clone().into_action(), key.clone())
                .await
                .transpose()
        } else if catalog.lock_skus(&mut tx, &[sku], true).await?.is_empty() {
            None
        } else {
            Some(change.clone().apply(&self.stock, Some(&mut tx)).await)
        };
        if let Some(changed) = changed {
            // A retry with the same key also gets a refusal again.
            if matches!(changed, Ok(_) | Err(StockError::Refused(_))) {
                tx.commit().await?;
            }
            return Ok(changed?);
        }
        tx.rollback().await?;
        if self.is_retry(Some(key)).await? {
            return Ok(change.apply(&self.stock, None).await?);
        }
        Err(ShopError::UnknownSkus(vec![sku.to_owned()]))
    }

    /// Reserves units of variants that are for sale.
    ///
    /// # Errors
    /// [`ShopError::Unserved`], errors of the stock.
    pub async fn reserve(&self, reserve: Reserve) -> Result<Reservation, ShopError> {
        self.shop.check_writable()?;
        self.check_for_sale(
            &reserve.lines,
            &reserve.locations,
            reserve.use_safety_stock,
            None,
            reserve.key.as_ref(),
        )
        .await?;
        Ok(self.stock.reserve(reserve, None).await?)
    }

    /// Changes the lines, the locations or the lifetime of a reservation. Only new and increased
    /// lines need a variant that is for sale.
    ///
    /// # Errors
    /// [`ShopError::Unserved`], errors of the stock.
    pub async fn amend(&self, id: Uuid, amend: Amend) -> Result<Reservation, ShopError> {
        self.shop.check_writable()?;
        if let Some(lines) = &amend.lines {
            self.check_for_sale(
                lines,
                &[],
                amend.use_safety_stock,
                Some(id),
                amend.key.as_ref(),
            )
            .await?;
        }
        Ok(self.stock.amend(id, amend, None).await?)
    }

    /// Sets the units on hand of up to [`COUNT_CHUNK`](stanchion_stock::COUNT_CHUNK) SKUs in one
    /// transaction, in which their variants are locked as for [`Sales::adjust`]. Returns the result
    /// of each count; `None` if no variant has its SKU.
    ///
    /// It never waits for a variant while it holds others, so it cannot deadlock with an import.
    /// The counts of variants that another client has locked follow in further transactions, until
    /// the deadline of the stock.
    ///
    /// # Errors
    /// Errors of the database; a part of the counts may be stored. An unknown commit is not
    /// repeated, because that could undo a shipment.
    pub async fn count(&self, counts: &[Count]) -> Result<Vec<Option<Counted>>, ShopError> {
        let begin = || self.shop.begin_with_reads().err_into();
        self.count_with(counts, "count", begin).await
    }

    /// Like [`Sales::count`] for an import, which waits longer for the database. Repeating the
    /// whole call could undo a shipment.
    pub async fn count_in_bulk(&self, counts: &[Count]) -> Result<Vec<Option<Counted>>, ShopError> {
        self.count_with(counts, IMPORT_REASON, || self.shop.begin_bulk())
            .await
    }

    async fn count_with<F: Future<Output = Result<Tx, ShopError>>>(
        &self,
        counts: &[Count],
        reason: &str,
        begin: impl Fn() -> F,
    ) -> Result<Vec<Option<Counted>>, ShopError> {
        self.shop.check_writable()?;
        let mut results = vec![None; counts.len()];
        let mut open: Vec<_> = counts.iter().zip(&mut results).collect();
        let mut attempts = 1..ATTEMPTS;
        let mut until = None;
        loop {
            let tx = begin().await?;
            match self.try_count(tx, reason, &mut open).await {
                Err(error) if error.is_conflict() && attempts.next().is_some() => {
                    tracing::debug!(%error, "retrying stock counts");
                    continue;
                }
                outcome => outcome?,
            }
            let now = self.shop.host().clock.monotonic();
            if open.is_empty() || now >= *until.get_or_insert(now + self.stock.config().deadline) {
                return Ok(results);
            }
            tokio::time::sleep(LOCK_POLL).await;
        }
    }

    /// Sets the result of each count. Those whose variant another client has locked remain in
    /// `open`.
    async fn try_count(
        &self,
        mut tx: Tx,
        reason: &str,
        open: &mut Vec<(&Count, &mut Option<Counted>)>,
    ) -> Result<(), ShopError> {
        let catalog = self.shop.catalog();
        let mut skus: Vec<&str> = open.iter().map(|(count, _)| &*count.sku).collect();
        let locked = catalog.lock_skus(&mut tx, &skus, false).await?;
        let locked: HashSet<String> = locked.into_iter().collect();
        let is_ours = |count: &Count| locked.contains(&count.sku);
        let ours = open.iter().filter(|(count, _)| is_ours(count));
        let ours: Vec<Count> = ours.map(|(count, _)| (*count).clone()).collect();
        let counted = if catalog.is_acting() {
            self.shop.count(&mut tx, &ours, reason).await?
        } else {
            self.stock.count(&ours, Some(reason), Some(&mut tx)).await?
        };
        let mut counted = counted.into_iter();
        tx.commit().await?;
        skus.retain(|sku| !locked.contains(*sku));
        let mut statuses = catalog.statuses(&skus).await?.into_iter();
        open.retain_mut(|(count, result)| {
            **result = if is_ours(count) {
                counted.next()
            } else {
                statuses.next().flatten().map(|_| Counted::Locked)
            };
            !is_ours(count) && result.is_some()
        });
        Ok(())
    }

    /// Confirms a paid cart. An expired one is checked like a new cart.
    ///
    /// # Errors
    /// [`ShopError::Unserved`], errors of the stock.
    pub async fn confirm(&self, id: Uuid, confirm: Confirm) -> Result<Reservation, ShopError> {
        let attempt = |only_held| {
            let confirm = Confirm {
                only_held,
                ..confirm.clone()
            };
            self.stock.confirm(id, confirm, None)
        };
        self.sell(attempt, confirm.lines.as_ref(), confirm.key.as_ref())
            .await
    }

    /// Records a shipment. A cart is confirmed with it, as by [`Sales::confirm`].
    pub async fn fulfill(&self, id: Uuid, fulfill: Fulfill) -> Result<Reservation, ShopError> {
        let attempt = |only_held| {
            let fulfill = Fulfill {
                only_held,
                ..fulfill.clone()
            };
            self.stock.fulfill(id, fulfill, None)
        };
        self.sell(attempt, None, fulfill.key.as_ref()).await
    }

    /// Makes an attempt that accepts no expired cart, so that the usual payment reads no variant.
    /// If the cart has expired, a second attempt follows once its `paid` lines, or all of them, are
    /// known to be still for sale.
    async fn sell<F: Future<Output = Result<Reservation, StockError>>>(
        &self,
        attempt: impl Fn(bool) -> F,
        paid: Option<&Lines>,
        key: Option<&IdempotencyKey>,
    ) -> Result<Reservation, ShopError> {
        self.shop.check_writable()?;
        let cart = match attempt(true).await {
            Err(StockError::Refused(Refusal::Expired { reservation })) => reservation,
            outcome => return Ok(outcome?),
        };
        let all = cart.lines.into_iter().map(|line| Line {
            sku: line.sku,
            quantity: line.quantity,
        });
        let all = Lines::new(all.collect()).map_err(|error| StockError::Invalid(error.into()))?;
        // The customer has paid.
        let use_safety_stock = true;
        self.check_for_sale(
            paid.unwrap_or(&all),
            &cart.locations,
            use_safety_stock,
            None,
            key,
        )
        .await?;
        Ok(attempt(false).await?)
    }

    /// Records that shipped units came back.
    pub async fn take_return(&self, id: Uuid, returned: Return) -> Result<Reservation, ShopError> {
        self.shop.check_writable()?;
        Ok(self.stock.take_return(id, returned, None).await?)
    }

    /// Takes back shipments that were recorded by mistake.
    pub async fn unfulfill(
        &self,
        id: Uuid,
        unfulfill: Unfulfill,
    ) -> Result<Reservation, ShopError> {
        self.shop.check_writable()?;
        Ok(self.stock.unfulfill(id, unfulfill, None).await?)
    }

    /// Gives up a held cart, and leaves any other reservation as it is.
    pub async fn expire(&self, id: Uuid, expire: Expire) -> Result<Reservation, ShopError> {
        self.shop.check_writable()?;
        Ok(self.stock.expire(id, expire, None).await?)
    }

    /// Ends a cart, or cancels the unshipped units of an order.
    pub async fn release(&self, id: Uuid, release: Release) -> Result<Reservation, ShopError> {
        self.shop.check_writable()?;
        Ok(self.stock.release(id, release, None).await?)
    }

    /// Returns whether the stock has an outcome for an idempotency key. A retry gets it even if the
    /// variant was disabled or deleted after the first request.
    async fn is_retry(&self, key: Option<&IdempotencyKey>) -> Result<bool, StockError> {
        match key {
            Some(key) => self.stock.has_outcome(key).await,
            None => Ok(false),
        }
    }

    /// Checks that all lines are for sale, except those that the reservation `id` has already with
    /// at least their quantity. The error also names the lines with too few units, so that a
    /// customer is refused only once.
    async fn check_for_sale(
        &self,
        lines: &Lines,
        locations: &[String],
        use_safety_stock: bool,
        id: Option<Uuid>,
        key: Option<&IdempotencyKey>,
    ) -> Result<(), ShopError> {
        let skus: Vec<&str> = lines.skus().collect();
        let statuses = self.shop.statuses(&skus).await?;
        let is_active = |status: &Option<Status>| *status == Some(Status::Active);
        if statuses.iter().all(is_active) || self.is_retry(key).await? {
            return Ok(());
        }
        let held = match id {
            Some(id) => match self.stock.reservation(id).await? {
                Some(found) if found.state == State::Held => Some(found),
                // An order can only shrink, and the stock refuses to change any other.
                _ => return Ok(()),
            },
            None => None,
        };
        let mut servable = Vec::new();
        let mut unserved = Vec::new();
        for (line, status) in lines.iter().zip(statuses) {
            let kept = held
                .iter()
                .flat_map(|reservation| &reservation.lines)
                .find(|kept| kept.sku == line.sku);
            let available = if is_active(&status) {
                line.quantity
            } else {
                kept.map_or(0, |kept| kept.quantity)
            };
            let sku = line.sku.clone();
            let requested = line.quantity;
            servable.extend((available > 0).then(|| Line {
                sku: sku.clone(),
                quantity: available.min(requested),
            }));
            let short = Short {
                sku,
                requested,
                available,
                component: None,
            };
            unserved.extend((available < requested).then_some(UnservedLine { short, status }));
        }
        // The stock decides on a mere shortage under its locks.
        if unserved.is_empty() {
            return Ok(());
        }
        if let Ok(servable) = Lines::new(servable) {
            let short = self
                .stock
                .shortages(servable, locations.to_vec(), held, use_safety_stock)
                .await?;
            let status = Some(Status::Active);
            unserved.extend(
                short
                    .into_iter()
                    .map(|short| UnservedLine { short, status }),
            );
            unserved.sort_by(|a, b| a.short.sku.cmp(&b.short.sku));
        }
        Err(ShopError::Unserved(unserved))
    }
}

/// A change of the stock of one SKU, during which its variant is locked.
#[derive(Clone)]
enum Change {
    Adjust(Adjust),
    Transfer(Transfer),
    Configure(Configure),
}

impl Change {
    fn sku_and_key(&mut self) -> (&str, &mut Option<IdempotencyKey>) {
        let (Self::Adjust(Adjust { sku, key, .. })
        | Self::Transfer(Transfer { sku, key, .. })
        | Self::Configure(Configure { sku, key, .. })) = self;
        (sku, key)
    }

    fn into_action(self) -> Action {
        match self {
            Self::Adjust(adjust) => Action::Adjust(adjust),
            Self::Transfer(transfer) => Action::Transfer(transfer),
            Self::Configure(configure) => Action::Configure(configure),
        }
    }

    async fn apply(
        self,
        stock: &Stock,
        tx: Option<&mut dyn Transaction>,
    ) -> Result<StockRow, StockError> {
        match self {
            Self::Adjust(adjust) => stock.adjust(adjust, tx).await,
            Self::Transfer(transfer) => stock.transfer(transfer, tx).await,
            Self::Configure(configure) => stock.configure(configure, tx).await,
        }
    }
}
