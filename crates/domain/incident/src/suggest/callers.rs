//! Limits on the callers that cause a load.

use std::collections::BTreeMap;
use std::net::IpAddr;

use super::Choice;
use super::reach::{Reach, Sample};
use crate::SuggestionKind;

/// Largest number of addresses in one limit.
const MAX_ADDRESSES: usize = 32;
/// Smallest number of samples of a caller. A single sample can represent the requests of many other
/// callers.
const MIN_SAMPLES: usize = 4;
/// Smallest rate of a caller in requests per second, and smallest growth of this rate.
const MIN_RATE: f64 = 0.25;
const MIN_GROWTH: f64 = 3.0;
/// Smallest share of the request time that the limited callers have together.
const MIN_SHARE: f64 = 0.4;

#[derive(Clone, Copy, Default)]
struct Load {
    samples: usize,
    rate: f64,
    time: f64,
}

fn loads<'a>(samples: &'a [Sample<'_>], choice: &Choice) -> BTreeMap<&'a str, Load> {
    let mut loads = BTreeMap::<_, Load>::new();
    for sample in samples.iter().filter(|sample| sample.is_in(choice)) {
        let load = loads.entry(sample.caller().unwrap_or_default());
        let load = load.or_default();
        load.samples += 1;
        load.rate += sample.rate;
        load.time += sample.rate * sample.span.duration as f64;
    }
    loads
}

fn is_address(caller: &str) -> bool {
    caller.parse::<IpAddr>().is_ok()
}

/// Returns a limit on one API key or on a few addresses, if they have added much of the load that
/// `broad` would reject.
pub(super) fn limit_callers(reach: &Reach<'_>, broad: &Choice) -> Option<Choice> {
    let before = loads(&reach.before, broad);
    let after = loads(&reach.after, broad);
    let usual = |caller: &str| before.get(caller).map_or(0.0, |load| load.rate);
    let mut heavy: Vec<_> = after
        .iter()
        .map(|(caller, load)| (*caller, *load))
        .collect();
    heavy.retain(|(caller, load)| {
        !caller.is_empty()
            && load.samples >= MIN_SAMPLES
            && load.rate >= MIN_RATE.max(MIN_GROWTH * usual(caller))
    });
    heavy.sort_by(|one, other| other.1.time.total_cmp(&one.1.time));
    let (mut addresses, mut keys): (Vec<_>, Vec<_>) = heavy
        .into_iter()
        .partition(|&(caller, _)| is_address(caller));
    addresses.truncate(MAX_ADDRESSES);
    keys.truncate(1);
    let time = |group: &[(&str, Load)]| group.iter().map(|(_, load)| load.time).sum::<f64>();
    let group = std::cmp::max_by(addresses, keys, |a, b| time(a).total_cmp(&time(b)));
    let added: f64 = group
        .iter()
        .map(|(caller, load)| load.rate - usual(caller))
        .sum();
    // Shoppers come and go, so new addresses alone are no new load.
    let [old, new] = reach.rates(broad);
    let is_cause = !group.is_empty()
        && new - old >= added / 4.0
        && time(&group) >= MIN_SHARE * after.values().map(|load| load.time).sum::<f64>();
    is_cause.then(|| {
        limit(
            reach,
            &group.iter().map(|(caller, _)| *caller).collect::<Vec<_>>(),
        )
    })
}

/// Limits an API key, or addresses together, to 1.5 times the usual rate.
///
/// The limit of an address spares API keys, because the shop's backend can share its address with
/// an attacker, as behind a proxy.
pub(super) fn limit(reach: &Reach<'_>, callers: &[&str]) -> Choice {
    let scope = if callers.iter().all(|caller| is_address(caller)) {
        "keyless"
    } else {
        "key"
    };
    let mut callers = callers.to_vec();
    callers.sort_unstable();
    let target = format!("{scope}:{}", callers.join(","));
    let mut choice = (SuggestionKind::Limit, target, 0.0);
    choice.2 = (1.5 * reach.usual_rate(&choice)).max(1.0);
    choice
}
