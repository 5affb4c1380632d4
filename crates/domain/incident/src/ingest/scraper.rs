use std::collections::BTreeMap;

use stanchion_kernel::Entropy;

use crate::signals::{Formula, JOB_WAIT, SIGNALS, Signal};
use crate::statistics::ratio;
use crate::{Batch, Micros, Name, Operation, Point, SeriesKey, Span, SpanKind, Value};

/// Labels and value of each line, by metric.
type Samples<'a> = BTreeMap<&'a str, Vec<(&'a str, f64)>>;

/// Reads the metrics of the runbook from the Prometheus text of a Stanchion process.
#[derive(Debug)]
pub struct Scraper {
    service: Name,
    instance: Name,
    entropy: Entropy,
    /// Total wait and number of the claimed jobs of each queue.
    waits: BTreeMap<Name, (f64, f64)>,
}

impl Scraper {
    /// Creates a scraper for one process.
    pub fn new(service: Name, instance: Name, entropy: Entropy) -> Self {
        Self {
            service,
            instance,
            entropy,
            waits: BTreeMap::new(),
        }
    }

    /// Lists the PromQL queries of the runbook.
    pub fn queries() -> impl Iterator<Item = String> {
        SIGNALS.iter().map(Signal::promql)
    }

    /// Adds the points of a scraped page to a batch. The mean wait in each job queue also becomes a
    /// span, so that its shift is detected.
    pub fn scrape(&mut self, text: &str, at: Micros, batch: &mut Batch) {
        let mut samples = Samples::new();
        for (series, value) in text.lines().filter_map(|line| line.rsplit_once(' ')) {
            let (name, labels) = series
                .trim_end_matches('}')
                .split_once('{')
                .unwrap_or((series, ""));
            if !name.ends_with("_bucket")
                && let Ok(value) = value.parse()
            {
                samples.entry(name).or_default().push((labels, value));
            }
        }
        for signal in SIGNALS {
            for (label, value) in values(signal, &samples) {
                if let (JOB_WAIT, Value::Mean(sum, count)) = (signal.name, value) {
                    batch
                        .spans
                        .extend(self.job_wait(label.into(), at, (sum, count)));
                }
                let service = self.service.clone();
                let instance = self.instance.clone();
                let key = SeriesKey {
                    service,
                    metric: signal.name.into(),
                    labels: label.into(),
                    instance,
                };
                batch.points.push(Point { key, at, value });
            }
        }
    }

    fn job_wait(&mut self, queue: Name, at: Micros, totals: (f64, f64)) -> Option<Span> {
        let before = self.waits.insert(queue.clone(), totals).unwrap_or_default();
        let jobs = totals.1 - before.1;
        let wait = (ratio(totals.0 - before.0, jobs) * 1e6) as Micros;
        let operation = Operation {
            service: self.service.clone(),
            name: queue,
        };
        let trace = u128::from_le_bytes(self.entropy.bytes());
        (jobs > 0.0).then(|| Span {
            kind: SpanKind::JobWait,
            weight: jobs as f32,
            ..Span::request(trace, operation, at - wait, wait)
        })
    }
}

fn values<'a>(signal: &Signal, samples: &Samples<'a>) -> Vec<(&'a str, Value)> {
    let (metric, selector) = signal.parts();
    let sums = |metric: &str, selector: &str| {
        let mut sums: BTreeMap<&str, f64> = BTreeMap::new();
        for (labels, value) in samples
            .get(metric)
            .into_iter()
            .flatten()
            .filter(|(labels, _)| matches(labels, selector))
        {
            let group = labels
                .split(',')
                .find_map(|pair| pair.strip_prefix(signal.by)?.strip_prefix('='));
            *sums
                .entry(group.unwrap_or_default().trim_matches('"'))
                .or_default() += value;
        }
        sums
    };
    let (parts, wholes) = match signal.formula {
        Formula::Gauge | Formula::Rate => (BTreeMap::new(), sums(metric, selector)),
        Formula::Mean => (
            sums(&format!("{metric}_sum"), selector),
            sums(&format!("{metric}_count"), selector),
        ),
        Formula::Share(part) => (sums(metric, part), sums(metric, "")),
        Formula::Per(whole) | Formula::Rest(whole) => (sums(metric, ""), sums(whole, "")),
    };
    let value = |part: f64, whole: f64| match signal.formula {
        Formula::Gauge => Value::Gauge(whole),
        Formula::Rate => Value::Counter(whole),
        Formula::Mean | Formula::Share(_) => Value::Mean(part, whole),
        Formula::Per(_) => Value::Gauge(ratio(part, whole)),
        Formula::Rest(_) => Value::Gauge(ratio(whole - part, whole)),
    };
    wholes
        .into_iter()
        .map(|(group, whole)| {
            (
                group,
                value(parts.get(group).copied().unwrap_or_default(), whole),
            )
        })
        .collect()
}

/// Whether labels match a selector with `=` or `!=`. An empty selector matches all.
fn matches(labels: &str, selector: &str) -> bool {
    if selector.contains("!=") {
        !labels.contains(&selector.replace("!=", "="))
    } else {
        labels.contains(selector)
    }
}
