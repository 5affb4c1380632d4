use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use serde::{Deserialize, Serialize};
use stanchion_jobs::backend::Filter;
use stanchion_jobs::{ConcurrencyKey, JobId, JobRow, Kind, QueueName, Reason};
use stanchion_kernel::Uuid;
use stanchion_web::auth::Caller;
use stanchion_web::extract::{PageSize, Query, QueryParameters};
use stanchion_web::problem::Problem;
use utoipa::{IntoParams, ToSchema};

use super::representation::{JobReason, JobState, JobView};
use crate::api::{JobsApi, only_queues};

/// Size of the items after which a page ends early.
const MAX_PAGE_BYTES: usize = 1_000_000;

/// Number of jobs that are read at once. A job can have half a megabyte.
const CHUNK: u32 = 25;

/// Page of jobs.
#[derive(Serialize, ToSchema)]
pub(crate) struct JobPage {
    /// Jobs, the newest first. A page can have fewer jobs than `limit`, or none, even if more pages
    /// follow.
    items: Vec<JobView>,
    /// `cursor` for the next page; `null` on the last page.
    next_cursor: Option<Uuid>,
}

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct JobsQuery {
    /// Only jobs in this state
    #[param(value_type = Option<JobState>, inline)]
    state: Option<stanchion_jobs::State>,
    /// Only jobs in this queue
    #[param(value_type = Option<String>, pattern = "^[a-z][a-z0-9._-]{0,63}$")]
    queue: Option<QueueName>,
    /// Only jobs of this kind
    #[param(value_type = Option<String>, pattern = "^[a-z][a-z0-9._-]{0,63}$")]
    kind: Option<Kind>,
    /// Only jobs that ended for this reason
    #[param(value_type = Option<JobReason>, inline)]
    reason: Option<Reason>,
    /// Only jobs with this concurrency key
    #[param(value_type = Option<String>, min_length = 1, max_length = 255)]
    concurrency_key: Option<ConcurrencyKey>,
    /// Only jobs that wait for other jobs or for a slot of their concurrency key, or with `false`
    /// only the others
    blocked: Option<bool>,
    /// Maximum number of jobs; default 50
    #[serde(default)]
    #[param(inline)]
    limit: PageSize,
    /// `next_cursor` of the previous page
    #[param(value_type = Option<Uuid>)]
    cursor: Option<JobId>,
}

impl QueryParameters for JobsQuery {
    fn error_detail(name: &str) -> Option<String> {
        matches!(
            name,
            "state" | "queue" | "kind" | "reason" | "concurrency_key" | "blocked"
        )
        .then(|| format!("invalid {name}"))
    }
}

/// List jobs
///
/// Sorted by creation time, newest first. Finished jobs are included. A page ends early after about
/// 1 MB.
#[utoipa::path(get, path = "/v1/jobs", tag = "jobs",
    params(JobsQuery),
    responses((status = 200, description = "Page of results", body = JobPage)))]
pub(crate) async fn list_jobs(
    State(api): State<Arc<JobsApi>>,
    caller: Caller,
    Query(query): Query<JobsQuery>,
) -> Result<Json<JobPage>, Problem> {
    let filter = Filter {
        state: query.state,
        reason: query.reason,
        queue: query.queue,
        kind: query.kind,
        input: None,
        concurrency_key: query.concurrency_key,
        blocked: query.blocked,
        within: only_queues(&caller),
    };
    if let Some(queue) = &filter.queue {
        caller.require_queue(queue.as_str())?;
    }
    let mut next = query.cursor;
    let mut limit = query.limit.get();
    let mut items = Vec::new();
    let mut bytes = 0;
    loop {
        let wanted = limit.min(CHUNK);
        let job_store = api.jobs.job_store();
        let chunk = job_store.jobs(filter.clone(), next, wanted).await?;
        let is_last = chunk.next.is_none() || chunk.jobs.len() < wanted as usize;
        for job in chunk.jobs {
            if bytes >= MAX_PAGE_BYTES {
                return Ok(page(items, next));
            }
            next = Some(job.id);
            bytes += size(&job);
            items.push(JobView::from(job));
        }
        next = chunk.next;
        limit -= wanted;
        if is_last || limit == 0 {
            return Ok(page(items, next));
        }
    }
}

fn page(items: Vec<JobView>, next: Option<JobId>) -> Json<JobPage> {
    Json(JobPage {
        items,
        next_cursor: next.map(|id| id.0),
    })
}

/// Size of the text fields of a job that can be large, in bytes.
fn size(job: &JobRow) -> usize {
    let messages = job.attempts.iter().map(|attempt| attempt.message.len());
    let result = job
        .result
        .as_ref()
        .map_or(0, |result| result.as_str().len());
    job.args.as_str().len() + result + messages.sum::<usize>()
}
