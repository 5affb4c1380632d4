//! Entries for switches and mitigations.
//!
//! The guard applies a change in memory, and stores it in its own history once the database is
//! available. That history serves as an outbox: any server moves its new entries to the audit log,
//! exactly once, and the guard never waits for the log's lock.

use stanchion_guard::{self as guard, Effect, Mitigations, Origin};
use stanchion_store::{Store, StoreError};

use super::entry::storable;
use super::{Action, Actor, Entry, record};

/// Copies all changes that the log does not have yet.
pub(super) async fn copy(store: &Store, mitigations: &Mitigations) -> Result<(), StoreError> {
    while mitigations.has_unaudited().await? {
        let mut tx = store.begin().await?;
        let Some(changes) = guard::take_unaudited(&mut tx).await? else {
            // Another server is copying them.
            return tx.rollback().await;
        };
        for change in changes {
            record(&mut tx, entry(change)).await?;
        }
        tx.commit().await?;
    }
    Ok(())
}

fn entry(change: guard::Entry) -> Entry {
    let actor = actor(&change.origin);
    let entry = match change.action {
        guard::Action::Start(mitigation) => {
            let entry = Entry::new(actor, Action::MitigationStarted)
                .named_target(&mitigation.name)
                .detail("ttl_seconds", mitigation.ttl_seconds);
            match mitigation.effect {
                Effect::Switch(switch, is_enabled) => entry
                    .detail("switch", switch.to_string())
                    .detail("enabled", is_enabled),
                Effect::Limit(scope, per_second) => entry
                    .detail("scope", scope.to_string())
                    .detail("requests_per_second", per_second),
            }
        }
        guard::Action::End(name) => Entry::new(actor, Action::MitigationEnded).named_target(name),
        guard::Action::Set(switch, is_enabled) => Entry::new(actor, Action::SwitchSet)
            .named_target(switch)
            .detail("enabled", is_enabled),
    };
    Entry {
        occurred_at: Some(change.at),
        ..entry
            .detail("reason", change.origin.reason)
            .detail("author", change.origin.author)
    }
}

fn actor(origin: &Origin) -> Actor {
    let id = if origin.is_automatic() {
        "investigator"
    } else if origin.credential.starts_with("stanchion ") {
        // A command gives its own name, such as `stanchion events`.
        Actor::COMMAND_LINE
    } else {
        &origin.credential
    };
    Actor {
        id: storable(id),
        name: origin.credential_name.as_deref().map(storable),
        address: origin.address,
    }
}
