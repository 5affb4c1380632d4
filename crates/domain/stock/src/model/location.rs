use serde::Serialize;
use utoipa::ToSchema;

/// Code of the location that always exists. Requests without a location mean this one.
pub const DEFAULT_LOCATION: &str = "default";
/// The pseudo-location of backordered units, which have no real location yet. In this crate, a
/// *place* is either a location's code or this value.
pub const BACKORDER: &str = "";
/// Largest number of locations, including the default one.
pub const MAX_LOCATIONS: usize = 32;
/// Longest code of a location, in characters.
pub const MAX_LOCATION_CODE: usize = 32;

/// A place that keeps stock, such as a warehouse or a store.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema)]
pub struct Location {
    /// Code: 1 to 32 lowercase letters, digits, `-` and `_`, beginning with a letter or a digit.
    #[schema(example = "berlin")]
    pub code: String,
    /// Display name: 1 to 200 characters.
    #[schema(example = "Berlin warehouse")]
    pub name: String,
    /// Reservations try locations with a lower number first. In a tie, `default` comes first, and
    /// the others follow by code.
    pub priority: i32,
    /// Whether its units are for sale. Use `false` for damaged, quarantined or incoming units,
    /// which are then left out of all totals.
    pub sellable: bool,
    /// Whether shoppers may ask what is available here. It is omitted while it is `false`.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub public: bool,
}

impl Location {
    /// Whether a text is a valid code.
    #[must_use]
    pub fn is_code(text: &str) -> bool {
        let is_plain = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit();
        text.len() <= MAX_LOCATION_CODE
            && text.starts_with(is_plain)
            && text.chars().all(|c| is_plain(c) || c == '-' || c == '_')
    }

    /// Sorts the stored locations by priority, and adds the default one, which is only stored once
    /// it has been changed.
    pub(crate) fn complete(mut stored: Vec<Self>) -> Vec<Self> {
        if stored
            .iter()
            .all(|location| location.code != DEFAULT_LOCATION)
        {
            stored.push(Self {
                code: DEFAULT_LOCATION.to_owned(),
                name: "Default".to_owned(),
                priority: 0,
                sellable: true,
                public: false,
            });
        }
        stored.sort_by_cached_key(|location| {
            (
                location.priority,
                location.code != DEFAULT_LOCATION,
                location.code.clone(),
            )
        });
        stored
    }
}
