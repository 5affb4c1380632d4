//! Load shedding, switches and mitigations.

use std::sync::Arc;
use std::time::Duration;

use stanchion_guard::{Mitigations, MitigationsConfig, Shedder, ShedderConfig, Switch};
use stanchion_jobs::PausedQueues;
use stanchion_shop::images::IMPORT_QUEUE;
use stanchion_store::{Store, StoreError};
use stanchion_web::Guard;

use crate::background::Background;
use crate::commands::Session;

/// Loads the mitigations, and starts the task that follows them. `role` distinguishes the processes of a host.
pub(crate) async fn mitigations(
    background: &Background,
    session: &Session,
    store: &Store,
    role: &str,
) -> Result<Mitigations, StoreError> {
    let host = std::fs::read_to_string("/proc/sys/kernel/hostname");
    let config = MitigationsConfig {
        server: format!("{}/{role}", host.as_deref().map_or("localhost", str::trim)),
        max_ttl: Duration::from_secs(session.config.guard.max_ttl_seconds),
    };
    let mitigations = Mitigations::open(store, session.ids.clone(), config).await?;
    background.run(
        "mitigations",
        mitigations.clone(),
        |mitigations| async move { mitigations.follow().await },
    );
    Ok(mitigations)
}

/// Creates the protection of the routes.
pub(crate) fn guard(session: &Session, mitigations: &Mitigations) -> Guard {
    let config = &session.config;
    let shedding = ShedderConfig {
        enabled: config.guard.adaptive,
        max_in_flight: config.server.max_in_flight,
        // The other connections belong to higher classes and to the change feed.
        max_lists: config.database.max_connections as usize * 5 / 8,
        max_wait: Duration::from_millis(config.guard.max_wait_ms),
    };
    Guard {
        shedder: Arc::new(Shedder::new(&shedding, session.clock.clone())),
        mitigations: mitigations.clone(),
    }
}

/// Pauses the queues whose switches are disabled, and imports of images while the catalog is read-only.
pub(super) fn paused_queues(mitigations: Mitigations) -> PausedQueues {
    PausedQueues::new(move |queue| {
        if queue.as_str() == IMPORT_QUEUE && mitigations.switch(&Switch::ReadOnly).is_enabled {
            return true;
        }
        let switch = queue.as_str().parse().map(Switch::Queue);
        switch.is_ok_and(|switch| !mitigations.check_switch(&switch).is_enabled)
    })
}
