//! Metrics of a library that runs in this process.

use anyhow::Context as _;
use metrics_exporter_prometheus::{PrometheusBuilder, PrometheusHandle};

/// Recorder of all metrics of this process.
pub(crate) struct Meter {
    handle: PrometheusHandle,
}

impl Meter {
    pub(crate) fn install() -> anyhow::Result<Self> {
        let handle = PrometheusBuilder::new()
            .install_recorder()
            .context("cannot install the metrics recorder")?;
        Ok(Self { handle })
    }

    /// Sum of a counter over all labels.
    pub(crate) fn total(&self, counter: &str) -> f64 {
        total(&self.handle.render(), counter)
    }
}

fn total(text: &str, counter: &str) -> f64 {
    let lines = text.lines().filter(|line| line.starts_with(counter));
    lines
        .filter_map(|line| value(line)?.parse::<f64>().ok())
        .sum()
}

fn value(line: &str) -> Option<&str> {
    line.rsplit_once(' ').map(|(_, value)| value)
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEXT: &str = "\
# TYPE stanchion_stock_conflicts_total counter
stanchion_stock_conflicts_total{strategy=\"optimistic\"} 7
stanchion_stock_conflicts_total{strategy=\"batched\"} 1
stanchion_stock_batch_commands_sum 13
";

    #[test]
    fn a_counter_is_summed_over_its_labels() {
        let conflicts = total(TEXT, "stanchion_stock_conflicts_total");
        assert!((conflicts - 8.0).abs() < 1e-9);
    }
}
