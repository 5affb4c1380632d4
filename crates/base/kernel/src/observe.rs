//! Metrics and log lines for the services that a process depends on.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::sync::{Mutex, PoisonError};

use metrics::{counter, gauge};

use crate::breaker::{Breaker, BreakerConfig, Event, Reason, State};
use crate::{Clock, Entropy};

static ERRORS: Mutex<BTreeMap<&str, Option<String>>> = Mutex::new(BTreeMap::new());

/// State of a service that this process depends on, as `stanchion_dependency_up`. Each change is
/// logged once.
#[derive(Debug)]
pub struct Dependency {
    name: &'static str,
    was_up: Mutex<Option<bool>>,
}

impl Dependency {
    /// Creates a dependency with an unknown state. `name` is its label.
    pub const fn new(name: &'static str) -> Self {
        Self {
            name,
            was_up: Mutex::new(None),
        }
    }

    /// Returns all dependencies that this process has checked, each with the error that made it
    /// unreachable.
    pub fn errors() -> BTreeMap<&'static str, Option<String>> {
        ERRORS
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .clone()
    }

    /// Records the result of a check. An error means that the service is unreachable.
    pub fn record(&self, checked: Result<(), &dyn Display>) {
        let is_up = checked.is_ok();
        let mut was_up = self.was_up.lock().unwrap_or_else(PoisonError::into_inner);
        let before = was_up.replace(is_up);
        if before == Some(is_up) {
            return;
        }
        let error = checked.err().map(ToString::to_string);
        let mut errors = ERRORS.lock().unwrap_or_else(PoisonError::into_inner);
        errors.insert(self.name, error);
        gauge!("stanchion_dependency_up", "dependency" => self.name)
            .set(f64::from(u8::from(is_up)));
        match checked {
            Err(error) => {
                tracing::error!(dependency = self.name, %error, "a dependency is unreachable");
            }
            Ok(()) if before.is_some() => {
                tracing::info!(dependency = self.name, "a dependency is reachable again");
            }
            Ok(()) => {}
        }
    }
}

/// Creates a circuit breaker with metrics. Several breakers can have the same `dependency`, for
/// example in a Redis Cluster.
///
/// * `stanchion_breakers`: number of breakers by state.
/// * `stanchion_breaker_opened_total`: transitions to the open state by reason.
/// * `stanchion_breaker_rejected_total`: calls that were not made.
pub fn breaker(dependency: &'static str, config: BreakerConfig, clock: &Clock) -> Breaker {
    let states = State::ALL.map(|state| {
        let labels = [("dependency", dependency), ("state", state.as_str())];
        gauge!("stanchion_breakers", &labels)
    });
    let opened = Reason::ALL.map(|reason| {
        let labels = [("dependency", dependency), ("reason", reason.as_str())];
        counter!("stanchion_breaker_opened_total", &labels)
    });
    let rejected = counter!("stanchion_breaker_rejected_total", "dependency" => dependency);
    let observe = move |event| match event {
        Event::Entered(state) => states[state as usize].increment(1),
        Event::Left(state) => states[state as usize].decrement(1),
        Event::Rejected => rejected.increment(1),
        Event::Opened { from, reason } => {
            opened[reason as usize].increment(1);
            if from == State::Closed {
                let reason = reason.as_str();
                tracing::warn!(dependency, reason, "a circuit breaker has opened");
            }
        }
    };
    Breaker::new(config, clock.clone(), Entropy::system(), observe)
}
