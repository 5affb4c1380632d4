#![doc = include_str!("../README.md")]

mod address;
mod atomic_file;
mod author;
mod backoff;
pub mod breaker;
pub mod calls;
mod clock;
mod entropy;
mod gather;
mod ids;
pub mod json;
pub mod observe;
mod pacer;
pub mod sampling;
pub mod settings;
pub mod temporary;
mod timestamp;

pub use address::client_network;
pub use atomic_file::AtomicFile;
pub use author::Author;
pub use backoff::{Backoff, Jitter};
pub use clock::{Clock, ManualClock};
pub use entropy::Entropy;
pub use gather::gather;
pub use ids::Ids;
pub use pacer::{Pacer, Turn};
pub use timestamp::{ParseTimestampError, Timestamp};
pub use uuid::Uuid;
