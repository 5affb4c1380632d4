/// A fault of the database or the backend that breaks a promise. The oracle must detect it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Wrong {
    /// Rows are overwritten without a lock.
    LosesUpdates,
    /// A batch is decided on rows that were read before their locks.
    DecidesOnAnOldSnapshot,
    /// A reservation is read before the lock, and settled again.
    EndsTwice,
    /// The outcome of a key is stored later, in a separate transaction.
    KeepsKeysOutside,
    /// An unknown commit is repeated without a lookup, and no key is unique.
    TakesUnknownForFailed,
    /// The response precedes the commit, which may fail.
    RespondsBeforeCommit,
    /// The server's clock decides whether a reservation has expired.
    AsksTheServersClock,
    /// Reservations do not change the version.
    KeepsVersions,
    /// Refusals are not stored with their keys.
    ForgetsRefusals,
    /// A step of a reservation uses the lines that its caller has read, although they were amended
    /// since.
    SettlesStaleLines,
    /// The current switch of a SKU decides whether a line holds units, instead of the line's
    /// record.
    AsksTheCurrentSwitch,
    /// The sum of all locations is checked, but the units are reserved at one of them.
    ReservesAtOneLocation,
    /// Each line of a cart is checked alone, although a kit shares a component with another line.
    ChecksEachLineAlone,
    /// An amendment moves the held units to another location without a check.
    MovesHoldsUnchecked,
    /// A shipment takes the units from another location than the hold.
    ShipsFromAnotherLocation,
    /// A confirmation trusts the hold, although its units have been lost since.
    ConfirmsMissingUnits,
    /// A late count undoes the movements since its time.
    CountsAsOfArrival,
}

impl Wrong {
    /// All faults.
    pub const ALL: [Self; 17] = [
        Self::LosesUpdates,
        Self::DecidesOnAnOldSnapshot,
        Self::EndsTwice,
        Self::KeepsKeysOutside,
        Self::TakesUnknownForFailed,
        Self::RespondsBeforeCommit,
        Self::AsksTheServersClock,
        Self::KeepsVersions,
        Self::ForgetsRefusals,
        Self::SettlesStaleLines,
        Self::AsksTheCurrentSwitch,
        Self::ReservesAtOneLocation,
        Self::ChecksEachLineAlone,
        Self::MovesHoldsUnchecked,
        Self::ShipsFromAnotherLocation,
        Self::ConfirmsMissingUnits,
        Self::CountsAsOfArrival,
    ];
}
