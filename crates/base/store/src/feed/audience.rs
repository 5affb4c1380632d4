//! Recipients of a hint, and their form in a notification.

use std::collections::BTreeSet;

/// First word of a payload that wakes workers. The names of the queues follow, unless it is meant
/// for all.
const JOBS: &str = "jobs";
/// Like [`JOBS`], for a payload that wakes no consumer of the feed.
const WORKERS: &str = "workers";
/// PostgreSQL rejects a longer payload.
const MAX_PAYLOAD_BYTES: usize = 7999;

/// Recipients of a hint. Each idle worker responds to a hint with a claim, so it should get only
/// those about its own queues.
///
/// The consumers of the feed are normally included, because dead letters appear in it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) enum Audience {
    /// No workers.
    #[default]
    Feed,
    /// The workers of these queues. Names have no spaces.
    Queues(BTreeSet<String>),
    AllQueues,
    /// Like `Queues`, but without the consumers of the feed, which would each read it in vain.
    OnlyWorkers(BTreeSet<String>),
}

impl Audience {
    pub(crate) fn includes(&self, queue: &str) -> bool {
        match self {
            Self::Feed => false,
            Self::Queues(queues) | Self::OnlyWorkers(queues) => queues.contains(queue),
            Self::AllQueues => true,
        }
    }

    /// Adds the recipients of another hint.
    pub(crate) fn add(&mut self, other: Self) {
        let includes_feed = self.includes_feed() || other.includes_feed();
        let queues = std::mem::take(self).into_queues().zip(other.into_queues());
        *self = match queues {
            None => Self::AllQueues,
            Some((mut queues, more)) => {
                queues.extend(more);
                if !includes_feed {
                    Self::OnlyWorkers(queues)
                } else if queues.is_empty() {
                    Self::Feed
                } else {
                    Self::Queues(queues)
                }
            }
        };
    }

    pub(super) fn includes_feed(&self) -> bool {
        !matches!(self, Self::OnlyWorkers(_))
    }

    /// Returns the names of the queues; `None` for all.
    fn into_queues(self) -> Option<BTreeSet<String>> {
        match self {
            Self::Feed => Some(BTreeSet::new()),
            Self::Queues(queues) | Self::OnlyWorkers(queues) => Some(queues),
            Self::AllQueues => None,
        }
    }

    /// Returns the payload of a notification. If the names do not fit, it is meant for all queues.
    pub(super) fn to_payload(&self) -> String {
        match self {
            Self::Feed => String::new(),
            Self::Queues(queues) | Self::OnlyWorkers(queues) => {
                let names: Vec<&str> = queues.iter().map(String::as_str).collect();
                let word = if self.includes_feed() { JOBS } else { WORKERS };
                let payload = format!("{word} {}", names.join(" "));
                if payload.len() > MAX_PAYLOAD_BYTES {
                    return JOBS.to_owned();
                }
                payload
            }
            Self::AllQueues => JOBS.to_owned(),
        }
    }

    pub(super) fn from_payload(payload: &str) -> Self {
        let queues = |names: &str| names.split(' ').map(str::to_owned).collect();
        match payload.split_once(' ') {
            Some((JOBS, names)) => Self::Queues(queues(names)),
            Some((WORKERS, names)) => Self::OnlyWorkers(queues(names)),
            None if payload == JOBS => Self::AllQueues,
            _ => Self::Feed,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn of(queue: &str) -> Audience {
        Audience::Queues([queue.to_owned()].into())
    }

    fn received(hints: impl IntoIterator<Item = Audience>) -> Audience {
        let mut hints = hints.into_iter();
        let mut combined = hints.next().unwrap();
        for hint in hints {
            combined.add(hint);
        }
        Audience::from_payload(&combined.to_payload())
    }

    #[test]
    fn combined_hints_lose_no_recipient() {
        assert_eq!(received([Audience::Feed]), Audience::Feed);
        let both = received([of("mail"), Audience::Feed, of("erp")]);
        assert!(both.includes("mail") && both.includes("erp") && !both.includes("jobs"));
        let all = received([of("mail"), Audience::AllQueues, of("erp")]);
        assert_eq!(all, Audience::AllQueues);
        let workers = || Audience::OnlyWorkers(["mail".to_owned()].into());
        assert_eq!(received([workers(), workers()]), workers());
        assert_eq!(received([workers(), Audience::Feed]), of("mail"));
        assert_eq!(received([Audience::Feed, workers()]), of("mail"));
        let too_many = (0..1000).map(|n| of(&format!("queue-{n}")));
        assert_eq!(received(too_many), Audience::AllQueues);
    }
}
