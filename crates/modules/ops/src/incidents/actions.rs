//! Automatic mitigations.
//!
//! A server acquires a lease for the lifetime of its mitigation, and again for each renewal. All
//! automatic mitigations have the same name, so that at most one is in effect. Its credential
//! contains the fence of the lease, so that a previous holder can neither end nor renew the
//! mitigation of its successor.

use std::error::Error;
use std::sync::Mutex;
use std::time::Duration;

use stanchion_guard::{Action, Active, Class, Effect, Mitigation, Mitigations, Origin};
use stanchion_incident::{
    ActiveMitigation, Command, Micros, Suggestion, SuggestionKind, TrafficClass, backend,
};
use stanchion_kernel::Uuid;
use stanchion_store::Store;

use super::{TIMEOUT, in_time, lock};

const NAME: &str = ActiveMitigation::AUTOMATIC;
/// A limit is idle if it rejects at most this share of its rate. A flood of twice the usual traffic
/// exceeds its limit by a third, while the bursts of the usual traffic stay below this share.
const IDLE_SHARE: f64 = 0.25;

#[derive(Debug)]
pub(super) struct Actions {
    store: Store,
    mitigations: Mitigations,
    ttl_seconds: u32,
    started: Mutex<Option<Started>>,
}

/// The last mitigation that this server started.
#[derive(Clone, Debug)]
struct Started {
    credential: String,
    incident: Uuid,
    /// Start before all renewals.
    since: Micros,
}

impl Actions {
    pub(super) fn new(store: Store, mitigations: Mitigations, ttl_seconds: u32) -> Self {
        Self {
            store,
            mitigations,
            ttl_seconds,
            started: Mutex::default(),
        }
    }

    pub(super) fn active(&self) -> Vec<ActiveMitigation> {
        let now = self.store.clock().now();
        let describe = |active: &Active| {
            let own = self.as_own(active);
            // The count covers the last minute, and starts again with each renewal.
            let seconds = now.since(active.entry.at).as_secs_f64().min(60.0);
            ActiveMitigation {
                name: active.mitigation.name.to_string(),
                since: own
                    .as_ref()
                    .map_or(active.entry.at.as_micros(), |started| started.since),
                until: now.saturating_add(active.remaining).as_micros(),
                is_idle: matches!(active.mitigation.effect, Effect::Limit(_, rate)
                    if active.changed_requests as f64 <= IDLE_SHARE * f64::from(rate) * seconds),
                incident: own.map(|started| started.incident),
            }
        };
        self.mitigations.active().iter().map(describe).collect()
    }

    pub(super) fn classes(&self) -> Vec<TrafficClass> {
        let describe = |class: Class| TrafficClass {
            name: class.as_str().to_owned(),
            routes: self.mitigations.routes_of(class),
        };
        Class::ALL.map(describe).into()
    }

    /// Whether any server has an automatic mitigation in effect.
    pub(super) fn is_any_active(&self) -> bool {
        let active = self.mitigations.active();
        active
            .iter()
            .any(|active| active.mitigation.name.to_string() == NAME)
    }

    fn as_own(&self, active: &Active) -> Option<Started> {
        let started = lock(&self.started).clone();
        started.filter(|started| started.credential == active.entry.origin.credential)
    }

    /// Returns the mitigation of an incident, and its start.
    fn find(&self, incident: Uuid) -> Result<(Active, Micros), &'static str> {
        let own = self.mitigations.active().into_iter().find_map(|active| {
            let started = self
                .as_own(&active)
                .filter(|started| started.incident == incident)?;
            Some((active, started.since))
        });
        own.ok_or("it has ended or was replaced")
    }

    /// Performs a command. An error contains the incident and a message for its timeline.
    pub(super) async fn perform(&self, command: Command) -> Result<(), (Uuid, String)> {
        let (incident, verb, result) = match command {
            Command::Start(incident, suggestion) => {
                (incident, "start", self.start(incident, &suggestion).await)
            }
            Command::Renew(incident) => (incident, "renew", self.renew(incident).await),
            Command::End(incident) => (incident, "end", self.end(incident)),
        };
        result.map_err(|error| {
            (
                incident,
                format!("Cannot {verb} the automatic mitigation: {error}."),
            )
        })
    }

    async fn start(&self, incident: Uuid, suggestion: &Suggestion) -> Result<(), Box<dyn Error>> {
        let target = &suggestion.target;
        let effect = match suggestion.kind {
            SuggestionKind::Shed | SuggestionKind::Limit => {
                Effect::Limit(target.parse()?, suggestion.per_second)
            }
            SuggestionKind::Disable | SuggestionKind::Pause => {
                Effect::Switch(target.parse()?, false)
            }
            SuggestionKind::Degrade => Effect::Switch(target.parse()?, true),
        };
        let mitigation = Mitigation {
            name: NAME.parse()?,
            effect,
            ttl_seconds: self.ttl_seconds,
        };
        if self.is_any_active() {
            return Err("another one is in effect".into());
        }
        let origin = self.lease(incident, &mitigation).await?;
        self.apply(incident, mitigation, origin, None)
    }

    async fn renew(&self, incident: Uuid) -> Result<(), Box<dyn Error>> {
        let mitigation = self.find(incident)?.0.mitigation;
        let origin = self.lease(incident, &mitigation).await?;
        // An operator can have replaced it while the database responded.
        let (_, since) = self.find(incident)?;
        self.apply(incident, mitigation, origin, Some(since))
    }

    /// Acquires the lease for the lifetime of a mitigation, and returns the origin with its fence.
    async fn lease(
        &self,
        incident: Uuid,
        mitigation: &Mitigation,
    ) -> Result<Origin, Box<dyn Error>> {
        let clock = self.store.clock();
        let mut origin = Origin {
            credential: Origin::AUTOMATIC.to_owned(),
            author: None,
            reason: Some(format!("incident {incident}")),
            ..Origin::default()
        };
        // A refused mitigation must not take the lease from the other servers.
        self.mitigations.dry_run(mitigation, &origin)?;
        let asked = clock.boot();
        let lifetime = Duration::from_secs(self.ttl_seconds.into()) + TIMEOUT;
        let fence = in_time(backend::acquire(
            &self.store,
            self.mitigations.server(),
            lifetime,
        ))
        .await?;
        origin.credential += &fence.ok_or("another server holds the lease")?.to_string();
        if clock.boot().saturating_sub(asked) > TIMEOUT {
            return Err("the lease would expire before the mitigation".into());
        }
        Ok(origin)
    }

    fn apply(
        &self,
        incident: Uuid,
        mitigation: Mitigation,
        origin: Origin,
        since: Option<Micros>,
    ) -> Result<(), Box<dyn Error>> {
        let entry = self.mitigations.apply(Action::Start(mitigation), origin)?;
        *lock(&self.started) = Some(Started {
            credential: entry.origin.credential,
            incident,
            since: since.unwrap_or(entry.at.as_micros()),
        });
        Ok(())
    }

    fn end(&self, incident: Uuid) -> Result<(), Box<dyn Error>> {
        let (own, _) = self.find(incident)?;
        let origin = Origin {
            reason: Some(format!("did not help with incident {incident}")),
            ..own.entry.origin
        };
        self.mitigations
            .apply(Action::End(own.mitigation.name), origin)?;
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use stanchion_guard::MitigationsConfig;
    use stanchion_kernel::{Clock, Entropy, Ids, Timestamp};
    use stanchion_store::StoreConfig;

    use super::*;

    #[tokio::test]
    async fn one_server_acts_and_cannot_end_the_mitigation_of_another() {
        let directory = stanchion_testkit::TempDir::new().unwrap();
        let (clock, time) = Clock::manual(Timestamp::from_micros(1 << 50));
        let config = StoreConfig::new(format!("sqlite:{}/test.db", directory.path().display()));
        let store = Store::open(config, clock.clone(), Entropy::system())
            .await
            .unwrap();
        store
            .migrate(&[
                stanchion_store::MIGRATIONS,
                stanchion_guard::MIGRATIONS,
                stanchion_incident::MIGRATIONS,
            ])
            .await
            .unwrap();
        let ids = Ids::new(clock, Entropy::system());
        let server = async |name| {
            let mitigations =
                Mitigations::open(&store, ids.clone(), MitigationsConfig::new(name)).await;
            Actions::new(store.clone(), mitigations.unwrap(), 60)
        };
        let mut first = server("a").await;
        let second = server("b").await;
        let id = ids.next();
        let kind = SuggestionKind::Disable;
        let target = "search".to_owned();
        let start = Command::Start(
            id,
            Suggestion {
                kind,
                target,
                per_second: 0,
                affected_share: 0.0,
                name: String::new(),
                ttl_seconds: 60,
                reason: String::new(),
                command: String::new(),
            },
        );

        first.perform(start.clone()).await.unwrap();
        let before = first.active().remove(0);
        time.advance(Duration::from_secs(50));
        first.perform(Command::Renew(id)).await.unwrap();
        time.advance(Duration::from_secs(50));
        let after = first.active().remove(0);
        assert_eq!((after.since, after.incident), (before.since, Some(id)));
        assert_eq!(after.until - before.until, 50_000_000);
        assert!(
            second
                .perform(start.clone())
                .await
                .unwrap_err()
                .1
                .contains("another server holds the lease")
        );
        time.advance(Duration::from_secs(13));
        second.perform(start).await.unwrap();
        first.mitigations = second.mitigations.clone();
        assert!(first.perform(Command::End(id)).await.is_err());
        assert!(first.perform(Command::Renew(id)).await.is_err());
        assert_eq!(second.active().len(), 1);
        second.perform(Command::End(id)).await.unwrap();
        assert_eq!(second.active(), []);
    }
}
