//! Results, schedules and waiting claims, which each belong to one key.

use futures_util::future::select_all;
use reqwest::{Method, Response};
use serde_json::{Value, json};
use stanchion_jobs::backend::ScheduleRow;
use stanchion_kernel::Timestamp;
use stanchion_testkit::{
    DatabaseKind, Fetch as _, Fixture as _, Pending as _, assert_contains, eventually, id_of,
    on_both_databases,
};
use stanchion_web::Module as _;
use stanchion_web::auth::Scope;

use super::client::{Client, fence};
use crate::world::{Options, SOON, World, merged};

on_both_databases! {
    a_producer_reads_the_result_of_its_own_job_only
    a_schedule_belongs_to_its_key_and_enqueues_its_job
    concurrent_updates_of_a_schedule_keep_omitted_fields
    a_stored_schedule_with_too_large_a_step_runs_with_a_warning
}

async fn a_producer_reads_the_result_of_its_own_job_only(client: Client) {
    // The job keeps its producer as a dead letter, and after it is requeued.
    let job = client.running(json!({})).await;
    let path = format!("/v1/jobs/{}", id_of(&job));
    client.fail(&job, &json!({"reason": "permanent"})).await;
    let retry = format!("{path}/retry");
    client.post_as_admin(&retry, json!({})).ok().await;
    let job = client.take(json!({})).await;
    let complete = |result: Value| {
        let body = merged(fence(&job), &json!({"result": result}));
        client.report(&job, "complete", body)
    };
    complete(json!("x".repeat(65_535)))
        .invalid_at("/result")
        .await;
    complete(json!({"pages": 3})).ok().await;
    complete(json!("repeated")).ok().await;
    let own = client.world.get_as(&client.worker, &path).read_json().await;
    assert_eq!(own["state"], "completed");
    assert_eq!(own["result"], json!({"pages": 3}));
    let other = client.world.key(&[Scope::JobsEnqueue]).await;
    let response = client.world.get_as(&other, &path).fetch();
    response.refused(404, "not-found").await;
}

async fn put(client: &Client, key: &str, more: Value) -> Response {
    let body = json!({"cron": "0 0 1 1 *", "time_zone": "Asia/Tokyo", "job": {"kind": "greet", "queue": "mail"}});
    let request = client.world.request(Method::PUT, "/v1/schedules/yearly");
    let request = request.bearer_auth(key).json(&merged(body, &more));
    request.fetch().await
}

/// Stores a schedule that has missed many ticks, and claims the job that the server then enqueues.
async fn missed(client: &Client, mut row: ScheduleRow) -> Value {
    row.fired = Timestamp::from_micros(0);
    client
        .world
        .job_store
        .put_schedule(row, None)
        .await
        .unwrap();
    client.world.jobs.start().await.unwrap();
    let has_job = async || client.count("/v1/jobs").await == 1;
    eventually("a job is enqueued", SOON, has_job).await;
    client.take(json!({})).await
}

async fn concurrent_updates_of_a_schedule_keep_omitted_fields(client: Client) {
    let own = &client.worker;
    let job = |more: Value| merged(json!({"kind": "greet", "queue": "mail"}), &more);
    let update = |more: Value| {
        let body = json!({"cron": "0 0 2 1 *", "job": job(more)});
        let request = client.world.request(Method::PUT, "/v1/schedules/yearly");
        request.bearer_auth(own).json(&body).fetch().ok()
    };
    put(&client, own, json!({})).ok().await;
    tokio::join!(
        update(json!({"unique": {"key": "all"}})),
        update(json!({"policy": {"max_attempts": 1}})),
        update(json!({"args": [7]})),
    );
    let kept = update(json!({})).await;
    let all = json!({"unique": {"key": "all"}, "policy": {"max_attempts": 1}, "args": [7]});
    assert_eq!(kept["definition"]["job"], job(all));
    assert_eq!(kept["definition"]["time_zone"], "Asia/Tokyo");

    let defaults = json!({"unique": null, "policy": {}, "args": null});
    let reset = update(defaults.clone()).await;
    assert_eq!(reset["definition"]["job"], job(defaults));
}

async fn a_schedule_belongs_to_its_key_and_enqueues_its_job(client: Client) {
    let world = &client.world;
    let own = &client.worker;
    let job = |more| json!({"job": merged(json!({"kind": "greet", "queue": "mail"}), &more)});
    for (more, pointer) in [
        (json!({"cron": "* * 30 2 *"}), "/cron"),
        (json!({"cron": "*/90 * * * *"}), "/cron"),
        (json!({"time_zone": "../etc/passwd"}), "/time_zone"),
        (job(json!({"queue": "images"})), "/job/queue"),
        (job(json!({"run_at": Timestamp::default()})), "/job/run_at"),
        (
            job(json!({"after": ["01973c1e-5a0b-7c3e-9f0e-6d2b8a4c1f57"]})),
            "/job/after",
        ),
        (job(json!({"args": "x".repeat(70_000)})), "/job"),
        (job(json!({"args": "x".repeat(4096)})), "/job"),
    ] {
        put(&client, own, more).invalid_at(pointer).await;
    }
    for kind in ["message.invalid", "image.import"] {
        let response = put(&client, own, job(json!({"kind": kind})));
        response.refused(403, "forbidden").await;
    }
    let stored = put(&client, own, json!({})).ok().await;
    assert_contains(&stored["next_run_at"].to_string(), "-12-31T15:00:00");
    let other = world.key(&[Scope::JobsEnqueue]).await;
    put(&client, &other, json!({}))
        .refused(409, "schedule-conflict")
        .await;
    for (key, items) in [(own, json!([stored])), (&other, json!([]))] {
        let list = world.get_as(key, "/v1/schedules").read_json().await;
        assert_eq!(list["items"], items);
    }
    let row = world.job_store.schedules().await.unwrap().remove(0);
    for (key, status) in [(&other, 404), (own, 204), (&client.admin, 404)] {
        let delete = world.request(Method::DELETE, "/v1/schedules/yearly");
        assert_eq!(delete.bearer_auth(key).status().await, status);
    }
    let path = format!("/v1/jobs/{}", id_of(&missed(&client, row).await));
    world.get_as(own, &path).fetch().ok().await;
}

async fn a_stored_schedule_with_too_large_a_step_runs_with_a_warning(client: Client) {
    let own = &client.worker;
    let correct = put(&client, own, json!({})).ok().await;
    assert_eq!(correct["warning"], Value::Null);
    let mut row = client.world.job_store.schedules().await.unwrap().remove(0);
    let delete = client.world.request(Method::DELETE, "/v1/schedules/yearly");
    assert_eq!(delete.bearer_auth(own).status().await, 204);
    row.definition = row.definition.replace("0 0 1 1 *", "*/90 0 1 1 *");
    assert_eq!(missed(&client, row).await["kind"], "greet");
    let listed = client.get("/v1/schedules").await;
    assert_contains(&listed["items"][0]["warning"].to_string(), "the step 90");
    assert_eq!(listed["items"][0]["next_run_at"], correct["next_run_at"]);
    assert_eq!(put(&client, own, json!({})).ok().await, correct);
}

#[tokio::test]
async fn a_configured_schedule_with_too_large_a_step_is_accepted_with_a_warning() {
    let settings = "[[jobs.schedules]]\nname = 'sync'\ncron = '*/90 * * * *'\njob = { kind = 'greet', queue = 'mail' }";
    let jobs = stanchion::config::parse(settings, []).unwrap().jobs;
    stanchion_jobs_api::check_schedules(&jobs, &stanchion::modules::job_kinds()).unwrap();
    let options = Options {
        settings,
        ..Options::default()
    };
    let client = Client::new(World::with(options).await).await;
    let listed = client.get("/v1/schedules").await;
    assert_contains(&listed["items"][0]["warning"].to_string(), "the step 90");
    assert!(listed["items"][0]["next_run_at"].is_string());
}

#[tokio::test]
async fn schedules_of_the_configuration_are_checked_and_cannot_be_replaced() {
    let settings = "[[jobs.schedules]]\nname = 'yearly'\ncron = '@yearly'\njob = { kind = 'greet', queue = 'mail', args = [1] }";
    let options = Options {
        settings,
        ..Options::default()
    };
    let client = Client::new(World::with(options).await).await;
    let list = client.get("/v1/schedules").await;
    let row = ScheduleRow {
        name: "yearly".into(),
        definition: list["items"][0]["definition"].to_string(),
        ..ScheduleRow::default()
    };
    assert_eq!(missed(&client, row).await["args"], json!([1]));
    put(&client, &client.worker, json!({}))
        .refused(409, "schedule-conflict")
        .await;
    for (text, expected) in [
        (
            settings.replace("greet", "message.invalid"),
            "internal kind",
        ),
        (settings.replace("cron", "crone"), "/crone"),
        (format!("{settings}\n{settings}"), "must be unique"),
    ] {
        let jobs = stanchion::config::parse(&text, []).unwrap().jobs;
        let checked = stanchion_jobs_api::check_schedules(&jobs, &stanchion::modules::job_kinds());
        assert_contains(&checked.unwrap_err().to_string(), expected);
    }
}

#[tokio::test]
async fn a_key_leaves_waiting_claims_to_others() {
    // The server has two slots.
    let client = Client::on(DatabaseKind::Sqlite).await;
    let claim = |key: &str, queue: &str, wait_seconds: u32| {
        let request = client
            .world
            .post_as(key, &format!("/v1/queues/{queue}/claim"));
        let body = json!({"worker": "test", "wait_seconds": wait_seconds});
        Box::pin(request.json(&body).fetch())
    };
    let (refused, _, _waiting) =
        select_all([20, 20].map(|wait| claim(&client.worker, "idle", wait))).await;
    assert_eq!(refused.status(), 503);
    let other = client.world.key(&[Scope::JobsWork]).await;
    claim(&other, "idle", 1).ok().await;
    // A claim without a slot still gets available jobs.
    client.running(json!({})).await;
}

#[tokio::test]
async fn a_parked_job_asks_for_a_worker() {
    let client = Client::on(DatabaseKind::Sqlite).await;
    let job = client.running(json!({})).await;
    client.fail(&job, &json!({"reason": "unknown_kind"})).await;
    assert_eq!(client.get("/v1/queues").await["workers_wanted"], 1.0);
}
