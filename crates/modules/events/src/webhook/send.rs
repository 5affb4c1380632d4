//! Single attempts: HTTP requests, batches for a broker, and what their results mean.

use std::sync::atomic::Ordering;
use std::time::Duration;

use stanchion_brokers::{BrokerError, Event, Reply, Sender, Settings, WebhookClient};
use stanchion_kernel::Timestamp;

use super::Webhook;
use super::window::Outcome;
use crate::Attempt;
use crate::status::clip;

/// The pause after `410 Gone`, which lasts until the webhook is resumed.
const FOREVER: Duration = Duration::from_hours(100 * 365 * 24);

/// Whether this is the rest of a pause after `410 Gone`.
pub(super) fn is_gone(wait: Option<Duration>) -> bool {
    wait > Some(FOREVER / 2)
}

/// The result for one event.
pub(crate) struct Sent {
    pub(super) outcome: Outcome,
    /// `None` if the event needs no further attempt.
    pub(crate) error: Option<BrokerError>,
}

impl Webhook {
    /// Sends an event over HTTP, and pauses the webhook if the response asks for that.
    pub(crate) async fn send_request(&self, event: &Event) -> Sent {
        let reply = match self.post(event, WebhookClient::TIMEOUT).await.1 {
            Ok(reply) => reply,
            Err(error) => return self.judge(Err(error)),
        };
        let mut sent = self.judge(reply.result());
        let wait = match reply.status {
            200..300 => None,
            410 => Some(FOREVER),
            _ => reply.retry_after,
        };
        if sent.outcome == Outcome::Unavailable && (wait.is_some() || reply.status == 429) {
            sent.outcome = Outcome::Throttled;
        }
        if let Some(wait) = wait {
            self.wait_for(wait);
            if let Err(error) = self.row.postpone(wait).await {
                tracing::warn!(webhook = %self.spec.name, %error, "cannot tell the other servers that a receiver has asked for a pause");
            }
        }
        sent
    }

    /// Makes one request, and adds it to the log.
    pub(crate) async fn post(
        &self,
        event: &Event,
        timeout: Duration,
    ) -> (Attempt, Result<Reply, BrokerError>) {
        let spec = &self.spec;
        let clock = self.clock();
        let client = self.client.get_or_init(|| match &spec.defect {
            Some(defect) => Err(BrokerError::Config(defect.clone())),
            None => spec
                .endpoint
                .webhook(&spec.settings, spec.policy.as_ref())
                .map(|client| client.with_headers(spec.headers.clone())),
        });
        let time = clock.now();
        let start = clock.monotonic();
        let reply = match client {
            Ok(client) => client.post(event, timeout).await,
            Err(error) => Err(error.clone()),
        };
        let response = reply.as_ref().ok();
        let attempt = Attempt {
            time,
            event_id: event.id.clone(),
            event_type: event.r#type.clone(),
            subject: clip(&event.key),
            status: response.map(|response| response.status),
            duration_ms: clock.monotonic().saturating_sub(start).as_millis() as u64,
            error: reply.as_ref().err().map(clip),
            // A configured URL can be that of an internal service, whose responses are not for API
            // callers. Custom headers can be short, and echoed in any encoding, so no filter would
            // find them all.
            response: response
                .filter(|_| !spec.is_configured() && spec.headers.is_empty())
                .map(|response| response.body.clone()),
        };
        self.log.add(attempt.clone());
        (attempt, reply)
    }

    /// Sends a batch to a broker. It connects if `sender` is `None`, and leaves the connection
    /// there if it still works.
    pub(crate) async fn send_to_broker(
        &self,
        sender: &mut Option<Box<dyn Sender>>,
        events: &[Event],
        replayed_at: Option<Timestamp>,
    ) -> Vec<Sent> {
        let connected = match sender.take() {
            Some(sender) => Ok(sender),
            None => {
                let settings = Settings {
                    replayed_at,
                    ..self.spec.settings.clone()
                };
                self.spec.endpoint.sender(&settings).await
            }
        };
        let results = match connected {
            Ok(connected) => sender.insert(connected).send(events).await,
            Err(error) => vec![Err(error); events.len()],
        };
        let sent: Vec<_> = results
            .into_iter()
            .map(|result| self.judge(result))
            .collect();
        if sent.iter().any(|sent| sent.outcome == Outcome::Unavailable) {
            *sender = None;
        }
        sent
    }

    /// Classifies and counts a result.
    fn judge(&self, result: Result<(), BrokerError>) -> Sent {
        let (outcome, label) = match &result {
            Ok(()) => (Outcome::Passed, "delivered"),
            Err(BrokerError::Unroutable(_)) if self.spec.drop_unroutable => {
                (Outcome::Passed, "dropped")
            }
            Err(BrokerError::Rejected(_) | BrokerError::Unroutable(_)) => {
                (Outcome::Rejected, "failed")
            }
            Err(BrokerError::Unavailable(_) | BrokerError::Config(_)) => {
                (Outcome::Unavailable, "failed")
            }
        };
        self.count(label, 1);
        let error = result.err().filter(|_| outcome != Outcome::Passed);
        Sent { outcome, error }
    }

    /// Sends nothing from this process for at least this time.
    pub(crate) fn wait_for(&self, wait: Duration) {
        let end = self.clock().monotonic() + wait.min(FOREVER);
        self.wait_ends_ms
            .fetch_max(end.as_millis() as u64, Ordering::Relaxed);
    }

    /// Returns the rest of the pause that the receiver has asked for.
    pub(crate) fn wait(&self) -> Option<Duration> {
        let end = Duration::from_millis(self.wait_ends_ms.load(Ordering::Relaxed));
        Some(end.saturating_sub(self.clock().monotonic())).filter(|rest| !rest.is_zero())
    }

    /// Whether the receiver has responded with `410 Gone`.
    pub(crate) fn is_gone(&self) -> bool {
        is_gone(self.wait())
    }
}
