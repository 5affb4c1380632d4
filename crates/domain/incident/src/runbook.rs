//! The runbook: compares an incident with its baseline.

mod critical_path;
mod groups;
mod logs;
mod metrics;
mod resources;
mod scope;
mod symptoms;
mod traces;

use std::collections::BTreeSet;

use stanchion_kernel::{Timestamp, Uuid};

use crate::signals::SWITCH;
use crate::statistics::{millis, percent, ratio};
use crate::verify::Measure;
use crate::window::{Trace, seconds};
use crate::{
    CauseKind, Evidence, Incident, IncidentImpact, IncidentStatus, Name, Operation, Period,
    RunbookResult, RunbookStep, SECOND, Slo, Window, cause, report,
};
pub(crate) use scope::{request_rate, slow_group};
pub(crate) use traces::time_per_request;

/// Smallest score that a step reports as a change.
pub(crate) const MIN_REPORTED: f64 = 0.5;
/// Factor for the evidence of a service that the endpoint does not call.
const UNRELATED: f64 = 0.2;

/// Subject of an investigation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Question {
    /// Slow endpoint; `None` for all requests.
    pub endpoint: Option<Operation>,
    /// Period with normal behavior.
    pub baseline: Period,
    /// Period from the onset.
    pub incident: Period,
    /// Whether the onset is the best of several that were tried. A cause then needs more evidence.
    pub is_searched: bool,
}

/// Independent source of evidence. Only the strongest observation of each source counts for a cause.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Source {
    Metrics,
    Traces,
    Logs,
}

/// Evidence for a cause.
#[derive(Clone, Debug)]
pub(crate) struct Observation {
    pub(crate) step: RunbookStep,
    pub(crate) source: Source,
    pub(crate) service: Name,
    pub(crate) kind: CauseKind,
    pub(crate) subject: Name,
    pub(crate) evidence: Evidence,
    /// Quantity that shows the end of the cause.
    pub(crate) measure: Option<Measure>,
    /// Probability of the kind if the service is right. It is below 1 if other kinds would leave the same evidence.
    pub(crate) certainty: f64,
    /// Whether this is a large part of the added time or of the failures, which no other service can have caused.
    pub(crate) is_independent: bool,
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
        let traces = [&question.baseline, &question.incident]
            .map(|period| window.traces.within_for(question.endpoint.as_ref(), period));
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

    /// Whether the endpoint is a job queue.
    fn is_queue(&self) -> bool {
        let endpoint = self
            .question
            .endpoint
            .as_ref()
            .and_then(|endpoint| self.window.endpoints.get(endpoint));
        endpoint.is_some_and(|endpoint| endpoint.is_queue)
    }

    fn is_stanchion(&self, service: &Name) -> bool {
        let mut keys = self.window.series.keys();
        keys.any(|key| key.service == *service && &*key.metric == SWITCH)
    }

    /// Whether there are enough traces of requests to show the symptoms, so that metrics need not replace them.
    fn has_requests(&self) -> bool {
        !self.window.endpoints.is_empty() && self.traces.iter().all(|traces| traces.len() >= 10)
    }

    /// Lists the services in the traces of the endpoint; empty without an endpoint.
    pub(crate) fn related_services(&self) -> BTreeSet<&Name> {
        let endpoint = self.question.endpoint.as_ref();
        let traces = self.traces.iter().flatten().filter(|trace| {
            trace
                .spans
                .iter()
                .any(|span| Some(&span.operation) == endpoint)
        });
        traces
            .flat_map(|trace| &trace.spans)
            .map(|span| &span.operation.service)
            .collect()
    }
}

/// Runs all steps, and ranks the causes. The result has no suggestion and no verification.
#[must_use]
pub fn investigate(window: &Window, question: &Question, slo: Slo) -> Incident {
    run(&Context::new(window, question), slo).incident
}

pub(crate) struct Findings {
    pub(crate) incident: Incident,
    /// Quantities that show the end of the cause, the strongest first.
    pub(crate) measures: Vec<Measure>,
    /// Score of the first candidate.
    pub(crate) score: f64,
}

/// Ranked evidence for one set of requests.
struct Analysis<'a> {
    paths: traces::Paths<'a>,
    observations: Vec<Observation>,
    limitations: Vec<String>,
    ranking: cause::Ranking,
}

fn analyze<'a>(context: &Context<'a>) -> Analysis<'a> {
    let paths = traces::Paths::new(context);
    let mut resources = resources::observe(context, &paths);
    let mut observations = symptoms::observe(context, &paths, &resources);
    let has_symptom = observations
        .iter()
        .any(|symptom| symptom.evidence.score >= cause::NONE);
    let (metrics, is_worse) = metrics::observe(context, &observations);
    let in_traces = (has_symptom || context.has_requests()).then_some(has_symptom);
    resources.qualify(in_traces.max(is_worse));
    let mut traffic = scope::observe(context);
    if !has_symptom && context.question.endpoint.is_none() {
        // More traffic without an effect is no incident.
        for change in &mut traffic {
            change.evidence.score = change.evidence.score.min(1.0);
        }
    }
    observations.extend(
        [
            traffic,
            resources.observations,
            metrics,
            logs::observe(context),
        ]
        .into_iter()
        .flatten(),
    );
    let related = context.related_services();
    for observation in &mut observations {
        // A service that is down has no spans.
        if !related.is_empty()
            && !related.contains(&observation.service)
            && observation.source != Source::Traces
        {
            observation.evidence.score *= UNRELATED;
        }
    }
    observations.sort_by(|one, other| other.evidence.score.total_cmp(&one.evidence.score));
    let (quality, limitations) = quality(context, &paths);
    let ranking = cause::rank(&observations, quality, context.question.is_searched);
    Analysis {
        paths,
        observations,
        limitations,
        ranking,
    }
}

/// Adds the findings for all requests, which include the callers of the endpoint and faults on other paths.
fn widen<'a>(narrow: &mut Analysis<'a>, mut wide: Analysis<'a>, endpoint: &Operation) {
    let is_own = wide
        .ranking
        .causes
        .first()
        .is_some_and(|cause| cause.service == *endpoint.service);
    if is_own && wide.ranking.score > narrow.ranking.score {
        *narrow = wide;
    } else if !narrow.ranking.causes.is_empty() {
        let causes = &mut narrow.ranking.causes;
        wide.observations
            .retain(|seen| causes.iter().all(|cause| cause.service != *seen.service));
        let is_independent = |service: &str| {
            wide.observations
                .iter()
                .any(|seen| seen.is_independent && *seen.service == *service)
        };
        causes.extend(
            wide.ranking
                .causes
                .into_iter()
                .filter(|cause| is_independent(&cause.service)),
        );
        causes.truncate(cause::MAX_CAUSES);
        let further = wide
            .observations
            .into_iter()
            .filter(|seen| seen.is_independent);
        narrow.observations.extend(further);
        narrow
            .observations
            .sort_by(|one, other| other.evidence.score.total_cmp(&one.evidence.score));
    }
}

pub(crate) fn run(context: &Context<'_>, slo: Slo) -> Findings {
    let (window, question) = (context.window, context.question);
    let all = Question {
        endpoint: None,
        ..question.clone()
    };
    let mut analysis = analyze(context);
    if let Some(endpoint) = &question.endpoint
        && window
            .endpoints
            .keys()
            .any(|other| other.service != endpoint.service)
    {
        widen(
            &mut analysis,
            analyze(&Context::new(window, &all)),
            endpoint,
        );
    }
    let Analysis {
        paths,
        observations,
        limitations,
        ranking,
    } = analysis;
    let incident = Incident {
        id: Uuid::nil(),
        status: IncidentStatus::Unverified,
        title: title(context),
        onset: Timestamp::from_micros(question.incident.start),
        updated_at: Timestamp::from_micros(question.incident.end),
        cause: ranking.causes.first().cloned(),
        causes: ranking.causes,
        candidates: ranking.candidates,
        services: ranking.services,
        limitations,
        steps: steps(context, &paths, &observations),
        suggestion: None,
        checks: Vec::new(),
        impact: impact(context, slo).unwrap_or_default(),
        timeline: Vec::new(),
        charts: report::charts(window, question, &ranking.measures),
        exemplar: paths.exemplar(window),
    };
    Findings {
        incident,
        measures: ranking.measures,
        score: ranking.score,
    }
}

fn impact(context: &Context<'_>, slo: Slo) -> Option<IncidentImpact> {
    let service = &context.question.endpoint.as_ref()?.service;
    let requests = |period| context.window.requests(service, period);
    let usual = context.rate_baseline();
    let rate = ratio(requests(&usual).total(), seconds(&usual));
    Some(slo.impact(&requests(&context.question.incident), rate))
}

fn title(context: &Context<'_>) -> String {
    let (window, question) = (context.window, context.question);
    let Some(endpoint) = &question.endpoint else {
        return "Investigation of recorded telemetry".to_owned();
    };
    if let Some(title) = crate::detect::Symptom::title(window, question) {
        return title;
    }
    let [before, after] = [&question.baseline, &question.incident]
        .map(|period| millis(window.latency(endpoint, period).p95()));

    let quantity = if context.is_queue() {
        "wait in the queue"
    } else {
        "p95 of"
    };
    format!(
        "The {quantity} {} in {} rose from {before} to {after}",
        endpoint.name, endpoint.service
    )
}

/// Returns the factor for all confidences, with the reasons for its reduction.
fn quality(context: &Context<'_>, paths: &traces::Paths<'_>) -> (f64, Vec<String>) {
    let (damaged, untraced) = (paths.damaged_share(), paths.lost_callee_share());
    let (window, incident) = (context.window, &context.question.incident);
    let lost = ratio(window.losses.0, window.losses.1);
    let has_metrics = window
        .series
        .values()
        .any(|series| !series.within(incident).is_empty());
    let has_traces = context.traces.iter().all(|traces| traces.len() >= 10);
    let reductions = [
        (
            0.1 * f64::from(!has_traces),
            "There are fewer than ten traces before or after the onset.".to_owned(),
        ),
        (
            0.1 * f64::from(!has_metrics),
            "There are no metrics.".to_owned(),
        ),
        (
            0.05 * f64::from(window.templates.by_id.is_empty()),
            "There are no log lines.".to_owned(),
        ),
        (
            damaged / 2.0,
            format!(
                "{} of the traces have a missing parent, a cycle or clock skew.",
                percent(damaged)
            ),
        ),
        (
            untraced / 2.0,
            format!(
                "{} of the added time is in calls that lack the usual spans of the callee.",
                percent(untraced)
            ),
        ),
        (
            lost / 2.0,
            format!(
                "{} of the telemetry was invalid, late or over a limit.",
                percent(lost)
            ),
        ),
    ];
    let factor = reductions.iter().map(|(share, _)| 1.0 - share).product();
    let reasons = reductions.into_iter().filter(|(share, _)| *share >= 0.005);
    (factor, reasons.map(|(_, reason)| reason).collect())
}

fn steps(
    context: &Context<'_>,
    paths: &traces::Paths<'_>,
    observations: &[Observation],
) -> Vec<RunbookResult> {
    use RunbookStep::*;
    let result = |step| {
        let all: Vec<_> = observations
            .iter()
            .filter(|observation| observation.step == step)
            .collect();
        let changed = all.partition_point(|observation| observation.evidence.score >= MIN_REPORTED);
        let shown = all
            .iter()
            .take(if changed == 0 { 2 } else { changed.min(5) });
        let mut evidence: Vec<_> = shown
            .map(|observation| observation.evidence.clone())
            .collect();
        let mut finding = match all.first() {
            None => "No data.".to_owned(),
            Some(_) if changed == 0 => {
                format!("No significant change. Checked values: {}.", all.len())
            }
            Some(first) => format!(
                "{} in {}. Changed values: {changed} of {}.",
                first.kind.texts().0,
                first.service,
                all.len()
            ),
        };
        if step == Scope
            && let Some((affected, distribution)) = scope::describe(context)
        {
            finding = format!("{affected} Traffic and switches: {finding}");
            evidence.truncate(4);
            evidence.push(distribution);
        }
        if step == Traces && changed > 0 {
            finding = format!("{}{finding}", paths.describe());
        }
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

/// Returns a TraceQL selector for the spans of an operation, with a further condition.
fn traceql(operation: &Operation, condition: &str) -> String {
    format!(
        "{{ resource.service.name = {} && name = {}{condition} }}",
        operation.service.quoted(),
        operation.name.quoted()
    )
}
