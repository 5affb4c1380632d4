/// Importance of a request. The last class is rejected first. The credentials of a request do not
/// change its class.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Class {
    /// Probes, and requests with which an operator ends an overload.
    Control,
    /// Reservations, from the cart to the shipment.
    Sales,
    /// Reads by id.
    Reads,
    /// Single writes.
    Writes,
    /// Lists, which need the database.
    Lists,
    /// Searches in the index of the server, which need only its CPUs.
    Searches,
    /// Imports, exports and administration.
    Bulk,
}

/// Number of requests of [`Class::Control`] that can exceed the upper bound.
const CONTROL_RESERVE: usize = 16;

impl Class {
    /// All classes, the most important first.
    pub const ALL: [Self; 7] = [
        Self::Control,
        Self::Sales,
        Self::Reads,
        Self::Writes,
        Self::Lists,
        Self::Searches,
        Self::Bulk,
    ];

    /// Returns the name for metrics and scopes.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Control => "control",
            Self::Sales => "sales",
            Self::Reads => "reads",
            Self::Writes => "writes",
            Self::Lists => "lists",
            Self::Searches => "searches",
            Self::Bulk => "bulk",
        }
    }

    /// Returns the number of open requests of all classes at which this class is rejected. The rest
    /// is kept for higher classes.
    pub fn share_of(self, max_in_flight: usize) -> usize {
        let kept_percent = match self {
            Self::Control => return max_in_flight + CONTROL_RESERVE,
            Self::Sales => 0,
            Self::Reads => 10,
            Self::Writes => 15,
            Self::Lists | Self::Searches => 25,
            Self::Bulk => 30,
        };
        max_in_flight - max_in_flight * kept_percent / 100
    }
}
