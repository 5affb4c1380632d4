use std::process::ExitCode;

use anyhow::{Context as _, bail};
use clap::{ArgGroup, Args as Flags, Subcommand};
use serde::Serialize;
use serde_json::value::RawValue;
use serde_json::{Value, json};
use stanchion_jobs::backend::{Cancelled, Filter, Requeue, Requeued, Selection, SkipReason};
use stanchion_jobs::{
    Args, InputHash, JobId, JobRow, Jobs, Kind, MAX_PAGE, QueueName, Reason, Traceparent,
};

use super::{Session, print, print_json, printable, table};
use crate::database;

/// List and cancel jobs, and requeue dead letters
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
        /// State: waiting, running, parked, completed, dead or cancelled
        #[arg(long, value_parser = parse_state)]
        state: Option<stanchion_jobs::State>,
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
    /// Cancel a job
    #[command(after_help = "Example: stanchion jobs cancel 01973c1e-5a0b-7c3e-9f0e-6d2b8a4c1f57")]
    Cancel {
        /// Id of the job
        id: JobId,
    },
    /// Run one job now, or requeue all dead letters that match the filters, oldest first
    #[command(
        after_help = "Example: stanchion jobs requeue --queue renditions --reason crash --dry-run",
        group = ArgGroup::new("selection").required(true).multiple(true)
            .args(["id", "queue", "kind", "reason", "input", "all"]),
    )]
    Requeue(RequeueFlags),
}

#[derive(Debug, Flags)]
struct RequeueFlags {
    /// Id of a dead letter, or of a scheduled or retrying job that should run now
    #[arg(conflicts_with_all = ["queue", "kind", "reason", "input", "all", "dry_run"])]
    id: Option<JobId>,
    #[command(flatten)]
    filter: FilterFlags,
    /// Hash of the input, as `jobs get` prints it
    #[arg(long)]
    input: Option<InputHash>,
    /// Requeue all dead letters
    #[arg(long)]
    all: bool,
    /// Changes to the arguments, a JSON Merge Patch
    #[arg(long, value_name = "JSON", value_parser = parse_edit)]
    edit: Option<Args>,
    /// Print the dead letters without a change
    #[arg(long)]
    dry_run: bool,
    /// Maximum number of dead letters
    #[arg(long, default_value_t = MAX_PAGE, value_parser = clap::value_parser!(u32).range(1..=i64::from(MAX_PAGE)))]
    limit: u32,
    /// Maximum number of dead letters requeued in a second
    #[arg(long, default_value_t = 100, value_parser = clap::value_parser!(u32).range(1..=i64::from(MAX_PAGE)))]
    per_second: u32,
}

#[derive(Debug, Flags)]
struct FilterFlags {
    /// Name of the queue
    #[arg(long)]
    queue: Option<QueueName>,
    /// Kind of the jobs
    #[arg(long)]
    kind: Option<Kind>,
    /// Reason for which a job has ended, as in error, timeout, poison
    #[arg(long, value_parser = parse_reason)]
    reason: Option<Reason>,
}

impl FilterFlags {
    fn filter(self) -> Filter {
        Filter {
            queue: self.queue,
            kind: self.kind,
            reason: self.reason,
            ..Filter::default()
        }
    }
}

pub(crate) async fn run(arguments: Arguments, session: &Session) -> anyhow::Result<ExitCode> {
    let store = database::open(session).await?;
    let jobs = Jobs::new(stanchion_jobs::open(&store), session.ids.clone());
    let json = arguments.json;
    match arguments.action {
        Action::List {
            state,
            filter,
            limit,
        } => {
            let filter = Filter {
                state,
                ..filter.filter()
            };
            list(&jobs, &filter, limit, json).await?;
        }
        Action::Get { id } => print_job(&jobs.get(id).await?, json)?,
        Action::Cancel { id } => cancel(&jobs, id, json).await?,
        Action::Requeue(flags) => match flags.id {
            Some(id) => requeue_one(&jobs, id, flags.edit, json).await?,
            None => requeue(&jobs, flags, json).await?,
        },
    }
    Ok(ExitCode::SUCCESS)
}

async fn list(jobs: &Jobs, filter: &Filter, limit: u32, json: bool) -> anyhow::Result<()> {
    let (mut before, mut left) = (None, limit);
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
    if let Some(parent) = &row.traceparent {
        print(format_args!("  trace     {}", parent.as_str()))?;
    }
    if let Some(result) = &row.result {
        print(format_args!("  result    {}", result.as_str()))?;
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
        selection: Selection::Ids(vec![id]),
        edit,
        dry_run: false,
    };
    let requeued = jobs.job_store().requeue(requeue, 1).await?;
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

async fn requeue(jobs: &Jobs, flags: RequeueFlags, json: bool) -> anyhow::Result<()> {
    let plan = Requeue {
        selection: Selection::Filter(Filter {
            input: flags.input,
            ..flags.filter.filter()
        }),
        edit: flags.edit.clone(),
        dry_run: true,
    };
    let planned = jobs.job_store().requeue(plan, flags.limit).await?;
    let done = if flags.dry_run {
        planned
    } else {
        let paced = jobs.requeue_paced(&planned.jobs, flags.edit.as_ref(), flags.per_second);
        let mut done = paced.await?;
        done.left.extend(planned.left);
        done
    };
    if json {
        return print_json(&summary(&done, flags.dry_run));
    }
    for id in &done.jobs {
        print(id)?;
    }
    for (id, reason) in &done.left {
        print(format_args!("{id} was not requeued: {}", describe(reason)))?;
    }
    let verb = if flags.dry_run {
        "would be requeued"
    } else {
        "requeued"
    };
    Ok(print(format_args!("{} {verb}", done.jobs.len()))?)
}

fn summary(done: &Requeued, dry_run: bool) -> Value {
    let left = done.left.iter();
    let left: Vec<_> = left
        .map(|(id, reason)| json!({ "id": id, "why": describe(reason) }))
        .collect();
    json!({ "dry_run": dry_run, "jobs": done.jobs, "left": left })
}

fn describe(reason: &SkipReason) -> String {
    match reason {
        SkipReason::Duplicate(of) => format!("job {of} has the same unique key"),
        SkipReason::ArgsTooLarge => "its changed arguments are too large".to_owned(),
    }
}

fn cells(row: &JobRow) -> [String; 3] {
    let end = row.last_reason().map_or("", Reason::as_str);
    let details = format!(
        "{}/{}  {}  attempt {}  {end}",
        row.queue, row.priority, row.kind, row.attempt
    );
    [row.id.to_string(), row.state.as_str().to_owned(), details]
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
    let others = json!({
        "id": row.id,
        "kind": row.kind,
        "queue": row.queue,
        "priority": row.priority,
        "state": row.state,
        "input": row.input.to_string(),
        "attempt": row.attempt,
        "failures": row.failures,
        "lost_leases": row.lost_leases,
        "cancel_requested": row.cancel_requested,
        "traceparent": row.traceparent.as_ref().map(Traceparent::as_str),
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
    let result = row.result.as_ref().map_or("null", |it| it.as_str());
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
