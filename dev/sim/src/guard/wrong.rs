use std::time::Duration;

use stanchion_guard::{Gradient, Sample};

use super::{BOUNDS, Limit, TIMEOUT_US};

/// Faulty limits that the simulation must reject.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Wrong {
    /// The limit keeps its first value.
    Fixed,
    /// A timeout counts as a successful request.
    TimeoutAsLatency,
    /// The limit also grows while few requests use it.
    GrowsWithoutLoad,
    /// The baseline is a moving average of 600 samples, also under load.
    LearnsOverload,
    /// The limit alternates between its value and two thirds of it.
    Oscillates,
}

pub(super) fn limit(wrong: Option<Wrong>) -> Box<dyn Limit> {
    let gradient = Gradient::new(BOUNDS);
    match wrong {
        None => Box::new(gradient),
        Some(wrong) => Box::new(Faulty {
            wrong,
            gradient,
            samples: 0,
            average: 0.0,
            own: BOUNDS.initial as f64,
        }),
    }
}

struct Faulty {
    wrong: Wrong,
    gradient: Gradient,
    samples: u32,
    average: f64,
    /// Limit of the faults that do not use `gradient`.
    own: f64,
}

impl Limit for Faulty {
    fn limit(&self) -> usize {
        match self.wrong {
            Wrong::Fixed | Wrong::LearnsOverload => self.own as usize,
            Wrong::Oscillates if self.samples % 400 < 200 => {
                (self.gradient.limit() * 2).div_ceil(3)
            }
            _ => self.gradient.limit(),
        }
    }

    fn record(&mut self, mut sample: Sample) {
        self.samples += 1;
        let latency = sample.latency.unwrap_or(Duration::from_micros(TIMEOUT_US));
        match self.wrong {
            Wrong::TimeoutAsLatency => sample.latency = Some(latency),
            Wrong::GrowsWithoutLoad => sample.running = self.gradient.limit(),
            Wrong::LearnsOverload if sample.running * 2 >= self.limit() => {
                let latency = latency.as_secs_f64();
                self.average += (latency - self.average) / f64::from(self.samples.min(600));
                let target = self.own * (1.5 * self.average / latency).clamp(0.5, 1.0) + 4.0;
                self.own = (0.8 * self.own + 0.2 * target).min(BOUNDS.max as f64);
            }
            _ => {}
        }
        self.gradient.record(sample);
    }
}
