//! Rules for changes of stored limits.

use stanchion_store::feed::{Change, Kind};

use super::{MAX_STORED, Precondition, RegistryError, TOPIC};
use crate::LimitName;

/// Checks whether a limit may be stored. `current` is its present version, `count` the number of stored limits.
pub(super) fn may_put(
    precondition: &Precondition,
    current: Option<i64>,
    count: i64,
) -> Result<(), RegistryError> {
    if !precondition.allows(current) {
        return Err(RegistryError::Conflict { current });
    }
    let is_full = usize::try_from(count).is_ok_and(|count| count >= MAX_STORED);
    if current.is_none() && is_full {
        return Err(RegistryError::Full);
    }
    Ok(())
}

/// Checks whether a limit with the version `current` may be deleted.
pub(super) fn may_delete(
    precondition: &Precondition,
    current: Option<i64>,
) -> Result<(), RegistryError> {
    match current {
        Some(_) if precondition.allows(current) => Ok(()),
        Some(_) => Err(RegistryError::Conflict { current }),
        None if *precondition == Precondition::None => Err(RegistryError::NotFound),
        None => Err(RegistryError::Conflict { current }),
    }
}

/// Entry on the change feed.
pub(super) fn change(name: &LimitName, version: i64, kind: Kind) -> Change {
    Change {
        topic: TOPIC.into(),
        key: name.to_string(),
        version,
        kind,
        state: None,
    }
}
