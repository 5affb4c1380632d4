#![doc = include_str!("../README.md")]

mod backend;
mod error;
mod gradient;
mod last_minute;
mod mitigations;
mod model;
mod shedder;
mod traffic;

pub use backend::{MIGRATIONS, REGISTRY, append_offline, append_overriding, take_unaudited};
pub use error::{GuardError, Overloaded, UnknownName};
pub use gradient::{Gradient, GradientConfig, Sample};
pub use mitigations::{Active, Confirmation, Mitigations, MitigationsConfig, SwitchState};
pub use model::{Action, Class, Effect, Entry, Mitigation, Name, Origin, Scope, Switch};
pub use shedder::{ClassLoad, ClientId, Shedder, ShedderConfig, Slot};
pub use stanchion_kernel::breaker;
pub use traffic::{Request, Route};
