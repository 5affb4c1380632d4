//! The services of the module.

use std::collections::HashMap;
use std::sync::Arc;

use stanchion_guard::{Mitigations, Switch};
use stanchion_jobs::remote::{RemoteConfig, RemoteWorkers};
use stanchion_jobs::{
    EndWatcher, JobId, JobRow, Jobs, LinkTrace, NewJob, PausedQueues, QueueName, State,
};
use stanchion_web::auth::{Caller, Scope};
use stanchion_web::{Host, Problem, ProblemKind, WaitSlots};
use tokio::sync::Semaphore;

use crate::intake::OwnKinds;
use crate::problems::to_problem;
use crate::schedules::Schedules;
use crate::settings::JobsSection;
use crate::worker_demand::WorkerDemand;

/// Largest number of requests that retry several jobs at the same time.
const MAX_REQUEUES: usize = 4;

/// The job queue with its routes and workers.
pub struct JobsApi {
    /// Enqueues and lists jobs.
    pub jobs: Jobs,
    pub(crate) host: Host,
    pub(crate) settings: JobsSection,
    pub(crate) own_kinds: OwnKinds,
    pub(crate) link_trace: Option<LinkTrace>,
    pub(crate) remote_workers: RemoteWorkers,
    pub(crate) worker_demand: WorkerDemand,
    pub(crate) schedules: Schedules,
    /// One slot for each claim that may wait.
    pub(crate) waiting: WaitSlots,
    pub(crate) ends: EndWatcher,
    /// One slot for each request that waits for the end of a job.
    pub(crate) waiting_for_ends: WaitSlots,
    /// One permit for each request that is retrying several jobs.
    pub(crate) requeues: Arc<Semaphore>,
}

impl JobsApi {
    /// Opens the job queue. `link_trace` continues the trace of a request in each attempt of its
    /// job.
    pub fn new(
        host: &Host,
        settings: &JobsSection,
        own_kinds: OwnKinds,
        link_trace: Option<LinkTrace>,
    ) -> Self {
        let job_store = stanchion_jobs::open(&host.store);
        let remote = RemoteConfig {
            paused: paused_queues(host.guard.mitigations.clone(), own_kinds.clone()),
            ..settings.remote_config()
        };
        let clock = host.clock.clone();
        let entropy = host.entropy.clone();
        let jobs = Jobs::new(job_store.clone(), host.ids.clone());
        Self {
            schedules: Schedules::new(jobs.clone(), settings, own_kinds.clone()),
            jobs,
            waiting: WaitSlots::new(settings.max_waiting),
            ends: EndWatcher::new(job_store.clone(), clock.clone()),
            waiting_for_ends: WaitSlots::new(settings.max_waiting),
            worker_demand: WorkerDemand::new(job_store.clone(), clock.clone()),
            remote_workers: RemoteWorkers::new(
                job_store,
                remote,
                clock,
                entropy,
                host.stop.clone(),
            ),
            requeues: Arc::new(Semaphore::new(MAX_REQUEUES)),
            host: host.clone(),
            settings: settings.clone(),
            own_kinds,
            link_trace,
        }
    }

    /// Returns `[jobs]`.
    pub fn settings(&self) -> &JobsSection {
        &self.settings
    }

    /// Finds a job that the caller may see. Those of other queues or producers look as if they did
    /// not exist.
    pub(crate) async fn job_of(&self, caller: &Caller, id: JobId) -> Result<JobRow, Problem> {
        let row = self.jobs.get(id).await.map_err(to_problem)?;
        may_read(caller, &row.queue, row.producer.as_deref())
            .then_some(row)
            .ok_or_else(|| Problem::new(ProblemKind::NOT_FOUND))
    }

    /// Checks that the caller may read all jobs that a new one waits for, and leaves out those that
    /// have completed.
    pub(crate) async fn check_after(
        &self,
        caller: &Caller,
        job: &mut NewJob,
    ) -> Result<(), Problem> {
        if job.after.is_empty() {
            return Ok(());
        }
        let found = self.jobs.job_store().standings(job.after.clone()).await?;
        let states: HashMap<JobId, State> = found
            .into_iter()
            .filter(|found| may_read(caller, &found.queue, found.producer.as_deref()))
            .map(|found| (found.id, found.state))
            .collect();
        if let Some(index) = job.after.iter().position(|id| !states.contains_key(id)) {
            let unknown = job.after.iter().filter(|id| !states.contains_key(id));
            let message = format!(
                "must be a stored job that you may read; {} of the ids are not",
                unknown.count()
            );
            return Err(Problem::invalid(format!("/after/{index}"), message));
        }
        job.after.retain(|id| states[id] != State::Completed);
        Ok(())
    }

    /// Returns the service that accepts the caller's heartbeats and results.
    pub(crate) fn reports_of(&self, caller: &Caller) -> RemoteWorkers {
        self.remote_workers.within(only_queues(caller))
    }
}

fn may_read(caller: &Caller, queue: &QueueName, producer: Option<&str>) -> bool {
    let is_own = only_producer(caller).is_none_or(|own| Some(own.as_str()) == producer);
    is_own && caller.queues.allows(queue.as_str())
}

/// Returns the queues to which the caller is limited; `None` if it may use all.
pub(crate) fn only_queues(caller: &Caller) -> Option<Vec<QueueName>> {
    let names = caller.queues.names()?.iter();
    Some(names.filter_map(|name| name.parse().ok()).collect())
}

/// Returns the producer whose jobs and schedules the caller may see; `None` for an administrator,
/// who sees all.
pub(crate) fn only_producer(caller: &Caller) -> Option<String> {
    (!caller.scopes.allows(Scope::JobsAdmin)).then(|| caller.key())
}

/// Pauses a queue while its switch is disabled, or while a switch stops its own jobs.
pub(crate) fn paused_queues(mitigations: Mitigations, own_kinds: OwnKinds) -> PausedQueues {
    PausedQueues::new(move |queue| {
        let mut stopping = own_kinds.stopping_switches(queue);
        if stopping.any(|switch| mitigations.switch(switch).is_enabled) {
            return true;
        }
        let switch = queue.as_str().parse().map(Switch::Queue);
        switch.is_ok_and(|switch| !mitigations.check_switch(&switch).is_enabled)
    })
}
