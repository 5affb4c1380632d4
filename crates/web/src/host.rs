//! The parts of a process that all modules share.

use std::sync::Arc;
use std::time::Duration;

use stanchion_guard::{Mitigations, MitigationsConfig, Shedder, ShedderConfig};
use stanchion_kernel::{Clock, Entropy, Ids, Pacer};
use stanchion_store::{Store, StoreError};
use tokio_util::sync::CancellationToken;

use crate::audit::AuditLog;
use crate::background::Background;
use crate::config::HttpConfig;
use crate::guard::{Guard, GuardSection};

/// The parts of a server, a worker or a command that all modules share. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Host {
    /// The database.
    pub store: Store,
    /// Source of time.
    pub clock: Clock,
    /// Source of randomness.
    pub entropy: Entropy,
    /// Source of ids.
    pub ids: Ids,
    /// Limits of connections and requests.
    pub http: Arc<HttpConfig>,
    /// Load shedding, switches and mitigations.
    pub guard: Guard,
    /// The audit log.
    pub audit_log: AuditLog,
    /// Background tasks, which end after `stop`.
    pub background: Background,
    /// Token that is cancelled when the process stops. Waiting requests then end too.
    pub stop: CancellationToken,
}

/// Settings of a [`Host`].
#[derive(Clone, Debug, Default)]
pub struct HostConfig {
    /// `[server]`.
    pub http: HttpConfig,
    /// `[guard]`.
    pub guard: GuardSection,
    /// Name that distinguishes the processes of one machine when they confirm a mitigation, such as
    /// the address of a server.
    pub role: String,
}

impl Host {
    /// Loads the switches and mitigations, and follows them until `stop`.
    pub async fn open(
        store: Store,
        config: HostConfig,
        stop: CancellationToken,
    ) -> Result<Self, StoreError> {
        let clock = store.clock().clone();
        let entropy = Entropy::system();
        let ids = Ids::new(clock.clone(), entropy.clone());
        let machine = std::fs::read_to_string("/proc/sys/kernel/hostname");
        let machine = machine.as_deref().map_or("localhost", str::trim);
        let mitigations = MitigationsConfig {
            server: format!("{machine}/{}", config.role),
            max_ttl: Duration::from_secs(config.guard.max_ttl_seconds),
        };
        let mitigations = Mitigations::open(&store, ids.clone(), mitigations).await?;
        let background = Background::new(clock.clone(), stop.child_token());
        background.run(
            "mitigations",
            mitigations.clone(),
            |mitigations| async move {
                mitigations.follow().await;
            },
        );
        let shedding = ShedderConfig {
            enabled: config.guard.adaptive,
            max_in_flight: config.http.max_in_flight,
            // The other connections belong to higher classes.
            max_lists: store.config().max_connections as usize * 5 / 8,
            max_wait: Duration::from_millis(config.guard.max_wait_ms),
            // The rest of the timeout is for the work.
            burst_wait: config.http.request_timeout() * 2 / 3,
        };
        let guard = Guard {
            shedder: Arc::new(Shedder::new(&shedding, clock.clone())),
            mitigations,
            pacer: Pacer::new(clock.clone()),
        };
        Ok(Self {
            audit_log: AuditLog::new(&store, &guard.mitigations),
            store,
            clock,
            entropy,
            ids,
            http: Arc::new(config.http),
            guard,
            background,
            stop,
        })
    }

    /// Ends the background tasks, and tells the other processes not to wait for confirmations of
    /// this one.
    pub async fn close(&self) {
        self.stop.cancel();
        self.background.ended().await;
        self.guard.mitigations.leave().await;
    }
}
