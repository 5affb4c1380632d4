//! Expressions in PromQL, written either for all series of a server or for one series of a report.

use crate::signals::Formula::{self, *};

/// Labels with the HTTP status of a request.
const STATUS: [&str; 5] = [
    "http_response_status_code",
    "http_status_code",
    "status_code",
    "status",
    "code",
];

/// A computation from metrics with these names.
#[derive(Clone, Debug)]
pub(super) enum Expression {
    /// A formula that is applied to a metric.
    Of(Formula, String),
    /// Share of a counter's increase that has a status of 5xx.
    ServerErrors(String),
    /// Error ratio of Stanchion without its rejections, which are the requests that its histogram
    /// lacks.
    OwnErrors(&'static str, String),
    /// Quotient of the increases of two counters.
    RatePer(&'static str, &'static str),
}

/// Series that an expression reads.
pub(super) struct Scope<'a> {
    /// Label matchers, separated by commas.
    pub(super) matchers: &'a str,
    /// Labels of the results. Without any, there is one result.
    pub(super) by: &'a [&'a str],
}

impl Scope<'_> {
    fn select(&self, metric: &str, matcher: &str) -> String {
        match (self.matchers, matcher) {
            ("", "") => metric.to_owned(),
            ("", only) | (only, "") => format!("{metric}{{{only}}}"),
            (first, second) => format!("{metric}{{{first},{second}}}"),
        }
    }

    /// Returns the rate between the last two samples, so that an onset stays sharp at any scrape
    /// interval.
    fn rate(&self, metric: &str, matcher: &str) -> String {
        let selector = self.select(metric, matcher);
        match self.by {
            [] => format!("irate({selector}[5m])"),
            // The rate must end with its series, or a stopped service would seem to work for five
            // more minutes.
            _ => format!("(irate({selector}[5m]) and {selector})"),
        }
    }

    fn sum(&self, expression: &str) -> String {
        match self.by {
            [] => format!("sum({expression})"),
            by => format!("sum by ({}) ({expression})", by.join(",")),
        }
    }

    pub(super) fn promql(&self, expression: &Expression) -> String {
        let gauge = |metric: &str| self.sum(&self.select(metric, ""));
        let rate = |metric: &str, matcher: &str| self.sum(&self.rate(metric, matcher));
        // A counter of failures often has no series before the first failure.
        let share = |part: String, whole: String| format!("({part} or 0 * {whole}) / {whole}");
        match expression {
            Expression::Of(Gauge, metric) => gauge(metric),
            Expression::Of(Rate, counter) => rate(counter, ""),
            Expression::Of(Mean, histogram) => {
                let [sum, count] =
                    ["sum", "count"].map(|suffix| rate(&format!("{histogram}_{suffix}"), ""));
                format!("{sum} / {count}")
            }
            Expression::Of(Share(part), counter) => share(rate(counter, part), rate(counter, "")),
            Expression::ServerErrors(counter) => {
                let failed = STATUS.map(|label| self.rate(counter, &format!("{label}=~\"5..\"")));
                share(self.sum(&failed.join(" or ")), rate(counter, ""))
            }
            Expression::OwnErrors(requests, admitted) => {
                let all = rate(requests, "");
                let failed = rate(requests, "status=~\"5..\"");
                let admitted = rate(admitted, "");
                share(
                    format!("clamp_min({failed} - clamp_min({all} - {admitted}, 0), 0)"),
                    admitted,
                )
            }
            Expression::RatePer(part, whole) => share(rate(part, ""), rate(whole, "")),
            Expression::Of(Per(whole), part) => format!("{} / {}", gauge(part), gauge(whole)),
            Expression::Of(Rest(whole), part) => format!("1 - {} / {}", gauge(part), gauge(whole)),
        }
    }
}
