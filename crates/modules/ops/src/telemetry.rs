//! Logs, metrics and traces.

#[cfg(feature = "otlp")]
mod adopt;
#[cfg(feature = "otlp")]
mod export;
mod layer;
mod line;
mod panics;
mod queue;
mod recorder;
mod settings;

use std::time::Duration;

use metrics_exporter_prometheus::PrometheusHandle;
use stanchion_incident::ingest::Tap;
use stanchion_jobs::LinkTrace as AdoptJob;
use stanchion_kernel::Clock;
use stanchion_web::AdoptContext;
use tracing::{Level, Subscriber};
use tracing_subscriber::filter::{FilterExt as _, LevelFilter, ParseError, Targets, filter_fn};
use tracing_subscriber::layer::SubscriberExt as _;
use tracing_subscriber::{Layer, Registry};

use layer::LogLayer;
pub use line::Line;
use queue::LogQueue;
pub use settings::{LogFormat, TelemetrySection};

/// Installed telemetry. It writes logs, records metrics and exports spans until
/// [`Telemetry::stop`].
#[derive(Debug)]
pub struct Telemetry {
    metrics: PrometheusHandle,
    queue: LogQueue,
    tap: Tap,
    #[cfg(feature = "otlp")]
    exporter: Option<export::Exporter>,
}

/// An error that prevents the start of telemetry.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum TelemetryError {
    /// `telemetry.level` is invalid.
    #[error("`telemetry.level` is invalid: {0}")]
    Level(#[from] ParseError),
    /// Another subscriber or recorder is already installed in this process.
    #[error("telemetry is already installed: {0}")]
    Installed(String),
    /// The log thread cannot be started.
    #[error("cannot start the log thread: {0}")]
    Log(#[from] std::io::Error),
    /// The span exporter cannot be started.
    #[error("cannot export spans to `telemetry.otlp_export`: {0}")]
    Export(String),
}

/// Maximum number of log lines that wait for a slow reader. Further lines are dropped and counted.
const LOG_QUEUE_LINES: usize = 4_096;
/// Timeout for the last log lines and for the last spans at exit.
const FLUSH_TIMEOUT: Duration = Duration::from_secs(2);

impl Telemetry {
    /// Installs logs, metrics, traces and the panic hook for this process.
    ///
    /// The export of spans needs a Tokio runtime.
    ///
    /// # Errors
    /// Returns an error if the log level is invalid, if spans cannot be exported, or at a second
    /// call.
    pub fn install(section: &TelemetrySection, clock: Clock) -> Result<Self, TelemetryError> {
        let filter: Targets = section.level.parse()?;
        // Sources and webhooks report each failure once, with its cause. These clients log every
        // retry, and lapin its login.
        let filter =
            filter.with_targets(["krafka", "lapin"].map(|target| (target, LevelFilter::OFF)));
        let metrics = recorder::install()?;
        let queue = LogQueue::start(LOG_QUEUE_LINES)?;
        let tap = Tap::default();
        let log = LogLayer {
            format: section.log,
            clock,
            out: queue.clone(),
            tap: tap.clone(),
        };
        #[cfg(feature = "otlp")]
        let (export, exporter) = export::layer(section)?.unzip();
        #[cfg(not(feature = "otlp"))]
        let export = refuse_export(section)?;
        // `try_init` would also forward the crate `log` if any dependency enables that feature. A
        // filtered `log_enabled!`, as in each statement of the PostgreSQL driver, then discards the
        // next line of its thread.
        tracing::subscriber::set_global_default(subscriber(log, filter, export))
            .map_err(|error| TelemetryError::Installed(error.to_string()))?;
        panics::install_hook();
        Ok(Self {
            metrics,
            queue,
            tap,
            #[cfg(feature = "otlp")]
            exporter,
        })
    }

    /// Handle that renders `/metrics`.
    pub fn metrics(&self) -> &PrometheusHandle {
        &self.metrics
    }

    /// Collector for the telemetry window. It receives all log messages.
    pub fn tap(&self) -> &Tap {
        &self.tap
    }

    /// Hook for each request that continues the trace of the client in the exported span.
    pub fn adopt_context(&self) -> Option<AdoptContext> {
        #[cfg(feature = "otlp")]
        if self.exporter.is_some() {
            return Some(adopt::adopt);
        }
        None
    }

    /// Hook for each attempt of a job that continues the trace of the request that enqueued it.
    pub fn adopt_job(&self) -> Option<AdoptJob> {
        #[cfg(feature = "otlp")]
        if self.exporter.is_some() {
            return Some(adopt::adopt_job);
        }
        None
    }

    /// Exports the last spans and writes the last log lines, within two seconds each.
    pub fn stop(self) {
        #[cfg(feature = "otlp")]
        if let Some(exporter) = &self.exporter {
            exporter.stop(FLUSH_TIMEOUT);
        }
        self.queue.flush(FLUSH_TIMEOUT);
    }
}

/// Combines the log, with the levels of `targets`, and the export of spans.
fn subscriber(
    log: LogLayer,
    targets: Targets,
    export: Option<impl Layer<Registry> + Send + Sync>,
) -> impl Subscriber + Send + Sync {
    // Spans are kept at every log level, because warnings show the trace id of their request.
    let spans = filter_fn(|event| event.is_span() && *event.level() <= Level::INFO);
    let log = log.with_filter(targets.clone().or(spans));
    // The filters of single layers do not stop a span from being created if there is no export. The
    // HTTP/2 library would then spend a third of each request on its trace spans.
    let is_wanted = filter_fn(move |event| {
        *event.level() <= Level::INFO || targets.would_enable(event.target(), event.level())
    });
    Registry::default().with(export).with(log).with(is_wanted)
}

#[cfg(not(feature = "otlp"))]
fn refuse_export(section: &TelemetrySection) -> Result<Option<LevelFilter>, TelemetryError> {
    match section.otlp_export {
        Some(_) => Err(TelemetryError::Export(
            "this build does not include the feature `otlp`".to_owned(),
        )),
        None => Ok(None),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn spans_that_nobody_reads_are_not_created() {
        let log = LogLayer {
            format: TelemetrySection::default().log,
            clock: Clock::system(),
            out: LogQueue::start(1).unwrap(),
            tap: Tap::default(),
        };
        let targets = "warn,chosen=debug".parse().unwrap();
        let no_export: Option<LevelFilter> = None;
        tracing::subscriber::with_default(subscriber(log, targets, no_export), || {
            assert!(tracing::trace_span!(target: "h2", "frame").is_disabled());
            assert!(tracing::debug_span!(target: "h2", "connection").is_disabled());
            assert!(!tracing::debug_span!(target: "chosen", "step").is_disabled());
            assert!(!tracing::info_span!("request").is_disabled());
        });
    }
}
