//! All states of a database, of the values that other servers can have stored in Redis, and of one
//! server that reads them.
//!
//! Redis returns any value of the key that was ever stored. A value that the server accepts must
//! contain all changes that the server has applied, and none that the database does not have.
//! Deliberately wrong variants show that the search finds other values.

use std::collections::{BTreeMap, BTreeSet, HashSet};

use super::*;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Variant {
    Correct,
    /// The feed is read after the load and not before it.
    ReadAfterTheLoad,
    /// A running transaction does not lower the number that is stored with a value.
    RunningTransactionsCountAsFinished,
    /// The number includes rolled-back transactions. After a crash, their ids are used again.
    RolledBackTransactionsCount,
    ForgottenBeforeTheRecord,
    AllValuesAcceptedAtTheStart,
    SharedByAllIncarnations,
    AcceptedAfterAFailedRead,
}

/// Changes of the key as a bit set.
type Changes = u32;

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct Database {
    incarnation: u64,
    last: u64,
    running: BTreeMap<u64, Changes>,
    committed: BTreeMap<u64, Changes>,
}

impl Database {
    fn contents(&self) -> Changes {
        self.committed.values().sum()
    }

    fn snapshot(&self) -> Transactions {
        // The log of the newest commit is on disk. After a crash, later ids are used again.
        let next = self.last_committed() + 1;
        Transactions {
            incarnation: self.incarnation,
            finished_before: self.oldest_running().min(next),
            next,
        }
    }

    fn last_committed(&self) -> u64 {
        self.committed.keys().last().copied().unwrap_or(0)
    }

    fn oldest_running(&self) -> u64 {
        let oldest = self.running.keys().next().copied();
        oldest.unwrap_or(self.last + 1)
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Server {
    range: ReadRange,
    coverage: Coverage,
    /// Transactions that the server has read.
    read: BTreeSet<u64>,
    /// Changes that later requests must get.
    applied: Changes,
    /// Changes of a read that is not applied completely.
    applying: Option<Applying>,
    is_followed: bool,
    /// Whether a write was acknowledged without a later read.
    has_unknown: bool,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Applying {
    entries: BTreeSet<u64>,
    contents: Changes,
    /// Whether the read began after the last write that was acknowledged without one.
    is_new: bool,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct World {
    database: Database,
    begun: u32,
    transactions: u32,
    can_restore: bool,
    can_fail: bool,
    /// Incarnation and number of finished transactions of each possible read by another server.
    reads: BTreeSet<(u64, u64)>,
    /// Results of all possible loads.
    loads: BTreeSet<Changes>,
    redis: BTreeSet<(u64, u64, Changes)>,
    server: Option<Server>,
}

impl World {
    fn new(variant: Variant, transactions: u32, has_faults: bool) -> Self {
        let mut world = Self {
            database: Database::default(),
            begun: 0,
            transactions,
            can_restore: has_faults,
            can_fail: has_faults,
            reads: BTreeSet::new(),
            loads: BTreeSet::new(),
            redis: BTreeSet::new(),
            server: None,
        };
        world.share(variant);
        world
    }

    /// Adds the values that other servers can store now. Each of them can have read the feed long
    /// before its load.
    fn share(&mut self, variant: Variant) {
        let at = self.database.snapshot();
        let finished_before = match variant {
            Variant::RunningTransactionsCountAsFinished => at.next,
            Variant::RolledBackTransactionsCount => self.database.oldest_running(),
            _ => at.finished_before,
        };
        let contents = self.database.contents();
        self.reads.insert((at.incarnation, finished_before));
        self.loads.insert(contents);
        if variant == Variant::ReadAfterTheLoad {
            let loads = self.loads.iter();
            let values = loads.map(|contents| (at.incarnation, finished_before, *contents));
            self.redis.extend(values);
        } else {
            let reads = self.reads.iter();
            let values = reads.map(|(incarnation, before)| (*incarnation, *before, contents));
            self.redis.extend(values);
        }
    }

    fn next(&self, variant: Variant) -> Vec<Self> {
        let mut all = self.transactions(variant);
        match &self.server {
            None => {
                let next = self.database.snapshot().next;
                all.extend((1..=next).map(|from| self.started(from, variant)));
            }
            Some(server) => {
                let server = match &server.applying {
                    None => server.read(&self.database, variant),
                    Some(applying) => server.apply(applying, variant),
                };
                all.push(self.with(server));
                all.extend(self.failed());
            }
        }
        all
    }

    fn with(&self, server: Server) -> Self {
        Self {
            server: Some(server),
            ..self.clone()
        }
    }

    fn transactions(&self, variant: Variant) -> Vec<Self> {
        let mut all = Vec::new();
        let mut add = |change: &dyn Fn(&mut Self)| {
            let mut world = self.clone();
            change(&mut world);
            world.share(variant);
            all.push(world);
        };
        if self.begun < self.transactions {
            add(&|world: &mut Self| {
                let database = &mut world.database;
                database.last += 1;
                database.running.insert(database.last, 1 << world.begun);
                world.begun += 1;
            });
        }
        for (id, change) in &self.database.running {
            let end = |world: &mut Self| world.database.running.remove(id);
            add(&|world: &mut Self| {
                end(world);
            });
            add(&|world: &mut Self| {
                end(world);
                world.database.committed.insert(*id, *change);
            });
        }
        // A crash.
        add(&|world: &mut Self| {
            let database = &mut world.database;
            database.running.clear();
            database.last = database.last_committed();
        });
        if self.can_restore {
            // The ids of all transactions are used again.
            add(&|world: &mut Self| {
                world.can_restore = false;
                world.database = Database {
                    incarnation: 1,
                    ..Database::default()
                };
            });
        }
        all
    }

    /// Starts the server. It reads all entries from this transaction on.
    fn started(&self, from: u64, variant: Variant) -> Self {
        let at = self.database.snapshot();
        let read = self.database.committed.range(..from);
        self.with(Server {
            range: start(Transactions { next: from, ..at }, variant),
            coverage: Coverage::new(1),
            read: read.map(|(id, _)| *id).collect(),
            applied: 0,
            applying: None,
            is_followed: false,
            has_unknown: false,
        })
    }

    /// The server acknowledges a write without a read of the feed, and forgets all values.
    fn failed(&self) -> Option<Self> {
        let mut world = self.clone();
        let server = world.server.as_mut()?;
        let is_possible = self.can_fail
            && server.is_followed
            && server.range.incarnation == self.database.incarnation;
        server.applied |= self.database.contents();
        server.has_unknown = true;
        if let Some(applying) = &mut server.applying {
            applying.is_new = false;
        }
        world.can_fail = false;
        is_possible.then_some(world)
    }

    /// A value that the server accepts although it is outdated, or from another history of the
    /// database.
    fn wrong_value(&self, variant: Variant) -> Option<(u64, u64, Changes)> {
        let server = self.server.as_ref()?;
        let range = &server.range;
        let contents = self.database.contents();
        let is_trusted = !server.has_unknown || variant == Variant::AcceptedAfterAFailedRead;
        // Before the server has noticed a restore, it returns values of the lost history.
        if !server.is_followed || !is_trusted || range.incarnation != self.database.incarnation {
            return None;
        }
        let mut values = self.redis.iter().copied();
        values.find(|(incarnation, finished_before, value)| {
            let is_found =
                *incarnation == range.incarnation || variant == Variant::SharedByAllIncarnations;
            let is_wrong = value & server.applied != server.applied || value & !contents != 0;
            is_found && is_wrong && server.coverage.includes(range, 0, *finished_before)
        })
    }
}

fn start(at: Transactions, variant: Variant) -> ReadRange {
    let range = ReadRange::start(at);
    match variant {
        Variant::AllValuesAcceptedAtTheStart => ReadRange { from: 0, ..range },
        _ => range,
    }
}

impl Server {
    /// Reads the feed, and does the first of two steps for each change.
    fn read(&self, database: &Database, variant: Variant) -> Self {
        let mut server = self.clone();
        let is_lagged = self.range.incarnation != database.incarnation;
        let committed: BTreeSet<u64> = database.committed.keys().copied().collect();
        let entries = if is_lagged {
            BTreeSet::new()
        } else {
            committed.difference(&self.read).copied().collect()
        };
        if is_lagged {
            server.range = start(database.snapshot(), variant);
            server.applied = 0;
        }
        server.read = committed;
        let contents = database.contents();
        if variant == Variant::ForgottenBeforeTheRecord {
            server.applied |= contents;
        } else {
            server.record(&entries);
        }
        server.applying = Some(Applying {
            entries,
            contents,
            is_new: true,
        });
        server
    }

    /// Does the second step.
    fn apply(&self, applying: &Applying, variant: Variant) -> Self {
        let mut server = self.clone();
        if variant == Variant::ForgottenBeforeTheRecord {
            server.record(&applying.entries);
        }
        server.applied |= applying.contents;
        server.applying = None;
        server.is_followed = true;
        server.has_unknown &= !applying.is_new;
        server
    }

    fn record(&mut self, entries: &BTreeSet<u64>) {
        for entry in entries {
            let incarnation = self.range.incarnation;
            self.coverage.record(incarnation, Some(0), *entry);
        }
    }
}

/// Visits all states. Returns their number, or the first one with a wrong value.
fn explore(variant: Variant) -> Result<usize, String> {
    // Restores and failed reads multiply the number of states.
    let mut open = vec![World::new(variant, 3, false), World::new(variant, 2, true)];
    let mut known: HashSet<World> = open.iter().cloned().collect();
    while let Some(world) = open.pop() {
        if let Some(value) = world.wrong_value(variant) {
            return Err(format!("{value:?} in {world:#?}"));
        }
        for next in world.next(variant) {
            if known.insert(next.clone()) {
                open.push(next);
            }
        }
    }
    Ok(known.len())
}

#[test]
fn no_value_from_redis_is_older_than_a_change_that_the_server_has_applied() {
    match explore(Variant::Correct) {
        Ok(states) => assert!(states > 1_000, "only {states} states"),
        Err(wrong) => panic!("{wrong}"),
    }
}

#[test]
fn wrong_variants_accept_outdated_values() {
    for variant in [
        Variant::ReadAfterTheLoad,
        Variant::RunningTransactionsCountAsFinished,
        Variant::RolledBackTransactionsCount,
        Variant::ForgottenBeforeTheRecord,
        Variant::AllValuesAcceptedAtTheStart,
        Variant::SharedByAllIncarnations,
        Variant::AcceptedAfterAFailedRead,
    ] {
        assert!(explore(variant).is_err(), "{variant:?}");
    }
}
