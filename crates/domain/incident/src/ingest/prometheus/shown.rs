//! The queries that a report shows for its metrics.

use crate::signals::Signal;
use crate::{Name, SeriesKey, Value, Window};

impl Window {
    /// Returns a PromQL query for a series: the one that read it, or else one for the name that
    /// Prometheus gives to its metric.
    pub(crate) fn query_of(&self, key: &SeriesKey) -> String {
        if let Some(query) = self.queries.get(key) {
            return query.clone();
        }
        if let Some(signal) = Signal::named(&key.metric) {
            return signal.promql();
        }
        // Prometheus appends the unit and the type. It usually replaces dots with underscores, and
        // a dot in a pattern matches both.
        let name = key
            .metric
            .trim_end_matches("_total")
            .trim_end_matches(".total");
        let name = name.replace(|c: char| !c.is_ascii_alphanumeric() && c != '_', ".");
        let select = |end: &str| format!("{{__name__=~\"{name}{end}\",{}}}", job(&key.service));
        let rate = |end: &str| format!("sum(rate({}[5m]))", select(&format!("(_[a-z]+)?_{end}")));
        match self.series.get(key).and_then(|series| series.last) {
            Some((_, Value::Counter(_))) => rate("(total|sum)"),
            Some((_, Value::Mean(..))) => format!("{} / {}", rate("sum"), rate("count")),
            _ => select("(_.+)?"),
        }
    }
}

/// Returns a PromQL query that shows until when a service has reported metrics.
pub(crate) fn query_of_service(service: &Name) -> String {
    format!("count({{{}}})", job(service))
}

/// Returns a matcher for the job of a service, which can begin with its namespace.
fn job(service: &Name) -> String {
    let literal = service.replace(|c: char| !c.is_alphanumeric() && !"_- ".contains(c), ".");
    format!("job=~\"(.+/)?{literal}\"")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Point, WindowConfig};

    #[test]
    fn a_metric_of_opentelemetry_is_queried_with_its_unit_type_and_namespace() {
        let key = SeriesKey {
            service: "my\"cart".into(),
            metric: "jvm.cpu.time".into(),
            ..SeriesKey::default()
        };
        let mut window = Window::new(WindowConfig::default());
        let point = Point {
            key: key.clone(),
            at: 1,
            value: Value::Counter(1.0),
        };
        window.add([point].into_iter().collect());
        let expected = r#"sum(rate({__name__=~"jvm.cpu.time(_[a-z]+)?_(total|sum)",job=~"(.+/)?my.cart"}[5m]))"#;
        assert_eq!(window.query_of(&key), expected);
    }
}
