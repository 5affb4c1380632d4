//! The real stock on simulated time, as the shop of [`stanchion_testkit::month`].

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use stanchion_kernel::{Timestamp, Uuid};
use stanchion_stock::{
    Adjust, Configure, Confirm, Count, Counted, Expire, Fulfill, Lines, Refusal, Release,
    Reservation, Reserve, Return, Stock, StockConfig, StockError, Strategy, Transfer, Unfulfill,
};
use stanchion_testkit::month::{self, Shop, Summary};

use crate::random::Random;
use crate::stock::database::Database;
use crate::stock::server::Servers;
use crate::time::on_paused_time;

/// A month of a shop that is checked against its physical shelves. It depends only on its seed.
#[derive(Clone, Copy, Debug)]
pub struct Month {
    /// The seed.
    pub seed: u64,
    /// A fault that the month must detect.
    pub fault: Option<ShopFault>,
}

/// A way to use a correct ledger and still sell units that do not exist.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ShopFault {
    /// A payment also takes the units off the ledger's shelf.
    ShipsOnConfirmation,
    /// Late reports do not say when the units moved.
    OmitsOccurredAt,
    /// Preorders use a plain backorder limit, which opens again after each delivery.
    OmitsPreorder,
}

impl Month {
    /// Runs the month on paused time.
    ///
    /// # Panics
    /// Panics if the ledger panics, or refuses a fact.
    pub fn run(self) -> Summary {
        on_paused_time(async {
            let database = Arc::new(Database::new(Random::new(self.seed), None));
            let shop = SimulatedShop {
                servers: Servers::new(database, Arc::default(), StockConfig::default(), 1),
                fault: self.fault,
                offers: RefCell::default(),
            };
            month::run(&shop, self.seed).await
        })
    }
}

struct SimulatedShop {
    servers: Servers,
    fault: Option<ShopFault>,
    /// The marketplace's quantities. The simulation has no webhooks, so they are those that the
    /// month has read last.
    offers: RefCell<BTreeMap<String, i64>>,
}

impl SimulatedShop {
    /// The stock with a random strategy.
    fn stock(&self) -> Stock {
        let stock = self.servers.stock(0).expect("the server does not crash");
        stock.with_strategy(*self.servers.random().pick(&Strategy::ALL))
    }

    /// Returns the reservation after a step; `None` if there were too few units.
    fn served(result: Result<Reservation, StockError>) -> Option<Reservation> {
        match result {
            Err(StockError::Refused(Refusal::Insufficient { .. })) => None,
            other => Some(other.expect("a step fails only for lack of units")),
        }
    }

    fn has(&self, fault: ShopFault) -> bool {
        self.fault == Some(fault)
    }

    fn reported_time(&self, occurred_at: Option<Timestamp>) -> Option<Timestamp> {
        occurred_at.filter(|_| !self.has(ShopFault::OmitsOccurredAt))
    }

    /// Whether the faulty shop has shipped the order already, so that it has nothing left to
    /// record.
    fn has_shipped_early(&self, result: &Result<Reservation, StockError>) -> bool {
        self.has(ShopFault::ShipsOnConfirmation)
            && matches!(result, Err(StockError::Refused(Refusal::Settled { .. })))
    }
}

fn lines(sku: &str, quantity: i64) -> Lines {
    Lines::one(sku, quantity).expect("a valid line")
}

impl Shop for SimulatedShop {
    type Id = Uuid;

    fn now(&self) -> Timestamp {
        self.servers.database.time.now()
    }

    async fn pass(&self, duration: Duration) {
        self.servers.database.time.pass(duration).await;
        self.servers.sweep(0, 100).await.expect("a sweep");
    }

    async fn add_product(&self, sku: &str, backorder_limit: i64) {
        let configure = Configure {
            sku: sku.to_owned(),
            backorder_limit: Some(backorder_limit),
            ..Configure::default()
        };
        self.stock()
            .configure(configure, None)
            .await
            .expect("a limit");
    }

    /// The simulation has no catalog.
    async fn delete_and_restore(&self, _sku: &str) -> bool {
        false
    }

    async fn allow_preorders(&self, sku: &str, units: i64) {
        let configure = Configure {
            sku: sku.to_owned(),
            backorder_limit: Some(units),
            preorder: Some(!self.has(ShopFault::OmitsPreorder)),
            ..Configure::default()
        };
        self.stock()
            .configure(configure, None)
            .await
            .expect("an allotment");
    }

    async fn adjust(&self, sku: &str, location: &str, delta: i64, occurred_at: Option<Timestamp>) {
        let adjust = Adjust {
            location: Some(location.to_owned()),
            occurred_at: self.reported_time(occurred_at),
            ..Adjust::new(sku, delta)
        };
        self.stock().adjust(adjust, None).await.expect("a fact");
    }

    async fn transfer(
        &self,
        sku: &str,
        from: &str,
        to: &str,
        occurred_at: Option<Timestamp>,
    ) -> bool {
        let transfer = Transfer {
            sku: sku.to_owned(),
            from: from.to_owned(),
            to: to.to_owned(),
            quantity: 1,
            occurred_at: self.reported_time(occurred_at),
            ..Transfer::default()
        };
        match self.stock().transfer(transfer, None).await {
            Ok(_) => true,
            Err(StockError::Refused(Refusal::OutOfBounds { .. })) => false,
            Err(error) => panic!("a transfer fails only for lack of units: {error}"),
        }
    }

    async fn count(&self, sku: &str, location: &str, on_hand: i64, counted_at: Timestamp) {
        let count = Count {
            sku: sku.to_owned(),
            location: Some(location.to_owned()),
            on_hand,
            counted_at: Some(counted_at),
            ..Count::default()
        };
        let results = self.stock().count(&[count], None, None).await;
        let is_accepted = matches!(
            results.as_deref(),
            Ok([Counted::Changed(_) | Counted::Unchanged(_) | Counted::Superseded])
        );
        assert!(is_accepted, "{results:?}");
    }

    async fn reserve(&self, sku: &str, quantity: i64) -> Option<Uuid> {
        let reserve = Reserve::new(lines(sku, quantity));
        Some(Self::served(self.stock().reserve(reserve, None).await)?.id)
    }

    async fn confirm(&self, id: &Uuid) -> bool {
        let order = Self::served(self.stock().confirm(*id, Confirm::default(), None).await);
        if order.is_some() && self.has(ShopFault::ShipsOnConfirmation) {
            let _backorders_stay = self.stock().fulfill(*id, Fulfill::default(), None).await;
        }
        order.is_some()
    }

    async fn fulfill(
        &self,
        id: &Uuid,
        sku: &str,
        location: &str,
        occurred_at: Option<Timestamp>,
    ) -> bool {
        let fulfill = Fulfill {
            lines: Some(lines(sku, 1)),
            location: Some(location.to_owned()),
            occurred_at: self.reported_time(occurred_at),
            ..Fulfill::default()
        };
        let result = self.stock().fulfill(*id, fulfill, None).await;
        self.has_shipped_early(&result) || Self::served(result).is_some()
    }

    async fn unfulfill(&self, id: &Uuid, sku: &str) {
        let unfulfill = Unfulfill {
            lines: Some(lines(sku, 1)),
            ..Unfulfill::default()
        };
        self.stock()
            .unfulfill(*id, unfulfill, None)
            .await
            .expect("a shipment");
    }

    async fn expire(&self, id: &Uuid) {
        self.stock()
            .expire(*id, Expire::default(), None)
            .await
            .expect("every state allows it");
    }

    async fn release(&self, id: &Uuid) {
        let result = self.stock().release(*id, Release::default(), None).await;
        assert!(
            result.is_ok() || self.has_shipped_early(&result),
            "{result:?}"
        );
    }

    async fn take_return(
        &self,
        id: &Uuid,
        sku: &str,
        location: &str,
        occurred_at: Option<Timestamp>,
    ) {
        let returned = Return {
            lines: lines(sku, 1),
            location: Some(location.to_owned()),
            occurred_at: self.reported_time(occurred_at),
            if_version: None,
            key: None,
        };
        self.stock()
            .take_return(*id, returned, None)
            .await
            .expect("a shipped unit");
    }

    async fn offerable(&self, sku: &str) -> i64 {
        let row = self.stock().row(sku).await.expect("a read");
        let offerable = row.expect("a row").offerable();
        self.offers.borrow_mut().insert(sku.to_owned(), offerable);
        offerable
    }

    fn marketplace_offer(&self, sku: &str) -> i64 {
        self.offers.borrow().get(sku).copied().unwrap_or(0)
    }
}
