//! Notices the warnings that PostgreSQL sends during a statement.
//!
//! sqlx does not return them. It only logs them, from the task that runs the statement, so we run it with a subscriber of our own.
//! That works whatever the application logs.

use std::cell::Cell;
use std::sync::LazyLock;

use tracing::instrument::WithSubscriber as _;
use tracing::level_filters::LevelFilter;
use tracing::span::{Attributes, Id, Record};
use tracing::{Dispatch, Event, Level, Metadata, Subscriber};

tokio::task_local! {
    static HAS_WARNED: Cell<bool>;
}

/// The second one only has to exist. While a process has a single subscriber, `tracing` assumes that it is the global one, and disables
/// an event for good if it first occurs outside of that subscriber's scope.
static LISTENERS: LazyLock<[Dispatch; 2]> =
    LazyLock::new(|| [Dispatch::new(Listener), Dispatch::new(Listener)]);

/// Returns the statement's result, and whether the server has sent a warning. Nothing is logged while it runs.
pub(super) async fn watch<T>(statement: impl Future<Output = T>) -> (T, bool) {
    let watched = async {
        let result = statement.with_subscriber(LISTENERS[0].clone()).await;
        (result, HAS_WARNED.with(Cell::get))
    };
    HAS_WARNED.scope(Cell::new(false), watched).await
}

struct Listener;

impl Subscriber for Listener {
    fn enabled(&self, metadata: &Metadata<'_>) -> bool {
        metadata.target() == "sqlx::postgres::notice" && *metadata.level() == Level::WARN
    }

    fn max_level_hint(&self) -> Option<LevelFilter> {
        Some(LevelFilter::WARN)
    }

    fn event(&self, event: &Event<'_>) {
        if self.enabled(event.metadata()) {
            let _not_watched = HAS_WARNED.try_with(|has_warned| has_warned.set(true));
        }
    }

    fn new_span(&self, _: &Attributes<'_>) -> Id {
        Id::from_u64(1)
    }

    fn record(&self, _: &Id, _: &Record<'_>) {}

    fn record_follows_from(&self, _: &Id, _: &Id) {}

    fn enter(&self, _: &Id) {}

    fn exit(&self, _: &Id) {}
}
