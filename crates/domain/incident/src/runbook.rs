//! The runbook: compares an incident with its baseline. [`finding`] explains how the steps lead to
//! a cause.

mod budget;
mod charts;
mod critical_path;
mod differences;
mod failures;
mod finding;
mod lasting;
mod load;
mod logs;
mod measure;
mod metrics;
mod place;
mod ranking;
mod resources;
mod scope;
mod usage;
mod wording;

use std::collections::BTreeSet;

use stanchion_kernel::{Timestamp, Uuid};

use crate::detect::{MIN_FACTOR, Symptom};
use crate::signals::{CPU, CPU_WAIT, SWITCH};
use crate::statistics::{median, percent, ratio};
use crate::window::{Trace, per_second};
use crate::{
    CauseKind, Evidence, Incident, IncidentCause, IncidentImpact, IncidentStatus, Micros, Name,
    Operation, Outcome, Period, Question, RunbookResult, RunbookStep, SECOND, Slo, Span, SpanKind,
    Window,
};
use budget::Budget;
pub(crate) use charts::{charts, extend_charts};
use finding::Finding;
pub(crate) use measure::Measure;
pub(crate) use metrics::likely_onsets;
pub(crate) use scope::slow_feature;

/// Smallest number of traces on each side of the onset from which they show the symptoms.
pub(crate) const MIN_TRACES: usize = 10;
const MAX_SERVICES: usize = 10;
const MAX_OTHER_WAITS: usize = 3;
/// Bounds of [`Context::lacks_cpu`]: the threads that wait for a CPU, and the share of the CPUs
/// that the server uses.
const MIN_WAITING_THREADS: f64 = 1.0;
const MAX_OWN_CPU: f64 = 0.5;

/// A value before and after the onset.
#[derive(Clone, Debug)]
struct Observation {
    step: RunbookStep,
    service: Name,
    /// Cause that a change of the value suggests.
    kind: CauseKind,
    subject: Name,
    evidence: Evidence,
    /// Quantity that shows the end of the cause.
    measure: Option<Measure>,
    /// Whether the change is large enough to be evidence for `kind`.
    is_label: bool,
    /// Whether this depends on an assumption, such as an unknown limit.
    is_doubtful: bool,
    /// Whether the value measures the latency or the errors of the service.
    is_symptom: bool,
    /// Weight for [`ranking`].
    surprise: f64,
}

impl Observation {
    /// Creates the observation of a normal value.
    fn new(service: &Name, kind: CauseKind, text: String, query: String) -> Self {
        Self {
            step: kind.step(),
            service: service.clone(),
            kind,
            subject: Name::default(),
            evidence: Evidence {
                text,
                query,
                is_change: false,
            },
            measure: None,
            is_label: false,
            is_doubtful: false,
            is_symptom: false,
            surprise: 0.0,
        }
    }

    fn is_unknown(&self) -> bool {
        matches!(&self.measure, Some(Measure::Series(key)) if measure::title(&key.metric).0 == &*key.metric)
    }

    /// Whether the process stands still at times. A blocked event loop does so without naming a
    /// cause.
    fn stalls_process(&self) -> bool {
        self.is_label && (self.kind.is_in_process() || self.kind == CauseKind::RelatedChange)
    }

    fn changed(mut self, surprise: f64) -> Self {
        self.evidence.is_change = true;
        self.surprise = surprise;
        self
    }

    fn label(mut self, surprise: f64) -> Self {
        self.is_label = true;
        self.changed(surprise)
    }
}

/// Input of the steps.
pub(crate) struct Context<'a> {
    pub(crate) window: &'a Window,
    pub(crate) question: &'a Question,
    /// Traces of the baseline and of the incident.
    pub(crate) traces: [Vec<&'a Trace>; 2],
}

impl<'a> Context<'a> {
    pub(crate) fn new(window: &'a Window, question: &'a Question) -> Self {
        let endpoint = question.endpoint.as_ref();
        let traces = question
            .periods()
            .map(|period| window.traces.within_for(endpoint, period));
        Self {
            window,
            question,
            traces,
        }
    }

    /// Returns the baseline for rates, which is recent because traffic varies.
    pub(crate) fn rate_baseline(&self) -> Period {
        let baseline = &self.question.baseline;
        baseline.start.max(baseline.end - 30 * SECOND)..baseline.end
    }

    fn is_stanchion(&self, service: &Name) -> bool {
        self.window.series_of(service, SWITCH).next().is_some()
    }

    /// Whether other processes take the CPUs from a Stanchion server during the incident, so that
    /// it waits although it uses little itself.
    fn lacks_cpu(&self, service: &Name) -> bool {
        self.level(service, CPU_WAIT) >= MIN_WAITING_THREADS
            && self.level(service, CPU) < MAX_OWN_CPU
    }

    /// Returns the median of a metric during the incident, on the instance where it is highest; 0
    /// if it is unknown.
    fn level(&self, service: &Name, metric: &str) -> f64 {
        self.window
            .series_of(service, metric)
            .map(|(_, series)| median(&series.values(&self.question.incident)))
            .fold(0.0, f64::max)
    }

    fn has_traces(&self) -> bool {
        self.traces.iter().all(|traces| traces.len() >= MIN_TRACES)
    }

    /// Whether there are enough traces of requests to show the symptoms, so that metrics need not
    /// replace them.
    fn has_requests(&self) -> bool {
        !self.window.endpoints.is_empty() && self.has_traces()
    }

    /// Lists the services in the traces of the endpoint; empty without an endpoint.
    pub(crate) fn related_services(&self) -> BTreeSet<&Name> {
        let endpoint = self.question.endpoint.as_ref();
        let is_request = |span: &Span| Some(&span.operation) == endpoint;
        let traces = self.traces.iter().flatten();
        let related = traces.filter(|trace| trace.spans.iter().any(is_request));
        let spans = related.flat_map(|trace| &trace.spans);
        spans.map(|span| &span.operation.service).collect()
    }

    /// Compares the requests of all services that share traces with the endpoint, because its
    /// callers and its neighbors can show the cause. The jobs of Stanchion and its requests do not
    /// share traces, so only one of the two is compared.
    fn budget(&self) -> Budget<'a> {
        let window = self.window;
        let endpoint = self.question.endpoint.as_ref();
        let related = self.related_services();
        let mut traces = window.traces.within(&(Micros::MIN..Micros::MAX));
        let is_related =
            |span: &Span| related.is_empty() || related.contains(&span.operation.service);
        traces.retain(|trace| trace.spans.iter().any(is_related));
        let is_own_queue = |name: &Operation| {
            window
                .endpoints
                .get(name)
                .is_some_and(|endpoint| endpoint.is_queue && endpoint.publisher.is_none())
        };
        let own_queue = endpoint.filter(|name| is_own_queue(name));
        let is_request = |span: &Span| match own_queue {
            Some(queue) => span.operation == *queue,
            None if span.kind == SpanKind::JobWait && is_own_queue(&span.operation) => {
                endpoint.is_none()
            }
            // An endpoint that is slow by design is not watched.
            None => {
                span.outcome != Outcome::Rejection
                    && (!span.is_endpoint() || window.endpoints.contains_key(&span.operation))
            }
        };
        let all = Budget::new(&traces, self.question, &|span, is_root| {
            is_root && is_request(span)
        });
        if all.phases[1]
            .requests
            .iter()
            .any(|request| Some(&request.span.operation) == endpoint)
            || endpoint.is_none()
        {
            return all;
        }
        // The callers of an endpoint do not show its symptom if they do not wait for it.
        let own = Budget::new(&traces, self.question, &|span, _| {
            Some(&span.operation) == endpoint && is_request(span)
        });
        if own.total_harm() > MIN_FACTOR * all.total_harm() {
            own
        } else {
            all
        }
    }
}

/// Runs all steps, and names the causes. The result has no suggestion and no verification.
pub fn investigate(window: &Window, question: &Question, slo: Slo) -> Incident {
    run(&Context::new(window, question), slo).0
}

/// Rates an onset: by the significance of its main symptom in the traces, and else by the surprise
/// of the metrics and logs.
pub(crate) fn rate_onset(window: &Window, question: &Question) -> (f64, f64) {
    let context = Context::new(window, question);
    let budget = context.budget();
    let analysis = analyze(&context, &budget);
    let symptom = analysis.main.map_or(0.0, |change| change.likelihood);
    (symptom, analysis.surprise)
}

/// Returns a later onset if the metric that shows the cause changes only then, because a cause does
/// not follow its effects.
///
/// For example, a disk is slow for ten seconds, and a flood of requests begins shortly afterwards.
/// The latency alone suggests one fault that began with the disk.
pub(crate) fn onset_of_cause(
    window: &Window,
    question: &Question,
    latest: Micros,
) -> Option<Micros> {
    let series_of_cause = |question| {
        let context = Context::new(window, question);
        let findings = analyze(&context, &context.budget()).findings;
        match findings.first()?.measures.first()? {
            Measure::Series(key) => Some(key.clone()),
            _ => None,
        }
    };
    let key = series_of_cause(question)?;
    let onset = metrics::later_step(window, &key, question, latest)?;
    let later = Question {
        baseline: question.baseline.start..onset,
        incident: onset..question.incident.end,
        ..question.clone()
    };
    // The baseline now contains the early symptoms, which must not hide the cause.
    (series_of_cause(&later)? == key).then_some(onset)
}

struct Analysis<'a> {
    observations: Vec<Observation>,
    findings: Vec<Finding>,
    services: Vec<String>,
    /// Symptom in the traces that the first finding explains.
    main: Option<&'a budget::Change<'a>>,
    /// Surprise of the first service by its metrics and logs.
    surprise: f64,
}

fn analyze<'a>(context: &Context<'_>, budget: &'a Budget<'a>) -> Analysis<'a> {
    let mut observations = [
        scope::observe(context),
        resources::observe(context, budget),
        metrics::observe(context, budget),
        logs::observe(context),
    ]
    .concat();
    observations.sort_by(|one, other| other.surprise.total_cmp(&one.surprise));
    let stalled = observations
        .iter()
        .filter(|observation| observation.stalls_process());
    let places = place::places(
        context,
        budget,
        &stalled.map(|observation| &observation.service).collect(),
    );
    observations.splice(..0, budget.changes.iter().map(wording::observation));

    let mut findings = finding::of_traces(context, budget, &places, &observations);
    let traced = places.iter().map(|place| &**place.service);
    let has_place = |finding: &Finding| traced.clone().any(|name| name == finding.cause.service);
    let is_traced = findings.iter().any(has_place);
    let suspects = ranking::suspects(&observations);
    if findings.is_empty() {
        findings.extend(ranking::finding(context, &suspects, &observations));
    }
    let ranked = findings
        .iter()
        .map(|finding| &*finding.cause.service)
        .chain(traced.filter(|_| is_traced))
        .chain(suspects.iter().map(|suspect| &**suspect.service));
    let mut known = BTreeSet::new();
    let services = ranked
        .filter(|service| known.insert(*service))
        .take(MAX_SERVICES);
    Analysis {
        services: services.map(str::to_owned).collect(),
        main: places
            .first()
            .filter(|_| is_traced)
            .map(|place| place.change),
        surprise: suspects.first().map_or(0.0, |suspect| suspect.surprise),
        observations,
        findings,
    }
}

/// Also returns the quantities that show the end of the cause, the most specific first.
pub(crate) fn run(context: &Context<'_>, slo: Slo) -> (Incident, Vec<Measure>) {
    let window = context.window;
    let question = context.question;
    let budget = context.budget();
    let analysis = analyze(context, &budget);
    let findings = analysis.findings.iter();
    let causes: Vec<_> = findings.map(|finding| finding.cause.clone()).collect();
    let table = analysis
        .main
        .map_or_else(Vec::new, |main| differences::table(&budget, main));
    let coincidences = causes.first().map(|_| {
        let mut lines = other_waits(&analysis.observations, &causes);
        lines.extend(differences::coincidences(context, &table));
        lines
    });
    let measures = analysis
        .findings
        .first()
        .map_or_else(Vec::new, |finding| finding.measures.clone());
    let failures = failures::groups(context, &budget);
    let exemplar = |main| failures::exemplar(window, &budget, main, failures.first());
    let incident = Incident {
        id: Uuid::nil(),
        status: IncidentStatus::Unverified,
        title: Symptom::title(window, question),
        onset: Timestamp::from_micros(question.incident.start),
        updated_at: Timestamp::from_micros(question.incident.end),
        cause: causes.first().cloned(),
        causes,
        services: analysis.services,
        exemplar: analysis.main.and_then(exemplar),
        failures,
        differences: table,
        coincidences: coincidences.unwrap_or_default(),
        limitations: limitations(context, &budget),
        steps: steps(context, &analysis.observations),
        suggestion: None,
        checks: Vec::new(),
        impact: impact(context, slo).unwrap_or_default(),
        timeline: Vec::new(),
        charts: charts(window, question, &measures),
    };
    (incident, measures)
}

/// Describes the waits for locks and pools that have risen, but explain none of the causes.
fn other_waits(observations: &[Observation], causes: &[IncidentCause]) -> Vec<String> {
    let is_other_wait = |seen: &&Observation| {
        seen.is_label
            && matches!(seen.kind, CauseKind::LockPileUp | CauseKind::PoolExhaustion)
            && !causes
                .iter()
                .any(|cause| cause.evidence.contains(&seen.evidence))
    };
    let waits = observations
        .iter()
        .filter(is_other_wait)
        .take(MAX_OTHER_WAITS);
    waits.map(|seen| seen.evidence.text.clone()).collect()
}

fn impact(context: &Context<'_>, slo: Slo) -> Option<IncidentImpact> {
    let service = &context.question.endpoint.as_ref()?.service;
    let requests = |period| context.window.requests(service, period);
    let usual = context.rate_baseline();
    let rate = per_second(requests(&usual).total(), &usual);
    Some(slo.impact(&requests(&context.question.incident), rate))
}

/// Lists the missing signals and the defects of the telemetry.
fn limitations(context: &Context<'_>, budget: &Budget<'_>) -> Vec<String> {
    let window = context.window;
    let incident = &context.question.incident;
    let has_metrics = window
        .series
        .values()
        .any(|series| !series.within(incident).is_empty());
    let lacks = |has: bool, what| (!has).then(|| format!("There are {what}."));
    let defect =
        |share: f64, text| (share >= 0.01).then(|| format!("{} of the {text}.", percent(share)));
    let untraced = budget
        .changes
        .iter()
        .filter(|change| change.part.is_untraced());
    let untraced = ratio(untraced.map(|change| change.harm).sum(), budget.harm());
    let mut services = context.related_services().into_iter();
    let is_busy = services.any(|service| context.lacks_cpu(service));
    #[rustfmt::skip]
    let limitations = [
        is_busy.then(|| "Other processes keep the CPUs busy. That lengthens every wait, and can hide another cause.".to_owned()),
        lacks(budget.phases.iter().all(|phase| phase.requests.len() >= MIN_TRACES), "fewer than ten traces before or after the onset"),
        lacks(has_metrics, "no metrics"),
        lacks(!window.templates.by_id.is_empty(), "no log lines"),
        defect(budget.phases[1].damaged.value(), "traces have a missing parent, a cycle or clock skew"),
        defect(untraced, "added time is in calls that lack the usual spans of the callee"),
        defect(ratio(window.losses.0, window.losses.1), "telemetry was invalid, late or over a limit"),
    ];
    limitations.into_iter().flatten().collect()
}

fn steps(context: &Context<'_>, observations: &[Observation]) -> Vec<RunbookResult> {
    use RunbookStep::*;
    let result = |step| {
        // Metrics without a known meaning have no name and no unit for readers, and many of them
        // change in any incident.
        let is_shown = |observation: &&Observation| {
            observation.step == step && !(observation.is_unknown() && context.has_requests())
        };
        let mut all: Vec<_> = observations.iter().filter(is_shown).collect();
        all.sort_by_key(|observation| {
            (
                !observation.evidence.is_change,
                observation.is_unknown(),
                !observation.is_label,
            )
        });
        let mut texts = BTreeSet::new();
        all.retain(|observation| texts.insert(&observation.evidence.text));
        let count = all.len();
        let changed = all.partition_point(|observation| observation.evidence.is_change);
        let shown = if changed == 0 { 2 } else { changed.min(5) };
        let evidence = all
            .iter()
            .take(shown)
            .map(|observation| observation.evidence.clone())
            .collect();
        let finding = match (count, changed) {
            (0, _) if step == Traces && context.has_traces() => {
                "No part of the requests has a lasting change.".to_owned()
            }
            (0, _) if matches!(step, Traces | Logs) => "No data.".to_owned(),
            (0, _) => "No metrics.".to_owned(),
            (_, 0) => format!("No significant change. Checked values: {count}."),
            _ => format!("Changed values: {changed} of {count}."),
        };
        RunbookResult {
            step,
            finding,
            evidence,
        }
    };
    #[rustfmt::skip]
    let steps = [Scope, Saturation, Database, Cache, Queues, Dependencies, Traces, Logs];
    steps.map(result).into()
}

/// Returns a TraceQL selector for the spans of a service that meet a condition.
fn traceql(service: &Name, condition: &str) -> String {
    let service = service.quoted();
    format!("{{ resource.service.name = {service} && {condition} }}")
}
