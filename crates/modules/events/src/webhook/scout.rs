//! Reads on beyond a window that is full of failing events, and finds those that can pass. No I/O.
//!
//! After an import of 100,000 products, a receiver that rejects `product.*` fills the window, and
//! the next stock event is far behind it. A wrong secret fills it too, so the events can be neither
//! set aside nor all kept in memory. The scout skips the types that fail, and brings the others
//! into the window. A receiver may reject only some events of a type, so it also picks one of each
//! skipped type from every page as a probe. The ordinary reader follows, and adds the skipped
//! events as the window empties.

use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hasher as _};

use fixedbitset::FixedBitSet;

use super::window::{Item, Window};

/// Size of the set of subjects: 1 MiB. After a million subjects, one in nine new ones is mistaken
/// for a skipped one and waits too.
const BITS: usize = 1 << 23;

pub(super) struct Scout<C> {
    /// Cursor after the last page.
    pub(super) unread: C,
    /// Number of changes that it has read and the ordinary reader has not.
    pub(super) lead: usize,
    /// Hashes of the subjects with a skipped event, which no later one may overtake.
    skipped: FixedBitSet,
}

impl<C> Scout<C> {
    /// Starts at the end of the window.
    pub(super) fn new(unread: C) -> Self {
        Self {
            unread,
            lead: 0,
            skipped: FixedBitSet::with_capacity(BITS),
        }
    }

    /// Returns the events of the next page that belong in the window. Without `has_room`, they are
    /// only probes.
    pub(super) fn pick(
        &mut self,
        page: Vec<Item>,
        window: &Window<C>,
        has_room: bool,
    ) -> Vec<Item> {
        let mut picked = Vec::new();
        let mut probes = BTreeMap::new();
        for mut item in page {
            let mut hasher = DefaultHasher::new();
            hasher.write(item.event.key.as_bytes());
            let subject = hasher.finish() as usize % BITS;
            if self.skipped.contains(subject) {
                continue;
            }
            if has_room && window.is_promising(&item.event) {
                picked.push(item);
                continue;
            }
            self.skipped.insert(subject);
            if !window.would_wait(&item.event) {
                item.is_probe = true;
                probes.insert(item.event.r#type.clone(), item);
            }
        }
        picked.extend(probes.into_values());
        picked
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::time::Duration;

    use stanchion_brokers::Event;

    use super::super::window::Outcome;
    use super::*;

    fn item(r#type: &str, key: &str) -> Item {
        Item {
            event: Event {
                id: String::new(),
                r#type: r#type.to_owned(),
                key: key.to_owned(),
                body: String::new(),
            },
            seq: 0,
            committed_at: Default::default(),
            is_probe: false,
        }
    }

    #[test]
    fn nothing_overtakes_a_skipped_event_of_its_subject() {
        let mut scout = Scout::new(());
        let mut window = Window::new();
        window.push(item("created", "in the window"), &Arc::new(()));
        window.take(Duration::ZERO, 1);
        window.settle(Duration::ZERO, 0, Outcome::Rejected);
        let mut pick = |page: &[(&str, &str)], has_room| {
            let page = page.iter().map(|(r#type, key)| item(r#type, key));
            let picked = scout.pick(page.collect(), &window, has_room).into_iter();
            let name = |item: Item| item.event.key + if item.is_probe { "?" } else { "" };
            picked.map(name).collect::<Vec<_>>().join(" ")
        };
        let first = [
            ("created", "a"),
            ("created", "b"),
            ("low", "c"),
            ("low", "d"),
        ];
        assert_eq!(pick(&first, true), "c d b?");
        let second = [("out", "c"), ("created", "in the window"), ("deleted", "a")];
        assert_eq!(pick(&second, true), "c");
        assert_eq!(pick(&[("low", "c"), ("low", "e")], false), "e?");
        assert_eq!(pick(&[("out", "c"), ("out", "d")], true), "d");
    }
}
