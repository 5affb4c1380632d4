//! Running and waiting requests of one class. No step waits.

use std::collections::VecDeque;
use std::collections::hash_map::Entry;
use std::time::Duration;

use foldhash::HashMap;
use metrics::{Gauge, gauge};
use tokio::sync::oneshot;

use crate::{Class, ClassLoad, ClientId, Gradient, GradientConfig, Overloaded, Sample};

/// Smallest capacity of a queue, so that a short burst of slow requests is not rejected.
const MIN_WAITING: usize = 32;
/// Number of open requests from which a client is rejected early. A browser opens up to six connections.
const MANY: usize = 8;

#[derive(Debug)]
pub(super) struct ClassQueue {
    gradient: Gradient,
    running: usize,
    /// Oldest first. It is empty while a slot is free.
    waiting: VecDeque<(ClientId, oneshot::Sender<()>)>,
    /// Number of running and waiting requests of each client.
    open: HashMap<ClientId, usize>,
    max_open: usize,
    intended_wait: Duration,
    limit: Gauge,
}

/// Place of a waiting request.
#[derive(Debug)]
pub(super) struct Ticket {
    /// Receives the slot. It is closed if another client takes the place.
    pub(super) granted: oneshot::Receiver<()>,
    pub(super) intended_wait: Duration,
}

impl ClassQueue {
    pub(super) fn new(
        class: Class,
        bounds: GradientConfig,
        max_open: usize,
        intended_wait: Duration,
    ) -> Self {
        let gradient = Gradient::new(bounds);
        let limit = gauge!("stanchion_guard_concurrency_limit", "class" => class.as_str());
        limit.set(gradient.limit() as f64);
        Self {
            gradient,
            running: 0,
            waiting: VecDeque::new(),
            open: HashMap::default(),
            max_open,
            intended_wait,
            limit,
        }
    }

    pub(super) fn load(&self) -> ClassLoad {
        ClassLoad {
            limit: Some(self.gradient.limit()),
            running: self.running,
            waiting: self.waiting.len(),
            rejected: 0,
        }
    }

    /// Whether [`ClassQueue::enter`] would fail for a client with many open requests.
    pub(super) fn rejects(&self, client: ClientId, may_wait: bool) -> bool {
        self.open.get(&client) >= Some(&MANY)
            && !self.has_slot()
            && self.is_full(may_wait)
            && self.place_of_busier_client(client).is_none()
    }

    /// Adds a request. It has a slot if there is no ticket.
    pub(super) fn enter(
        &mut self,
        client: ClientId,
        may_wait: impl FnOnce() -> bool,
    ) -> Result<Option<Ticket>, Overloaded> {
        let ticket = if self.has_slot() {
            self.running += 1;
            None
        } else {
            if self.is_full(may_wait()) {
                self.remove(self.place_of_busier_client(client).ok_or(Overloaded)?);
            }
            let (grant, granted) = oneshot::channel();
            self.waiting.push_back((client, grant));
            Some(Ticket {
                granted,
                intended_wait: self.intended_wait,
            })
        };
        *self.open.entry(client).or_default() += 1;
        Ok(ticket)
    }

    /// Removes a request that has not begun. It may have received a slot or lost its place in the meantime.
    pub(super) fn cancel(&mut self, client: ClientId, mut ticket: Ticket) {
        if ticket.granted.try_recv().is_ok() {
            return self.release(client);
        }
        drop(ticket);
        if let Some(place) = self.waiting.iter().position(|(_, grant)| grant.is_closed()) {
            self.remove(place);
        }
    }

    /// Adds the result of a request before its release.
    pub(super) fn record(&mut self, at: Duration, latency: Option<Duration>) {
        let running = self.running;
        if self.gradient.record(Sample {
            at,
            latency,
            running,
        }) {
            self.limit.set(self.gradient.limit() as f64);
        }
    }

    /// Frees a slot, and passes all free slots to waiting requests.
    pub(super) fn release(&mut self, client: ClientId) {
        self.running -= 1;
        self.close(client);
        while self.has_slot()
            && let Some((_, grant)) = self.waiting.pop_front()
        {
            self.running += 1;
            let _ticket_exists_until_cancel = grant.send(());
        }
    }

    fn has_slot(&self) -> bool {
        self.running < self.gradient.limit()
    }

    /// Whether another request would wait for longer than intended. The estimate follows Little's law.
    fn is_full(&self, may_wait: bool) -> bool {
        let waiting = self.waiting.len();
        let wait =
            |baseline: Duration| baseline.mul_f64(waiting as f64 / self.gradient.limit() as f64);
        let is_long = self
            .gradient
            .baseline()
            .is_some_and(|baseline| wait(baseline) >= self.intended_wait);
        !may_wait || self.running + waiting >= self.max_open || (waiting >= MIN_WAITING && is_long)
    }

    /// Returns the newest waiting request of the client with the most open requests, if it has more than `client` would have.
    fn place_of_busier_client(&self, client: ClientId) -> Option<usize> {
        let own = self.open.get(&client).map_or(1, |open| open + 1);
        // Most rejections end here, without a lookup for each waiting request.
        if self.open.values().all(|open| *open <= own) {
            return None;
        }
        let open = self.waiting.iter().map(|(other, _)| self.open[other]);
        let (most, place) = open.zip(0..).max()?;
        (most > own).then_some(place)
    }

    fn remove(&mut self, place: usize) {
        if let Some((client, _)) = self.waiting.remove(place) {
            self.close(client);
        }
    }

    fn close(&mut self, client: ClientId) {
        if let Entry::Occupied(mut open) = self.open.entry(client) {
            *open.get_mut() -= 1;
            if *open.get() == 0 {
                open.remove();
            }
        }
    }
}
