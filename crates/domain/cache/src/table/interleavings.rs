//! All interleavings of two requests, a write and a read of the change feed, with the real table.
//!
//! A request must not get a value that is older than a write that was acknowledged before the
//! request. Deliberately wrong variants show that the test finds such values. This also holds for
//! the stale value that replaces the error of a load.

use super::*;

const KEY: u8 = 0;
/// Result of a request without a value. No version is newer.
const ERROR: u64 = u64::MAX;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Variant {
    Correct,
    /// The feed reports a change of all values.
    CorrectWithoutTheKey,
    /// The feed reports unknown changes, for example after a failover.
    Cleared,
    NeverForgotten,
    ForgottenBeforeTheCommit,
    LoadStaysRegistered,
    CheckedAndStoredInTwoSteps,
    OutdatedLoadIsJoined,
    OutdatedEntryReplacesAnError,
}

/// Progress of a request.
enum Request {
    New,
    Waiting(watch::Receiver<Outcome<u64, ()>>),
    Registered(Arc<Load<u64, ()>>),
    Read(Arc<Load<u64, ()>>, u64),
    Checked(Arc<Load<u64, ()>>, u64),
    Failed,
    Done(u64),
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Write {
    New,
    /// Only [`Variant::ForgottenBeforeTheCommit`] has this step.
    Forgotten,
    Committed,
    Acknowledged,
}

struct World {
    variant: Variant,
    /// Request whose load fails.
    failing: Option<usize>,
    table: Table<u8, u64, ()>,
    /// Version in the database.
    version: u64,
    /// Version that the feed reader is about to apply, and the last one that it has applied.
    reading: Option<u64>,
    applied: u64,
    write: Write,
    /// Requests with the version that was acknowledged before them.
    requests: [(Request, u64); 2],
}

const WRITER: usize = 2;
const FEED: usize = 3;

impl World {
    fn new(variant: Variant, failing: Option<usize>) -> Self {
        Self {
            variant,
            failing,
            table: Table::new(10_000, |_, _| 8),
            version: 0,
            reading: None,
            applied: 0,
            write: Write::New,
            requests: [(Request::New, 0), (Request::New, 0)],
        }
    }

    fn can_continue(&self, actor: usize) -> bool {
        match actor {
            WRITER => match self.write {
                Write::New | Write::Forgotten => true,
                Write::Committed => {
                    self.variant == Variant::ForgottenBeforeTheCommit
                        || self.applied >= self.version
                }
                Write::Acknowledged => false,
            },
            FEED => self.reading.is_some() || self.applied < self.version,
            _ => match &self.requests[actor].0 {
                Request::Waiting(outcome) => outcome.borrow().is_some(),
                Request::Done(_) => false,
                _ => true,
            },
        }
    }

    fn step(&mut self, actor: usize) {
        match actor {
            WRITER => self.write(),
            FEED => match self.reading.take() {
                None => self.reading = Some(self.version),
                Some(version) => {
                    self.forget();
                    self.applied = version;
                }
            },
            _ => self.request(actor),
        }
    }

    fn write(&mut self) {
        self.write = match self.write {
            Write::New if self.variant == Variant::ForgottenBeforeTheCommit => {
                self.table.forget(&KEY);
                Write::Forgotten
            }
            Write::New | Write::Forgotten => {
                self.version += 1;
                Write::Committed
            }
            Write::Committed | Write::Acknowledged => Write::Acknowledged,
        };
    }

    fn forget(&self) {
        match self.variant {
            Variant::Correct | Variant::CheckedAndStoredInTwoSteps => self.table.forget(&KEY),
            Variant::CorrectWithoutTheKey
            | Variant::OutdatedLoadIsJoined
            | Variant::OutdatedEntryReplacesAnError => self.table.forget_all(Duration::ZERO),
            Variant::Cleared => self.table.clear(),
            Variant::NeverForgotten | Variant::ForgottenBeforeTheCommit => {}
            Variant::LoadStaysRegistered => drop(self.table.entries.remove(&KEY)),
        }
    }

    fn request(&mut self, actor: usize) {
        let (request, _) = &mut self.requests[actor];
        let next = match std::mem::replace(request, Request::New) {
            Request::New => {
                let acknowledged = match self.write {
                    Write::Acknowledged => self.version,
                    _ => 0,
                };
                let is_current =
                    |entry: &Entry<u64>| (entry.epoch == self.table.epoch()).then_some(Source::Hit);
                let tolerates = |_| self.variant == Variant::OutdatedLoadIsJoined;
                let begun = self.table.begin(&KEY, is_current, tolerates);
                self.requests[actor].1 = acknowledged;
                match begun {
                    Begun::Found(entry, _) => Request::Done(entry.value),
                    Begun::Joined(outcome) => Request::Waiting(outcome),
                    Begun::Registered(load) => Request::Registered(load),
                }
            }
            Request::Waiting(outcome) => {
                let value = outcome.borrow().clone();
                let cached = value.and_then(Result::ok);
                cached.map_or(Request::Failed, |cached| Request::Done(cached.value))
            }
            Request::Registered(load) if self.failing == Some(actor) => {
                load.outcome.send_replace(Some(Err(Arc::new(()))));
                self.table.end(&KEY, &load);
                Request::Failed
            }
            Request::Failed => Request::Done(self.stale_value().unwrap_or(ERROR)),
            Request::Registered(load) => Request::Read(load, self.version),
            Request::Read(load, value) if self.variant == Variant::CheckedAndStoredInTwoSteps => {
                if self.table.loads().remove(&KEY, &load) {
                    Request::Checked(load, value)
                } else {
                    finish(&load, value)
                }
            }
            Request::Read(load, value) => {
                self.table.store(&KEY, &load, entry(&load, value));
                finish(&load, value)
            }
            Request::Checked(load, value) => {
                self.table.entries.insert(KEY, entry(&load, value));
                finish(&load, value)
            }
            Request::Done(value) => Request::Done(value),
        };
        self.requests[actor].0 = next;
    }

    fn stale_value(&self) -> Option<u64> {
        let entry = self.table.get(&KEY)?;
        let is_outdated = self.table.outdated_at(entry.epoch).is_some();
        (!is_outdated || self.variant == Variant::OutdatedEntryReplacesAnError)
            .then_some(entry.value)
    }

    fn has_stale_read(&self) -> bool {
        let mut requests = self.requests.iter();
        requests.any(|(request, acknowledged)| {
            matches!(request, Request::Done(value) if value < acknowledged)
        })
    }
}

fn entry(load: &Load<u64, ()>, value: u64) -> Entry<u64> {
    Entry {
        value,
        epoch: load.epoch,
        loaded_at: Duration::ZERO,
        expires_at: Duration::MAX,
        took: Duration::ZERO,
        refresh_from_us: 0,
    }
}

fn finish(load: &Load<u64, ()>, value: u64) -> Request {
    let source = Source::Loaded;
    load.outcome
        .send_replace(Some(Ok(Cached { value, source })));
    Request::Done(value)
}

/// Runs every interleaving, with and without a failing load. Returns their number, or the first one
/// with a stale read as a list of actors.
fn explore(variant: Variant) -> Result<usize, Vec<usize>> {
    Ok(explore_with(variant, None)? + explore_with(variant, Some(1))?)
}

fn explore_with(variant: Variant, failing: Option<usize>) -> Result<usize, Vec<usize>> {
    let mut runs = 0;
    // For each step the chosen actor, as an index into those that can continue, and their number.
    let mut choices: Vec<(usize, usize)> = Vec::new();
    loop {
        let mut world = World::new(variant, failing);
        let mut actors = Vec::new();
        loop {
            let ready: Vec<usize> = (0..=FEED).filter(|at| world.can_continue(*at)).collect();
            if ready.is_empty() {
                break;
            }
            if choices.len() == actors.len() {
                choices.push((0, ready.len()));
            }
            let actor = ready[choices[actors.len()].0];
            actors.push(actor);
            world.step(actor);
            if world.has_stale_read() {
                return Err(actors);
            }
        }
        runs += 1;
        while let Some((chosen, count)) = choices.pop() {
            if chosen + 1 < count {
                choices.push((chosen + 1, count));
                break;
            }
        }
        if choices.is_empty() {
            return Ok(runs);
        }
    }
}

#[test]
fn no_interleaving_returns_a_value_older_than_an_acknowledged_write() {
    for variant in [
        Variant::Correct,
        Variant::CorrectWithoutTheKey,
        Variant::Cleared,
    ] {
        let runs = explore(variant);
        assert!(
            runs.as_ref().is_ok_and(|runs| *runs > 1_000),
            "{variant:?}: {runs:?}"
        );
    }
}

#[test]
fn wrong_variants_return_old_values() {
    for variant in [
        Variant::NeverForgotten,
        Variant::ForgottenBeforeTheCommit,
        Variant::LoadStaysRegistered,
        Variant::CheckedAndStoredInTwoSteps,
        Variant::OutdatedLoadIsJoined,
        Variant::OutdatedEntryReplacesAnError,
    ] {
        assert!(explore(variant).is_err(), "{variant:?}");
    }
}
