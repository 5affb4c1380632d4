//! Rows of both databases. Their statements select the same columns in the same order.

use std::time::Duration;

use rusqlite::types::FromSql;
use stanchion_kernel::{Timestamp, Uuid};
use stanchion_store::postgres::{Decode, PgRow};
use stanchion_store::{StoreError, StoredTime};

use super::ending::Ending;
use super::jitter;
use super::job_store::{
    Rescued, RunningAttempt, Sample, ScheduleRow, Standing, Summary, Throughput,
};
use super::requeue::DeadLetter;
use crate::error::corrupt;
use crate::model::{
    Args, Backoff, Concurrency, Fence, InputHash, JobId, JobResult, JobRow, Kind, LeaseId, Policy,
    Priority, Progress, QueueName, Rate, Reason, Traceparent, Worker,
};
use crate::rescue::{LostLease, RescueRules, after_lost_lease};
use crate::states::State;

/// A row of either database. Columns are read by their position.
pub(super) trait Row {
    /// Reads a value whose type is the same in both databases.
    fn value<T: Value>(&self, at: usize) -> Result<T, StoreError>;
    fn text(&self, at: usize) -> Result<&str, StoreError>;
    fn id(&self, at: usize) -> Result<Option<Uuid>, StoreError>;
    fn time(&self, at: usize) -> Result<Option<Timestamp>, StoreError>;
}

/// A type that both drivers can read.
pub(super) trait Value: FromSql + for<'r> Decode<'r> {}

impl<T: FromSql + for<'r> Decode<'r>> Value for T {}

impl Row for rusqlite::Row<'_> {
    fn value<T: Value>(&self, at: usize) -> Result<T, StoreError> {
        Ok(self.get(at)?)
    }

    fn text(&self, at: usize) -> Result<&str, StoreError> {
        self.get_ref(at)?.as_str().map_err(corrupt)
    }

    fn id(&self, at: usize) -> Result<Option<Uuid>, StoreError> {
        Ok(self.get::<_, Option<_>>(at)?.map(Uuid::from_bytes))
    }

    fn time(&self, at: usize) -> Result<Option<Timestamp>, StoreError> {
        Ok(self.get::<_, Option<_>>(at)?.map(Timestamp::from_micros))
    }
}

impl Row for PgRow {
    fn value<T: Value>(&self, at: usize) -> Result<T, StoreError> {
        self.try_get(at)
    }

    fn text(&self, at: usize) -> Result<&str, StoreError> {
        self.try_get(at)
    }

    fn id(&self, at: usize) -> Result<Option<Uuid>, StoreError> {
        self.try_get(at)
    }

    fn time(&self, at: usize) -> Result<Option<Timestamp>, StoreError> {
        let time: Option<_> = self.try_get(at)?;
        Ok(time.map(StoredTime::get))
    }
}

/// Reader for the columns of a row, in their order.
pub(super) struct Columns<'r, R> {
    row: &'r R,
    at: usize,
}

impl<'r, R: Row> Columns<'r, R> {
    pub(super) fn of(row: &'r R) -> Self {
        Self { row, at: 0 }
    }

    /// Returns the position of the next column, and moves past it.
    fn advance(&mut self) -> usize {
        self.at += 1;
        self.at - 1
    }

    pub(super) fn next<T: Value>(&mut self) -> Result<T, StoreError> {
        self.row.value(self.advance())
    }

    fn text(&mut self) -> Result<&'r str, StoreError> {
        self.row.text(self.advance())
    }

    pub(super) fn id(&mut self) -> Result<Uuid, StoreError> {
        self.optional_id()?
            .ok_or_else(|| corrupt("unexpected NULL"))
    }

    fn optional_id(&mut self) -> Result<Option<Uuid>, StoreError> {
        self.row.id(self.advance())
    }

    pub(super) fn count(&mut self) -> Result<u32, StoreError> {
        u32::try_from(self.next::<i32>()?).map_err(corrupt)
    }

    pub(super) fn time(&mut self) -> Result<Timestamp, StoreError> {
        self.optional_time()?
            .ok_or_else(|| corrupt("unexpected NULL"))
    }

    pub(super) fn optional_time(&mut self) -> Result<Option<Timestamp>, StoreError> {
        self.row.time(self.advance())
    }

    pub(super) fn queue(&mut self) -> Result<QueueName, StoreError> {
        QueueName::new(self.text()?).map_err(corrupt)
    }

    pub(super) fn kind(&mut self) -> Result<Kind, StoreError> {
        Kind::new(self.text()?).map_err(corrupt)
    }

    pub(super) fn priority(&mut self) -> Result<Priority, StoreError> {
        let level = u8::try_from(self.next::<i16>()?).map_err(corrupt)?;
        Priority::new(level).map_err(corrupt)
    }

    pub(super) fn args(&mut self) -> Result<Args, StoreError> {
        Ok(Args::stored(self.text()?.to_owned()))
    }

    pub(super) fn input(&mut self) -> Result<InputHash, StoreError> {
        let bytes: Vec<u8> = self.next()?;
        Ok(InputHash(bytes.as_slice().try_into().map_err(corrupt)?))
    }

    fn duration(&mut self) -> Result<Duration, StoreError> {
        let us = u64::try_from(self.next::<i64>()?).map_err(corrupt)?;
        Ok(Duration::from_micros(us))
    }

    /// Reads the six columns of a policy.
    pub(super) fn policy(&mut self) -> Result<Policy, StoreError> {
        Ok(Policy {
            max_attempts: u16::try_from(self.count()?).map_err(corrupt)?,
            max_lost_leases: u16::try_from(self.count()?).map_err(corrupt)?,
            timeout: self.duration()?,
            backoff: Backoff {
                base: self.duration()?,
                cap: self.duration()?,
                jitter: jitter::parse(self.text()?).ok_or_else(|| corrupt("jitter"))?,
            },
        })
    }

    pub(super) fn traceparent(&mut self) -> Result<Option<Traceparent>, StoreError> {
        Ok(self.next::<Option<String>>()?.map(Traceparent::stored))
    }

    fn fence(&mut self) -> Result<Fence, StoreError> {
        Ok(Fence {
            job: JobId(self.id()?),
            attempt: self.count()?,
            lease: LeaseId(self.id()?),
        })
    }

    /// Reads ids that are separated by spaces.
    fn job_ids(&mut self) -> Result<Vec<JobId>, StoreError> {
        let text = self.next::<Option<String>>()?.unwrap_or_default();
        text.split_whitespace()
            .map(|id| Uuid::parse_str(id).map(JobId).map_err(corrupt))
            .collect()
    }

    fn progress(&mut self) -> Result<Option<Progress>, StoreError> {
        let percent: Option<i16> = self.next()?;
        let message: Option<String> = self.next()?;
        let percent = percent.map(u8::try_from).transpose().map_err(corrupt)?;
        Ok(percent.map(|percent| Progress {
            percent,
            message: message.unwrap_or_default(),
        }))
    }

    fn concurrency(&mut self) -> Result<Option<Concurrency>, StoreError> {
        let key: Option<String> = self.next()?;
        let max: Option<i32> = self.next()?;
        let Some((key, max)) = key.zip(max) else {
            return Ok(None);
        };
        let max = u16::try_from(max).map_err(corrupt)?;
        Concurrency::new(key, max).map(Some).map_err(corrupt)
    }

    fn reason(&mut self) -> Result<Option<Reason>, StoreError> {
        let text: Option<String> = self.next()?;
        let reason = text.map(|text| Reason::parse(&text).ok_or_else(|| corrupt(text)));
        reason.transpose()
    }
}

/// Parses a stored state. Callers see a job without a slot as waiting.
pub(super) fn state(text: &str) -> Result<State, StoreError> {
    if text == "blocked" {
        return Ok(State::Waiting);
    }
    State::parse(text).ok_or_else(|| corrupt(text))
}

pub(super) fn job(row: &impl Row) -> Result<JobRow, StoreError> {
    let mut columns = Columns::of(row);
    let mut job = JobRow {
        id: JobId(columns.id()?),
        queue: columns.queue()?,
        kind: columns.kind()?,
        priority: columns.priority()?,
        state: state(columns.text()?)?,
        args: columns.args()?,
        input: columns.input()?,
        policy: columns.policy()?,
        attempt: columns.count()?,
        failures: columns.count()?,
        lost_leases: columns.count()?,
        alone: columns.next()?,
        cancel_requested: columns.next()?,
        progress: columns.progress()?,
        traceparent: columns.traceparent()?,
        worker: columns.next()?,
        created_at: columns.time()?,
        run_at: columns.time()?,
        started_at: columns.optional_time()?,
        leased_until: columns.optional_time()?,
        finished_at: columns.optional_time()?,
        reason: columns.reason()?,
        message: columns.next()?,
        attempts: serde_json::from_str(columns.text()?).map_err(corrupt)?,
        producer: columns.next()?,
        result: columns.next::<Option<_>>()?.map(JobResult::from_stored),
        concurrency: columns.concurrency()?,
        blocked: columns.next()?,
        blocked_by: columns.optional_id()?.map(JobId),
        waiting_for: columns.job_ids()?,
        notify: columns.next()?,
    };
    if job.blocked {
        job.blocked_by = job.blocked_by.or(job.waiting_for.first().copied());
    }
    let earlier = job.attempts.iter_mut().map(|attempt| &mut attempt.worker);
    earlier
        .chain(&mut job.worker)
        .for_each(Worker::remove_owner);
    Ok(job)
}

pub(super) fn summary(row: &impl Row) -> Result<Summary, StoreError> {
    let mut columns = Columns::of(row);
    Ok(Summary {
        id: JobId(columns.id()?),
        queue: columns.queue()?,
        kind: columns.kind()?,
        state: state(columns.text()?)?,
        input: columns.input()?,
        failures: columns.count()?,
        concurrency_key: columns.next()?,
        reason: columns.reason()?,
    })
}

pub(super) fn standing(row: &impl Row) -> Result<Standing, StoreError> {
    let mut columns = Columns::of(row);
    Ok(Standing {
        id: JobId(columns.id()?),
        queue: columns.queue()?,
        state: state(columns.text()?)?,
        producer: columns.next()?,
    })
}

pub(super) fn schedule(row: &impl Row) -> Result<ScheduleRow, StoreError> {
    let mut columns = Columns::of(row);
    Ok(ScheduleRow {
        name: columns.next()?,
        definition: columns.next()?,
        producer: columns.next()?,
        fired: columns.time()?,
    })
}

pub(super) fn rate(row: &impl Row) -> Result<(QueueName, Rate), StoreError> {
    let mut columns = Columns::of(row);
    let queue = columns.queue()?;
    let rate = Rate::new(columns.count()?, columns.duration()?, columns.count()?);
    Ok((queue, rate.map_err(corrupt)?))
}

pub(super) fn sample(row: &impl Row) -> Result<Sample, StoreError> {
    let mut columns = Columns::of(row);
    Ok(Sample {
        queue: columns.queue()?,
        kind: columns.kind()?,
        priority: columns.priority()?,
        created_at: columns.time()?,
        run_at: columns.time()?,
        started_at: columns.optional_time()?,
        finished_at: columns.time()?,
    })
}

pub(super) fn lost_lease(
    row: &impl Row,
    rules: RescueRules,
) -> Result<(Ending, Rescued), StoreError> {
    let mut columns = Columns::of(row);
    let fence = columns.fence()?;
    let queue = columns.queue()?;
    let kind = columns.kind()?;
    let policy = columns.policy()?;
    let lost = LostLease {
        policy: &policy,
        lone_losses: columns.count()?,
        had_started: columns.next()?,
        cancel_requested: columns.next()?,
        leases: columns.count()?,
    };
    let ending = Ending::of_lost_lease(fence, after_lost_lease(&lost, rules))?;
    let rescued = Rescued {
        fence,
        queue,
        kind,
        state: ending.state,
        reason: ending.reason.filter(|_| ending.state.is_final()),
    };
    Ok((ending, rescued))
}

pub(super) fn dead_letter(row: &impl Row) -> Result<DeadLetter, StoreError> {
    let mut columns = Columns::of(row);
    Ok(DeadLetter {
        id: JobId(columns.id()?),
        kind: columns.kind()?,
        args: columns.args()?,
        input: columns.input()?,
        unique_key: columns.next()?,
        owner: columns.optional_id()?.map(JobId),
    })
}

pub(super) fn fence(row: &impl Row) -> Result<Fence, StoreError> {
    Columns::of(row).fence()
}

pub(super) fn throughput(row: &impl Row) -> Result<Throughput, StoreError> {
    let mut columns = Columns::of(row);
    Ok(Throughput {
        queue: columns.queue()?,
        served: columns.next::<i64>()?.unsigned_abs(),
        ran: Duration::from_micros(u64::try_from(columns.next::<i64>()?).unwrap_or_default()),
        cancelled: columns.next::<i64>()?.unsigned_abs(),
    })
}

pub(super) fn holder(row: &impl Row) -> Result<(Worker, u64), StoreError> {
    let mut columns = Columns::of(row);
    let worker = Worker::stored(columns.text()?);
    Ok((worker, columns.next::<i64>()?.unsigned_abs()))
}

pub(super) fn running(row: &impl Row) -> Result<RunningAttempt, StoreError> {
    let mut columns = Columns::of(row);
    Ok(RunningAttempt {
        fence: columns.fence()?,
        queue: columns.queue()?,
        priority: columns.priority()?,
        policy: columns.policy()?,
        failures: columns.count()?,
        published_at: columns.optional_time()?,
        created_at: columns.time()?,
        started_at: columns.optional_time()?,
        lease: columns.duration()?,
        has_concurrency_key: columns.next()?,
    })
}
