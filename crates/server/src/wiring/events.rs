//! Sources and subscriptions.

use rusqlite::Connection;
use stanchion_events::{Events, Plan, Services};
use stanchion_guard::{Action, Entry, Mitigations, Origin, Switch};
use stanchion_jobs::Jobs;
use stanchion_kernel::settings::ServerUrl;
use stanchion_kernel::{Timestamp, Uuid};
use stanchion_store::{Store, StoreError};

use super::{images, jobs};
use crate::commands::Session;

/// The switches that pause everything.
pub(crate) const ALL: [Switch; 2] = [Switch::Sources, Switch::Subscriptions];

/// Checks the settings without connecting.
pub(crate) fn plan(session: &Session) -> anyhow::Result<Plan> {
    let (config, variables) = (&session.config, images::variables());
    let inbox = config.media.inbox.as_ref().map(ServerUrl::reveal);
    Ok(Plan::new(
        &config.sources,
        &config.subscriptions,
        inbox,
        &variables,
        &session.clock,
    )?)
}

/// Opens the sources and subscriptions, and warns of those that are paused.
pub(crate) async fn open(
    session: &Session,
    plan: Plan,
    store: &Store,
    jobs: &Jobs,
    mitigations: &Mitigations,
) -> Result<Events, StoreError> {
    let services = Services {
        store: store.clone(),
        jobs: jobs.clone(),
        mitigations: mitigations.clone(),
        ids: session.ids.clone(),
        entropy: session.entropy.clone(),
        process: jobs::worker_name(session, "serve"),
    };
    let events = Events::open(plan, services).await?;
    for switch in events.switches().chain(ALL).filter(|_| !events.is_empty()) {
        if !mitigations.switch(&switch).is_enabled {
            tracing::warn!(%switch, "a source or subscription is paused; see `stanchion events resume --help`");
        }
    }
    Ok(events)
}

/// Pauses everything in a backup that is being restored, so that a staging copy neither takes the messages of production nor calls its
/// webhooks. The pause is part of the restored data, so no crash can separate the two.
pub(crate) fn pause_restored(
    backup: &Connection,
    id: Uuid,
    at: Timestamp,
) -> Result<(), StoreError> {
    ALL.into_iter().try_for_each(|switch| {
        let origin = Origin {
            credential: "stanchion restore".to_owned(),
            author: None,
            reason: Some("the database was restored from a backup".to_owned()),
        };
        let (server, action) = (String::new(), Action::Set(switch, false));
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
