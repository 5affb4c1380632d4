//! Watermarks: the time up to which the requests of each process have arrived.

use std::collections::BTreeMap;

use super::SLOT;
use crate::{Micros, Name, SECOND, Span, Tag};

/// Time without a request after which a process no longer delays its service.
const FORGOTTEN_AFTER: Micros = 150 * SECOND;
/// Largest number of processes. The spans of further ones count as punctual.
const MAX_SENDERS: usize = 4_096;
/// Share of the requests that a watermark does not wait for. It is below the loss of goodput that a
/// recovery tolerates.
const MAX_MISSING: f64 = 0.03;

#[derive(Clone, Debug, Default)]
struct Sender {
    /// Time of the last export.
    heard: Micros,
    /// Age of the oldest request in the last export.
    delay: Micros,
    /// End of the newest request.
    newest: Micros,
    /// Number of requests. It decays, so that it describes the last minutes.
    requests: f64,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Senders {
    /// Current time; `None` for recorded telemetry, which is complete.
    now: Option<Micros>,
    /// Processes by service and instance.
    by_name: BTreeMap<(Name, Option<Name>), Sender>,
}

impl Senders {
    pub(super) fn add(&mut self, request: &Span) {
        let Some(now) = self.now else { return };
        let instance = request.tag(Tag::Instance).cloned();
        let key = (request.operation.service.clone(), instance);
        if self.by_name.len() < MAX_SENDERS || self.by_name.contains_key(&key) {
            let sender = self.by_name.entry(key).or_default();
            let earlier = if sender.heard == now { sender.delay } else { 0 };
            *sender = Sender {
                heard: now,
                delay: earlier.max(now - request.end()),
                newest: sender.newest.max(request.end()),
                requests: sender.requests + f64::from(request.weight),
            };
        }
    }

    pub(super) fn advance(&mut self, now: Micros) {
        let passed = (now - self.now.replace(now).unwrap_or(now)).max(0);
        let decay = (-passed as f64 / FORGOTTEN_AFTER as f64).exp();
        self.by_name.retain(|_, sender| {
            sender.requests *= decay;
            (now - sender.heard).abs() < FORGOTTEN_AFTER
        });
    }

    /// Returns the watermark of the slowest process that matters. That of an idle or dead one
    /// follows the clock with its last delay.
    pub(super) fn watermark(&self, service: &Name) -> Option<Micros> {
        let now = self.now?;
        let mut senders: Vec<_> = self
            .by_name
            .range((service.clone(), None)..)
            .take_while(|((other, _), _)| other == service)
            .map(|(_, sender)| {
                (
                    sender.newest.max(now - sender.delay - SLOT),
                    sender.requests,
                )
            })
            .collect();
        senders.sort_by_key(|(watermark, _)| *watermark);
        let mut spare = MAX_MISSING * senders.iter().map(|(_, requests)| requests).sum::<f64>();
        senders.into_iter().find_map(|(watermark, requests)| {
            spare -= requests;
            (spare < 0.0).then_some(watermark)
        })
    }
}
