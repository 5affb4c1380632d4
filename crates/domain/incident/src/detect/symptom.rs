use super::{MIN_FACTOR, MIN_LIKELIHOOD};
use crate::statistics::{number, percent, ratio};
use crate::window::seconds;
use crate::{Question, Window};

/// Most visible effect of an incident on its endpoint.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Symptom {
    Latency,
    Errors,
    /// The whole service reports no requests.
    Silence,
}

impl Symptom {
    pub(crate) fn of(window: &Window, question: &Question) -> Self {
        let Some(endpoint) = &question.endpoint else {
            return Self::Latency;
        };
        let [old, new] =
            [&question.baseline, &question.incident].map(|period| window.latency(endpoint, period));
        let rest = window.requests(&endpoint.service, &question.incident);
        if old.total() > 0.0 && new.total() + rest.total() == 0.0 {
            Self::Silence
        } else if new.errors().exceeds(old.errors()) >= MIN_LIKELIHOOD
            && 2.0 * new.errors().events >= new.slower_than(MIN_FACTOR * old.p95())
        {
            Self::Errors
        } else {
            Self::Latency
        }
    }

    /// Returns the title of an incident; `None` for latency.
    pub(crate) fn title(window: &Window, question: &Question) -> Option<String> {
        let (endpoint, baseline) = (question.endpoint.as_ref()?, &question.baseline);
        let (service, name) = (&endpoint.service, &endpoint.name);
        let errors = |period| percent(window.latency(endpoint, period).errors().value());
        match Self::of(window, question) {
            Self::Latency => None,
            Self::Errors => Some(format!(
                "The error ratio of {name} in {service} rose from {} to {}",
                errors(baseline),
                errors(&question.incident)
            )),
            Self::Silence => {
                let requests = window.requests(service, baseline).total();
                Some(format!(
                    "The requests in {service} fell from {} per second to none, and calls to it fail",
                    number(ratio(requests, seconds(baseline)))
                ))
            }
        }
    }

    /// Returns the event of the onset, without a period.
    pub(crate) fn event(self) -> &'static str {
        match self {
            Self::Latency => "The latency rose",
            Self::Errors => "The error ratio rose",
            Self::Silence => "The service fell silent",
        }
    }
}
