use std::time::Duration;

use super::history::{History, Moment};
use super::profile::CHANGES;
use crate::Breach;

/// Highest ratio of the number of workers to the demand.
const OVERSHOOT: f64 = 1.2;
/// Time that the autoscaler has to learn the load; it is not checked before.
const LEARNING: Duration = Duration::from_mins(2);
/// Time that a backlog may take longer than the time to drain, because workers have to start and
/// arrivals are averaged.
const SLACK: Duration = Duration::from_mins(2);
/// Number of times that the number of workers may change its direction between two changes of the
/// load.
const TURNS: usize = 1;
/// Like [`TURNS`], but changes by a single worker count too.
const SMALL_TURNS: usize = 5;
/// Time after a change of the load in which the number may still be too high.
const SETTLING: Duration = Duration::from_mins(6);

/// Checks the number of workers in each moment of a simulation.
///
/// # Errors
/// The first breach.
pub fn check(history: &History) -> Result<(), Breach> {
    interrupts(history)?;
    overshoot(history)?;
    settles(history)?;
    drains(history)?;
    oscillation(history)
}

/// There are at most 1.2 times as many workers as the highest demand so far, rounded up.
fn overshoot(history: &History) -> Result<(), Breach> {
    let mut maximum: f64 = 1.0;
    for moment in &history.moments {
        maximum = maximum.max(moment.steady + moment.extra);
        if f64::from(moment.wanted) > (OVERSHOOT * maximum).ceil() {
            let what = format!("{} workers where {maximum:.1} were needed", moment.wanted);
            return breach(history, moment, what);
        }
    }
    Ok(())
}

/// Some time after a change of the load, there are at most 1.2 times as many workers as the
/// arrivals need, plus one, or as many as the running jobs need.
fn settles(history: &History) -> Result<(), Breach> {
    for phase in phases(history) {
        let Some(first) = phase.first() else { continue };
        let settled = phase.iter().filter(|one| one.at >= first.at + SETTLING);
        for moment in settled {
            let maximum = ((OVERSHOOT * moment.steady).ceil() + 1.0).max(moment.busy.ceil());
            if f64::from(moment.wanted) > maximum && moment.extra < 1.0 {
                let wanted = moment.wanted;
                let steady = moment.steady;
                let what = format!("still {wanted} workers where {steady:.1} are needed");
                return breach(history, moment, what);
            }
        }
    }
    Ok(())
}

/// A backlog that needs at least one more worker, and a tenth more than the arrivals, is drained in
/// time.
fn drains(history: &History) -> Result<(), Breach> {
    let mut since = None;
    for moment in &history.moments {
        let is_behind = moment.extra > 1.0 + moment.steady / 10.0;
        let began = *since.get_or_insert(moment.at);
        if !is_behind {
            since = None;
        } else if moment.at - began > history.drain + SLACK {
            let what = format!("{} jobs have waited since {began:?}", moment.backlog);
            return breach(history, moment, what);
        }
    }
    Ok(())
}

/// No worker is stopped while it runs a job. This holds only for workers that run one job at a
/// time: several running jobs may need fewer workers than they are spread over.
fn interrupts(history: &History) -> Result<(), Breach> {
    for moment in &history.moments {
        if moment.interrupted > 0 && history.slots == 1 {
            let what = "a worker was stopped while it ran a job".to_owned();
            return breach(history, moment, what);
        }
    }
    Ok(())
}

/// Between two changes of the load, the number of workers changes its direction at most [`TURNS`]
/// times.
fn oscillation(history: &History) -> Result<(), Breach> {
    for phase in phases(history) {
        for (swing, maximum) in [(2, TURNS), (1, SMALL_TURNS)] {
            if let Some(moment) = turns(phase, swing).nth(maximum) {
                let what = "the number of workers oscillates".to_owned();
                return breach(history, moment, what);
            }
        }
    }
    Ok(())
}

/// Returns the moments at which the number of workers has changed its direction by at least `swing`
/// workers.
fn turns(phase: &[Moment], swing: u32) -> impl Iterator<Item = &Moment> {
    let mut going = None;
    let mut furthest = phase.first().map_or(0, |first| first.wanted);
    phase.iter().filter(move |moment| {
        let up = moment.wanted > furthest;
        if moment.wanted == furthest {
            return false;
        }
        if going == Some(up) {
            furthest = moment.wanted;
            return false;
        }
        let turned = moment.wanted.abs_diff(furthest) >= swing;
        if turned {
            furthest = moment.wanted;
        }
        turned && going.replace(up).is_some()
    })
}

/// Returns the moments between the changes of the load, without the time of learning.
fn phases(history: &History) -> impl Iterator<Item = &[Moment]> {
    let place = |at: Duration| history.moments.partition_point(|moment| moment.at < at);
    let [first, second] = CHANGES.map(place);
    let bounds = [place(LEARNING), first, second, history.moments.len()];
    (0..3).map(move |phase| &history.moments[bounds[phase]..bounds[phase + 1]])
}

fn breach(history: &History, moment: &Moment, what: String) -> Result<(), Breach> {
    let end = history
        .moments
        .partition_point(|other| other.at <= moment.at);
    Err(Breach::after(history.seed, what, &history.moments, end))
}
