//! Servers on the same database, and the connections of clients to them.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use stanchion_kernel::{Ids, Uuid};
use stanchion_stock::command::Step;
use stanchion_stock::{
    Adjust, Amend, Configure, Confirm, Fulfill, IdempotencyKey, Release, Reservation, Reserve,
    Return, Stock, StockConfig, StockError, Strategy, Transfer,
};
use tokio_util::sync::CancellationToken;

use crate::lock;
use crate::random::Random;
use crate::stock::backend::SimStore;
use crate::stock::database::Database;
use crate::stock::fault_rates::FaultRates;
use crate::stock::history::{Change, Event, Request, Response};
use crate::time::TRUE_SPEED;

/// Largest clock skew of a server, in microseconds.
const SKEW_US: u32 = 60_000_000;

#[derive(Debug)]
pub(crate) struct Servers {
    pub(crate) database: Arc<Database>,
    pub(crate) faults: Arc<FaultRates>,
    config: StockConfig,
    calls: AtomicUsize,
    up: Mutex<Vec<Option<Server>>>,
}

#[derive(Clone, Debug)]
struct Server {
    stock: Stock,
    life: CancellationToken,
}

impl Servers {
    pub(crate) fn new(
        database: Arc<Database>,
        faults: Arc<FaultRates>,
        config: StockConfig,
        count: usize,
    ) -> Self {
        let servers = Self {
            database,
            faults,
            config,
            calls: AtomicUsize::new(0),
            up: Mutex::new((0..count).map(|_| None).collect()),
        };
        (0..count).for_each(|number| servers.start(number));
        servers
    }

    pub(crate) fn count(&self) -> usize {
        lock(&self.up).len()
    }

    pub(crate) fn random(&self) -> &Random {
        &self.database.random
    }

    /// Starts a server without any memory.
    pub(crate) fn start(&self, number: usize) {
        let skew = self.random().between(0, 2 * u64::from(SKEW_US));
        let ahead_us = i64::try_from(skew).unwrap_or_default() - i64::from(SKEW_US);
        let (clock, _) = self.database.time.clock_at(ahead_us, TRUE_SPEED);
        let life = CancellationToken::new();
        let backend = SimStore {
            database: Arc::clone(&self.database),
            faults: Arc::clone(&self.faults),
            server: number,
            clock: clock.clone(),
            life: life.clone(),
            undecided: Mutex::default(),
        };
        let ids = Ids::new(clock.clone(), self.random().fork());
        let entropy = self.random().fork();
        let config = self.config.clone();
        let stock = Stock::over(Arc::new(backend), ids, clock, entropy, config);
        lock(&self.up)[number] = Some(Server { stock, life });
    }

    /// The stock of a running server.
    #[cfg(feature = "month")]
    pub(crate) fn stock(&self, number: usize) -> Option<Stock> {
        Some(lock(&self.up)[number].as_ref()?.stock.clone())
    }

    /// Crashes a server with all its work in progress.
    pub(crate) fn crash(&self, number: usize) {
        if let Some(server) = lock(&self.up)[number].take() {
            self.database.record_fault(number, "crash");
            server.life.cancel();
        }
    }

    /// Sends a request to a server and waits for its response.
    pub(crate) async fn call(
        &self,
        number: usize,
        request: &Request,
        strategy: Strategy,
        max_wait: Duration,
    ) -> Response {
        let call = self.calls.fetch_add(1, Ordering::SeqCst);
        self.database.recorder.record(Event::Requested {
            call,
            server: number,
            strategy,
            request: request.clone(),
        });
        let server = lock(&self.up)[number].clone();
        let response = match server {
            Some(server) => served(&server, request, strategy, max_wait).await,
            None => Response::Nothing,
        };
        let loses = self.faults.happens(self.random(), self.faults.client_loses);
        let response = if loses { Response::Nothing } else { response };
        self.database.time.catch_up();
        let event = Event::Answered {
            call,
            response: response.clone(),
        };
        self.database.recorder.record(event);
        response
    }

    /// Lets a server end expired reservations.
    pub(crate) async fn sweep(&self, number: usize, limit: u32) -> Result<usize, StockError> {
        let server = lock(&self.up)[number].clone();
        let Some(server) = server else {
            return Ok(0);
        };
        let work = async {
            let swept = server.stock.expire_due(limit).await?;
            server.stock.prune_requests().await?;
            Ok(swept)
        };
        let swept = server.life.run_until_cancelled(work).await;
        self.database.time.catch_up();
        swept.unwrap_or(Ok(0))
    }
}

/// Runs the handler of a request as a task, which ends when its caller goes away.
async fn served(
    server: &Server,
    request: &Request,
    strategy: Strategy,
    max_wait: Duration,
) -> Response {
    let stock = server.stock.with_strategy(strategy);
    let request = request.clone();
    let mut handler = tokio::spawn(async move { serve(&stock, request).await });
    let response = server.life.run_until_cancelled(&mut handler);
    match tokio::time::timeout(max_wait, response).await {
        Ok(Some(Ok(response))) => response,
        Ok(Some(Err(failed))) if failed.is_panic() => {
            std::panic::resume_unwind(failed.into_panic())
        }
        _ => {
            handler.abort();
            Response::Nothing
        }
    }
}

async fn serve(stock: &Stock, request: Request) -> Response {
    let row = |result: Result<_, _>| result.map_or_else(Response::Error, Response::Row);
    let operation = request.operation;
    let key = request.key;
    let reservation = match request.change {
        Change::Reserve {
            lines,
            locations,
            ttl_us,
        } => {
            let ttl = Some(Duration::from_micros(ttl_us));
            let reference = Some(operation.to_string());
            stock
                .reserve(
                    Reserve {
                        lines,
                        locations,
                        ttl,
                        reference,
                        key,
                        use_safety_stock: false,
                    },
                    None,
                )
                .await
        }
        Change::Update {
            id,
            step,
            if_version,
        } => update(stock, id, step, if_version, key).await,
        Change::Count(counts) => {
            let counted = stock
                .count(&counts, Some(&operation.to_string()), None)
                .await;
            return counted.map_or_else(Response::Error, Response::Counts);
        }
        Change::Adjust(adjust) => return row(stock.adjust(Adjust { key, ..adjust }, None).await),
        Change::Transfer(transfer) => {
            return row(stock.transfer(Transfer { key, ..transfer }, None).await);
        }
        Change::Configure(new) => {
            return row(stock.configure(Configure { key, ..new }, None).await);
        }
        Change::SetComponents(sku, components) => {
            return row(stock.set_components(&sku, components, None).await);
        }
    };
    reservation.map_or_else(Response::Error, Response::Reservation)
}

async fn update(
    stock: &Stock,
    id: Uuid,
    step: Step,
    if_version: Option<i64>,
    key: Option<IdempotencyKey>,
) -> Result<Reservation, StockError> {
    match step {
        Step::Amend {
            lines,
            locations,
            ttl,
            ..
        } => {
            let amend = Amend {
                lines,
                locations,
                ttl,
                if_version,
                key,
                use_safety_stock: false,
            };
            stock.amend(id, amend, None).await
        }
        Step::Confirm { lines, only_held } => {
            let confirm = Confirm {
                lines,
                only_held,
                if_version,
                key,
            };
            stock.confirm(id, confirm, None).await
        }
        Step::Fulfill {
            lines,
            location,
            occurred_at,
            only_held,
        } => {
            let fulfill = Fulfill {
                lines,
                location,
                occurred_at,
                only_held,
                if_version,
                key,
            };
            stock.fulfill(id, fulfill, None).await
        }
        Step::Return {
            lines,
            location,
            occurred_at,
        } => {
            let returned = Return {
                lines,
                location,
                occurred_at,
                if_version,
                key,
            };
            stock.take_return(id, returned, None).await
        }
        Step::Release => stock.release(id, Release { if_version, key }, None).await,
        Step::StartCounting { .. } => unreachable!("a switch needs a shared transaction"),
        Step::Unfulfill { .. } | Step::ExpireNow => {
            unreachable!("only the month takes these steps")
        }
        Step::Expire => unreachable!("only sweepers expire reservations"),
    }
}
