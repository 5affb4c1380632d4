//! The history of a simulation.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use stanchion_kernel::{Timestamp, Uuid};
use stanchion_stock::command::{Command, Step};
use stanchion_stock::{
    Adjust, Configure, Count, Counted, Line, Lines, Movement, Outcome, Reservation, StockError,
    StockRow, Strategy, Transfer,
};
use stanchion_store::idempotency::IdempotencyKey;

/// The events of a simulation, and the final content of the database.
#[derive(Debug)]
pub struct History {
    /// The seed.
    pub seed: u64,
    /// The events in order.
    pub events: Vec<Event>,
    /// The final content of the database.
    pub left: Left,
}

/// The final content of the database.
#[derive(Debug)]
pub struct Left {
    /// All rows, by SKU.
    pub rows: Vec<StockRow>,
    /// All reservations, by id.
    pub reservations: Vec<Reservation>,
    /// All movements, in the order of their commits.
    pub movements: Vec<Movement>,
}

/// An event.
#[derive(Debug)]
pub enum Event {
    /// A client sent a request.
    Requested {
        /// The number of the call, from 0.
        call: usize,
        /// The number of the server.
        server: usize,
        /// The strategy for the request.
        strategy: Strategy,
        /// The request.
        request: Request,
    },
    /// A client got a response, or gave up.
    Answered {
        /// The number of the call.
        call: usize,
        /// The response.
        response: Response,
    },
    /// The database decided commands.
    Decided(Decision),
    /// The database read rows.
    Read {
        /// The requested SKUs.
        skus: Vec<String>,
        /// The existing rows.
        rows: Vec<StockRow>,
    },
    /// A fault of a server or of its backend.
    Fault {
        /// The number of the server.
        server: usize,
        /// The name of the fault.
        what: &'static str,
    },
    /// The faults end. Every later request must succeed.
    Quiet,
}

/// Commands that the database decided together.
#[derive(Debug)]
pub struct Decision {
    /// The number of the server.
    pub server: usize,
    /// Number of events before the commit or, if nothing changed, before the read.
    pub position: usize,
    /// Whether it changed rows, reservations or the times of counts.
    pub is_commit: bool,
    /// The database's clock at the time of the read.
    pub at: Timestamp,
    /// The database's clock at the end of the transaction.
    pub ended: Timestamp,
    /// Retention of the outcomes of keys, from `at` on.
    pub keep: Duration,
    /// The SKUs that were sold without counting when the transaction began.
    pub uncounted: BTreeSet<String>,
    /// The rows of a single command as it has read them. The optimistic strategy may commit after
    /// another edit of a bundle.
    pub read: Option<BTreeMap<String, StockRow>>,
    /// The commands with their outcomes.
    pub decided: Vec<(Command, Outcome)>,
    /// The written rows.
    pub rows: Vec<StockRow>,
    /// The written movements, in order.
    pub movements: Vec<Movement>,
}

/// A request of a client.
#[derive(Clone, Debug)]
pub struct Request {
    /// The number of the operation, from 1. A retry has the same number.
    pub operation: u64,
    /// The requested change.
    pub change: Change,
    /// The idempotency key.
    pub key: Option<IdempotencyKey>,
}

/// The kinds of requests.
#[derive(Clone, Debug)]
pub enum Change {
    /// A new reservation. The last three digits of its lifetime are the number of the operation.
    Reserve {
        /// The lines.
        lines: Lines,
        /// The locations to use; empty for all.
        locations: Vec<String>,
        /// Lifetime in microseconds.
        ttl_us: u64,
    },
    /// A step of a reservation. The last three digits of a new lifetime are the number of the
    /// operation.
    Update {
        /// The reservation.
        id: Uuid,
        /// The step.
        step: Step,
        /// The required version.
        if_version: Option<i64>,
    },
    /// Counts of different SKUs. Their reason is the number of the operation.
    Count(Vec<Count>),
    /// An adjustment. Its reason is the number of the operation.
    Adjust(Adjust),
    /// A transfer. Its reason is the number of the operation.
    Transfer(Transfer),
    /// New settings.
    Configure(Configure),
    /// New contents of a bundle, sorted by SKU. The request has no key.
    SetComponents(String, Vec<Line>),
}

/// The response to a client.
#[derive(Clone, Debug)]
pub enum Response {
    /// The reservation.
    Reservation(Reservation),
    /// The row.
    Row(StockRow),
    /// The result of each count.
    Counts(Vec<Counted>),
    /// An error of the ledger.
    Error(StockError),
    /// No response: the server or the connection failed, or the client gave up.
    Nothing,
}
