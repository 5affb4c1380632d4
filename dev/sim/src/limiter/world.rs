use std::sync::{Arc, Mutex, MutexGuard};

use stanchion_kernel::Clock;
use stanchion_limiter::operation::{Operation, Response};
use tokio::sync::oneshot;

use super::fault_rates::FaultRates;
use super::history::Event;
use super::pair::{Pair, Refusal, Which};
use super::setup::Setup;
use crate::lock;
use crate::random::Random;
use crate::recorder::Recorder;
use crate::time::{ClockId, TRUE_SPEED, Time};

/// State that all servers share: nodes, network, time and randomness.
#[derive(Debug)]
pub(super) struct World {
    pub(super) time: Time,
    pub(super) random: Random,
    pub(super) recorder: Recorder<Event>,
    pub(super) fault_rates: FaultRates,
    pub(super) setup: Setup,
    /// Speed of the fastest clock of a node, at least that of true time.
    pub(super) fastest: u64,
    pair: Mutex<Pair>,
    /// Nodes that each server can reach.
    reach: Mutex<Vec<[bool; 2]>>,
}

/// Response or rejection of a node.
pub(super) type Reply = Result<Response, Refusal>;

/// Receives the first response to a request.
type Mailbox = Arc<Mutex<Option<oneshot::Sender<Reply>>>>;

impl World {
    pub(super) fn new(random: Random, setup: Setup) -> Self {
        let time = Time::begin();
        let speeds = [speed(&random), speed(&random)];
        let clocks = speeds.map(|speed| any_clock(&time, &random, speed));
        let pair = Pair::new(setup.nodes(), clocks);
        Self {
            fault_rates: FaultRates::of(&random),
            recorder: Recorder::new(),
            fastest: speeds.into_iter().fold(TRUE_SPEED, u64::max),
            pair: Mutex::new(pair),
            reach: Mutex::new(vec![[true; 2]; setup.servers]),
            time,
            random,
            setup,
        }
    }

    pub(super) fn pair(&self) -> MutexGuard<'_, Pair> {
        lock(&self.pair)
    }

    /// Clock for a new server.
    pub(super) fn servers_clock(&self) -> Clock {
        any_clock(&self.time, &self.random, speed(&self.random)).0
    }

    pub(super) fn fault(&self, what: &'static str) {
        self.recorder.record(Event::Fault(what));
    }

    pub(super) fn happens(&self, permille: u64, what: &'static str) -> bool {
        let strikes = self.fault_rates.happens(&self.random, permille);
        if strikes {
            self.fault(what);
        }
        strikes
    }

    pub(super) fn reaches(&self, server: usize, node: Which) -> bool {
        lock(&self.reach)[server][node]
    }

    /// Changes the nodes that each server can reach.
    pub(super) fn set_reach(&self, reach: impl Fn() -> [bool; 2]) {
        lock(&self.reach).iter_mut().for_each(|one| *one = reach());
    }

    /// Sends a request, possibly twice. The response can be late or missing.
    pub(super) fn send(
        self: &Arc<Self>,
        server: usize,
        node: Which,
        operation: &Operation,
    ) -> oneshot::Receiver<Reply> {
        let (response, answered) = oneshot::channel();
        let mailbox: Mailbox = Arc::new(Mutex::new(Some(response)));
        let copies = 1 + usize::from(self.happens(self.fault_rates.twice, "twice"));
        for _ in 0..copies {
            let world = Arc::clone(self);
            let operation = operation.clone();
            let mailbox = Arc::clone(&mailbox);
            let carried = async move { world.carry(server, node, &operation, &mailbox).await };
            tokio::spawn(carried);
        }
        answered
    }

    async fn carry(&self, server: usize, node: Which, operation: &Operation, mailbox: &Mailbox) {
        if !self.reaches(server, node) {
            return;
        }
        self.network_delay().await;
        if !self.reaches(server, node)
            || self.happens(self.fault_rates.lost_request, "lost request")
        {
            return;
        }
        let lag = self.random.up_to(self.setup.longest_lag);
        let response = self
            .pair()
            .respond(node, operation, self.time.elapsed(), lag);
        if self.happens(self.fault_rates.lost_response, "lost response") {
            return;
        }
        self.network_delay().await;
        if !self.reaches(server, node) {
            return;
        }
        if let Some(sender) = lock(mailbox).take() {
            // The caller may have given up.
            drop(sender.send(response));
        }
    }

    /// Delay of a message.
    async fn network_delay(&self) {
        let delay = if self.happens(self.fault_rates.slow, "slow") {
            self.random.millis(10, 300)
        } else {
            self.random.millis(0, 3)
        };
        self.time.pass(delay).await;
    }
}

/// Speed of a clock: exact, or up to 1 % too fast or too slow.
fn speed(random: &Random) -> u64 {
    let maximum = TRUE_SPEED / 100;
    let any = TRUE_SPEED - maximum + random.between(0, 2 * maximum);
    *random.pick(&[TRUE_SPEED, any, TRUE_SPEED - maximum, TRUE_SPEED + maximum])
}

/// A clock with a small random offset.
fn any_clock(time: &Time, random: &Random, speed: u64) -> (Clock, ClockId) {
    let ahead_us = i64::try_from(random.between(0, 10_000)).unwrap_or_default();
    time.clock_at(ahead_us, speed)
}
