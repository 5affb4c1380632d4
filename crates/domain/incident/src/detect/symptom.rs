use super::absence::DROP;
use super::{MIN_CLIENT_ERRORS, MIN_ERRORS, MIN_FACTOR, MIN_LIKELIHOOD};
use crate::sketch::Sketch;
use crate::statistics::{median, millis, number, percent};
use crate::window::{SLOT, per_second, within};
use crate::{Detector, Micros, Operation, Outcome, Period, Question, SECOND, Window};

/// Most visible effect of an incident on its endpoint.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Symptom {
    Latency,
    Errors,
    /// Requests succeed although their calls fail.
    HiddenErrors,
    /// Requests get a 4xx status.
    ClientErrors,
    /// The whole service reports no requests.
    Silence,
    /// A route gets far fewer requests from outside.
    Drop,
    /// A queue delivers no messages.
    Stall,
}

impl Symptom {
    /// Kinds of errors, each with its outcome and the smallest rise of its share that is an
    /// incident.
    pub(crate) const ERRORS: [(Self, Outcome, f64); 3] = [
        (Self::Errors, Outcome::Failure, MIN_ERRORS),
        (Self::HiddenErrors, Outcome::HiddenError, MIN_ERRORS),
        (Self::ClientErrors, Outcome::ClientError, MIN_CLIENT_ERRORS),
    ];

    pub(crate) fn of(window: &Window, question: &Question) -> Self {
        let known = |endpoint| window.endpoints.get_key_value(endpoint);
        let Some((operation, endpoint)) = question.endpoint.as_ref().and_then(known) else {
            return Self::Latency;
        };
        let [old, new] = window.latencies(operation, question);
        let slow = new.slower_than(MIN_FACTOR * old.p95());
        for (symptom, outcome, _) in Self::ERRORS {
            let [before, after] = [&old, &new].map(|sketch| sketch.share(outcome));
            if after.exceeds(before) >= MIN_LIKELIHOOD && 2.0 * after.events >= slow {
                return symptom;
            }
        }
        let [usual, rate] = rates(window, operation, question);
        let rest = window.requests(&operation.service, &question.incident);
        // Slow responses also reduce the requests of clients that wait for them.
        let has_dropped =
            rate <= MIN_FACTOR * DROP * usual && usual > 0.0 && 2.0 * slow <= new.total();
        if !has_dropped {
            Self::Latency
        } else if endpoint.publisher.is_some() {
            Self::Stall
        } else if endpoint.is_entry && !endpoint.is_own {
            Self::Drop
        } else if new.total() + rest.total() == 0.0 {
            Self::Silence
        } else {
            Self::Latency
        }
    }

    /// Returns the outcome whose share has risen.
    pub(crate) fn outcome(self) -> Option<Outcome> {
        let mut errors = Self::ERRORS.into_iter();
        errors
            .find(|(symptom, ..)| *symptom == self)
            .map(|(_, outcome, _)| outcome)
    }

    /// Whether the symptom is a lack of requests.
    pub(crate) fn is_absence(self) -> bool {
        matches!(self, Self::Silence | Self::Drop | Self::Stall)
    }

    /// Returns the title of an incident.
    pub(crate) fn title(window: &Window, question: &Question) -> String {
        let Some(endpoint @ Operation { service, name }) = &question.endpoint else {
            return "Investigation of recorded telemetry".to_owned();
        };
        let symptom = Self::of(window, question);
        let requests = window.latencies(endpoint, question);
        let [old, new] = match symptom.outcome() {
            Some(outcome) => requests.map(|sketch| percent(sketch.share(outcome).value())),
            None if symptom.is_absence() => rates(window, endpoint, question).map(number),
            None => requests.map(|sketch| millis(sketch.p95())),
        };
        let quantity = match symptom {
            Self::Silence => {
                let usual = window.requests(service, &question.baseline).total();
                let rate = number(per_second(usual, &question.baseline));
                return format!(
                    "The requests in {service} fell from {rate} per second to none, and calls to it fail"
                );
            }
            Self::Drop => {
                return format!("The requests to {endpoint} fell from {old} to {new} per second");
            }
            Self::Stall => {
                return format!(
                    "The queue {name} still gets messages, but {service} processes {new} per second instead of {old}"
                );
            }
            Self::Errors => "error ratio of",
            Self::HiddenErrors => {
                return format!(
                    "{new} of the requests to {endpoint} succeed despite an error, instead of {old}"
                );
            }
            Self::ClientErrors => "share of 4xx responses of",
            Self::Latency if window.is_queue(endpoint) => "wait in the queue",
            Self::Latency => "p95 of",
        };
        format!("The {quantity} {endpoint} rose from {old} to {new}")
    }

    /// Returns the event of the onset, without a period.
    pub(crate) fn event(self) -> &'static str {
        match self {
            Self::Latency => "The latency rose",
            Self::Errors => "The error ratio rose",
            Self::HiddenErrors => "Calls began to fail",
            Self::ClientErrors => "The share of 4xx responses rose",
            Self::Silence => "The service fell silent",
            Self::Drop => "The traffic fell",
            Self::Stall => "The consumer stopped",
        }
    }
}

/// Returns the requests per second in the baseline and in the incident.
fn rates(window: &Window, endpoint: &Operation, question: &Question) -> [f64; 2] {
    let first = window
        .endpoints
        .get(endpoint)
        .and_then(|endpoint| endpoint.slots.keys().next());
    question.periods().map(|period| {
        let period = period.start.max(first.copied().unwrap_or_default())..period.end;
        per_second(window.latency(endpoint, &period).total(), &period)
    })
}

/// Returns the start and a description of the longest spike of latency or errors in a period, if it
/// was too short for an incident.
pub(crate) fn spike(
    window: &Window,
    detector: Detector,
    period: &Period,
) -> Option<(Micros, String)> {
    let spikes = window.endpoints.iter().filter_map(|(operation, endpoint)| {
        let slots: Vec<_> = within(&endpoint.slots, period).collect();
        let usual = |level: fn(&Sketch) -> f64| {
            median(&slots.iter().map(|&(_, sketch)| level(sketch)).collect::<Vec<_>>())
        };
        let p95 = usual(Sketch::p95);
        let errors = usual(|sketch| sketch.errors().value());
        let limit = MIN_FACTOR * (MIN_FACTOR * p95).max(p95 + detector.min_shift_of(endpoint));
        let is_bad = |sketch: &Sketch| {
            sketch.p95() > limit || sketch.errors().value() > errors + MIN_CLIENT_ERRORS
        };
        let runs = slots.chunk_by(|one, other| is_bad(one.1) == is_bad(other.1));
        let runs = runs.filter(|run| run.len() > 1 && is_bad(run[0].1));
        let longest = runs.clone().max_by_key(|run| run.len())?;
        let start = *longest[0].0;
        let end = longest.last()?.0 + SLOT;
        let requests = window.latency(operation, &(start..end));
        let state = match runs.count() {
            _ if end > *slots.last()?.0 => "A spike at the end, too short to tell".to_owned(),
            1 => "A short spike that is over".to_owned(),
            count => format!("{count} short spikes that are over"),
        };
        let title = format!(
            "{state}: for about {} seconds, {operation} had a p95 of {} instead of {}, and {} errors",
            (end - start) / SECOND,
            millis(requests.p95()),
            millis(p95),
            percent(requests.errors().value())
        );
        Some((end - start, start, title))
    });
    spikes.max().map(|(_, start, title)| (start, title))
}
