//! Sources of telemetry.

pub mod files;
pub mod otlp;
pub mod prometheus;
mod scraper;
mod tap;

pub use scraper::Scraper;
pub use tap::Tap;
