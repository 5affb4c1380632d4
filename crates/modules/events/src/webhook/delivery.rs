//! The work of the server that holds the lease: read the change feed, send, and move the cursor.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use metrics::{Histogram, histogram};
use stanchion_brokers::Sender;
use stanchion_catalog::{Catalog, CatalogError, Variant};
use stanchion_store::StoreError;
use stanchion_store::feed::{Change, Entry};
use stanchion_web::Host;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::sleep;

use super::Webhook;
use super::event_id::{FormerIds, event_id};
use super::row::{Cursor, State};
use super::scout::Scout;
use super::send::Sent;
use super::window::{Item, Outcome, Window};
use crate::status::clip;
use crate::{ConnectionState, LastError, Services};

/// Number of changes in one read.
const PAGE: usize = 500;
/// Number of unconfirmed events at which only a scout reads on.
const MAX_PENDING: usize = 2_000;
/// Number of unconfirmed events at which a scout adds only probes, and at which it stops.
const MAX_SCOUTED: [usize; 2] = [2 * MAX_PENDING, 3 * MAX_PENDING];
/// Largest number of events that are sent ahead of the ordinary reader.
const MAX_AHEAD: usize = 200_000;
/// Shortest interval between two reads that reach the end of the feed. It bounds the load of the
/// database while writes never stop.
const READ_INTERVAL: Duration = Duration::from_millis(5);
/// Longest wait before the next read, and so the precision of retries.
const TICK: Duration = Duration::from_millis(250);
/// Interval at which a failing webhook checks that the change feed still has its events.
const RETENTION_INTERVAL: Duration = Duration::from_secs(5);

/// The results of an HTTP request or of a batch, with the numbers of their events, and the
/// connection to a broker.
type Finished = (Vec<(u64, Sent)>, Option<Box<dyn Sender>>);

/// The events of a page of changes.
struct Page {
    items: Vec<Item>,
    next: Cursor,
    /// Number of changes, also those of other types.
    changes: usize,
}

/// Result of a read.
#[derive(PartialEq, Eq)]
enum Read {
    /// More changes may be waiting.
    More,
    End,
    /// Changes are missing.
    Gap,
}

pub(super) struct Delivery<'a> {
    webhook: &'a Arc<Webhook>,
    services: &'a Services,
    /// The state that the lease keeper saves.
    state: &'a watch::Sender<State>,
    former_ids: Option<FormerIds>,
    window: Window<Cursor>,
    /// Cursor after the events in the window.
    unread: Cursor,
    scout: Option<Scout<Cursor>>,
    /// Entries after `unread` that the scout has added to the window; a probe counts only once it
    /// has left it for good.
    ahead: HashSet<i64>,
    /// The requests in flight. They are tasks, so that a slow database does not make them time out.
    requests: JoinSet<Finished>,
    sender: Option<Box<dyn Sender>>,
    checked_at: Duration,
    latency: Histogram,
}

impl<'a> Delivery<'a> {
    pub(super) fn new(
        webhook: &'a Arc<Webhook>,
        services: &'a Services,
        state: &'a watch::Sender<State>,
    ) -> Self {
        let unread = state.borrow().cursor.clone();
        let former_ids = state.borrow().former_ids;
        let latency =
            histogram!("stanchion_webhook_delivery_seconds", "webhook" => webhook.label.clone());
        Self {
            webhook,
            services,
            state,
            former_ids,
            window: Window::new(),
            unread,
            scout: None,
            ahead: HashSet::new(),
            requests: JoinSet::new(),
            sender: None,
            checked_at: webhook.clock().monotonic(),
            latency,
        }
    }

    /// Sends events until there is a gap. The cursor is then after the gap, and the next delivery
    /// starts with an empty window.
    pub(super) async fn run(mut self) {
        let store = &self.services.host.store;
        let mut hints = store.listen();
        let tick = TICK.min(store.config().feed_poll);
        let mut read_at = self.now();
        let mut is_behind = true;
        loop {
            if self.now() >= read_at + tick || (is_behind && self.can_read()) {
                read_at = self.now();
                let read = self.read().await.unwrap_or_else(|error| {
                    self.report(format_args!("cannot read the change feed: {error}"));
                    Read::End
                });
                if read == Read::Gap {
                    return;
                }
                is_behind = read == Read::More;
            }
            self.move_cursor();
            self.start_requests();
            let mut finished = None;
            if !(is_behind && self.can_read()) {
                let now = self.now();
                let hint = async {
                    if now < read_at + READ_INTERVAL {
                        sleep(read_at + READ_INTERVAL - now).await;
                    }
                    hints.wait((read_at + tick).saturating_sub(now)).await;
                };
                tokio::select! {
                    biased;
                    () = hint => is_behind = true,
                    Some(first) = self.requests.join_next() => finished = Some(first),
                }
            }
            while let Some(joined) = finished.take().or_else(|| self.requests.try_join_next()) {
                // After a panic, the events of the request would stay in flight forever.
                let Ok(joined) = joined else { return };
                self.settle(joined).await;
            }
        }
    }

    fn now(&self) -> Duration {
        self.webhook.clock().monotonic()
    }

    fn can_read(&self) -> bool {
        let can_scout = self.window.len() < MAX_SCOUTED[1] && self.ahead.len() < MAX_AHEAD;
        self.window.len() < MAX_PENDING || (can_scout && self.window.is_held_up())
    }

    /// Adds the next page to the window, or lets the scout read one if the window is full.
    async fn read(&mut self) -> Result<Read, StoreError> {
        if self.has_expired().await? {
            return self.skip_gap().await;
        }
        if !self.can_read() {
            return Ok(Read::More);
        }
        let from = Arc::new(self.unread.clone());
        let new_scout = || Scout::new((*from).clone());
        let is_full = self.window.len() >= MAX_PENDING;
        let scout = is_full.then(|| self.scout.get_or_insert_with(new_scout));
        let cursor = scout.as_ref().map_or(&*from, |scout| &scout.unread);
        let page = read_page(self.webhook, &self.services.host, cursor, self.former_ids);
        let Some(mut page) = page.await? else {
            return self.skip_gap().await;
        };
        if let Some(scout) = scout {
            page.items.retain(|item| !self.ahead.contains(&item.seq));
            let has_room = self.window.len() < MAX_SCOUTED[0];
            page.items = scout.pick(page.items, &self.window, has_room);
            scout.unread = page.next;
            scout.lead += page.changes;
            let kept = page.items.iter().filter(|item| !item.is_probe);
            self.ahead.extend(kept.map(|item| item.seq));
        } else {
            page.items.retain(|item| !self.ahead.remove(&item.seq));
            self.unread = page.next;
            self.scout.take_if(|scout| {
                scout.lead = scout.lead.saturating_sub(page.changes);
                scout.lead == 0
            });
        }
        for item in page.items {
            self.window.push(item, &from);
        }
        Ok(if page.changes == PAGE {
            Read::More
        } else {
            Read::End
        })
    }

    /// Whether failing events have outlived the change feed. A restart would lose them then, so
    /// they do not stay in memory either.
    async fn has_expired(&mut self) -> Result<bool, StoreError> {
        let now = self.now();
        let is_due = self.window.is_failing() && now >= self.checked_at + RETENTION_INTERVAL;
        let Some(cursor) = self.window.cursor().filter(|_| is_due) else {
            return Ok(false);
        };
        self.checked_at = now;
        let page = self.services.host.store.changes(&cursor.position, 1);
        Ok(page.await?.is_none())
    }

    async fn skip_gap(&mut self) -> Result<Read, StoreError> {
        let store = &self.services.host.store;
        let lost = self.window.cursor().unwrap_or(&self.unread).clone();
        let cursor = lost.skip_gap(store).await?;
        tracing::warn!(webhook = %self.webhook.spec.name, "changes are missing; the subscriber gets feed.gap");
        self.state.send_modify(|state| state.cursor = cursor);
        Ok(Read::Gap)
    }

    /// Moves the cursor up to the oldest event without a confirm.
    fn move_cursor(&self) {
        let cursor = self.window.cursor().unwrap_or(&self.unread);
        if self.state.borrow().cursor != *cursor {
            self.state
                .send_modify(|state| state.cursor = cursor.clone());
        }
    }

    /// Fills the free places of the window. An HTTP endpoint gets a request for each event, and a
    /// broker one batch at a time.
    fn start_requests(&mut self) {
        let spec = &self.webhook.spec;
        let now = self.now();
        if self.webhook.wait().is_some() {
            return;
        }
        if spec.endpoint.is_http() {
            for (number, event) in self.window.take(now, spec.window.into()) {
                let webhook = Arc::clone(self.webhook);
                self.requests.spawn(async move {
                    let sent = webhook.send_request(&event).await;
                    (vec![(number, sent)], None)
                });
            }
        } else if self.requests.is_empty() {
            let size = self.sender.as_ref().map_or(1, |sender| sender.batch_size());
            let (numbers, events): (Vec<_>, Vec<_>) =
                self.window.take(now, size).into_iter().unzip();
            if !events.is_empty() {
                let webhook = Arc::clone(self.webhook);
                let mut sender = self.sender.take();
                let replayed_at = self.state.borrow().replayed_at;
                self.requests.spawn(async move {
                    let sent = webhook
                        .send_to_broker(&mut sender, &events, replayed_at)
                        .await;
                    (numbers.into_iter().zip(sent).collect(), sender)
                });
            }
        }
    }

    async fn settle(&mut self, (mut results, sender): Finished) {
        self.sender = sender;
        // With the passes last, one bad event in a batch does not look like an outage.
        results.sort_by_key(|(_, sent)| sent.outcome);
        if let Some(error) = results.iter().find_map(|(_, sent)| sent.error.as_ref()) {
            self.report(error);
        }
        for (number, sent) in results {
            let Some(item) = self.window.settle(self.now(), number, sent.outcome) else {
                continue;
            };
            self.ahead.extend(item.is_probe.then_some(item.seq));
            if sent.outcome == Outcome::Passed {
                let now = self.webhook.clock().now();
                self.latency.record(now.since(item.committed_at));
                continue;
            }
            // The cursor passes this event only after it is stored.
            let reason = sent.error.map(clip).unwrap_or_default();
            while let Err(error) = self.webhook.set_aside(&item.event, &reason).await {
                self.report(format_args!("cannot set an event aside: {error}"));
                sleep(TICK).await;
            }
        }
        let connection = if self.window.is_failing() {
            ConnectionState::Failing
        } else {
            ConnectionState::Connected
        };
        self.state.send_if_modified(|state| {
            std::mem::replace(&mut state.connection, connection) != connection
        });
    }

    fn report(&self, error: impl std::fmt::Display) {
        let new = LastError {
            time: self.services.host.store.clock().now(),
            message: clip(error),
        };
        self.state.send_modify(|state| {
            if new.is_news(state.last_error.as_ref()) {
                tracing::warn!(webhook = %self.webhook.spec.name, error = new.message, "a webhook failed and will retry");
            }
            state.last_error = Some(new);
        });
    }
}

/// Reads the events after a cursor; `None` if changes are missing.
async fn read_page(
    webhook: &Webhook,
    host: &Host,
    from: &Cursor,
    former_ids: Option<FormerIds>,
) -> Result<Option<Page>, StoreError> {
    let Some(page) = host.store.changes(&from.position, PAGE).await? else {
        return Ok(None);
    };
    let incarnation = from.position.incarnation();
    let spec = &webhook.spec;
    let item = |event, seq, committed_at| Item {
        event,
        seq,
        committed_at,
        is_probe: false,
    };
    let gap = from
        .gap
        .map(|at| item(spec.encoder.gap(incarnation, at), 0, at));
    let mut items: Vec<_> = gap.into_iter().collect();
    let wanted: Vec<(&str, &Entry)> = page
        .entries
        .iter()
        .filter_map(|entry| Some((spec.types.of(&entry.change)?, entry)))
        .collect();
    let skus = wanted.iter().filter_map(|(_, entry)| sku_of(&entry.change));
    let skus: Vec<&str> = skus.collect();
    let variants = read_variants(host, &skus).await?;
    for (r#type, entry) in wanted {
        let variant = sku_of(&entry.change).and_then(|sku| variants.get(sku));
        if variant.is_some_and(|variant| is_false_warning(r#type, variant)) {
            continue;
        }
        let product_id = variant.map(|variant| variant.product_id);
        let id = event_id(entry, former_ids);
        let event = spec
            .encoder
            .of_entry(&host.store, r#type, id, entry, product_id);
        items.push(item(event.await?, entry.seq, entry.at));
    }
    Ok(Some(Page {
        items,
        changes: page.entries.len(),
        next: Cursor {
            position: page.next,
            gap: None,
        },
    }))
}

/// Returns the SKU of a change of stock.
fn sku_of(change: &Change) -> Option<&str> {
    let topics = [
        stanchion_stock::TOPIC,
        stanchion_stock::SHORTAGE_TOPIC,
        stanchion_stock::QUANTITY_TOPIC,
    ];
    topics
        .contains(&&*change.topic)
        .then_some(change.key.as_str())
}

/// Reads the variants that have these SKUs now.
async fn read_variants(host: &Host, skus: &[&str]) -> Result<HashMap<String, Variant>, StoreError> {
    if skus.is_empty() {
        return Ok(HashMap::new());
    }
    let catalog = Catalog::new(&host.store, host.ids.clone());
    let found = match catalog.variants_by_sku(skus, false).await {
        Err(CatalogError::Store(error)) if error.is_transient() => return Err(error),
        // A damaged product must not stop the webhook.
        found => found.unwrap_or_default(),
    };
    let variants = found.into_iter().flatten().map(|found| found.variant);
    Ok(variants
        .map(|variant| (variant.fields.sku.clone(), variant))
        .collect())
}

/// Whether an event would announce low or sold-out stock of a variant that is always available.
fn is_false_warning(r#type: &str, variant: &Variant) -> bool {
    matches!(r#type, "stock.low" | "stock.backorder" | "stock.out") && !variant.fields.track_stock
}
