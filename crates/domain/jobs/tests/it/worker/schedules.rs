use stanchion_jobs::backend::ScheduleRow;
use stanchion_jobs::{Schedule, State};
use stanchion_kernel::Timestamp;
use stanchion_store::Store;
use stanchion_testkit::{eventually, on_both_databases};

use super::bench::{
    LONG, Work, all_become, config, enqueue_several, handlers, nothing, rows, runner, spawn,
};
use crate::databases::TestQueue;

on_both_databases! {
    two_workers_run_a_schedule_once
}

const DAY_US: i64 = 24 * 60 * 60 * 1_000_000;

async fn two_workers_run_a_schedule_once(TestQueue { subject, .. }: TestQueue) {
    // Several times were missed, of which only the last is made up for. The next one is a year
    // away.
    let now = subject.backend.now().await.unwrap();
    let missed = Timestamp::from_micros(now.as_micros() - 1000 * DAY_US);
    let row = ScheduleRow {
        name: "yearly".to_owned(),
        definition: "0 0 1 1 *".to_owned(),
        producer: None,
        fired: missed,
    };
    subject.backend.put_schedule(row, None).await.unwrap();
    let elsewhere = Store::connect(subject.store.config().clone())
        .await
        .unwrap();
    elsewhere.ready().await.unwrap();
    let workers = [&subject.store, &elsewhere].map(|store| {
        let schedule = Schedule::new::<Work>("yearly", "0 0 1 1 *", &"tick".to_owned());
        let handlers = handlers::<Work>(nothing);
        let runner = runner(stanchion_jobs::open(store), handlers, config("clock"));
        spawn(runner.with_schedules(vec![schedule.unwrap()]))
    });
    eventually("the job is enqueued", LONG, || async {
        !rows::<Work>(&subject).await.is_empty()
    })
    .await;
    // Both workers check the schedule many times until these jobs are done.
    let others = enqueue_several(&subject, 20).await;
    all_become(&subject, &others, State::Completed).await;
    assert_eq!(rows::<Work>(&subject).await.len(), 21);
    for worker in workers {
        worker.stop().await;
    }
}
