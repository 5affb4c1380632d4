use std::time::Duration;

use reqwest::Response;
use serde_json::{Value, json};
use stanchion_jobs::backend::RescueRules;
use stanchion_testkit::{DatabaseKind, Fetch as _, Fixture, Pending as _, eventually, id_of};
use stanchion_web::auth::Scope;

use crate::world::{SOON, World, merged};

/// A server, with the keys of a worker and of an administrator.
pub(super) struct Client {
    pub(super) world: World,
    pub(super) worker: String,
    pub(super) admin: String,
}

/// Returns the fence of a claimed job.
pub(super) fn fence(job: &Value) -> Value {
    json!({"attempt": job["attempt"], "lease": job["lease"]})
}

impl Fixture for Client {
    async fn on(kind: DatabaseKind) -> Self {
        Self::new(World::on(kind).await).await
    }
}

impl Client {
    pub(super) async fn new(world: World) -> Self {
        Self {
            worker: world.key(&[Scope::JobsEnqueue, Scope::JobsWork]).await,
            admin: world.key(&[Scope::JobsAdmin]).await,
            world,
        }
    }

    /// Sends a request as a worker.
    pub(super) async fn post(&self, path: &str, body: Value) -> Response {
        self.post_with(&self.worker, path, body).await
    }

    pub(super) async fn post_as_admin(&self, path: &str, body: Value) -> Response {
        self.post_with(&self.admin, path, body).await
    }

    pub(super) async fn post_with(&self, key: &str, path: &str, body: Value) -> Response {
        self.world.post_as(key, path).json(&body).fetch().await
    }

    pub(super) async fn get(&self, path: &str) -> Value {
        self.world.get_as(&self.admin, path).fetch().ok().await
    }

    /// Returns the number of jobs in the first page of a list.
    pub(super) async fn count(&self, path: &str) -> usize {
        self.get(path).await["items"].as_array().unwrap().len()
    }

    /// Enqueues a job of the kind `greet` in the queue `mail`, with further fields. Returns its id.
    pub(super) async fn enqueue(&self, more: Value) -> String {
        let body = json!({"kind": "greet", "queue": "mail", "args": {"name": "Ann"}});
        let made = self.post("/v1/jobs", merged(body, &more)).created().await;
        id_of(&made).to_owned()
    }

    /// Claims jobs from the queue `mail`, with further fields.
    pub(super) async fn claim(&self, more: Value) -> Vec<Value> {
        let body = merged(json!({"worker": "test"}), &more);
        let claimed = self.post("/v1/queues/mail/claim", body).ok().await;
        claimed["jobs"].as_array().unwrap().clone()
    }

    /// Claims one job and waits for it.
    pub(super) async fn take(&self, mut more: Value) -> Value {
        more["wait_seconds"] = json!(5);
        let claimed = self.claim(more).await;
        assert_eq!(claimed.len(), 1, "{claimed:?}");
        claimed[0].clone()
    }

    /// Enqueues a job with further fields, and claims it.
    pub(super) async fn running(&self, more: Value) -> Value {
        let id = self.enqueue(more).await;
        let job = self.take(json!({})).await;
        assert_eq!(job["id"], id);
        job
    }

    /// Sends `heartbeat`, `complete` or `fail` for a claimed job.
    pub(super) async fn report(&self, job: &Value, report: &str, body: Value) -> Response {
        let path = format!("/v1/jobs/{}/{report}", id_of(job));
        self.post(&path, body).await
    }

    /// Checks that each kind of report with this body gets this problem.
    pub(super) async fn refuses_reports(&self, job: &Value, body: &Value, status: u16, name: &str) {
        for report in ["heartbeat", "complete", "fail"] {
            let response = self.report(job, report, body.clone());
            response.refused(status, name).await;
        }
    }

    /// Completes a claimed job, and returns the response.
    pub(super) async fn complete(&self, job: &Value) -> Value {
        self.report(job, "complete", fence(job)).ok().await
    }

    /// Reports the failure of a claimed job with further fields, and returns the response.
    pub(super) async fn fail(&self, job: &Value, more: &Value) -> Value {
        self.report(job, "fail", merged(fence(job), more))
            .ok()
            .await
    }

    pub(super) async fn job(&self, id: &str) -> Value {
        self.get(&format!("/v1/jobs/{id}")).await
    }

    /// Rescues jobs with expired leases, as a server does, until this one is in `state`.
    pub(super) async fn rescued(&self, id: &str, state: &str) {
        eventually("the lease has expired", SOON, || async {
            let rescued = self.world.job_store.rescue(RescueRules::default(), 100);
            rescued.await.unwrap();
            self.job(id).await["state"] == state
        })
        .await;
    }
}

/// Timeout that is shorter than the wait of a claim.
pub(super) const SHORT_TIMEOUT: Duration = Duration::from_millis(300);
