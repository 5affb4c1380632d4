//! The products that a caller can see.

use stanchion_catalog::Status;
use stanchion_web::auth::{Caller, Scope};

/// Whether the caller can see products that are not active, and private attributes.
pub(super) fn can_read_inactive(caller: &Caller) -> bool {
    caller.scopes.allows(Scope::CatalogWrite)
}

/// Whether the caller can see products with this status.
pub(super) fn can_read(caller: &Caller, status: Status) -> bool {
    status == Status::Active || can_read_inactive(caller)
}
