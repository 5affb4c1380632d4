//! Servers that keep the limiter's own accounts and counters, and send their totals directly to
//! each other.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use stanchion_limiter::Limit;
use stanchion_limiter::gossip::{Account, Counter, Spent};

use crate::lock;
use crate::random::Random;
use crate::time::{Time, micros};

/// Interval at which a server publishes its total, as in the default configuration.
const INTERVAL: Duration = Duration::from_millis(100);
/// Largest debt of an account. No simulation reaches it.
const MAX_DEBT: u64 = 1_000_000;

pub(super) struct Peer {
    number: usize,
    time: Arc<Time>,
    state: Mutex<State>,
}

struct State {
    account: Account,
    own: Spent,
    others: Counter<usize>,
}

impl Peer {
    pub(super) fn new(number: usize, time: &Arc<Time>, limit: &Limit) -> Self {
        let state = State {
            account: Account::empty(limit.shape(), MAX_DEBT, 0).expect("a small limit"),
            own: Spent::default(),
            others: Counter::default(),
        };
        Self {
            number,
            time: Arc::clone(time),
            state: Mutex::new(state),
        }
    }

    pub(super) fn admits(&self) -> bool {
        let mut state = lock(&self.state);
        let is_admitted = state.account.take(micros(self.time.elapsed()), 1).holds;
        state.own.taken += u64::from(is_admitted);
        is_admitted
    }

    fn receive(&self, sender: usize, total: Spent) {
        let mut state = lock(&self.state);
        let (taken, _returned) = state.others.update(sender, total);
        let now_us = micros(self.time.elapsed());
        state.account.debit(now_us, taken, true);
    }
}

/// Lets each peer publish its total regularly, until the simulation ends.
pub(super) fn start(peers: &Arc<[Arc<Peer>]>, round_trip_ms: u64, random: &Random) {
    // An exchange begins with a question, so the total arrives after a whole round trip.
    let delay = Duration::from_millis(round_trip_ms);
    for sender in peers.iter().cloned() {
        let peers = Arc::clone(peers);
        let mut next = random.up_to(INTERVAL);
        tokio::spawn(async move {
            loop {
                sender.time.pass_until(next).await;
                let total = lock(&sender.state).own;
                sender.time.pass(delay).await;
                for peer in peers.iter().filter(|peer| peer.number != sender.number) {
                    peer.receive(sender.number, total);
                }
                next += INTERVAL;
            }
        });
    }
}
