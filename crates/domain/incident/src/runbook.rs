//! The runbook: compares an incident with its baseline.

mod cause;
mod charts;
mod critical_path;
mod load;
mod logs;
mod measure;
mod metrics;
mod resources;
mod scope;
mod symptoms;
mod traces;

use std::cell::LazyCell;
use std::collections::BTreeSet;

use stanchion_kernel::{Timestamp, Uuid};

use crate::detect::Symptom;
use crate::signals::SWITCH;
use crate::statistics::{percent, ratio};
use crate::window::{Trace, per_second};
use crate::{
    CauseKind, Evidence, Incident, IncidentCause, IncidentImpact, IncidentStatus, Name, Operation,
    Period, Question, RunbookResult, RunbookStep, SECOND, Slo, Span, Window,
};
pub(crate) use charts::{charts, extend_charts};
pub(crate) use measure::Measure;
pub(crate) use scope::slow_group;

/// Smallest score that a step reports as a change.
pub(crate) const MIN_REPORTED: f64 = 0.5;
/// Factor for the evidence of a service that the endpoint does not call.
const UNRELATED: f64 = 0.2;
/// Certainty of a kind that has one likely alternative.
const AMBIGUOUS: f64 = 0.55;
/// Smallest number of traces on each side of the onset from which they show the symptoms.
pub(crate) const MIN_TRACES: usize = 10;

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

impl Observation {
    pub(crate) fn score(&self) -> f64 {
        self.evidence.score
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

    fn has_traces(&self) -> bool {
        self.traces.iter().all(|traces| traces.len() >= MIN_TRACES)
    }

    /// Whether there are enough traces of requests to show the symptoms, so that metrics need not replace them.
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
}

/// Runs all steps, and ranks the causes. The result has no suggestion and no verification.
pub fn investigate(window: &Window, question: &Question, slo: Slo) -> Incident {
    run(&Context::new(window, question), slo).0
}

/// Returns the score of the best candidate.
pub(crate) fn best_score(window: &Window, question: &Question) -> f64 {
    analyze(&Context::new(window, question)).ranking.score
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
    let has_symptom = observations.iter().any(|seen| seen.score() >= cause::NONE);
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
    let logs = logs::observe(context);
    observations.extend([traffic, resources.observations, metrics, logs].concat());
    let related = context.related_services();
    for seen in &mut observations {
        // A service that is down has no spans.
        if !related.is_empty() && !related.contains(&seen.service) && seen.source != Source::Traces
        {
            seen.evidence.score *= UNRELATED;
        }
    }
    observations.sort_by(|one, other| other.score().total_cmp(&one.score()));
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
fn widen<'a>(narrow: &mut Analysis<'a>, wide: Analysis<'a>, service: &str) {
    let is_own = |cause: &IncidentCause| cause.service == service;
    if wide.ranking.causes.first().is_some_and(is_own) && wide.ranking.score > narrow.ranking.score
    {
        *narrow = wide;
    } else if !narrow.ranking.causes.is_empty() {
        let (causes, mut further) = (&mut narrow.ranking.causes, wide.observations);
        further.retain(|seen| seen.is_independent);
        further.retain(|seen| causes.iter().all(|cause| cause.service != *seen.service));
        let is_further =
            |it: &IncidentCause| further.iter().any(|seen| it.service == *seen.service);
        causes.extend(wide.ranking.causes.into_iter().filter(is_further));
        causes.truncate(cause::MAX_CAUSES);
        let observations = &mut narrow.observations;
        observations.extend(further);
        observations.sort_by(|one, other| other.score().total_cmp(&one.score()));
    }
}

/// Also returns the quantities that show the end of the cause, the strongest first.
pub(crate) fn run(context: &Context<'_>, slo: Slo) -> (Incident, Vec<Measure>) {
    let (window, question) = (context.window, context.question);
    let all = Question {
        endpoint: None,
        ..question.clone()
    };
    let wide = LazyCell::new(|| Context::new(window, &all));
    // A silent endpoint has no traces, so that those of all other endpoints must explain it.
    let is_silent = Symptom::of(window, question) == Symptom::Silence;
    let context = if is_silent { &wide } else { context };
    let mut analysis = analyze(context);
    if let Some(Operation { service, .. }) = &context.question.endpoint
        && window.services().iter().any(|other| *other != service)
    {
        widen(&mut analysis, analyze(&wide), service);
    }
    let ranking = analysis.ranking;
    let incident = Incident {
        id: Uuid::nil(),
        status: IncidentStatus::Unverified,
        title: Symptom::title(window, question),
        onset: Timestamp::from_micros(question.incident.start),
        updated_at: Timestamp::from_micros(question.incident.end),
        cause: ranking.causes.first().cloned(),
        causes: ranking.causes,
        candidates: ranking.candidates,
        services: ranking.services,
        limitations: analysis.limitations,
        steps: steps(context, &analysis.paths, &analysis.observations),
        suggestion: None,
        checks: Vec::new(),
        impact: impact(context, slo).unwrap_or_default(),
        timeline: Vec::new(),
        charts: charts(window, question, &ranking.measures),
        exemplar: analysis.paths.exemplar(window),
    };
    (incident, ranking.measures)
}

fn impact(context: &Context<'_>, slo: Slo) -> Option<IncidentImpact> {
    let service = &context.question.endpoint.as_ref()?.service;
    let requests = |period| context.window.requests(service, period);
    let usual = context.rate_baseline();
    let rate = per_second(requests(&usual).total(), &usual);
    Some(slo.impact(&requests(&context.question.incident), rate))
}

/// Returns the factor for all confidences, with the reasons for its reduction.
fn quality(context: &Context<'_>, paths: &traces::Paths<'_>) -> (f64, Vec<String>) {
    let (window, incident) = (context.window, &context.question.incident);
    let has_metrics = window
        .series
        .values()
        .any(|it| !it.within(incident).is_empty());
    let has_logs = !window.templates.by_id.is_empty();
    let lacks = |has: bool, loss: f64, what| (loss * f64::from(!has), format!("There are {what}."));
    let defect = |share: f64, text| (share / 2.0, format!("{} of the {text}.", percent(share)));
    let (damaged, untraced) = (paths.phases[1].damaged.value(), paths.lost_callee_share());
    let lost = ratio(window.losses.0, window.losses.1);
    #[rustfmt::skip]
    let reductions = [
        lacks(context.has_traces(), 0.1, "fewer than ten traces before or after the onset"),
        lacks(has_metrics, 0.1, "no metrics"),
        lacks(has_logs, 0.05, "no log lines"),
        defect(damaged, "traces have a missing parent, a cycle or clock skew"),
        defect(untraced, "added time is in calls that lack the usual spans of the callee"),
        defect(lost, "telemetry was invalid, late or over a limit"),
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
        let all = Vec::from_iter(observations.iter().filter(|seen| seen.step == step));
        let (count, changed) = (
            all.len(),
            all.partition_point(|it| it.score() >= MIN_REPORTED),
        );
        let shown = if changed == 0 { 2 } else { changed.min(5) };
        let mut evidence = Vec::from_iter(all.iter().take(shown).map(|it| it.evidence.clone()));
        let mut finding = match all.first().map(|it| (it.kind.texts().0, &it.service)) {
            None => "No data.".to_owned(),
            Some(_) if changed == 0 => format!("No significant change. Checked values: {count}."),
            Some((kind, service)) => {
                format!("{kind} in {service}. Changed values: {changed} of {count}.")
            }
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

/// Returns a TraceQL selector for the spans of a service that meet a condition.
fn traceql(service: &Name, condition: &str) -> String {
    let service = service.quoted();
    format!("{{ resource.service.name = {service} && {condition} }}")
}
