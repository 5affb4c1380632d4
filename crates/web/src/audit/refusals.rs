//! Counts of failed sign-ins and refused requests.
//!
//! Anyone can cause these, so a row for each would let a stranger fill the disk. A server counts
//! them in memory, and one entry names the most frequent addresses, callers and routes. It has
//! nothing from a request's body or URL, because people type their password into the wrong field.

use std::cmp::Reverse;
use std::collections::HashMap;
use std::hash::Hash;
use std::net::IpAddr;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use serde_json::Value;
use stanchion_guard::Scope;
use stanchion_kernel::{Clock, Timestamp};

use super::entry::storable;
use super::{Action, Actor, Entry};
use crate::caller::Identity;

/// Number of different addresses, callers or routes that are counted. Further ones only add to the
/// total.
const MAX_COUNTED: usize = 1_000;
/// Number of them that an entry names.
const MAX_NAMED: usize = 10;

/// A refused request.
pub(crate) struct Refusal<'a> {
    pub(crate) address: IpAddr,
    pub(crate) identity: &'a Identity,
    /// Method and path pattern.
    pub(crate) route: &'a Arc<str>,
}

/// The refusals of one kind since the last entry.
#[derive(Debug)]
pub(crate) struct Refusals {
    server: Actor,
    action: Action,
    clock: Clock,
    counts: Mutex<Option<Counts>>,
}

#[derive(Debug, Default)]
struct Counts {
    total: u64,
    first_at: Timestamp,
    last_at: Timestamp,
    addresses: HashMap<IpAddr, u64>,
    /// Only callers with valid credentials, so that an anonymous flood cannot hide them.
    callers: HashMap<String, u64>,
    routes: HashMap<Arc<str>, u64>,
}

impl Refusals {
    pub(super) fn new(server: Actor, action: Action, clock: Clock) -> Self {
        Self {
            server,
            action,
            clock,
            counts: Mutex::default(),
        }
    }

    pub(crate) fn add(&self, refusal: &Refusal<'_>) {
        let caller = match refusal.identity {
            Identity::Anonymous => None,
            Identity::Key(id) => Some(format!("key:{id}")),
            Identity::Person(id) => Some(format!("person:{id}")),
            Identity::Token(subject) => Some(storable(&format!("token:{subject}"))),
        };
        let now = self.clock.now();
        let mut counts = self.counts();
        let counts = counts.get_or_insert_with(|| Counts {
            first_at: now,
            ..Counts::default()
        });
        counts.total += 1;
        counts.last_at = now;
        count(&mut counts.addresses, Scope::network(refusal.address));
        count(&mut counts.routes, Arc::clone(refusal.route));
        if let Some(caller) = caller {
            count(&mut counts.callers, caller);
        }
    }

    /// Returns the entry for the refusals so far, and starts again at zero.
    pub(super) fn take(&self) -> Option<Entry> {
        let counts = self.counts().take()?;
        let entry = Entry::new(self.server.clone(), self.action)
            .detail("count", counts.total)
            .detail("first_at", counts.first_at.to_string())
            .detail("addresses", most_frequent(counts.addresses))
            .detail("callers", most_frequent(counts.callers))
            .detail("routes", most_frequent(counts.routes));
        Some(Entry {
            occurred_at: Some(counts.last_at),
            ..entry
        })
    }

    fn counts(&self) -> MutexGuard<'_, Option<Counts>> {
        self.counts.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn count<K: Eq + Hash>(counts: &mut HashMap<K, u64>, key: K) {
    if let Some(count) = counts.get_mut(&key) {
        *count += 1;
    } else if counts.len() < MAX_COUNTED {
        counts.insert(key, 1);
    }
}

/// Returns a JSON object with the highest counts.
fn most_frequent<K: ToString>(counts: HashMap<K, u64>) -> Value {
    let mut counts: Vec<_> = counts.into_iter().collect();
    counts.sort_unstable_by_key(|(_, count)| Reverse(*count));
    counts
        .into_iter()
        .take(MAX_NAMED)
        .map(|(key, count)| (key.to_string(), count))
        .collect()
}

#[cfg(test)]
mod tests {
    use std::net::Ipv4Addr;

    use serde_json::json;

    use super::*;

    #[test]
    fn a_botnet_takes_bounded_memory_and_hides_no_caller_with_credentials() {
        let server = Actor::server("test");
        let refusals = Refusals::new(server, Action::RequestRefused, Clock::system());
        let route = Arc::from("GET /v1/keys");
        let add = |address: u32, identity: &Identity| {
            refusals.add(&Refusal {
                address: Ipv4Addr::from(address).into(),
                identity,
                route: &route,
            });
        };
        for address in 0..50_000 {
            add(address, &Identity::Anonymous);
        }
        add(7, &Identity::Token("insider".into()));
        let remembered = refusals.counts().as_ref().unwrap().addresses.len();
        assert_eq!(remembered, MAX_COUNTED);

        let details = refusals.take().unwrap().details;
        assert_eq!(details["count"], 50_001);
        assert_eq!(details["addresses"].as_object().unwrap().len(), MAX_NAMED);
        assert_eq!(details["addresses"]["0.0.0.7"], 2);
        assert_eq!(details["callers"], json!({"token:insider": 1}));
        assert!(refusals.take().is_none());
    }
}
