//! Servers, with or without leases, and their faults.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use stanchion_kernel::Ids;
use stanchion_limiter::backend::{Backend as _, Leased, LeasedConfig};
use stanchion_limiter::{Decision, Limit, LimiterError};
use tokio_util::sync::CancellationToken;

use super::history::{Call, Event, Outcome, Part, Purpose};
use super::lender::SimLender;
use super::world::World;

use crate::lock;

#[derive(Debug)]
pub(super) struct Servers {
    pub(super) world: Arc<World>,
    up: Mutex<Vec<Option<Server>>>,
}

#[derive(Clone, Debug)]
struct Server {
    lender: Arc<SimLender>,
    /// `None` when the store checks all calls.
    leased: Option<Leased>,
}

impl Servers {
    pub(super) fn new(world: Arc<World>) -> Self {
        let count = world.setup.servers;
        let servers = Self {
            world,
            up: Mutex::new(vec![None; count]),
        };
        (0..count).for_each(|number| servers.start(number));
        servers
    }

    /// Starts a server without any state.
    pub(super) fn start(&self, number: usize) {
        let world = &self.world;
        let clock = world.servers_clock();
        let lender = Arc::new(SimLender {
            world: Arc::clone(world),
            server: number,
            clock: clock.clone(),
            life: CancellationToken::new(),
            stopped_until: Mutex::default(),
            view: Mutex::new(world.pair().elected()),
        });
        let config = LeasedConfig {
            terms: world.setup.terms.clone(),
            keys: 100,
            shards: 1,
            renewals: *world.random.pick(&[1, 64]),
        };
        let ids = Ids::new(clock.clone(), world.random.fork());
        let is_leased = world.random.permille(850);
        let leased = is_leased.then(|| {
            Leased::new(Arc::clone(&lender) as _, config, clock, ids)
                .expect("a configuration within its bounds")
        });
        lock(&self.up)[number] = Some(Server { lender, leased });
    }

    /// Crashes a server. Its calls never finish.
    pub(super) fn crash(&self, number: usize) {
        if let Some(server) = lock(&self.up)[number].take() {
            self.world.fault("server crashed");
            server.lender.life.cancel();
        }
    }

    /// Suspends a server for a while, like the signal SIGSTOP.
    pub(super) async fn pause(&self, number: usize, time: Duration) {
        let Some(server) = self.server(number) else {
            return;
        };
        self.world.fault("server paused");
        let true_time = &self.world.time;
        server.lender.stop_until(true_time.elapsed() + time);
        true_time.pass(time).await;
    }

    /// Returns leases that expire soon, or all leases.
    pub(super) async fn give_back(&self, number: usize, all: bool) {
        let Some(server) = self.server(number) else {
            return;
        };
        let Some(leased) = &server.leased else {
            return;
        };
        let work = async {
            server.lender.awake().await;
            if all {
                leased.give_back_all().await
            } else {
                leased.give_back_ending().await
            }
        };
        // Leases that were not returned expire.
        let _returned = server.lender.life.run_until_cancelled(work).await;
    }

    /// Calls a server and records its response.
    pub(super) async fn call(&self, number: usize, purpose: Purpose, parts: Vec<Part>) -> Outcome {
        self.call_with(None, number, purpose, parts).await.0
    }

    /// Calls a server, optionally with a changed limit. Returns the outcome and the longest
    /// `retry_after`.
    pub(super) async fn call_with(
        &self,
        changed: Option<&Limit>,
        number: usize,
        purpose: Purpose,
        parts: Vec<Part>,
    ) -> (Outcome, Duration) {
        let time = &self.world.time;
        let sent = time.elapsed();
        let mut decisions = None;
        if let Some(server) = self.server(number) {
            let response = self.serve(&server, &parts, changed);
            let response = server.lender.life.run_until_cancelled(response).await;
            decisions = response.and_then(Result::ok);
        }
        let outcome = match &decisions {
            Some(all) if all.iter().all(|decision| decision.allowed) => Outcome::Admitted,
            Some(_) => Outcome::Denied,
            None => Outcome::Failed,
        };
        time.catch_up();
        self.world.recorder.record(Event::Call(Call {
            server: number,
            purpose,
            parts,
            sent,
            decided: time.elapsed(),
            outcome,
        }));
        let waits = decisions.iter().flatten().map(|one| one.retry_after);
        (outcome, waits.max().unwrap_or_default())
    }

    /// Lets a server look up the primary.
    pub(super) fn look(&self, number: usize) {
        if let Some(server) = self.server(number) {
            server.lender.look();
        }
    }

    async fn serve(
        &self,
        server: &Server,
        parts: &[Part],
        changed: Option<&Limit>,
    ) -> Result<Vec<Decision>, LimiterError> {
        server.lender.awake().await;
        let check = |part| self.world.setup.check(part, changed);
        let checks = parts.iter().map(check).collect::<Result<Vec<_>, _>>()?;
        match &server.leased {
            Some(leased) => leased.check(&checks).await,
            None => server.lender.check(&checks).await,
        }
    }

    fn server(&self, number: usize) -> Option<Server> {
        lock(&self.up)[number].clone()
    }
}
