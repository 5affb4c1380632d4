//! The work of the server that holds the lease: read the change feed, send, and move the cursor.

use std::sync::Arc;
use std::time::Duration;

use metrics::{Histogram, histogram};
use stanchion_brokers::{BrokerError, Event, Sender};
use stanchion_catalog::{Catalog, CatalogError};
use stanchion_store::StoreError;
use stanchion_web::Host;
use tokio::sync::watch;
use tokio::time::sleep;

use super::Subscription;
use super::row::{Cursor, State};
use super::window::Window;
use crate::status::clip;
use crate::{ConnectionState, LastError, Services, handlers};

/// Number of changes in one read.
const PAGE: usize = 500;
/// Number of unconfirmed events at which reading stops.
const MAX_WINDOW: usize = 2_000;
/// Shortest interval between two reads that reach the end of the feed. It bounds the load of the database while writes never stop.
const READ_INTERVAL: Duration = Duration::from_millis(5);
/// Longest wait before the next read, and so the precision of retries.
const TICK: Duration = Duration::from_millis(250);

pub(super) struct Delivery<'a> {
    subscription: &'a Subscription,
    services: &'a Services,
    /// The state that the lease keeper saves.
    state: &'a watch::Sender<State>,
    window: Window<Cursor>,
    /// Cursor after the events in the window.
    unread: Cursor,
    sender: Option<Box<dyn Sender>>,
    latency: Histogram,
}

impl<'a> Delivery<'a> {
    pub(super) fn new(
        subscription: &'a Subscription,
        services: &'a Services,
        state: &'a watch::Sender<State>,
    ) -> Self {
        let unread = state.borrow().cursor.clone();
        let latency = histogram!("stanchion_subscription_delivery_seconds", "subscription" => subscription.name.to_string());
        Self {
            subscription,
            services,
            state,
            window: Window::new(),
            unread,
            sender: None,
            latency,
        }
    }

    pub(super) async fn run(mut self) {
        let store = &self.services.host.store;
        let mut hints = store.listen();
        loop {
            let read_at = store.clock().monotonic();
            let has_more = self.window.len() < MAX_WINDOW
                && self.read().await.unwrap_or_else(|error| {
                    self.report(format_args!("cannot read the change feed: {error}"));
                    false
                });
            self.move_cursor();
            while self.send().await {
                self.move_cursor();
            }
            if !has_more {
                hints.wait(TICK.min(store.config().feed_poll)).await;
                sleep((read_at + READ_INTERVAL).saturating_sub(store.clock().monotonic())).await;
            }
        }
    }

    /// Adds a page to the window. Returns whether more changes may be waiting.
    async fn read(&mut self) -> Result<bool, StoreError> {
        let (store, from) = (&self.services.host.store, Arc::new(self.unread.clone()));
        let Some(page) = store.changes(&from.position, PAGE).await? else {
            self.unread = Cursor::after_gap(store).await?;
            tracing::warn!(subscription = %self.subscription.name, "changes are missing; the subscriber gets feed.gap");
            return Ok(true);
        };
        let (incarnation, encoder) = (from.position.incarnation(), &self.subscription.encoder);
        let mut events = Vec::from_iter(from.gap.map(|at| (encoder.gap(incarnation, at), at)));
        for entry in &page.entries {
            if let Some(r#type) = self.subscription.types.of(&entry.change)
                && !is_false_shortage(&self.services.host, r#type, &entry.change.key).await?
            {
                events.push((
                    encoder.of_entry(store, r#type, incarnation, entry).await?,
                    entry.at,
                ));
            }
        }
        for (event, at) in events {
            self.window.push(event, at, &from);
        }
        self.unread = Cursor {
            position: page.next,
            gap: None,
        };
        Ok(page.entries.len() == PAGE)
    }

    /// Moves the cursor up to the oldest event without a confirm.
    fn move_cursor(&self) {
        let cursor = self.window.cursor().unwrap_or(&self.unread);
        if self.state.borrow().cursor != *cursor {
            self.state
                .send_modify(|state| state.cursor = cursor.clone());
        }
    }

    /// Sends one batch. Returns `false` if no event is due.
    async fn send(&mut self) -> bool {
        let (subscription, clock) = (self.subscription, self.services.host.store.clock());
        if self.window.batch(clock.monotonic(), 1).0.is_empty() {
            return false;
        }
        let sender = match self.sender.take() {
            Some(sender) => Ok(sender),
            None => subscription.endpoint.sender(&subscription.settings).await,
        };
        let size = sender.as_ref().map_or(1, |sender| sender.batch_size());
        let (numbers, events) = self.window.batch(clock.monotonic(), size);
        let results = self.send_on(sender, &events).await;
        let settled = self.window.settle(clock.monotonic(), &numbers, &results);
        for pending in &settled.delivered {
            self.latency.record(clock.now().since(pending.committed_at));
        }
        subscription.count("delivered", settled.delivered.len());
        subscription.count("failed", events.len() - settled.delivered.len());
        let connection = if settled.delivered.is_empty() {
            ConnectionState::Failing
        } else {
            ConnectionState::Connected
        };
        self.state.send_if_modified(|state| {
            std::mem::replace(&mut state.connection, connection) != connection
        });
        if let Some(error) = results.iter().find_map(|result| result.as_ref().err()) {
            self.report(error);
        }
        // The cursor passes these events only after they are jobs.
        for pending in settled.set_aside {
            while let Err(error) =
                handlers::set_aside(subscription, self.services, &pending.event).await
            {
                self.report(format_args!("cannot enqueue `event.deliver`: {error}"));
                sleep(TICK).await;
            }
        }
        true
    }

    /// Sends events, and keeps the connection if it still works.
    async fn send_on(
        &mut self,
        sender: Result<Box<dyn Sender>, BrokerError>,
        events: &[Event],
    ) -> Vec<Result<(), BrokerError>> {
        let mut sender = match sender {
            Ok(sender) => sender,
            Err(error) => return vec![Err(error); events.len()],
        };
        let results = sender.send(events).await;
        let works = |result: &Result<(), BrokerError>| {
            matches!(result, Ok(()) | Err(BrokerError::Rejected(_)))
        };
        self.sender = results.iter().all(works).then_some(sender);
        results
    }

    fn report(&self, error: impl std::fmt::Display) {
        let new = LastError {
            time: self.services.host.store.clock().now(),
            message: clip(error),
        };
        self.state.send_modify(|state| {
            if new.is_news(state.last_error.as_ref()) {
                tracing::warn!(subscription = %self.subscription.name, error = new.message, "a subscription has failed and retries");
            }
            state.last_error = Some(new);
        });
    }
}

/// Whether an event would announce low or sold-out stock of a product that is always available.
async fn is_false_shortage(host: &Host, r#type: &str, sku: &str) -> Result<bool, StoreError> {
    if !matches!(r#type, "stock.low" | "stock.backorder" | "stock.out") {
        return Ok(false);
    }
    let catalog = Catalog::new(&host.store, host.ids.clone());
    match catalog.products_by_sku(&[sku], usize::MAX).await {
        Err(CatalogError::Store(error)) if error.is_transient() => Err(error),
        // A damaged product must not stop the subscription.
        found => Ok(matches!(found.as_deref(), Ok([Some(product)]) if !product.track_stock)),
    }
}
