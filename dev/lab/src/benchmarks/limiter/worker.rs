//! A worker process, which simulates one server with its clients.

use std::fs::File;
use std::io::Write as _;
use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use anyhow::ensure;
use hdrhistogram::Histogram;
use stanchion_kernel::Clock;
use stanchion_limiter::backend::Backend;
use stanchion_limiter::{Check, Decision, Limit, LimiterError};
use tokio::runtime::Handle;
use tokio::sync::Semaphore;
use tokio::task::JoinSet;

use super::plan::{Counted, Demand, Entry, KEY, Outcome, Plan};

#[derive(clap::Args)]
pub(crate) struct Options {
    /// Plan as JSON
    #[arg(long)]
    plan: String,
}

/// Longest measurable duration in nanoseconds.
const LONGEST_NS: u64 = 60_000_000_000;
/// Interval at which the log is written. A killed worker loses the rest.
const FLUSH: Duration = Duration::from_millis(5);
/// Number of immediate decisions after which a client lets others run.
const CALLS_PER_TURN: u32 = 64;
/// Interval between calls at a constant rate.
const PACE: Duration = Duration::from_micros(200);
/// Largest number of outstanding calls at a constant rate.
const MAX_OUTSTANDING: u32 = 4_096;
/// Time limit for the last responses.
const GRACE: Duration = Duration::from_secs(2);

/// Runs a plan and prints the counts.
pub(crate) async fn serve(options: &Options) -> anyhow::Result<()> {
    let plan: Plan = serde_json::from_str(&options.plan)?;
    let clock = Clock::system();
    let server = Server {
        backend: plan.way.open(&plan, &clock).await?,
        limit: plan.limit()?,
        clock,
        everything: plan.everything,
    };
    let early = plan.begins.checked_sub(server.clock.boot());
    ensure!(early.is_some(), "the worker started too late");
    tokio::time::sleep(early.unwrap_or_default()).await;
    let tallies = match plan.demand {
        Demand::Flood { clients } => flood(&server, &plan, clients).await?,
        Demand::Paced { per_second } => paced(&server, &plan, per_second).await?,
    };
    let mut counted = Counted::default();
    let mut took = histogram()?;
    for tally in &tallies {
        let results = tally.results();
        counted.add(&results.counted);
        took.add(&results.took)?;
    }
    let values = took.iter_recorded();
    let values = values.map(|value| (value.value_iterated_to(), value.count_at_value()));
    counted.took = values.collect();
    writeln!(std::io::stdout(), "{}", serde_json::to_string(&counted)?)?;
    Ok(())
}

pub(super) fn histogram() -> anyhow::Result<Histogram<u64>> {
    Ok(Histogram::new_with_bounds(1, LONGEST_NS, 3)?)
}

#[derive(Clone)]
struct Server {
    backend: Arc<dyn Backend>,
    limit: Limit,
    clock: Clock,
    everything: bool,
}

/// Results of some calls.
struct Tally(Mutex<Results>);

struct Results {
    counted: Counted,
    took: Histogram<u64>,
    log: String,
}

impl Tally {
    fn new() -> anyhow::Result<Arc<Self>> {
        Ok(Arc::new(Self(Mutex::new(Results {
            counted: Counted::default(),
            took: histogram()?,
            log: String::new(),
        }))))
    }

    fn results(&self) -> MutexGuard<'_, Results> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Server {
    /// Makes a call, and returns whether it was decided immediately.
    async fn call(&self, tally: &Tally) -> bool {
        self.call_now(tally) || {
            let sent = self.clock.boot();
            let response = match Check::new(&self.limit, KEY, 1) {
                Ok(ask) => self.backend.check(&[ask]).await,
                Err(error) => Err(error),
            };
            let decided = response.map(|decisions| decisions.first().copied());
            self.record(tally, sent, decided);
            false
        }
    }

    /// Makes a call if it can be decided immediately.
    fn call_now(&self, tally: &Tally) -> bool {
        let sent = self.clock.boot();
        let ask = Check::new(&self.limit, KEY, 1);
        let Some(response) = ask.ok().and_then(|ask| self.backend.check_now(&ask)) else {
            return false;
        };
        self.record(tally, sent, response.map(Some));
        true
    }

    fn record(
        &self,
        tally: &Tally,
        sent: Duration,
        response: Result<Option<Decision>, LimiterError>,
    ) {
        let decided = self.clock.boot();
        let mut results = tally.results();
        let outcome = match response {
            Ok(Some(decision)) if decision.allowed => Outcome::Admitted,
            Ok(_) => Outcome::Denied,
            Err(error) => {
                results
                    .counted
                    .error
                    .get_or_insert_with(|| error.to_string());
                Outcome::Failed
            }
        };
        match outcome {
            Outcome::Admitted => results.counted.admitted += 1,
            Outcome::Denied => results.counted.denied += 1,
            Outcome::Failed => results.counted.failed += 1,
        }
        if outcome != Outcome::Failed {
            let took = u64::try_from((decided - sent).as_nanos()).unwrap_or(u64::MAX);
            results.took.saturating_record(took);
        }
        if self.everything || outcome == Outcome::Admitted {
            let entry = Entry {
                outcome,
                sent,
                decided,
            };
            results.log += &entry.line();
        }
    }
}

/// Runs clients that call again as soon as they have the response.
async fn flood(server: &Server, plan: &Plan, clients: usize) -> anyhow::Result<Vec<Arc<Tally>>> {
    let tallies = (0..clients).map(|_| Tally::new());
    let tallies = tallies.collect::<anyhow::Result<Vec<_>>>()?;
    let mut running = JoinSet::new();
    for tally in &tallies {
        let server = server.clone();
        let tally = Arc::clone(tally);
        let ends = plan.ends();
        running.spawn(async move {
            let mut in_turn = 0;
            while server.clock.boot() < ends {
                in_turn = if server.call(&tally).await {
                    in_turn + 1
                } else {
                    0
                };
                if in_turn == CALLS_PER_TURN {
                    in_turn = 0;
                    tokio::task::yield_now().await;
                }
            }
        });
    }
    let mut log = Log::create(&plan.log, &tallies)?;
    while !running.is_empty() {
        tokio::select! {
            ended = running.join_next() => ended.transpose().map(drop)?,
            () = tokio::time::sleep(FLUSH) => log.flush()?,
        }
    }
    log.flush()?;
    Ok(tallies)
}

/// Makes calls at a constant rate, without waiting for earlier responses.
async fn paced(server: &Server, plan: &Plan, per_second: u64) -> anyhow::Result<Vec<Arc<Tally>>> {
    let tally = Tally::new()?;
    let permits = Arc::new(Semaphore::new(MAX_OUTSTANDING as usize));
    let caller = server.clone();
    let counted = Arc::clone(&tally);
    let gate = Arc::clone(&permits);
    let plan = plan.clone();
    let runtime = Handle::current();
    // The timers of the runtime have a resolution of a millisecond, so calls would come in groups.
    let asking = tokio::task::spawn_blocking(move || -> anyhow::Result<Log> {
        let _entered = runtime.enter();
        let mut log = Log::create(&plan.log, std::slice::from_ref(&counted))?;
        let mut called = 0;
        let mut flushed = Duration::ZERO;
        loop {
            std::thread::park_timeout(PACE);
            let now = caller.clock.boot();
            if now >= plan.ends() {
                return Ok(log);
            }
            let due = u128::from(per_second) * (now - plan.begins).as_micros() / 1_000_000;
            while called < due {
                called += 1;
                begin(&caller, &counted, &gate);
            }
            if now - flushed > FLUSH {
                flushed = now;
                log.flush()?;
            }
        }
    });
    let mut log = asking.await??;
    // Calls without a decision have failed.
    let all = tokio::time::timeout(GRACE, permits.acquire_many(MAX_OUTSTANDING)).await;
    if all.is_err() {
        let missing = MAX_OUTSTANDING as usize - permits.available_permits();
        tally.results().counted.failed += u64::try_from(missing)?;
    }
    log.flush()?;
    Ok(vec![tally])
}

fn begin(server: &Server, tally: &Arc<Tally>, permits: &Arc<Semaphore>) {
    if server.call_now(tally) {
        return;
    }
    let Ok(permit) = Arc::clone(permits).try_acquire_owned() else {
        let error = LimiterError::Unavailable("too many calls are outstanding".to_owned());
        server.record(tally, server.clock.boot(), Err(error));
        return;
    };
    let server = server.clone();
    let tally = Arc::clone(tally);
    tokio::spawn(async move {
        server.call(&tally).await;
        drop(permit);
    });
}

/// Log file.
struct Log {
    file: File,
    tallies: Vec<Arc<Tally>>,
}

impl Log {
    fn create(path: &Path, tallies: &[Arc<Tally>]) -> anyhow::Result<Self> {
        let file = File::create(path)?;
        let tallies = tallies.to_vec();
        Ok(Self { file, tallies })
    }

    fn flush(&mut self) -> anyhow::Result<()> {
        for tally in &self.tallies {
            let lines = std::mem::take(&mut tally.results().log);
            self.file.write_all(lines.as_bytes())?;
        }
        Ok(())
    }
}
