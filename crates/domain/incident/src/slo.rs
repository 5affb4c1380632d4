//! Service level objective and its burn rates (The Site Reliability Workbook, chapter 5).

use std::collections::BTreeMap;

use serde::Serialize;
use utoipa::ToSchema;

use crate::sketch::Sketch;
use crate::statistics::{Share, ratio};
use crate::window::floor;
use crate::{IncidentImpact, Micros, Name, Period, SECOND, Window};

const MINUTE: Micros = 60 * SECOND;
/// Long window, short window and threshold of each alert.
const ALERTS: [(i64, i64, f64); 3] = [(60, 5, 14.4), (360, 30, 6.0), (4_320, 360, 1.0)];

/// Objective for the requests of a service.
#[derive(Clone, Copy, Debug)]
pub struct Slo {
    /// Longest duration of a good request.
    pub latency: Micros,
    /// Allowed share of slow, failed and rejected requests, above 0.
    pub budget: f64,
}

impl Default for Slo {
    fn default() -> Self {
        Self {
            latency: 250_000,
            budget: 0.001,
        }
    }
}

impl Slo {
    fn bad(self, requests: &Sketch) -> Share {
        let all = requests.total();
        let good = requests.successes_within(self.latency as f64);
        Share::new(all - good, all)
    }

    pub(crate) fn impact(self, requests: &Sketch, usual_per_second: f64) -> IncidentImpact {
        let bad = self.bad(requests);
        IncidentImpact {
            requests: bad.trials.round() as u64,
            bad_requests: bad.events.round() as u64,
            budget_used: ratio(bad.events, self.budget * usual_per_second * 30.0 * 86_400.0),
        }
    }
}

/// Speed at which the error budget is used. At a rate of 1 it lasts exactly 30 days.
#[derive(Clone, Debug, PartialEq, Serialize, ToSchema)]
pub struct BurnRate {
    /// Service.
    pub service: String,
    /// Length of the long window. The short window is one twelfth of it.
    pub window_minutes: i64,
    /// Rate in the long window, or since the start of the server.
    pub long_rate: f64,
    /// Rate in the short window.
    pub short_rate: f64,
    /// Threshold of the alert.
    pub threshold: f64,
    /// Whether both rates exceed the threshold.
    pub alerting: bool,
}

/// Bad requests for each minute of the last three days.
#[derive(Debug, Default)]
pub(crate) struct SloHistory(BTreeMap<Micros, Share>);

impl SloHistory {
    /// Counts the minutes of a period again, and the minute before it.
    pub(crate) fn update(&mut self, slo: Slo, window: &Window, service: &Name, period: &Period) {
        for start in (floor(period.start - MINUTE, MINUTE)..=period.end).step_by(MINUTE as usize) {
            let bad = slo.bad(&window.requests(service, &(start..start + MINUTE)));
            if bad.trials > 0.0 {
                self.0.insert(start, bad);
            }
        }
        self.0 = self.0.split_off(&(period.end - ALERTS[2].0 * MINUTE));
    }

    pub(crate) fn burn_rates(&self, slo: Slo, service: &Name, now: Micros) -> Vec<BurnRate> {
        let rate = |minutes: i64| {
            let shares = self.0.range(now - minutes * MINUTE..).map(|(_, bad)| *bad);
            shares.fold(Share::default(), Share::plus).value() / slo.budget
        };
        let alert = |(long, short, threshold)| {
            let long_rate = rate(long);
            let short_rate = rate(short);
            BurnRate {
                service: service.to_string(),
                window_minutes: long,
                long_rate,
                short_rate,
                threshold,
                alerting: long_rate.min(short_rate) > threshold,
            }
        };
        ALERTS.map(alert).into()
    }
}
