//! The real stock on simulated time, as the shop of [`stanchion_testkit::month`].

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use stanchion_kernel::{Timestamp, Uuid};
use stanchion_stock::{
    Adjust, Configure, Confirm, Count, Counted, Fulfill, Lines, Refusal, Release, Reservation,
    Reserve, Return, Stock, StockConfig, StockError, Strategy, Transfer,
};
use stanchion_testkit::month::{self, Shop};

use crate::Breach;
use crate::random::Random;
use crate::stock::database::Database;
use crate::stock::server::Servers;
use crate::time::on_paused_time;

/// A month of a shop that is checked against its physical shelves. It depends only on its seed.
#[derive(Clone, Copy, Debug)]
pub struct Month {
    /// The seed.
    pub seed: u64,
    /// Whether a payment also takes the units off the ledger's shelf. The month must detect this fault.
    pub ships_on_confirmation: bool,
}

impl Month {
    /// Runs the month on paused time, and returns the kinds of events that happened.
    ///
    /// # Errors
    /// The first disagreement with the shelves.
    ///
    /// # Panics
    /// Panics if the ledger panics, or refuses a fact.
    pub fn run(self) -> Result<BTreeSet<&'static str>, Breach> {
        let Self {
            seed,
            ships_on_confirmation,
        } = self;
        on_paused_time(async {
            let database = Arc::new(Database::new(Random::new(seed), None));
            let servers = Servers::new(database, Arc::default(), StockConfig::default(), 1);
            let shop = SimulatedShop {
                servers,
                ships_on_confirmation,
            };
            month::run(&shop, seed).await.map_err(|failure| Breach {
                seed,
                what: failure.what,
                tail: failure.diary,
            })
        })
    }
}

struct SimulatedShop {
    servers: Servers,
    ships_on_confirmation: bool,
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

    /// Whether the faulty shop has shipped the order already, so that it has nothing left to record.
    fn has_shipped_early(&self, result: &Result<Reservation, StockError>) -> bool {
        self.ships_on_confirmation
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

    async fn adjust(&self, sku: &str, location: &str, delta: i64) {
        let adjust = Adjust {
            location: Some(location.to_owned()),
            ..Adjust::new(sku, delta)
        };
        self.stock().adjust(adjust, None).await.expect("a fact");
    }

    async fn transfer(&self, sku: &str, from: &str, to: &str) {
        let transfer = Transfer {
            sku: sku.to_owned(),
            from: from.to_owned(),
            to: to.to_owned(),
            quantity: 1,
            ..Transfer::default()
        };
        let result = self.stock().transfer(transfer, None).await;
        // The faulty shop cannot move a unit that it has shipped too early.
        assert!(result.is_ok() || self.ships_on_confirmation, "{result:?}");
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
        if order.is_some() && self.ships_on_confirmation {
            let _backorders_stay = self.stock().fulfill(*id, Fulfill::default(), None).await;
        }
        order.is_some()
    }

    async fn fulfill(&self, id: &Uuid, sku: &str, location: &str) -> bool {
        let fulfill = Fulfill {
            lines: Some(lines(sku, 1)),
            location: Some(location.to_owned()),
            ..Fulfill::default()
        };
        let result = self.stock().fulfill(*id, fulfill, None).await;
        self.has_shipped_early(&result) || Self::served(result).is_some()
    }

    async fn release(&self, id: &Uuid) {
        let result = self.stock().release(*id, Release::default(), None).await;
        assert!(
            result.is_ok() || self.has_shipped_early(&result),
            "{result:?}"
        );
    }

    async fn take_return(&self, id: &Uuid, sku: &str, location: &str) {
        let returned = Return {
            lines: lines(sku, 1),
            location: Some(location.to_owned()),
            occurred_at: None,
            if_version: None,
            key: None,
        };
        self.stock()
            .take_return(*id, returned, None)
            .await
            .expect("a shipped unit");
    }
}
