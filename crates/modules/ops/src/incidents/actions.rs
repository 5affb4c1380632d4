//! Automatic mitigations.
//!
//! A server acquires a lease for the lifetime of its mitigation. All automatic mitigations have the same name, so that at most one is in
//! effect. Its credential contains the fence of the lease, so that a former holder cannot end the mitigation of its successor.

use std::error::Error;
use std::sync::Mutex;
use std::time::Duration;

use stanchion_guard::{Action, Active, Class, Effect, Mitigation, Mitigations, Origin};
use stanchion_incident::{
    ActiveMitigation, Command, Suggestion, SuggestionKind, TrafficClass, backend,
};
use stanchion_kernel::Uuid;
use stanchion_store::Store;

use super::{TIMEOUT, in_time, lock};

const NAME: &str = "automatic";

#[derive(Debug)]
pub(super) struct Actions {
    store: Store,
    mitigations: Mitigations,
    ttl_seconds: u32,
    /// Credential and incident of the last mitigation that this server started.
    started: Mutex<Option<(String, Uuid)>>,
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
        let describe = |active: &Active| ActiveMitigation {
            name: active.mitigation.name.to_string(),
            since: active.entry.at.as_micros(),
            incident: self.incident_of(active),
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

    fn incident_of(&self, active: &Active) -> Option<Uuid> {
        let (credential, incident) = lock(&self.started).clone()?;
        (credential == active.entry.origin.credential).then_some(incident)
    }

    /// Performs a command. An error contains the incident and a message for its timeline.
    pub(super) async fn perform(&self, command: Command) -> Result<(), (Uuid, String)> {
        let (incident, verb, result) = match command {
            Command::Start(incident, suggestion) => {
                (incident, "start", self.start(incident, &suggestion).await)
            }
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
        let (clock, target) = (self.store.clock(), &suggestion.target);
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
        if self
            .mitigations
            .active()
            .iter()
            .any(|active| active.mitigation.name == mitigation.name)
        {
            return Err("another one is in effect".into());
        }
        let mut origin = Origin {
            credential: Origin::AUTOMATIC.to_owned(),
            author: None,
            reason: Some(format!("incident {incident}")),
        };
        // A refused mitigation must not take the lease from the other servers.
        self.mitigations.dry_run(&mitigation, &origin)?;
        let (asked, lifetime) = (
            clock.boot(),
            Duration::from_secs(self.ttl_seconds.into()) + TIMEOUT,
        );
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
        let entry = self.mitigations.apply(Action::Start(mitigation), origin)?;
        *lock(&self.started) = Some((entry.origin.credential, incident));
        Ok(())
    }

    fn end(&self, incident: Uuid) -> Result<(), Box<dyn Error>> {
        let own = self
            .mitigations
            .active()
            .into_iter()
            .find(|active| self.incident_of(active) == Some(incident));
        let own = own.ok_or("it has ended or was replaced")?;
        let origin = Origin {
            reason: Some(format!("no effect on incident {incident}")),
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
        let (mut first, second, id) = (server("a").await, server("b").await, ids.next());
        let (kind, target) = (SuggestionKind::Disable, "search".to_owned());
        let start = Command::Start(
            id,
            Suggestion {
                kind,
                target,
                per_second: 0,
                affected_share: 0.0,
                command: String::new(),
            },
        );

        first.perform(start.clone()).await.unwrap();
        assert!(
            second
                .perform(start.clone())
                .await
                .unwrap_err()
                .1
                .contains("another server holds the lease")
        );
        time.advance(Duration::from_secs(63));
        second.perform(start).await.unwrap();
        first.mitigations = second.mitigations.clone();
        assert!(first.perform(Command::End(id)).await.is_err());
        assert_eq!(second.active().len(), 1);
        second.perform(Command::End(id)).await.unwrap();
        assert_eq!(second.active(), []);
    }
}
