use std::sync::{Arc, Mutex, MutexGuard};

use stanchion_kernel::Clock;
use stanchion_limiter::operation::{Operation, Response};
use tokio::sync::oneshot;

use super::history::Event;
use super::pair::{Pair, Refusal, Which};
use super::setup::Setup;
use super::weather::Weather;
use crate::dice::Dice;
use crate::lock;
use crate::recorder::Recorder;
use crate::time::{ClockId, TRUE_SPEED, Time};

/// State that all servers share: nodes, network, time and randomness.
#[derive(Debug)]
pub(super) struct World {
    pub(super) time: Time,
    pub(super) dice: Dice,
    pub(super) recorder: Recorder<Event>,
    pub(super) weather: Weather,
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
    pub(super) fn new(dice: Dice, setup: Setup) -> Self {
        let time = Time::begin();
        let speeds = [speed(&dice), speed(&dice)];
        let clocks = speeds.map(|speed| any_clock(&time, &dice, speed));
        let pair = Pair::new(&setup, clocks);
        Self {
            weather: Weather::of(&dice),
            recorder: Recorder::new(),
            fastest: speeds.into_iter().fold(TRUE_SPEED, u64::max),
            pair: Mutex::new(pair),
            reach: Mutex::new(vec![[true; 2]; setup.servers]),
            time,
            dice,
            setup,
        }
    }

    pub(super) fn pair(&self) -> MutexGuard<'_, Pair> {
        lock(&self.pair)
    }

    /// Clock for a new server.
    pub(super) fn servers_clock(&self) -> Clock {
        any_clock(&self.time, &self.dice, speed(&self.dice)).0
    }

    pub(super) fn fault(&self, what: &'static str) {
        self.recorder.record(Event::Fault(what));
    }

    pub(super) fn strikes(&self, permille: u64, what: &'static str) -> bool {
        let strikes = self.weather.strikes(&self.dice, permille);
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
        let copies = 1 + usize::from(self.strikes(self.weather.twice, "twice"));
        for _ in 0..copies {
            let (world, operation) = (Arc::clone(self), operation.clone());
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
        self.travel().await;
        if !self.reaches(server, node) || self.strikes(self.weather.lost_request, "lost request") {
            return;
        }
        let lag = self.dice.up_to(self.setup.longest_lag);
        let response = self
            .pair()
            .respond(node, operation, self.time.elapsed(), lag);
        if self.strikes(self.weather.lost_response, "lost response") {
            return;
        }
        self.travel().await;
        if !self.reaches(server, node) {
            return;
        }
        if let Some(sender) = lock(mailbox).take() {
            // The caller may have given up.
            drop(sender.send(response));
        }
    }

    /// Delay of a message.
    async fn travel(&self) {
        let delay = if self.strikes(self.weather.slow, "slow") {
            self.dice.millis(10, 300)
        } else {
            self.dice.millis(0, 3)
        };
        self.time.pass(delay).await;
    }
}

/// Speed of a clock: exact, or up to 1 % too fast or too slow.
fn speed(dice: &Dice) -> u64 {
    let most = TRUE_SPEED / 100;
    let any = TRUE_SPEED - most + dice.between(0, 2 * most);
    *dice.pick(&[TRUE_SPEED, any, TRUE_SPEED - most, TRUE_SPEED + most])
}

/// A clock with a small random offset.
fn any_clock(time: &Time, dice: &Dice, speed: u64) -> (Clock, ClockId) {
    let ahead_us = i64::try_from(dice.between(0, 10_000)).unwrap_or_default();
    time.clock_at(ahead_us, speed)
}
