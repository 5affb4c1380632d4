//! A concurrency limit that follows the latency.
//!
//! No fixed limit is right for long, because the capacity of a database changes with its queries
//! and its other clients. But overload has a clear sign: beyond the capacity, more concurrency only
//! adds waiting time. If a request takes 10 ms without load and 30 ms now, it mostly waits, and the
//! limit should fall. While it takes less than 15 ms and the whole limit is in use, the limit may
//! grow.
//!
//! The hard part is to know the 10 ms on a server that is never idle. From time to time the limit
//! is therefore halved for one window, and the latency of this *probe* becomes the baseline.

use std::time::Duration;

/// Latency, as a multiple of the baseline, above which the limit falls.
const TOLERANCE: f64 = 1.5;
/// Share of a change that one window applies.
const SMOOTHING: f64 = 0.2;
/// Largest increase of the limit before smoothing.
const HEADROOM: f64 = 4.0;
/// Weight of a faster window without load in the baseline.
const BASELINE_WEIGHT: f64 = 0.1;
/// A window ends when it has one of these numbers of samples and the corresponding age.
const WINDOWS: [(u32, Duration); 2] = [
    (100, Duration::from_millis(100)),
    (10, Duration::from_secs(4)),
];
/// Number of windows at the limit between two probes, and the same number while the baseline is in
/// doubt.
const PROBE_EVERY: u32 = 30;
const PROBE_SOON: u32 = 3;
/// Relative difference between two baselines that noise does not explain.
const SURPRISE: f64 = 0.12;

/// Bounds of a [`Gradient`].
#[derive(Clone, Copy, Debug)]
pub struct GradientConfig {
    /// Lowest limit, at least 1. A probe uses half of it.
    pub min: usize,
    /// First limit.
    pub initial: usize,
    /// Highest limit. It takes precedence over the other two.
    pub max: usize,
}

/// Result of one request.
#[derive(Clone, Copy, Debug)]
pub struct Sample {
    /// Monotonic time at its end.
    pub at: Duration,
    /// Duration without the wait for admission; `None` after a timeout or an error of a dependency.
    pub latency: Option<Duration>,
    /// Number of running requests at its end, including itself.
    pub running: usize,
}

/// Concurrency limit by the ratio of the latency without load (the baseline) to the current
/// latency.
///
/// The formula and its constants are those of Gradient2 in Netflix's `concurrency-limits`. There
/// are three differences:
///
/// * Only a probe raises the baseline: one window with half of the limit. A moving average would
///   learn the overload as normal.
/// * Headroom is added only while the whole limit is in use and the latency is tolerable. Otherwise
///   the limit could not fall below 8.
/// * Failures reduce the limit, because constant timeouts would look like a constant latency.
#[derive(Clone, Debug)]
pub struct Gradient {
    config: GradientConfig,
    limit: f64,
    /// Latency without load in seconds.
    baseline: Option<f64>,
    /// Number of windows until the next probe; 0 during a probe.
    until_probe: u32,
    window: Window,
}

#[derive(Clone, Debug, Default)]
struct Window {
    began: Duration,
    /// Number of samples to ignore, because their requests began with a higher limit.
    skip: usize,
    samples: u32,
    failures: u32,
    latencies: Duration,
    most_running: usize,
}

impl Gradient {
    /// Creates a limit without a baseline.
    pub fn new(config: GradientConfig) -> Self {
        let mut gradient = Self {
            config,
            limit: 0.0,
            baseline: None,
            until_probe: PROBE_SOON,
            window: Window::default(),
        };
        gradient.set_limit(config.initial as f64);
        gradient
    }

    /// Returns the number of requests that may run now, at least 1.
    pub fn limit(&self) -> usize {
        let limit = (self.limit + 0.5) as usize;
        match self.until_probe {
            0 => limit / 2,
            _ => limit,
        }
        .max(1)
    }

    /// Returns the latency without load; `None` before the first complete window.
    pub fn baseline(&self) -> Option<Duration> {
        self.baseline.map(Duration::from_secs_f64)
    }

    /// Adds the result of a request. Returns whether it has completed a window, after which the
    /// limit can differ.
    pub fn record(&mut self, sample: Sample) -> bool {
        let window = &mut self.window;
        if window.skip > 0 {
            window.skip -= 1;
            return false;
        }
        window.samples += 1;
        window.most_running = window.most_running.max(sample.running);
        match sample.latency {
            Some(latency) => window.latencies += latency,
            None => window.failures += 1,
        }
        let age = sample.at.saturating_sub(window.began);
        let is_complete = WINDOWS
            .iter()
            .any(|&(min_samples, min_age)| window.samples >= min_samples && age >= min_age);
        if is_complete {
            let window = std::mem::take(window);
            self.window.began = sample.at;
            self.update(&window);
        }
        is_complete
    }

    fn update(&mut self, window: &Window) {
        let is_probe = self.until_probe == 0;
        let has_load = is_probe || window.most_running * 2 > self.limit();
        if window.failures * 5 > window.samples {
            self.until_probe = PROBE_SOON;
            return self.follow(if has_load { 0.5 } else { 1.0 }, 0.0);
        }
        let latency = window.latencies.as_secs_f64() / f64::from(window.samples - window.failures);
        let latency = latency.max(1e-9);
        let baseline = *self.baseline.get_or_insert(latency);
        let gradient = (TOLERANCE * baseline / latency).clamp(0.5, 1.0);
        if is_probe {
            self.end_probe(latency, baseline);
        } else if window.most_running >= self.limit() {
            let headroom = if gradient < 1.0 {
                0.0
            } else {
                HEADROOM.min(self.limit / 4.0)
            };
            self.follow(gradient, headroom);
            // A large delay can also come from a dependency that has become slower for all
            // requests.
            let ceiling = if gradient < 0.7 {
                PROBE_SOON
            } else {
                PROBE_EVERY
            };
            self.until_probe = ceiling.min(self.until_probe - 1);
            if self.until_probe == 0 {
                self.window.skip = 2 * window.most_running;
            }
        } else if has_load {
            self.follow(gradient, 0.0);
        } else {
            self.baseline = Some(baseline - BASELINE_WEIGHT * (baseline - latency).max(0.0));
            self.until_probe = self.until_probe.min(PROBE_SOON);
        }
    }

    /// Takes the latency of a probe as the baseline. A probe with a surprising result is repeated
    /// soon.
    fn end_probe(&mut self, latency: f64, baseline: f64) {
        let change = latency / baseline - 1.0;
        self.baseline = Some(latency);
        self.until_probe = if change.abs() > SURPRISE {
            PROBE_SOON
        } else {
            PROBE_EVERY
        };
        if change < -SURPRISE {
            // The old baseline contained waiting time, so that the limit is too high.
            self.set_limit(self.limit * TOLERANCE / 2.0);
        }
    }

    fn follow(&mut self, gradient: f64, headroom: f64) {
        let target = self.limit * gradient + headroom;
        self.set_limit(self.limit + SMOOTHING * (target - self.limit));
    }

    fn set_limit(&mut self, limit: f64) {
        self.limit = limit
            .max(self.config.min.max(1) as f64)
            .min(self.config.max as f64);
    }
}
