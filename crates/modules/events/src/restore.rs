//! The pause after a restore.

use rusqlite::Connection;
use stanchion_guard::{Action, Entry, Origin, Switch};
use stanchion_kernel::{Timestamp, Uuid};
use stanchion_store::StoreError;

/// The switches that pause all sources and webhooks.
pub const ALL_SWITCHES: [Switch; 2] = [Switch::Sources, Switch::Webhooks];

/// Pauses everything in a backup that is being restored, so that a staging copy neither takes the
/// messages of production nor calls its webhooks. The pause is part of the restored data, so no
/// crash can separate the two.
pub fn pause_restored(backup: &Connection, id: Uuid, at: Timestamp) -> Result<(), StoreError> {
    ALL_SWITCHES.into_iter().try_for_each(|switch| {
        let origin = Origin {
            credential: "stanchion restore".to_owned(),
            author: None,
            reason: Some("the database was restored from a backup".to_owned()),
            ..Origin::default()
        };
        let server = String::new();
        let action = Action::Set(switch, false);
        stanchion_guard::append_offline(
            backup,
            Entry {
                id,
                at,
                server,
                action,
                origin,
            },
        )
    })
}
