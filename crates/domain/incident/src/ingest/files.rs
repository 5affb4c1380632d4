//! Recorded telemetry: JSON of OTLP, Jaeger and Tempo, and CSV with one column for each metric.

mod loader;
mod table;

use std::cmp::Ordering;
use std::collections::BTreeSet;
use std::path::PathBuf;

use stanchion_kernel::Timestamp;

use crate::detect::{MIN_DURATION, MIN_ERRORS, spike};
use crate::runbook::{MIN_TRACES, likely_onsets, onset_of_cause, rate_onset};
use crate::statistics::percent;
use crate::window::{SLOT, Series, floor};
use crate::{
    Batch, Detector, FileError, Incident, InvalidRecording, Micros, Period, Point, Question,
    SECOND, Slo, Window, WindowConfig, investigate,
};
use loader::{Loader, UNKNOWN_FORMAT};

/// Memory limit of the window of a recording.
const MAX_BYTES: usize = 2 << 30;
/// Number of parts into which the estimate of an onset divides a recording.
const ONSET_STEPS: Micros = 12;
/// Share of the best rating from which another onset counts as equally good.
const NEAR_TIE: f64 = 0.8;
/// Largest number of runs of the detector.
const MAX_DETECTIONS: usize = 5_000;
const MINUTE: Micros = 60 * SECOND;

/// Files and directories of a recording.
#[derive(Clone, Debug, Default)]
pub struct Sources {
    /// Telemetry around the incident.
    pub paths: Vec<PathBuf>,
    /// Additional telemetry without a fault, from any time.
    pub baseline: Vec<PathBuf>,
    /// Start of the fault, if it is known.
    pub onset: Option<Micros>,
}

/// Loaded telemetry of one incident.
#[derive(Debug)]
pub struct Recording {
    /// The telemetry.
    pub window: Window,
    /// Onset from the sources or from the layout of the files.
    pub onset: Option<Micros>,
    /// Period of all telemetry.
    pub period: Period,
    /// Files in directories that were not read, because their format is unknown.
    skipped: Vec<PathBuf>,
    /// Period that can contain the onset.
    candidates: Period,
}

impl Recording {
    /// Loads files and directories. The content of each file determines its layout.
    /// `points` are additional metrics.
    ///
    /// # Errors
    /// If a file is unreadable or malformed, if the files exceed 2 GiB or are from another period
    /// than the points, or if there is no telemetry before and after the onset.
    pub fn load(sources: &Sources, points: Vec<Point>) -> Result<Self, FileError> {
        let failed = |paths: &[PathBuf], reason: &str| FileError {
            path: paths.first().cloned().unwrap_or_default(),
            reason: reason.to_owned(),
        };
        let mut main = Loader::default();
        sources.paths.iter().try_for_each(|path| main.read(path))?;
        let files = extent(times(&mut main.batch).map(|at| *at));
        if files.is_none() && !main.skipped.is_empty() {
            return Err(failed(&main.skipped, UNKNOWN_FORMAT));
        }
        if let Some((files, metrics)) = files.zip(extent(points.iter().map(|point| point.at)))
            && (files.end < metrics.start || metrics.end < files.start)
        {
            let reason = "it is from another period than the metrics";
            return Err(failed(&sources.paths, reason));
        }
        main.batch.points.extend(points);
        let mut normal = Loader::default();
        let mut baselines = sources.baseline.iter().chain(&main.baseline);
        baselines.try_for_each(|path| normal.read(path))?;
        let recording = Self::new(main.batch, normal.batch, sources.onset.or(main.onset))
            .map_err(|error| failed(&sources.paths, &error.to_string()))?;
        Ok(Self {
            skipped: [main.skipped, normal.skipped].concat(),
            ..recording
        })
    }

    /// Creates a recording from telemetry in memory. `baseline` is additional telemetry without a
    /// fault, from any time.
    ///
    /// # Errors
    /// If there is no telemetry before and after the onset.
    pub fn new(
        mut batch: Batch,
        mut baseline: Batch,
        onset: Option<Micros>,
    ) -> Result<Self, InvalidRecording> {
        let mut period = extent(times(&mut batch).map(|at| *at)).ok_or(InvalidRecording::Empty)?;
        let candidates =
            extent(batch.spans.iter().map(|span| span.start)).unwrap_or(period.clone());
        if let Some(usual) = extent(times(&mut baseline).map(|at| *at)) {
            // A later baseline is moved into the past.
            let offset = if usual.end > period.start {
                period.start - 60 * MINUTE - usual.end
            } else {
                0
            };
            times(&mut baseline).for_each(|at| *at += offset);
            period.start = usual.start + offset;
        }
        if onset.is_some_and(|onset| onset <= period.start || onset >= period.end) {
            return Err(InvalidRecording::OnsetOutside);
        }
        let mut window = Window::new(WindowConfig {
            max_bytes: MAX_BYTES,
            ..WindowConfig::default()
        });
        for mut batch in [baseline, batch] {
            batch.points.sort_by_key(|point| point.at);
            window.add(batch);
        }
        Ok(Self {
            window,
            onset,
            period,
            skipped: Vec::new(),
            candidates,
        })
    }

    /// Investigates the [`Recording::question`].
    ///
    /// # Errors
    /// If there is no cause, and too little data to rule one out.
    pub fn investigate(&self, detector: Detector, slo: Slo) -> Result<Incident, InvalidRecording> {
        let question = self.question(detector);
        let mut incident = investigate(&self.window, &question, slo);
        if incident.cause.is_none() && !self.can_compare(&question) {
            return Err(InvalidRecording::TooLittle);
        }
        match (&question.endpoint, &incident.cause) {
            (Some(_), _) => {}
            (None, Some(cause)) => incident.title = format!("{} in {}", cause.title, cause.service),
            (None, None) => self.describe_calm(detector, &mut incident),
        }
        if question.is_searched && incident.cause.is_some() {
            let text = "The onset is an estimate: it is the time with the strongest evidence.";
            incident.limitations.push(text.to_owned());
        }
        if let Some(first) = self.skipped.first() {
            let count = self.skipped.len();
            let first = first.display();
            let text =
                format!("Files with an unknown format were not read: {count}, such as {first}.");
            incident.limitations.push(text);
        }
        Ok(incident)
    }

    /// Says in the title what a reader should know although nothing has a lasting symptom.
    fn describe_calm(&self, detector: Detector, incident: &mut Incident) {
        let services = self.window.services().into_iter();
        let errors = services.map(|service| {
            (
                self.window.requests(service, &self.period).errors().value(),
                service,
            )
        });
        let failing = errors.max_by(|one, other| one.0.total_cmp(&other.0));
        incident.title = if let Some((start, title)) = spike(&self.window, detector, &self.period) {
            incident.onset = Timestamp::from_micros(start);
            title
        } else if let Some((share, service)) = failing.filter(|(share, _)| *share >= MIN_ERRORS) {
            let share = percent(share);
            format!(
                "{share} of the requests to {service} fail throughout. Choose a period that begins before the fault"
            )
        } else {
            "Neither latency nor errors have doubled for long enough to be an incident".to_owned()
        };
    }

    /// Whether traces or a series cover both sides of the onset.
    fn can_compare(&self, question: &Question) -> bool {
        let [baseline, incident] = question.periods();
        let window = &self.window;
        let [old, new] = [baseline, incident].map(|period| window.traces.within(period).len());
        let covers = |series: &Series| {
            series.within(baseline).len() >= 2 && !series.within(incident).is_empty()
        };
        (old.min(new) > 0 && old + new >= 2 * MIN_TRACES) || window.series.values().any(covers)
    }

    /// Returns the question for the known onset. Without it, the onset is that of the first latency
    /// shift, or else the time with the strongest evidence.
    pub fn question(&self, detector: Detector) -> Question {
        match (self.onset, self.first_shift(detector)) {
            (Some(onset), None) => self.split(onset),
            // A time from an alert is later than the fault, whose start must not be in the
            // baseline.
            (Some(onset), Some(shift)) => Question {
                endpoint: shift.endpoint,
                ..self.split(onset.min(shift.incident.start))
            },
            (None, Some(mut shift)) => {
                shift.baseline.start = self.period.start.max(shift.baseline.end - 30 * MINUTE);
                let end = self.period.end.min(shift.incident.start + 2 * MINUTE);
                shift.incident.end = shift.incident.end.max(end);
                shift
            }
            (None, None) => self.search_onset(),
        }
    }

    fn search_onset(&self) -> Question {
        let Period { start, end } = self.candidates;
        // The last few seconds alone would make any spike look like a lasting shift.
        let latest = self.period.start.max(self.period.end - MIN_DURATION);
        let has_traces = self.window.traces.within(&self.period).len() >= 2 * MIN_TRACES;
        let mut onsets = likely_onsets(&self.window, &(start..end), latest);
        let is_scan = has_traces || onsets.is_empty();
        if is_scan {
            let step = (end - start) / ONSET_STEPS;
            onsets = (1..ONSET_STEPS)
                .map(|index| latest.min(start + step * index))
                .collect::<Vec<_>>();
        }
        let onsets = onsets.into_iter().take(ONSET_STEPS as usize);
        let searched = |onset| Question {
            is_searched: true,
            ..self.split(onset)
        };
        let rated: Vec<_> = onsets
            .map(|onset| (rate_onset(&self.window, &searched(onset)), onset))
            .collect();
        let best = rated
            .iter()
            .max_by(|one, other| one.0.partial_cmp(&other.0).unwrap_or(Ordering::Equal));
        // The rating ignores a few healthy points after the onset, so a small step just before the
        // fault rates about as well as the fault. The clearer step is listed first.
        let clearest = best.filter(|_| !is_scan).and_then(|((_, highest), _)| {
            rated
                .iter()
                .find(|((_, surprise), _)| *surprise >= NEAR_TIE * highest)
        });
        let question = searched(clearest.or(best).map_or(start, |(_, onset)| *onset));
        let later = clearest.and_then(|_| onset_of_cause(&self.window, &question, latest));
        later.map_or(question, searched)
    }

    fn split(&self, onset: Micros) -> Question {
        Question {
            endpoint: None,
            baseline: self.period.start..onset,
            incident: onset..self.period.end,
            is_searched: false,
        }
    }

    fn first_shift(&self, detector: Detector) -> Option<Question> {
        let slots = self
            .window
            .endpoints
            .values()
            .flat_map(|endpoint| endpoint.slots.keys());
        let mut ends: BTreeSet<_> = slots
            .map(|slot| floor(*slot, 2 * SLOT) + 2 * SLOT)
            .collect();
        // The traffic can stop before the metrics do.
        let last = ends.last().copied().unwrap_or(self.period.end);
        ends.extend((last..self.period.end.min(last + MINUTE)).step_by(2 * SLOT as usize));
        let ends = ends.iter().step_by(1 + ends.len() / MAX_DETECTIONS);
        let mut shifts =
            ends.flat_map(|end| detector.shifts(&self.window, &(self.period.start..*end)));
        shifts.find(|shift| {
            self.onset
                .is_none_or(|onset| (shift.incident.start - onset).abs() <= MINUTE)
        })
    }
}

fn times(batch: &mut Batch) -> impl Iterator<Item = &mut Micros> {
    let spans = batch.spans.iter_mut().map(|span| &mut span.start);
    spans
        .chain(batch.points.iter_mut().map(|point| &mut point.at))
        .chain(batch.logs.iter_mut().map(|line| &mut line.at))
}

/// Returns the period of all times. OTLP uses 0 for an unknown time.
fn extent(times: impl Iterator<Item = Micros>) -> Option<Period> {
    times
        .filter(|at| *at != 0)
        .map(|at| at..at + 1)
        .reduce(|one, other| one.start.min(other.start)..one.end.max(other.end))
}
