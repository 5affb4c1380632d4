//! Waiting requests of the anonymous clients of a class, or of its verified clients.
//!
//! The order is that of start-time fair queuing (Goyal et al., 1996), so that a burst delays mainly
//! its own client. Overload is detected as in Controlled Delay (Nichols and Jacobson, 2012): the
//! measured wait stays above a target, while that of a burst falls again.

use std::collections::VecDeque;
use std::collections::hash_map::Entry;
use std::time::Duration;

use foldhash::HashMap;
use tokio::sync::oneshot;

use crate::ClientId;

/// Number of late requests that a burst can have, however long it lasts.
const BURST: u32 = 1_000;
/// Weight of a late request whose client has given up.
const ABANDONED: u32 = 10;
/// Time without a late request after which an overload has ended. It is longer than `Retry-After`.
const RECOVERY: Duration = Duration::from_secs(2);

/// Longest waits in a queue.
#[derive(Clone, Copy, Debug)]
pub(super) struct Waits {
    /// Wait above which a request is late. During an overload it is rejected.
    pub(super) target: Duration,
    /// Longest wait without an overload.
    pub(super) burst: Duration,
}

#[derive(Debug)]
struct Waiting {
    client: ClientId,
    arrived: Duration,
    /// Virtual start time. The lowest one is served first.
    round: usize,
    grant: oneshot::Sender<()>,
}

#[derive(Debug, Default)]
pub(super) struct Backlog {
    pub(super) running: usize,
    /// Oldest first.
    waiting: VecDeque<Waiting>,
    /// Number of running and waiting requests of each client.
    open: HashMap<ClientId, usize>,
    round: usize,
    /// Start of the period in which the oldest request has been late, and the number of late
    /// requests that have left since.
    late: Option<(Duration, u32)>,
    overloaded_until: Duration,
}

impl Backlog {
    pub(super) fn waiting(&self) -> usize {
        self.waiting.len()
    }

    pub(super) fn open(&self, client: ClientId) -> usize {
        self.open.get(&client).copied().unwrap_or_default()
    }

    pub(super) fn is_overloaded(&self, now: Duration) -> bool {
        now < self.overloaded_until
    }

    /// Adds a request that has a slot.
    pub(super) fn start(&mut self, client: ClientId) {
        self.running += 1;
        *self.open.entry(client).or_default() += 1;
    }

    /// Adds a request that waits for a slot.
    pub(super) fn push(&mut self, client: ClientId, now: Duration) -> oneshot::Receiver<()> {
        let (grant, granted) = oneshot::channel();
        let open = self.open.entry(client).or_default();
        self.waiting.push_back(Waiting {
            client,
            arrived: now,
            round: self.round + *open,
            grant,
        });
        *open += 1;
        granted
    }

    /// Gives a slot to the next request.
    pub(super) fn grant(&mut self, now: Duration, waits: Waits) {
        let rounds = self.waiting.iter().map(|waiting| waiting.round);
        let first = rounds.zip(0..).min();
        if let Some(next) = first.and_then(|(_, place)| self.waiting.remove(place)) {
            self.count_late(now.saturating_sub(next.arrived), waits, 1);
            self.round = self.round.max(next.round);
            self.running += 1;
            let _ticket_exists_until_cancel = next.grant.send(());
        }
    }

    /// Removes the request whose ticket was dropped, unless it has lost its place.
    pub(super) fn cancel(&mut self, now: Duration, waits: Waits) {
        if let Some(place) = self
            .waiting
            .iter()
            .position(|waiter| waiter.grant.is_closed())
        {
            let wait = now.saturating_sub(self.waiting[place].arrived);
            self.count_late(wait, waits, ABANDONED);
            self.remove(place);
        }
    }

    /// Measures the wait of the oldest request, and rejects all late requests during an overload.
    pub(super) fn shed(&mut self, now: Duration, waits: Waits) {
        while let Some(oldest) = self.waiting.front()
            && let wait = now.saturating_sub(oldest.arrived)
            && wait >= waits.target
        {
            let (since, late) = *self.late.get_or_insert((now, 0));
            let is_sustained = late > BURST && now >= since + waits.burst / 2;
            if !is_sustained && wait < waits.burst && !self.is_overloaded(now) {
                return;
            }
            self.overloaded_until = now + RECOVERY;
            self.remove(0);
        }
        self.late = None;
    }

    /// Returns the newest waiting request of the client with the most open requests, if it has more
    /// than `than`.
    pub(super) fn place_of_busiest(&self, than: usize) -> Option<usize> {
        // Most rejections end here, without a lookup for each waiting request.
        if self.open.values().all(|open| *open <= than) {
            return None;
        }
        let open = self.waiting.iter().map(|waiter| self.open(waiter.client));
        let (most, place) = open.zip(0..).max()?;
        (most > than).then_some(place)
    }

    /// Rejects a waiting request.
    pub(super) fn remove(&mut self, place: usize) {
        if let Some(waiting) = self.waiting.remove(place) {
            self.close(waiting.client);
        }
    }

    /// Removes a request that has a slot.
    pub(super) fn release(&mut self, client: ClientId) {
        self.running -= 1;
        self.close(client);
    }

    fn count_late(&mut self, wait: Duration, waits: Waits, weight: u32) {
        if let Some((_, late)) = self.late.as_mut().filter(|_| wait >= waits.target) {
            *late = late.saturating_add(weight);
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
