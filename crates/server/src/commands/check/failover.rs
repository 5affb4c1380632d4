//! Time without admission that the settings of the limiter cause after a failure of Redis.

use std::time::Duration;

use stanchion_limiter::backend::{RedisAddress, RedisConfig};
use stanchion_limiter::{Fallback, Initial, Limit};
use stanchion_limits_api::LimiterSection;
use stanchion_limits_api::buckets::redis_config;

/// Time after `SENTINEL FAILOVER` until the Sentinels make the old primary a replica. They wait for
/// 8 s and for their next `INFO`.
const DEMOTION: Duration = Duration::from_secs(11);

/// Describes the cost of each event, setting and limit in one line. `detection` is the time until a
/// node counts as lost.
pub(super) fn costs(section: &LimiterSection, detection: Option<Duration>) -> Vec<String> {
    let config = redis_config(section);
    let quarantine = config.quarantine.unwrap_or_default();
    let restart = seconds(config.quarantine_after_loss());
    let failover = match config.place {
        RedisAddress::Sentinel { .. } => format!(
            "{}; about {} with `SENTINEL FAILOVER` if the primary requires all replicas",
            seconds(quarantine),
            seconds(quarantine + DEMOTION),
        ),
        RedisAddress::Single(_) | RedisAddress::Cluster { .. } => seconds(quarantine),
    };
    let promoted = |setting| {
        let least = seconds(quarantine + detection.unwrap_or_default());
        let part = match detection {
            Some(time) => format!("of which `{setting}` costs {}", seconds(time)),
            None => format!("plus `{setting}`, which cannot be read"),
        };
        format!(
            "at least {least}, {part}; a primary that requires all replicas also waits until the node is replaced"
        )
    };
    let lost = match config.place {
        RedisAddress::Single(_) => format!("until Redis is back, then {restart}"),
        RedisAddress::Sentinel { .. } => promoted("down-after-milliseconds"),
        RedisAddress::Cluster { .. } => promoted("cluster-node-timeout"),
    };
    let mut lines = vec![
        "time during which Redis admits no requests:".to_owned(),
        format!("  planned failover: {failover}"),
        format!("  restart of the primary: {restart}"),
        format!("  lost node: {lost}"),
        format!("  {}", settings(section, &config)),
    ];
    let entries = section.active_limits().into_iter();
    let entries = entries.filter(|entry| !entry.shadow);
    let limits = entries.filter_map(|entry| entry.limit().ok());
    lines.extend(
        limits
            .filter(|limit| !limit.is_local() && !limit.is_durable())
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
    let responses = unleased.needed_quarantine(Duration::ZERO);
    let with_leases = config.needed_quarantine(Duration::ZERO);
    format!(
        "`leases` costs {}, `redis_timeout_ms` {}, and the wait for the old primary {}",
        seconds(with_leases.saturating_sub(responses)),
        seconds(responses),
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
    use stanchion_limits_api::BackendWord;

    #[test]
    fn each_mode_states_its_seconds_without_admission() {
        let mut section = LimiterSection {
            backend: BackendWord::Redis,
            redis_sentinel: Some("limits".to_owned()),
            ..LimiterSection::default()
        };
        let fenced = costs(&section, Some(Duration::from_secs(2)));
        assert_eq!(
            fenced[1],
            "  planned failover: 8.8 s; about 19.8 s with `SENTINEL FAILOVER` if the primary requires all replicas"
        );
        let lost = "  lost node: at least 10.8 s, of which `down-after-milliseconds` costs 2.0 s;";
        assert!(fenced[3].starts_with(lost), "{}", fenced[3]);
        assert!(fenced[4].contains("`leases` costs 5.2 s, `redis_timeout_ms` 0.6 s"));
        assert!(fenced[5].contains("`anonymous` admits a share"));
        section.quarantine_ms = Some(0);
        section.acknowledged_by = 1;
        assert_eq!(
            costs(&section, None)[1..4],
            [
                "  planned failover: 0.0 s; about 11.0 s with `SENTINEL FAILOVER` if the primary requires all replicas",
                "  restart of the primary: 5.8 s",
                "  lost node: at least 0.0 s, plus `down-after-milliseconds`, which cannot be read; \
                 a primary that requires all replicas also waits until the node is replaced",
            ]
        );
    }
}
