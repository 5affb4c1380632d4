//! Running and waiting requests of one class. No step waits.

use std::time::Duration;

use metrics::{Gauge, gauge};
use tokio::sync::oneshot;

use super::backlog::{Backlog, Waits};
use crate::{Class, ClassLoad, ClientId, Gradient, GradientConfig, Overloaded, Sample};

/// Number of open requests from which a client is rejected early. A browser opens up to six
/// connections.
const MANY: usize = 8;
/// Slots and places of verified clients for each one of anonymous clients, while both wait.
const VERIFIED_WEIGHT: usize = 3;

#[derive(Debug)]
pub(super) struct ClassQueue {
    gradient: Gradient,
    /// Anonymous and verified clients. No request waits while a slot is free.
    backlogs: [Backlog; 2],
    /// Number of slots that verified clients have got since the last one of an anonymous client.
    verified_turns: usize,
    max_open: usize,
    waits: Waits,
    limit: Gauge,
}

/// Place of a waiting request.
#[derive(Debug)]
pub(super) struct Ticket {
    /// Receives the slot. It is closed if the request loses its place.
    pub(super) granted: oneshot::Receiver<()>,
    pub(super) timeout: Duration,
}

impl ClassQueue {
    pub(super) fn new(class: Class, bounds: GradientConfig, max_open: usize, waits: Waits) -> Self {
        let gradient = Gradient::new(bounds);
        let limit = gauge!("stanchion_guard_concurrency_limit", "class" => class.as_str());
        limit.set(gradient.limit() as f64);
        Self {
            gradient,
            backlogs: Default::default(),
            verified_turns: 0,
            max_open,
            waits,
            limit,
        }
    }

    pub(super) fn load(&self) -> ClassLoad {
        ClassLoad {
            limit: Some(self.gradient.limit()),
            running: self.running(),
            waiting: self.waiting(),
            rejected: 0,
        }
    }

    /// Whether [`ClassQueue::enter`] would fail for a client with many open requests.
    pub(super) fn rejects(&self, client: ClientId, may_wait: bool) -> bool {
        self.backlogs[client.backlog()].open(client) >= MANY
            && !self.has_slot()
            && self.is_full(may_wait)
            && self.place_for(client).is_none()
    }

    /// Adds a request. It has a slot if there is no ticket.
    pub(super) fn enter(
        &mut self,
        client: ClientId,
        now: Duration,
        may_wait: impl FnOnce() -> bool,
    ) -> Result<Option<Ticket>, Overloaded> {
        if self.has_slot() {
            self.backlogs[client.backlog()].start(client);
            return Ok(None);
        }
        self.shed(now);
        if self.is_full(may_wait()) {
            let (backlog, place) = self.place_for(client).ok_or(Overloaded)?;
            self.backlogs[backlog].remove(place);
        }
        let backlog = &mut self.backlogs[client.backlog()];
        Ok(Some(Ticket {
            granted: backlog.push(client, now),
            timeout: if backlog.is_overloaded(now) {
                self.waits.target
            } else {
                self.waits.burst
            },
        }))
    }

    /// Removes a request that has not begun. It may have received a slot or lost its place in the
    /// meantime.
    pub(super) fn cancel(&mut self, client: ClientId, now: Duration, mut ticket: Ticket) {
        if ticket.granted.try_recv().is_ok() {
            return self.release(client, now);
        }
        drop(ticket);
        self.shed(now);
        self.backlogs[client.backlog()].cancel(now, self.waits);
    }

    /// Adds the result of a request before its release.
    pub(super) fn record(&mut self, at: Duration, latency: Option<Duration>) {
        let running = self.running();
        if self.gradient.record(Sample {
            at,
            latency,
            running,
        }) {
            self.limit.set(self.gradient.limit() as f64);
        }
    }

    /// Frees a slot, and passes all free slots to waiting requests.
    pub(super) fn release(&mut self, client: ClientId, now: Duration) {
        self.backlogs[client.backlog()].release(client);
        self.shed(now);
        while self.has_slot() && self.waiting() > 0 {
            let [anonymous, verified] = &mut self.backlogs;
            // The second condition keeps slow requests from collecting all slots, although they get
            // few turns.
            let is_due = self.verified_turns >= VERIFIED_WEIGHT
                && anonymous.running * (VERIFIED_WEIGHT + 1) < self.gradient.limit();
            if anonymous.waiting() > 0 && (is_due || verified.waiting() == 0) {
                self.verified_turns = 0;
                anonymous.grant(now, self.waits);
            } else {
                self.verified_turns += 1;
                verified.grant(now, self.waits);
            }
        }
    }

    fn shed(&mut self, now: Duration) {
        for backlog in &mut self.backlogs {
            backlog.shed(now, self.waits);
        }
    }

    fn running(&self) -> usize {
        self.backlogs.iter().map(|backlog| backlog.running).sum()
    }

    fn waiting(&self) -> usize {
        self.backlogs.iter().map(Backlog::waiting).sum()
    }

    fn has_slot(&self) -> bool {
        self.running() < self.gradient.limit()
    }

    fn is_full(&self, may_wait: bool) -> bool {
        !may_wait || self.running() + self.waiting() >= self.max_open
    }

    /// Returns the backlog and the place of the request that gives way to `client` in a full queue.
    /// It belongs to the other backlog if that exceeds its share, and otherwise to a busier client.
    fn place_for(&self, client: ClientId) -> Option<(usize, usize)> {
        let own = client.backlog();
        let other = 1 - client.backlog();
        let weighted =
            |at: usize, more| (self.backlogs[at].waiting() + more) * [VERIFIED_WEIGHT, 1][at];
        let (backlog, than) = if weighted(other, 0) > weighted(own, 1) {
            (other, 0)
        } else {
            (own, self.backlogs[own].open(client) + 1)
        };
        Some((backlog, self.backlogs[backlog].place_of_busiest(than)?))
    }
}
