//! Time without admission that the settings of the limiter cause after a failure of Redis.

use std::time::Duration;

use stanchion_limiter::port::{Place, RedisConfig};
use stanchion_limiter::{Fallback, Initial, Limit};

use crate::config::LimiterSection;
use crate::wiring::buckets::redis_config;

/// Describes the cost of each event, setting and limit in one line.
pub(super) fn costs(section: &LimiterSection) -> Vec<String> {
    let config = redis_config(section);
    let failover = seconds(config.quarantine.unwrap_or_default());
    let restart = seconds(config.quarantine_after_loss());
    let promoted = |setting| {
        format!(
            "`{setting}`, then until the primary has the required replicas again, then {failover}"
        )
    };
    let lost = match config.place {
        Place::Single(_) => format!("until Redis is back, then {restart}"),
        Place::Sentinel { .. } => promoted("down-after-milliseconds"),
        Place::Cluster { .. } => promoted("cluster-node-timeout"),
    };
    let mut lines = vec![
        "time without admission by Redis:".to_owned(),
        format!("  planned failover: {failover}"),
        format!("  restart of the primary: {restart}"),
        format!("  lost node: {lost}"),
        format!("  {}", settings(section, &config)),
    ];
    let entries = section
        .limits
        .iter()
        .filter(|entry| entry.enabled && !entry.shadow);
    let limits = entries.filter_map(|entry| entry.limit(section.backend).ok());
    lines.extend(
        limits
            .filter(|limit| !limit.is_local())
            .map(|limit| of_limit(&limit)),
    );
    lines
}

/// Divides the quarantine among the settings that cause it.
fn settings(section: &LimiterSection, config: &RedisConfig) -> String {
    if section.quarantine_ms.is_some() && config.quarantine.is_some() {
        return "`quarantine_ms` sets this time".to_owned();
    }
    let unleased = RedisConfig {
        longest_lease: Duration::ZERO,
        ..config.clone()
    };
    let answers = unleased.needed_quarantine(Duration::ZERO);
    let with_leases = config.needed_quarantine(Duration::ZERO);
    format!(
        "`leases` costs {}, `reply_ms` {}, and the wait for the old primary {}",
        seconds(with_leases.saturating_sub(answers)),
        seconds(answers),
        seconds(config.quarantine_after_loss().saturating_sub(with_leases)),
    )
}

fn of_limit(limit: &Limit) -> String {
    let meanwhile = match limit.fallback() {
        Fallback::Deny => "admits nothing",
        Fallback::Allow => "admits everything",
        Fallback::Share { .. } => "admits a share on each server",
    };
    let afterwards = match limit.initial() {
        Initial::Full => "it skips the quarantine and may admit a burst TWICE".to_owned(),
        Initial::Auto | Initial::Empty => {
            let wait = seconds(limit.shape().time_for(1, 0));
            format!("after a quarantine its first token takes {wait}")
        }
    };
    format!("  `{}` {meanwhile} meanwhile; {afterwards}", limit.name())
}

fn seconds(time: Duration) -> String {
    format!("{:.1} s", time.as_secs_f64())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::BackendWord;

    #[test]
    fn each_mode_states_its_seconds_without_admission() {
        let mut section = LimiterSection {
            backend: BackendWord::Redis,
            sentinel: Some("limits".to_owned()),
            ..LimiterSection::default()
        };
        let fenced = costs(&section);
        assert_eq!(fenced[1], "  planned failover: 8.8 s");
        assert!(fenced[3].contains("`down-after-milliseconds`") && fenced[3].ends_with("8.8 s"));
        assert!(fenced[4].contains("`leases` costs 5.2 s, `reply_ms` 0.6 s"));
        assert!(fenced[5].contains("`anonymous` admits a share"));
        (section.quarantine_ms, section.acknowledged_by) = (Some(0), 1);
        assert_eq!(
            costs(&section)[1..3],
            [
                "  planned failover: 0.0 s",
                "  restart of the primary: 5.8 s"
            ]
        );
    }
}
