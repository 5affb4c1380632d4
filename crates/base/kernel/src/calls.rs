//! Statements and waits of the current request.
//!
//! A server records them for every request, and converts only sampled requests to traces. Outside
//! of [`Calls::scope`] the functions do nothing.

use std::fmt::Display;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use crate::Clock;

/// Name of the [`tag`] with the id of the API key, or else the client's address.
pub const CLIENT_TAG: &str = "client.address";
/// Name of the [`tag`] with a SKU that the request changes.
pub const SKU_TAG: &str = "stanchion.sku";
/// Name of the [`tag`] with a switch that the request needs.
pub const FEATURE_TAG: &str = "feature_flag.key";

/// Largest number of calls, and of tags, of one request.
const MAX_ENTRIES: usize = 32;

tokio::task_local! {
    static CURRENT: Option<Calls>;
}

/// Kind of a call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CallKind {
    /// Statement of the database.
    Statement,
    /// Wait for a connection.
    Pool,
    /// Wait in a queue of this process.
    Queue,
    /// Request to another service.
    Dependency,
}

/// A call of a request.
#[derive(Debug)]
pub struct Call {
    /// Kind.
    pub kind: CallKind,
    /// Name of the statement, pool, queue or service.
    pub name: &'static str,
    /// Offset from the start of the request.
    pub start: Duration,
    /// End after the start of the request; `None` while the call runs.
    pub end: Option<Duration>,
}

/// Calls and properties of a request.
#[derive(Debug, Default)]
pub struct Record {
    /// Up to 32 calls in the order of their starts.
    pub calls: Vec<Call>,
    /// Names and values of properties.
    pub tags: Vec<(&'static str, String)>,
}

/// Recorder of one request. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Calls(Arc<(Clock, Duration, Mutex<Record>)>);

impl Calls {
    /// Creates a recorder for a request that started at this monotonic time.
    pub fn new(clock: Clock, started: Duration) -> Self {
        Self(Arc::new((clock, started, Mutex::default())))
    }

    /// Records the calls of a future.
    pub fn scope<F: Future>(&self, future: F) -> impl Future<Output = F::Output> + use<F> {
        CURRENT.scope(Some(self.clone()), future)
    }

    /// Takes the record.
    pub fn take(&self) -> Record {
        std::mem::take(&mut self.record())
    }

    /// Adds the calls of a batch, which several requests share, to the current request. This must
    /// not be that request's own recorder.
    pub fn copy_to_current(&self) {
        let Some(current) = Self::current() else {
            return;
        };
        let shift = |offset: Duration| (self.started() + offset).saturating_sub(current.started());
        let mut record = current.record();
        let room = MAX_ENTRIES.saturating_sub(record.calls.len());
        for call in self.record().calls.iter().take(room) {
            record.calls.push(Call {
                start: shift(call.start),
                end: call.end.map(shift),
                ..*call
            });
        }
    }

    fn started(&self) -> Duration {
        self.0.1
    }

    fn current() -> Option<Self> {
        CURRENT.try_with(Clone::clone).ok()?
    }

    fn elapsed(&self) -> Duration {
        let (clock, started, _) = &*self.0;
        clock.monotonic().saturating_sub(*started)
    }

    fn record(&self) -> MutexGuard<'_, Record> {
        self.0.2.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// A running call. It ends on drop.
#[derive(Debug)]
pub struct Running(Calls, usize);

impl Drop for Running {
    fn drop(&mut self) {
        if let Some(call) = self.0.record().calls.get_mut(self.1) {
            call.end = Some(self.0.elapsed());
        }
    }
}

/// Starts a call of the current request.
pub fn begin(kind: CallKind, name: &'static str) -> Option<Running> {
    let current = Calls::current()?;
    let mut record = current.record();
    let place = Some(record.calls.len()).filter(|place| *place < MAX_ENTRIES)?;
    record.calls.push(Call {
        kind,
        name,
        start: current.elapsed(),
        end: None,
    });
    drop(record);
    Some(Running(current, place))
}

/// Adds a property to the current request.
pub fn tag(name: &'static str, value: &dyn Display) {
    if let Some(current) = Calls::current() {
        let tags = &mut current.record().tags;
        if tags.len() < MAX_ENTRIES {
            tags.push((name, value.to_string()));
        }
    }
}

/// Attributes the calls of a future to the current request, also if another task runs it.
pub fn inherit<F: Future>(future: F) -> impl Future<Output = F::Output> {
    CURRENT.scope(Calls::current(), future)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Timestamp;

    #[test]
    fn a_request_gets_the_calls_of_its_batch_at_their_times() {
        let second = Duration::from_secs(1);
        let (clock, hand) = Clock::manual(Timestamp::default());
        let request = Calls::new(clock.clone(), clock.monotonic());
        hand.advance(second);
        let batch = Calls::new(clock.clone(), clock.monotonic());
        CURRENT.sync_scope(Some(batch.clone()), || {
            let _call = begin(CallKind::Statement, "shared");
            hand.advance(second);
        });
        CURRENT.sync_scope(Some(request.clone()), || batch.copy_to_current());
        let call = request.take().calls.remove(0);
        assert_eq!(call.name, "shared");
        assert_eq!((call.start, call.end), (second, Some(2 * second)));
    }
}
