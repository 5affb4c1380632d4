use super::Store;

/// A defect of the store, which the oracle must find.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Wrong {
    /// A promoted node continues with its data, although changes are missing.
    KnowsNoEpoch,
    /// A primary without a replica accepts writes.
    NeverFenced,
    /// Buckets are full at the start of an epoch.
    BeginsFull,
    /// Expired leases are credited.
    CreditsEndedLeases,
    /// A lease is credited each time that it is settled.
    ReturnsTwice,
    /// A bucket fills to its burst in spite of active leases.
    FillsBesideLeases,
    /// The database deletes rows of buckets that are not full.
    DeletesUsedRows,
}

impl Wrong {
    /// The store that can have it.
    pub fn store(self) -> Store {
        match self {
            Self::DeletesUsedRows => Store::Database,
            _ => Store::Redis,
        }
    }

    /// All of them.
    pub const ALL: [Self; 7] = [
        Self::KnowsNoEpoch,
        Self::NeverFenced,
        Self::BeginsFull,
        Self::CreditsEndedLeases,
        Self::ReturnsTwice,
        Self::FillsBesideLeases,
        Self::DeletesUsedRows,
    ];
}
