//! The id of an event, by which a receiver recognizes a duplicate.
//!
//! An entry must keep its id when the database is restored, upgraded or fails over, because the
//! receiver may already have it. Its number alone is not enough, because a restored database uses
//! the numbers of lost entries again. So the id consists of the entry's time and its number.

use serde::{Deserialize, Serialize};
use stanchion_store::feed::Entry;

/// The entries from before the upgrade of release 0.4, whose ids have the database's incarnation in
/// place of the time. A migration writes it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize)]
pub(super) struct FormerIds {
    incarnation: u64,
    /// Time of the last such entry, in microseconds since the Unix epoch.
    until_us: i64,
}

pub(super) fn event_id(entry: &Entry, former: Option<FormerIds>) -> String {
    let at_us = entry.at.as_micros();
    let prefix = match former {
        Some(former) if at_us <= former.until_us => former.incarnation,
        _ => at_us.cast_unsigned(),
    };
    format!("{prefix:016x}-{}", entry.seq)
}
