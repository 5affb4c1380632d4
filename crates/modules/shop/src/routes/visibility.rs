//! The products that a caller can see.

use stanchion_catalog::Status;
use stanchion_web::auth::{Caller, Scope};

/// Whether the caller can see products that are not active, and private attributes.
pub(super) fn sees_everything(caller: &Caller) -> bool {
    caller.scopes.allows(Scope::CatalogWrite)
}

/// Whether the caller can see products with this status.
pub(super) fn sees(caller: &Caller, status: Status) -> bool {
    status == Status::Active || sees_everything(caller)
}
