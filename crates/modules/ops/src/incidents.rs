//! Incidents of a server: the telemetry window, the investigator and the stored reports.

mod actions;

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use metrics::{counter, gauge};
use stanchion_guard::Mitigations;
use stanchion_incident::ingest::Tap;
use stanchion_incident::{
    Activity, Alert, AlertOutcome, Batch, BurnRate, Defect, Incident, IncidentEventKind,
    IncidentStatus, Investigator, InvestigatorConfig, Name, Window, WindowConfig, backend, report,
};
use stanchion_kernel::{Ids, Timestamp, Uuid};
use stanchion_store::{Store, StoreError};

use actions::Actions;

/// Timeout for the database, which can be the cause of the incident.
const TIMEOUT: Duration = Duration::from_secs(2);
/// Time without an update after which the server of a stored incident counts as stopped.
const ABANDONED: Duration = Duration::from_secs(120);
/// Number of the newest incidents among which abandoned ones are closed.
const MAX_ABANDONED: u32 = 32;

/// Incidents of a server. Cheap to clone.
///
/// Detection, investigation and reports work without the database.
#[derive(Clone, Debug)]
pub struct Incidents(Arc<Inner>);

#[derive(Debug)]
struct Inner {
    store: Store,
    tap: Tap,
    /// Service name of this server and of its peers.
    service: Name,
    actions: Actions,
    /// Only blocking threads lock it, because an investigation can take 100 ms.
    analysis: Mutex<(Window, Investigator)>,
    published: Mutex<Published>,
    /// Lets one alert at a time occupy a blocking thread.
    alerts: Arc<tokio::sync::Mutex<()>>,
}

/// Results of the last step.
#[derive(Debug, Default)]
struct Published {
    /// Incidents, and whether the database has their current state.
    incidents: BTreeMap<Uuid, (Incident, bool)>,
    burn_rates: Vec<BurnRate>,
    /// Failures of commands, for the timelines.
    failures: Vec<(Uuid, String)>,
    /// Whether a drill was requested since the last step.
    has_new_drill: bool,
    /// Incidents that seemed abandoned in the last search, with their last updates.
    abandoned: Vec<(Uuid, Timestamp)>,
}

/// A page of incidents.
#[derive(Debug)]
pub struct IncidentList {
    /// Incidents, newest first.
    pub items: Vec<Incident>,
    /// First id of the next page.
    pub next: Option<Uuid>,
    /// Error of the database. The page then contains only recent incidents of this server.
    pub error: Option<StoreError>,
}

impl Incidents {
    /// Creates the service. The schema of [`stanchion_incident::MIGRATIONS`] must exist.
    pub fn new(
        store: &Store,
        mitigations: Mitigations,
        ids: Ids,
        tap: Tap,
        window: WindowConfig,
        config: InvestigatorConfig,
    ) -> Self {
        let mut window = if config.auto.is_empty() {
            Window::new(window)
        } else {
            Window::with_trusted_copy(window)
        };
        window.advance(store.clock().now().as_micros());
        gauge!("stanchion_incidents_open").set(0.0);
        count(&BTreeMap::from([(Defect::OverLimit, 0)]));
        Self(Arc::new(Inner {
            store: store.clone(),
            tap,
            service: config.service.clone(),
            actions: Actions::new(store.clone(), mitigations, config.ttl_seconds),
            analysis: Mutex::new((window, Investigator::new(config, ids))),
            published: Mutex::default(),
            alerts: Arc::default(),
        }))
    }

    /// Returns the collector for the requests of this server.
    pub fn tap(&self) -> &Tap {
        &self.0.tap
    }

    /// Adds telemetry of another process. Returns the numbers of dropped items; `None` if the
    /// window is full. The call blocks.
    ///
    /// Only a peer can send telemetry with the service name of this server, because mitigations are
    /// based on it.
    pub fn receive(&self, mut batch: Batch, is_peer: bool) -> Option<BTreeMap<Defect, u64>> {
        let (window, _) = &mut *lock(&self.0.analysis);
        if !batch.spans.is_empty() && window.is_full() {
            return None;
        }
        let own = batch.take_service(&self.0.service);
        let mut dropped = window.add(batch);
        if is_peer {
            for (defect, items) in window.add_own(own) {
                *dropped.entry(defect).or_default() += items;
            }
        } else if own.count() > 0 {
            dropped.insert(Defect::Impersonation, own.count() as u64);
        }
        count(&dropped);
        Some(dropped)
    }

    /// Adds the telemetry of this process, updates the incidents, and performs automatic actions.
    /// Call it every two seconds.
    pub async fn step(&self, own: Batch) {
        let inner = Arc::clone(&self.0);
        let analyse = move || {
            let (window, investigator) = &mut *lock(&inner.analysis);
            let now = inner.store.clock().now().as_micros();
            window.advance(now);
            count(&window.add_own(own));
            gauge!("stanchion_incident_trace_bytes").set(window.trace_bytes() as f64);
            investigator.set_classes(inner.actions.classes());
            let commands = investigator.tick(window, now, &inner.actions.active());
            counter!("stanchion_incident_dropped_total", "reason" => "too_many_incidents")
                .increment(investigator.take_dropped());
            lock(&inner.published).update(investigator, now);
            commands
        };
        for command in tokio::task::spawn_blocking(analyse)
            .await
            .unwrap_or_default()
        {
            let failure = self.0.actions.perform(command).await.err();
            lock(&self.0.published).failures.extend(failure);
        }
    }

    /// Investigates an alert. Returns the outcome, and the incident that covers the alert.
    ///
    /// # Panics
    /// If the investigation panics.
    pub async fn alert(&self, alert: Alert) -> (AlertOutcome, Option<Uuid>) {
        let inner = Arc::clone(&self.0);
        let turn = Arc::clone(&self.0.alerts).lock_owned().await;
        let investigate = move || {
            let _turn = turn;
            let (window, investigator) = &mut *lock(&inner.analysis);
            let now = inner.store.clock().now().as_micros();
            let result = investigator.alert(window, now, &alert);
            lock(&inner.published).update(investigator, now);
            result
        };
        let result = tokio::task::spawn_blocking(investigate).await;
        result.unwrap_or_else(|error| std::panic::resume_unwind(Box::new(error)))
    }

    /// Stores the changed incidents. Call it every few seconds.
    ///
    /// # Errors
    /// Errors of the database. The next call repeats the write.
    pub async fn save(&self) -> Result<(), StoreError> {
        let unsaved =
            |(incident, is_saved): &(Incident, bool)| (!is_saved).then(|| incident.clone());
        let changed: Vec<_> = lock(&self.0.published)
            .incidents
            .values()
            .filter_map(unsaved)
            .collect();
        for saved in changed {
            in_time(backend::save(&self.0.store, &saved)).await?;
            if let Some((incident, is_saved)) = lock(&self.0.published).incidents.get_mut(&saved.id)
            {
                *is_saved = incident.updated_at == saved.updated_at;
            }
        }
        Ok(())
    }

    /// Ends the stored incidents of stopped servers, so that webhooks learn of it. Call it every
    /// minute.
    ///
    /// An incident must be abandoned in two calls in a row, because after an outage of the database
    /// its server needs time to store it.
    ///
    /// # Errors
    /// Errors of the database.
    pub async fn close_abandoned(&self) -> Result<(), StoreError> {
        let store = &self.0.store;
        let mut abandoned = Vec::new();
        let before = std::mem::take(&mut lock(&self.0.published).abandoned);
        let stored = in_time(backend::list(store, Uuid::max(), MAX_ABANDONED)).await?;
        for mut incident in stored.into_iter().filter_map(|(_, incident)| incident) {
            let is_own = lock(&self.0.published).incidents.contains_key(&incident.id);
            if is_own || !self.is_abandoned(&incident) {
                continue;
            }
            let state = (incident.id, incident.updated_at);
            // A mitigation outlives its server, and its end is announced with that of the incident.
            if before.contains(&state) && !self.0.actions.is_any_active() {
                incident.abandon(store.clock().now().as_micros());
                in_time(backend::save(store, &incident)).await?;
            } else {
                abandoned.push(state);
            }
        }
        lock(&self.0.published).abandoned = abandoned;
        Ok(())
    }

    fn is_abandoned(&self, stored: &Incident) -> bool {
        !stored.status.is_final() && self.0.store.clock().now().since(stored.updated_at) > ABANDONED
    }

    /// Gives the fault of a drill an incident of its own, even if the same drill has just ended.
    pub(crate) fn expect_drill(&self) {
        lock(&self.0.published).has_new_drill = true;
    }

    /// Lists up to `limit` incidents of all servers, from the id `newest`.
    pub async fn list(&self, newest: Uuid, limit: u32) -> IncidentList {
        let (mut all, error): (BTreeMap<_, _>, _) =
            match in_time(backend::list(&self.0.store, newest, limit + 1)).await {
                Ok(stored) => (stored.into_iter().collect(), None),
                Err(error) => (BTreeMap::new(), Some(error)),
            };
        for stored in all.values_mut().flatten() {
            if self.is_abandoned(stored) {
                stored.status = IncidentStatus::Unverified;
            }
        }
        let published = lock(&self.0.published);
        all.extend(
            published
                .incidents
                .range(..=newest)
                .map(|(id, (incident, _))| (*id, Some(incident.clone()))),
        );
        let next = all.keys().nth_back(limit as usize).copied();
        IncidentList {
            items: all
                .into_values()
                .rev()
                .take(limit as usize)
                .flatten()
                .collect(),
            next,
            error,
        }
    }

    /// Reads an incident of any server.
    ///
    /// # Errors
    /// Errors of the database, unless it is a recent incident of this server.
    pub async fn get(&self, id: Uuid) -> Result<Option<Incident>, StoreError> {
        if let Some((incident, _)) = lock(&self.0.published).incidents.get(&id) {
            return Ok(Some(incident.clone()));
        }
        let list = self.list(id, 1).await;
        list.error.map_or_else(
            || Ok(list.items.into_iter().find(|incident| incident.id == id)),
            Err,
        )
    }

    /// Returns the activity of a service in the last five minutes.
    pub async fn activity(&self, service: &str) -> Vec<Activity> {
        let inner = Arc::clone(&self.0);
        let service = service.into();
        let read = move || {
            let (window, _) = &*lock(&inner.analysis);
            window.activity(&service, inner.store.clock().now().as_micros())
        };
        tokio::task::spawn_blocking(read).await.unwrap_or_default()
    }

    /// Returns the burn rates of the error budget; none before the first step.
    pub fn burn_rates(&self) -> Vec<BurnRate> {
        lock(&self.0.published).burn_rates.clone()
    }
}

impl Published {
    /// Copies the changed incidents, and logs their new states.
    fn update(&mut self, investigator: &mut Investigator, now: i64) {
        for (incident, text) in self.failures.drain(..) {
            investigator.note(incident, now, IncidentEventKind::ActionFailed, text);
        }
        if std::mem::take(&mut self.has_new_drill) {
            investigator.expect_new_fault();
        }
        self.burn_rates = investigator.burn_rates(now);
        self.incidents
            .retain(|id, _| investigator.incidents().any(|incident| incident.id == *id));
        for new in investigator.incidents() {
            match self.incidents.get(&new.id) {
                Some((old, _)) if old.updated_at == new.updated_at => continue,
                Some((old, _)) if old.status == new.status => {}
                Some(_) => {
                    tracing::info!(id = %new.id, status = new.status.as_str(), "the status of an incident has changed");
                }
                None => {
                    let suggestion = new
                        .suggestion
                        .as_ref()
                        .map(|suggestion| &suggestion.command);
                    tracing::warn!(id = %new.id, title = new.title, cause = report::verdict(new), suggestion, "an incident was detected");
                }
            }
            self.incidents.insert(new.id, (new.clone(), false));
        }
        let open = investigator
            .incidents()
            .filter(|incident| !incident.status.is_final());
        gauge!("stanchion_incidents_open").set(open.count() as f64);
    }
}

fn count(defects: &BTreeMap<Defect, u64>) {
    for (defect, items) in defects {
        counter!("stanchion_incident_dropped_total", "reason" => defect.as_str()).increment(*items);
    }
}

async fn in_time<T>(call: impl Future<Output = Result<T, StoreError>>) -> Result<T, StoreError> {
    let result = tokio::time::timeout(TIMEOUT, call).await;
    result.unwrap_or(Err(StoreError::Busy(
        "the database did not respond within two seconds",
    )))
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use stanchion_guard::MitigationsConfig;
    use stanchion_incident::{IncidentEvent, Question, Slo, investigate};
    use stanchion_kernel::{Clock, Entropy};
    use stanchion_store::StoreConfig;

    use super::*;

    #[tokio::test]
    async fn the_incident_of_a_stopped_server_and_its_mitigation_end_once() {
        use IncidentEventKind::*;
        let file = stanchion_testkit::SqliteFile::temporary();
        let (clock, time) = Clock::manual(Timestamp::from_micros(1 << 50));
        let store = Store::open(
            StoreConfig::new(file.url()),
            clock.clone(),
            Entropy::system(),
        );
        let store = store.await.unwrap();
        let all = [
            stanchion_store::MIGRATIONS,
            stanchion_guard::MIGRATIONS,
            stanchion_incident::MIGRATIONS,
        ];
        store.migrate(&all).await.unwrap();
        let ids = Ids::new(clock.clone(), Entropy::system());
        let question = Question {
            endpoint: None,
            baseline: 0..1,
            incident: 1..2,
            is_searched: false,
        };
        let mut incident = investigate(
            &Window::new(WindowConfig::default()),
            &question,
            Slo::default(),
        );
        (incident.id, incident.status, incident.updated_at) =
            (ids.next(), IncidentStatus::Open, clock.now());
        incident.announce(IncidentEvent::new(1, Detected, ""));
        incident.announce(IncidentEvent {
            mitigation: Some("automatic".to_owned()),
            ..IncidentEvent::new(2, MitigationStarted, "")
        });
        backend::save(&store, &incident).await.unwrap();
        let mitigations = Mitigations::open(&store, ids.clone(), MitigationsConfig::new("b")).await;
        let config = InvestigatorConfig::new("shop");
        let incidents = Incidents::new(
            &store,
            mitigations.unwrap(),
            ids,
            Tap::default(),
            WindowConfig::default(),
            config,
        );
        let all = [Detected, MitigationStarted, MitigationEnded, Unverified];
        for expected in [2, 2, 2, 4, 4] {
            time.advance(Duration::from_secs(60));
            incidents.close_abandoned().await.unwrap();
            let timeline = incidents.get(incident.id).await.unwrap().unwrap().timeline;
            assert_eq!(
                timeline.iter().map(|event| event.kind).collect::<Vec<_>>(),
                all[..expected]
            );
        }
    }
}
