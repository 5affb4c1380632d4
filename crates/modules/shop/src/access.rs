//! Who may call a route, and which products a caller can see.

use stanchion_catalog::Status;
use stanchion_web::auth::{Access, Caller, Scope};

/// Access to the public part of the catalog.
pub const READ: Access = Access::AnonymousRead(Scope::CatalogRead);
/// Access of those who edit the catalog.
pub const EDIT: Access = Access::Key(Scope::CatalogWrite);

/// Whether the caller can see products that are not active, and private attributes.
pub fn can_read_inactive(caller: &Caller) -> bool {
    caller.scopes.allows(Scope::CatalogWrite)
}

/// Whether the caller can see products with this status.
pub fn can_read(caller: &Caller, status: Status) -> bool {
    status == Status::Active || can_read_inactive(caller)
}
