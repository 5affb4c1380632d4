use std::process::ExitCode;
use std::time::Duration;

use anyhow::{Context as _, bail};
use clap::{ArgGroup, Args as Flags, Subcommand};
use serde::Serialize;
use serde_json::value::RawValue;
use serde_json::{Value, json};
use stanchion_jobs::backend::{Cancelled, Changed, Filter, Requeue, SkipReason};
use stanchion_jobs::cleanup::{self, Selection};
use stanchion_jobs::{
    Args, ConcurrencyKey, InputHash, JobId, JobRow, Jobs, Kind, MAX_PAGE, QueueName, Reason,
    Traceparent,
};

use super::{Session, print, print_json, printable, table};
use crate::database;

/// Number of awaited jobs that the text form of a job names. Its JSON has all of them.
const MAX_AWAITED_LINES: usize = 10;

/// List, cancel and retry jobs, and discard dead letters
#[derive(Debug, Flags)]
#[command(after_help = "Example: stanchion jobs list --state dead --queue renditions")]
pub(crate) struct Arguments {
    #[command(subcommand)]
    action: Action,
    /// Print JSON, one line for each job
    #[arg(long, global = true)]
    json: bool,
}

#[derive(Debug, Subcommand)]
enum Action {
    /// List jobs, newest first
    #[command(after_help = "Example: stanchion jobs list --state dead --queue renditions")]
    List {
        #[command(flatten)]
        filter: FilterFlags,
        /// Maximum number of jobs
        #[arg(long, default_value_t = 50, value_parser = clap::value_parser!(u32).range(1..=100_000))]
        limit: u32,
    },
    /// Get a job with its arguments and attempts
    #[command(after_help = "Example: stanchion jobs get 01973c1e-5a0b-7c3e-9f0e-6d2b8a4c1f57")]
    Get {
        /// Id of the job
        id: JobId,
    },
    /// Cancel one job, or the unfinished jobs of a queue that match the filters
    #[command(
        after_help = "Example: stanchion jobs cancel --queue mail --kind newsletter --dry-run",
        group = ArgGroup::new("selection").required(true).args(["id", "queue"]),
    )]
    Cancel(SelectionFlags),
    /// Run one job now, or requeue the dead letters that match the filters; `--state waiting`
    /// selects jobs that are waiting for a retry
    #[command(
        after_help = "Example: stanchion jobs retry --queue renditions --reason crash --dry-run",
        group = any_selection(),
    )]
    Retry {
        #[command(flatten)]
        selection: SelectionFlags,
        /// Requeue all dead letters
        #[arg(long, conflicts_with = "id")]
        all: bool,
        /// JSON Merge Patch to apply to the dead letters' arguments
        #[arg(long, value_name = "JSON", value_parser = parse_edit)]
        edit: Option<Args>,
        /// Maximum number of jobs to requeue per second
        #[arg(long, default_value_t = 100, value_parser = clap::value_parser!(u32).range(1..=i64::from(MAX_PAGE)))]
        per_second: u32,
    },
    /// Discard one dead letter, or those that match the filters; they become cancelled jobs
    #[command(
        after_help = "Example: stanchion jobs discard --queue mail --reason permanent --dry-run",
        group = any_selection(),
    )]
    Discard {
        #[command(flatten)]
        selection: SelectionFlags,
        /// Discard all dead letters
        #[arg(long, conflicts_with = "id")]
        all: bool,
    },
}

impl Action {
    fn writes(&self) -> bool {
        match self {
            Self::List { .. } | Self::Get { .. } => false,
            Self::Cancel(selection)
            | Self::Retry { selection, .. }
            | Self::Discard { selection, .. } => !selection.dry_run,
        }
    }
}

/// Requires an id, a filter or `--all`, so that a forgotten argument does not select all jobs.
fn any_selection() -> ArgGroup {
    let group = ArgGroup::new("selection").required(true).multiple(true);
    group.args([
        "id",
        "state",
        "queue",
        "kind",
        "reason",
        "input",
        "concurrency_key",
        "all",
    ])
}

#[derive(Debug, Flags)]
struct SelectionFlags {
    /// Id of a job
    #[arg(conflicts_with_all = ["state", "queue", "kind", "reason", "input", "concurrency_key", "dry_run", "limit"])]
    id: Option<JobId>,
    #[command(flatten)]
    filter: FilterFlags,
    /// Print the selected jobs without changing them
    #[arg(long)]
    dry_run: bool,
    /// Maximum number of jobs, oldest first; defaults to all that match
    #[arg(long, value_parser = clap::value_parser!(u32).range(1..))]
    limit: Option<u32>,
}

#[derive(Debug, Flags)]
struct FilterFlags {
    /// State: waiting, running, parked, completed, dead or cancelled
    #[arg(long, value_parser = parse_state)]
    state: Option<stanchion_jobs::State>,
    /// Name of the queue
    #[arg(long)]
    queue: Option<QueueName>,
    /// Kind of the jobs
    #[arg(long)]
    kind: Option<Kind>,
    /// Reason why the job ended, such as error, timeout or poison
    #[arg(long, value_parser = parse_reason)]
    reason: Option<Reason>,
    /// Input hash, as printed by `jobs get`
    #[arg(long)]
    input: Option<InputHash>,
    /// Concurrency key of the jobs
    #[arg(long, value_name = "KEY")]
    concurrency_key: Option<ConcurrencyKey>,
}

impl FilterFlags {
    fn filter(self) -> Filter {
        Filter {
            queue: self.queue,
            kind: self.kind,
            reason: self.reason,
            state: self.state,
            input: self.input,
            concurrency_key: self.concurrency_key,
            blocked: None,
            within: None,
        }
    }
}

pub(crate) async fn run(arguments: Arguments, session: &Session) -> anyhow::Result<ExitCode> {
    let store = database::open(session).await?;
    if arguments.action.writes() {
        session.replicate_at_end(&store);
    }
    let jobs = Jobs::new(stanchion_jobs::open(&store), session.ids.clone());
    let json = arguments.json;
    match arguments.action {
        Action::List { filter, limit } => list(&jobs, &filter.filter(), limit, json).await?,
        Action::Get { id } => print_job(&jobs.get(id).await?, json)?,
        Action::Cancel(selection) => match selection.id {
            Some(id) => cancel(&jobs, id, json).await?,
            None => change_all(&jobs, cleanup::Action::Cancel, selection, MAX_PAGE, json).await?,
        },
        Action::Retry {
            selection,
            edit,
            per_second,
            ..
        } => match selection.id {
            Some(id) => requeue_one(&jobs, id, edit, json).await?,
            None => {
                let retry = cleanup::Action::Retry(edit);
                change_all(&jobs, retry, selection, per_second, json).await?;
            }
        },
        Action::Discard { selection, .. } => match selection.id {
            Some(id) => discard(&jobs, id, json).await?,
            None => change_all(&jobs, cleanup::Action::Discard, selection, MAX_PAGE, json).await?,
        },
    }
    Ok(ExitCode::SUCCESS)
}

async fn list(jobs: &Jobs, filter: &Filter, limit: u32, json: bool) -> anyhow::Result<()> {
    let mut before = None;
    let mut left = limit;
    while left > 0 {
        let page = jobs
            .job_store()
            .jobs(filter.clone(), before, left.min(200))
            .await?;
        left -= u32::try_from(page.jobs.len()).unwrap_or(left).min(left);
        if json {
            for row in &page.jobs {
                print_json(&view(row)?)?;
            }
        } else {
            table::print(page.jobs.iter().map(cells))?;
        }
        before = page.next;
        if before.is_none() {
            break;
        }
    }
    Ok(())
}

fn print_job(row: &JobRow, json: bool) -> anyhow::Result<()> {
    if json {
        return print_json(&view(row)?);
    }
    table::print([cells(row)])?;
    print(format_args!("  input     {}", row.input))?;
    print(format_args!("  args      {}", row.args.as_str()))?;
    print(format_args!("  enqueued  {}", row.created_at))?;
    print(format_args!(
        "  failures  {} of {}",
        row.failures, row.policy.max_attempts
    ))?;
    if let Some(concurrency) = &row.concurrency {
        let key = printable(concurrency.key());
        print(format_args!(
            "  key       {key} (max {})",
            concurrency.max()
        ))?;
    }
    if let Some(holder) = row.blocked_by {
        print(format_args!("  blocked   by {holder}"))?;
    }
    if let Some(since) = row.blocked_since() {
        print(format_args!("  blocked   since {since}"))?;
    }
    for awaited in row.waiting_for.iter().take(MAX_AWAITED_LINES) {
        print(format_args!("  waits for {awaited}"))?;
    }
    let others = row.waiting_for.len().saturating_sub(MAX_AWAITED_LINES);
    if others > 0 {
        print(format_args!("  waits for {others} more"))?;
    }
    if row.notify {
        print("  notify    yes")?;
    }
    if let Some(producer) = &row.producer {
        print(format_args!("  producer  {}", printable(producer)))?;
    }
    if let Some(parent) = &row.traceparent {
        print(format_args!("  trace     {}", parent.as_str()))?;
    }
    if let Some(result) = &row.result {
        print(format_args!("  result    {}", result.as_str()))?;
    }
    if row.is_result_dropped() {
        print("  result    dropped")?;
    }
    if let Some(message) = &row.message {
        print(format_args!("  message   {}", printable(message)))?;
    }
    for attempt in &row.attempts {
        print(format_args!(
            "  attempt {}  {}  {}  {}  {}",
            attempt.number,
            attempt.ended_at,
            attempt.reason.as_str(),
            printable(&attempt.worker),
            printable(&attempt.message)
        ))?;
    }
    Ok(())
}

async fn requeue_one(jobs: &Jobs, id: JobId, edit: Option<Args>, json: bool) -> anyhow::Result<()> {
    if edit.is_none() && jobs.job_store().run_now(id).await? {
        return print_job(&jobs.get(id).await?, json);
    }
    let requeue = Requeue {
        ids: vec![id],
        edit,
        dry_run: false,
    };
    let requeued = jobs.job_store().requeue(requeue).await?;
    if let Some((_, reason)) = requeued.left.first() {
        bail!("cannot requeue job {id}: {}", describe(reason));
    }
    let row = jobs.get(id).await?;
    if requeued.jobs.is_empty() {
        bail!(
            "cannot requeue job {id}: it is {}, not a dead letter",
            row.state.as_str()
        );
    }
    print_job(&row, json)
}

async fn cancel(jobs: &Jobs, id: JobId, json: bool) -> anyhow::Result<()> {
    let state = match jobs.job_store().cancel(id).await? {
        Cancelled::Now => "cancelled",
        Cancelled::Requested => "requested",
        Cancelled::Ended(stanchion_jobs::State::Cancelled) => "cancelled",
        Cancelled::Ended(state) => {
            bail!("cannot cancel job {id}: it is already {}", state.as_str())
        }
        Cancelled::NoJob => bail!("job {id} does not exist"),
    };
    if json {
        return print_json(&json!({ "id": id, "cancel": state }));
    }
    Ok(print(match state {
        "requested" => "cancellation requested: the worker stops the job",
        _ => "cancelled",
    })?)
}

async fn discard(jobs: &Jobs, id: JobId, json: bool) -> anyhow::Result<()> {
    jobs.job_store().discard(vec![id]).await?;
    let row = jobs.get(id).await?;
    match row.state {
        stanchion_jobs::State::Cancelled => print_job(&row, json),
        stanchion_jobs::State::Dead => bail!("cannot discard job {id}: it is locked; try again"),
        state => bail!(
            "cannot discard job {id}: it is {}, not a dead letter",
            state.as_str()
        ),
    }
}

/// Changes the jobs that match the filters, step by step. Without `json`, it prints them after each
/// step.
async fn change_all(
    jobs: &Jobs,
    action: cleanup::Action,
    flags: SelectionFlags,
    per_second: u32,
    json: bool,
) -> anyhow::Result<()> {
    let (verb, pause) = match action {
        cleanup::Action::Retry(_) => ("requeued", Duration::from_secs(1)),
        cleanup::Action::Cancel => ("cancelled", Duration::ZERO),
        cleanup::Action::Discard => ("discarded", Duration::ZERO),
    };
    let mut selection = Selection {
        filter: flags.filter.filter(),
        ..Selection::default()
    };
    action.check(&selection.filter)?;
    let mut all = Changed::default();
    let mut remaining = flags.limit.unwrap_or(u32::MAX);
    while remaining > 0 {
        let plan = jobs.plan(&action, &selection, remaining).await?;
        let mut done = Changed::default();
        if flags.dry_run {
            done.jobs.extend(plan.jobs.iter().map(|job| job.id));
        } else if !plan.jobs.is_empty() {
            if !all.jobs.is_empty() {
                tokio::time::sleep(pause).await;
            }
            done = jobs.apply(&action, &plan.jobs, per_second).await?;
        }
        done.left.extend(plan.left);
        if !json {
            done.jobs.iter().try_for_each(print)?;
            for (id, reason) in &done.left {
                print(format_args!("{id} was not {verb}: {}", describe(reason)))?;
            }
        }
        remaining = plan.next.map_or(0, |_| remaining - done.jobs.len() as u32);
        selection.after = plan.next;
        all.jobs.extend(done.jobs);
        all.left.extend(done.left);
    }
    if json {
        return print_json(&summary(&all, flags.dry_run));
    }
    let would = if flags.dry_run { "would be " } else { "" };
    Ok(print(format_args!("{} {would}{verb}", all.jobs.len()))?)
}

fn summary(done: &Changed, dry_run: bool) -> Value {
    let left = done.left.iter();
    let left: Vec<_> = left
        .map(|(id, reason)| json!({ "id": id, "reason": describe(reason) }))
        .collect();
    json!({ "dry_run": dry_run, "jobs": done.jobs, "left": left })
}

fn describe(reason: &SkipReason) -> String {
    match reason {
        SkipReason::Duplicate(of) => format!("job {of} has the same unique key"),
        SkipReason::ArgsTooLarge => "its changed arguments are too large".to_owned(),
        SkipReason::NoMatch => "it is missing or in another state".to_owned(),
        SkipReason::Busy => "it is locked, or its state has changed in the meantime".to_owned(),
    }
}

fn cells(row: &JobRow) -> [String; 3] {
    let end = row.last_reason().map_or("", Reason::as_str);
    let details = format!(
        "{}/{}  {}  attempt {}  {end}",
        row.queue, row.priority, row.kind, row.attempt
    );
    let state = if row.blocked {
        "blocked"
    } else {
        row.state.as_str()
    };
    [row.id.to_string(), state.to_owned(), details]
}

/// JSON form of a job. The arguments and the result stay text, because `Value` rounds numbers.
#[derive(Serialize)]
struct JobView {
    args: Box<RawValue>,
    result: Box<RawValue>,
    #[serde(flatten)]
    others: Value,
}

fn view(row: &JobRow) -> anyhow::Result<JobView> {
    let args: Box<RawValue> = row.args.read().context("the arguments of a job")?;
    let args = Args::compact(&args)?.read()?;
    let concurrency = row.concurrency.as_ref();
    let others = json!({
        "id": row.id,
        "kind": row.kind,
        "queue": row.queue,
        "priority": row.priority,
        "state": row.state,
        "input": row.input.to_string(),
        "concurrency": concurrency.map(|limit| json!({ "key": limit.key(), "max": limit.max() })),
        "blocked": row.blocked,
        "blocked_by": row.blocked_by,
        "blocked_since": row.blocked_since(),
        "waiting_for": row.waiting_for,
        "notify": row.notify,
        "result_dropped": row.is_result_dropped(),
        "attempt": row.attempt,
        "failures": row.failures,
        "lost_leases": row.lost_leases,
        "cancel_requested": row.cancel_requested,
        "traceparent": row.traceparent.as_ref().map(Traceparent::as_str),
        "producer": row.producer,
        "worker": row.worker,
        "created_at": row.created_at,
        "run_at": row.run_at,
        "started_at": row.started_at,
        "finished_at": row.finished_at,
        "reason": row.reason,
        "last_reason": row.last_reason(),
        "message": row.message,
        "attempts": row.attempts,
    });
    let result = row.result.as_ref().map_or("null", |result| result.as_str());
    Ok(JobView {
        args,
        result: serde_json::from_str(result)?,
        others,
    })
}

fn parse_state(text: &str) -> Result<stanchion_jobs::State, String> {
    let names = stanchion_jobs::State::ALL.map(stanchion_jobs::State::as_str);
    let state = stanchion_jobs::State::parse(text);
    state.ok_or_else(|| format!("must be one of {}", names.join(", ")))
}

fn parse_reason(text: &str) -> Result<Reason, String> {
    let names: Vec<_> = Reason::all().iter().map(|reason| reason.as_str()).collect();
    Reason::parse(text).ok_or_else(|| format!("must be one of {}", names.join(", ")))
}

fn parse_edit(text: &str) -> Result<Args, String> {
    Args::parse(text).map_err(|error| error.to_string())
}
