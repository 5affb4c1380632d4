//! Charges each lasting symptom to a service. Waiting belongs to whatever is waited for.

use std::collections::BTreeSet;

use super::budget::{Budget, Change, NOTICEABLE, Role, Way};
use super::usage::{Access, is_slow_read};
use super::{Context, Measure, load};
use crate::CauseKind::{self, *};
use crate::detect::{FAILURE_COST, MIN_FACTOR, MIN_RISE};
use crate::statistics::ratio;
use crate::{Name, Operation, SpanKind};

/// Smallest ratio of two slowdowns that can have the same cause.
pub(super) const COMPARABLE: f64 = 1.0 / 3.0;
/// Mean number of requests in progress from which the workers of a service can be occupied.
const OCCUPIED: f64 = 0.7;

/// A lasting symptom in the service that is responsible for it.
pub(super) struct Place<'a> {
    pub(super) service: &'a Name,
    /// What the traces alone show.
    pub(super) kind: CauseKind,
    pub(super) change: &'a Change<'a>,
    /// Harm of all symptoms of the service, including the waits for it.
    pub(super) harm: f64,
    /// Largest wait that the symptom explains.
    pub(super) wait: Option<&'a Change<'a>>,
}

/// Returns the main symptom of each service, the most harmful service first. `stalled` are services
/// whose processes stand still at times.
pub(super) fn places<'a>(
    context: &Context<'_>,
    budget: &'a Budget<'a>,
    stalled: &BTreeSet<&Name>,
) -> Vec<Place<'a>> {
    let place = |change: &'a Change<'a>| {
        let (service, kind) = owner(context, budget, stalled, change);
        Place {
            service,
            kind,
            change,
            harm: change.harm,
            wait: None,
        }
    };
    let (waits, mut all): (Vec<_>, Vec<_>) =
        budget.changes.iter().map(place).partition(Place::is_wait);
    let work = all.len();
    for wait in waits {
        // A slow statement exhausts any pool, and a slow callee fills the queue of its caller.
        let reached = reachable(budget, wait.service);
        let min_delay = match wait.change.part.role {
            // A small delay can exceed a tight timeout.
            Role::Abandoned => NOTICEABLE[0],
            _ => NOTICEABLE[1].min(COMPARABLE * wait.change.delay),
        };
        // The delay must also matter if it is spread over all requests that wait. A few slow calls
        // cannot explain 150 timeouts.
        let min_harm = COMPARABLE * min_delay * ratio(wait.harm, wait.change.delay);
        let explains = |place: &&mut Place<'_>| {
            place.change.is_noticeable
                && place.change.delay >= min_delay
                && place.change.harm >= min_harm
                && reached.contains(place.service)
                // If only the consumer's own code is slower, the lag says more.
                && !(wait.kind == QueueBacklog
                    && place.kind == Slowdown
                    && place.service == wait.service)
                && (wait.kind != FailedCalls || place.service != wait.service)
                && (wait.change.part.role != Role::Pause
                    || (place.service != wait.service && place.change.way == Way::Failing))
        };
        match all[..work].iter_mut().find(explains) {
            Some(cause) => {
                cause.harm += wait.harm;
                cause.wait.get_or_insert(wait.change);
            }
            None => all.push(wait.unexplained()),
        }
    }
    all.sort_by(|one, other| other.harm.total_cmp(&one.harm));
    prefer_slow_read(context, budget, &mut all);
    let mut services: Vec<Place<'a>> = Vec::new();
    for place in all {
        match services
            .iter_mut()
            .find(|known| known.service == place.service)
        {
            Some(main) => main.harm += place.harm,
            None => services.push(place),
        }
    }
    services.sort_by(|one, other| other.harm.total_cmp(&one.harm));
    services
}

/// If Stanchion's writes have lost the most time, but the incident is about a read with a slow
/// statement, moves that statement first.
fn prefer_slow_read(context: &Context<'_>, budget: &Budget<'_>, places: &mut [Place<'_>]) {
    let Some(main) = places
        .first()
        .filter(|main| context.is_stanchion(main.service))
    else {
        return;
    };
    let is_of_endpoint = |request: &usize| {
        let operation = &budget.phases[1].requests[*request].span.operation;
        context.question.endpoint.as_ref() == Some(operation)
    };
    let is_subject = |place: &Place<'_>| {
        place.service == main.service
            && place.change.affected.iter().any(is_of_endpoint)
            && is_slow_read(budget, place.change)
    };
    if Access::of(budget, main.change, main.service) == Access::Writes
        && let Some(at) = places.iter().position(is_subject)
    {
        places[..=at].rotate_right(1);
    }
}

impl Place<'_> {
    fn is_wait(&self) -> bool {
        let is_timeout = self.change.delay >= FAILURE_COST + NOTICEABLE[1];
        matches!(self.kind, Queueing | PoolExhaustion | QueueBacklog)
            || (self.kind == FailedCalls && is_timeout)
            || matches!(self.change.part.role, Role::Abandoned | Role::Pause)
    }

    /// Returns the place of a wait for a service in which nothing has become slower.
    fn unexplained(mut self) -> Self {
        match self.change.part.role {
            Role::Abandoned => self.service = &self.change.part.operation.service,
            Role::Gap => self.kind = Slowdown,
            _ => {}
        }
        self
    }

    /// Returns the operation, with its service if that is a caller.
    pub(super) fn subject(&self) -> Name {
        let Operation { service, name } = self.change.part.operation;
        if service == self.service {
            name.clone()
        } else {
            format!("{name} from {service}").into()
        }
    }

    /// Returns the quantity that shows the end of the symptom. Failures and the total latency have
    /// their own checks.
    pub(super) fn measure(&self) -> Option<Measure> {
        let operation = self.change.part.operation.clone();
        matches!(self.change.way, Way::Slower | Way::More).then_some(Measure::Time(operation))
    }
}

/// Lists a service and all services that it calls, also indirectly.
fn reachable<'a>(budget: &Budget<'a>, service: &'a Name) -> BTreeSet<&'a Name> {
    let calls: BTreeSet<_> = budget.calls().collect();
    let mut reached = BTreeSet::new();
    let mut open = vec![service];
    while let Some(next) = open.pop() {
        if reached.insert(next) {
            let own = calls.iter().filter(|(caller, _)| *caller == next);
            open.extend(own.map(|(_, callee)| *callee));
        }
    }
    reached
}

fn owner<'a>(
    context: &Context<'_>,
    budget: &Budget<'a>,
    stalled: &BTreeSet<&Name>,
    change: &Change<'a>,
) -> (&'a Name, CauseKind) {
    let part = &change.part;
    let callee = change.part.callee;
    let caller = &part.operation.service;
    let is_call = matches!(part.kind, SpanKind::Statement | SpanKind::Dependency);
    // In Stanchion, one additional statement is no loop but a miss of the cache, or a feature that
    // was rarely used.
    let is_loop =
        change.way == Way::More && (change.means[1] >= MIN_FACTOR || !context.is_stanchion(caller));
    // Stanchion runs some statements in batches, whose wait for a connection has no span of its
    // own.
    let is_pool_wait = || {
        let access = Access::of(budget, change, caller);
        let mut waits = budget.changes.iter().filter(|other| {
            other.part.kind == SpanKind::PoolWait && access.can_wait_in(&other.part.operation.name)
        });
        let is_similar = |other: &Change<'_>| {
            other.delay.max(change.delay) <= MIN_RISE * other.delay.min(change.delay)
        };
        context.is_stanchion(caller) && waits.any(is_similar)
    };
    let kind = match (part.role, part.kind) {
        _ if change.way == Way::Serial => return (caller, Slowdown),
        (Role::Refused, _) => ClientErrors,
        (Role::Unreached, _) if callee.is_some() => FailedCalls,
        (_, SpanKind::PoolWait) => PoolExhaustion,
        (Role::Pause | Role::Failed | Role::Unreached | Role::Abandoned, _) => Errors,
        _ if is_call && is_loop => return (caller, RepeatedCalls),
        (Role::Gap, _) if change.way == Way::More => return (caller, RepeatedCalls),
        (Role::Gap, _) => return gap_owner(context, budget, stalled, change),
        (_, SpanKind::Statement) if is_pool_wait() => PoolExhaustion,
        (_, SpanKind::Statement) => SlowStatement,
        (_, SpanKind::Dependency) => SlowDependency,
        (_, SpanKind::QueueWait) => Queueing,
        (_, SpanKind::JobWait) => QueueBacklog,
        (_, SpanKind::Request | SpanKind::Internal | SpanKind::Idle) => Slowdown,
    };
    (callee.unwrap_or(caller), kind)
}

/// Decides between the network, a callee that accepts requests late, and a caller that reads
/// responses late.
fn gap_owner<'a>(
    context: &Context<'_>,
    budget: &Budget<'a>,
    stalled: &BTreeSet<&Name>,
    gap: &Change<'a>,
) -> (&'a Name, CauseKind) {
    let caller = &gap.part.operation.service;
    let callee = gap.part.callee.unwrap_or(caller);
    // A delay at the network interface of a service affects both its requests and its calls.
    let leads_to_caller = |other: &Change<'a>| {
        (other.part.role, other.way) == (Role::Gap, Way::Slower)
            && other.part.callee == Some(caller)
            && other.delay >= COMPARABLE * gap.delay
    };
    let is_occupied = || {
        let periods = context.question.periods();
        let [old, new] = periods.map(|period| load::concurrency(context.window, callee, period));
        new >= (MIN_FACTOR * old).max(OCCUPIED)
    };
    match [callee, caller]
        .into_iter()
        .find(|service| stalled.contains(service))
    {
        Some(service) => (service, Queueing),
        None if budget.changes.iter().any(leads_to_caller) => (caller, Slowdown),
        None if is_occupied() => (callee, Queueing),
        None => (callee, Slowdown),
    }
}
