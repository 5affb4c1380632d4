//! The routes of jobs, queues and schedules.

mod jobs;
mod queues;
mod schedules;

use std::fmt::Display;
use std::ops::RangeInclusive;
use std::sync::Arc;

use stanchion_guard::Class::{Bulk, Reads, Sales, Writes};
use stanchion_web::auth::Access::{self, Either, Key};
use stanchion_web::auth::Scope::{JobsAdmin, JobsEnqueue, JobsRead, JobsWork};
use stanchion_web::{Problem, Route, RouteKind};
use utoipa_axum::routes;

use crate::JobsApi;

const ENQUEUE: Access = Key(JobsEnqueue);
const WORK: Access = Key(JobsWork);
const ADMIN: Access = Key(JobsAdmin);
/// Producers see their own resources, and administrators all.
const OWN: Access = Either(JobsEnqueue, JobsAdmin);

pub(crate) fn all() -> Vec<Route<Arc<JobsApi>>> {
    vec![
        Route::new(routes!(jobs::enqueue::enqueue_job), ENQUEUE, Writes),
        Route::new(
            routes!(jobs::enqueue_batch::enqueue_job_batch),
            ENQUEUE,
            Writes,
        )
        .bulk_of("POST /v1/jobs")
        .repeatable(),
        Route::new(routes!(jobs::enqueue_many::enqueue_jobs), ENQUEUE, Bulk),
        Route::new(routes!(queues::claim::claim_jobs), WORK, Writes)
            .volatile()
            .kind(RouteKind::LongPoll),
        // Reports are as important as sales, because a rejected report wastes finished work.
        Route::new(routes!(jobs::heartbeat::extend_job_lease), WORK, Sales)
            .volatile()
            .repeatable(),
        Route::new(routes!(jobs::complete::complete_job), WORK, Sales).repeatable(),
        Route::new(routes!(jobs::complete_many::complete_jobs), WORK, Sales)
            .including("POST /v1/queues/{queue}/claim")
            .repeatable(),
        Route::new(routes!(jobs::fail::fail_job), WORK, Sales),
        Route::new(routes!(queues::list::list_queues), Key(JobsRead), Reads)
            .kind(RouteKind::Light)
            .compressed(),
        Route::new(routes!(queues::rate::put_queue_rate), ADMIN, Writes),
        Route::new(routes!(queues::rate::delete_queue_rate), ADMIN, Writes),
        Route::new(routes!(jobs::get::get_job), OWN, Reads)
            .kind(RouteKind::LongPoll)
            .compressed(),
        Route::new(routes!(schedules::list_schedules), OWN, Bulk).compressed(),
        Route::new(routes!(schedules::put_schedule), ENQUEUE, Writes),
        Route::new(routes!(schedules::delete_schedule), OWN, Writes),
        Route::new(routes!(jobs::list::list_jobs), ADMIN, Bulk).compressed(),
        Route::new(routes!(jobs::cancel::cancel_job), OWN, Writes).repeatable(),
        Route::new(routes!(jobs::retry::retry_job), ADMIN, Bulk),
        Route::new(routes!(jobs::discard::discard_job), ADMIN, Bulk).repeatable(),
        Route::new(routes!(jobs::cleanup::retry_jobs), ADMIN, Bulk),
        Route::new(routes!(jobs::cleanup::cancel_jobs), ADMIN, Bulk),
        Route::new(routes!(jobs::cleanup::discard_jobs), ADMIN, Bulk),
    ]
}

/// Checks that the number at `pointer` in a request's body is within `range`.
fn bounded<T>(pointer: &str, given: T, range: RangeInclusive<T>) -> Result<T, Problem>
where
    T: PartialOrd + Display,
{
    if !range.contains(&given) {
        let why = format!("must be from {} to {}", range.start(), range.end());
        return Err(Problem::invalid(pointer, why));
    }
    Ok(given)
}
