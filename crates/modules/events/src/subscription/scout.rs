//! Looks for an acceptable event beyond a window that is full of rejected ones. No I/O.
//!
//! After an import of 100,000 products, a receiver that rejects `product.*` fills the window, and the next stock event is far behind it.
//! A wrong secret fills it too, so the events can be neither set aside nor all kept in memory. The scout reads on, and picks one event of
//! each type from every page. If such a probe passes, the events before it are at fault, and the window moves again.

use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hasher as _};

use fixedbitset::FixedBitSet;

use super::window::Item;

/// Size of the set of subjects: 1 MiB. After a million subjects, one in nine new ones is mistaken for a known one and makes no probe.
const BITS: usize = 1 << 23;

pub(super) struct Scout<C> {
    /// Cursor after the last page.
    pub(super) unread: C,
    /// Hashes of the subjects that have an earlier undelivered event, which a probe must not overtake.
    waiting: FixedBitSet,
}

impl<C> Scout<C> {
    /// Starts at the end of a window with these subjects.
    pub(super) fn new<'a>(unread: C, subjects: impl Iterator<Item = &'a str>) -> Self {
        let mut scout = Self {
            unread,
            waiting: FixedBitSet::with_capacity(BITS),
        };
        for subject in subjects {
            scout.is_first(subject);
        }
        scout
    }

    /// Returns the probes of the next page.
    pub(super) fn probes(&mut self, page: Vec<Item>) -> Vec<Item> {
        let mut by_type = BTreeMap::new();
        for mut item in page {
            if self.is_first(&item.event.key) {
                item.is_probe = true;
                by_type.insert(item.event.r#type.clone(), item);
            }
        }
        by_type.into_values().collect()
    }

    /// Remembers a subject, and returns whether it is new.
    fn is_first(&mut self, subject: &str) -> bool {
        let mut hasher = DefaultHasher::new();
        hasher.write(subject.as_bytes());
        !self.waiting.put(hasher.finish() as usize % BITS)
    }
}

#[cfg(test)]
mod tests {
    use stanchion_brokers::Event;

    use super::*;

    #[test]
    fn a_probe_never_overtakes_an_event_of_its_subject() {
        let mut scout = Scout::new((), ["in the window"].into_iter());
        let mut probes = |page: &[(&str, &str)]| {
            let item = |(r#type, key): &(&str, &str)| Item {
                event: Event {
                    id: String::new(),
                    r#type: (*r#type).to_owned(),
                    key: (*key).to_owned(),
                    body: String::new(),
                },
                seq: 0,
                committed_at: Default::default(),
                is_probe: false,
            };
            let probes = scout.probes(page.iter().map(item).collect());
            Vec::from_iter(probes.into_iter().map(|it| it.event.key))
        };
        let first = [("created", "a"), ("created", "b"), ("low", "c")];
        assert_eq!(probes(&first), ["b", "c"]);
        let second = [("out", "d"), ("out", "in the window"), ("deleted", "a")];
        assert_eq!(probes(&second), ["d"]);
    }
}
