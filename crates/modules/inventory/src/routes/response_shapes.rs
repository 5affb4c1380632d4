//! The responses that clients send back, each with the markers by which it is recognized.
//! `docs/compatibility.md` promises these markers.

use stanchion_stock::Location;
use stanchion_web::ResponseShape;

use super::locations::LocationInput;
use super::reports::settings::ReportSettings;
use super::stock::settings::StockSettings;

/// Clients set all fields of a location, so only a complete one counts. A misspelled field is then
/// a missing marker.
pub(super) fn location() -> ResponseShape {
    ResponseShape::new::<Location, LocationInput>(&["code", "name", "priority", "sellable"])
}

pub(super) fn stock_settings() -> ResponseShape {
    ResponseShape::new::<StockSettings, StockSettings>(&["low_stock", "applying"])
}

pub(super) fn report_settings() -> ResponseShape {
    ResponseShape::new::<ReportSettings, ReportSettings>(&["time_zone"])
}
