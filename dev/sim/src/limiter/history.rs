//! Recorded events.

use std::time::Duration;

use stanchion_limiter::Limit;

/// All events of a simulation.
#[derive(Debug)]
pub struct History {
    /// The seed.
    pub seed: u64,
    /// Limits of the buckets.
    pub limits: Vec<Limit>,
    /// Speed of the fastest clock of a node, in millionths; at least one million. Buckets fill by
    /// the clock of a node.
    pub fastest: u64,
    /// Events in order.
    pub events: Vec<Event>,
}

/// An event.
#[derive(Clone, Debug)]
pub enum Event {
    /// A call returned or failed.
    Call(Call),
    /// The wall clock of a node was stepped.
    Stepped {
        /// Moment in true time.
        at: Duration,
        /// Size of the step in microseconds; negative for a step back.
        by_us: i64,
    },
    /// A node was promoted.
    Promoted {
        /// The node.
        node: usize,
        /// Moment in true time.
        at: Duration,
        /// Reason.
        why: &'static str,
    },
    /// A fault.
    Fault(&'static str),
    /// End of all faults. Every later call must get a response.
    Quiet,
    /// All servers requested more than the rate of a bucket, which was full at first.
    Demanded {
        /// The bucket.
        bucket: usize,
        /// Start in true time.
        since: Duration,
        /// End in true time.
        until: Duration,
    },
}

/// A call and its response.
#[derive(Clone, Debug)]
pub struct Call {
    /// The server.
    pub server: usize,
    /// Purpose.
    pub purpose: Purpose,
    /// Requested tokens by bucket.
    pub parts: Vec<Part>,
    /// Moment of the call, in true time.
    pub sent: Duration,
    /// Moment of the response, in true time.
    pub decided: Duration,
    /// Result.
    pub outcome: Outcome,
}

/// Tokens that a call requests from one bucket.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Part {
    /// The bucket.
    pub bucket: usize,
    /// Number of tokens.
    pub cost: u64,
}

/// Purpose of a call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Purpose {
    /// Normal load.
    Work,
    /// Checks that the server admits calls again.
    Life,
    /// Checks that the bucket is full again, so no token was lost.
    Whole,
    /// Checks that the available tokens are used.
    Demand,
    /// Checks that the only caller of a bucket is admitted after it has waited for `retry_after`.
    Retry,
}

/// Result of a call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// All tokens were taken.
    Admitted,
    /// No token was taken.
    Denied,
    /// The store could not be reached.
    Failed,
}
