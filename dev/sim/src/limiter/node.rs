//! A node of the store: a Redis with the rules of the limiter's script, or a database. Pure: `now`
//! is an argument.

use std::collections::BTreeMap;
use std::time::Duration;

use stanchion_limiter::Start;
use stanchion_limiter::backend::{Epoch, Settled};
use stanchion_limiter::bucket::{Bucket, Level};
use stanchion_limiter::lease::{LeaseRecord, LendingBucket};
use stanchion_limiter::operation::{BucketRef, DurableBuckets, Operation, Response, Row};

use super::Store;
use super::wrong::Wrong;
use crate::time::micros;

/// Epoch of a node: the identity of its replication, and its start on the node's clock.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct NodeEpoch {
    identity: u64,
    start_us: u64,
}

/// A stored bucket.
#[derive(Clone, Debug)]
pub(super) struct Kept {
    epoch: NodeEpoch,
    job_store: LendingBucket,
    /// Active leases, for a node with a defect.
    loans: Vec<LeaseRecord>,
}

/// Stored and replicated data.
#[derive(Clone, Debug, Default)]
pub(super) struct Data {
    pub(super) epoch: Option<NodeEpoch>,
    pub(super) buckets: BTreeMap<String, Kept>,
    /// Rows of the database, as it stores them.
    rows: BTreeMap<String, Vec<u8>>,
}

/// Settings of a primary and its replica.
#[derive(Clone, Copy, Debug)]
pub(super) struct NodeConfig {
    pub(super) store: Store,
    pub(super) wrong: Option<Wrong>,
    /// Time for which buckets stay empty after a promotion.
    pub(super) quarantine: Duration,
    /// Unit in which a node measures the silence of its replica.
    pub(super) tick: Duration,
}

/// A primary or replica.
#[derive(Debug)]
pub(super) struct Node {
    /// Changes with each promotion.
    pub(super) identity: u64,
    pub(super) data: Data,
    quarantine_us: u64,
    store: Store,
    wrong: Option<Wrong>,
}

/// A moment on a node's clock, and the end of the quarantine.
#[derive(Clone, Copy)]
struct Moment {
    now_us: u64,
    open_us: u64,
    epoch: NodeEpoch,
}

impl Moment {
    /// Buckets do not fill before the end of the quarantine.
    fn at_us(self) -> u64 {
        self.now_us.max(self.open_us)
    }
}

impl Node {
    pub(super) fn new(config: NodeConfig) -> Self {
        Self {
            identity: 0,
            data: Data::default(),
            quarantine_us: micros(config.quarantine),
            store: config.store,
            wrong: config.wrong,
        }
    }

    /// Performs an operation, and returns the keys of the changed buckets.
    pub(super) fn respond(
        &mut self,
        now_us: u64,
        operation: &Operation,
    ) -> (Response, Vec<String>) {
        match self.store {
            Store::Redis => {
                if !matches!(operation, Operation::Settle(..)) {
                    let moment = self.moment(now_us);
                    for of in operation.buckets() {
                        let job_store = &mut self.bucket(moment, of).job_store;
                        job_store.follow(of.shape, &of.origin, Start::default(), moment.at_us());
                    }
                }
                self.respond_like_redis(now_us, operation)
            }
            Store::Database => (self.respond_like_a_database(now_us, operation), Vec::new()),
        }
    }

    /// One transaction of the limiter's own database backend.
    fn respond_like_a_database(&mut self, now_us: u64, operation: &Operation) -> Response {
        let rows = &mut self.data.rows;
        if self.wrong == Some(Wrong::DeletesUsedRows) {
            rows.retain(|_, row| LendingBucket::from_bytes(row).is_some_and(|row| row.lent() > 0));
        }
        let loaded = operation.buckets().filter_map(|bucket| {
            let row = rows.get(&bucket.key)?;
            Some((bucket.key.clone(), Row::from_bytes(row)?))
        });
        let mut buckets = DurableBuckets::new(loaded.collect());
        let response = buckets.perform(now_us, operation);
        let changed = buckets.changed();
        rows.extend(changed.map(|(key, job_store)| (key.clone(), job_store.to_bytes())));
        rows.retain(|_, row| {
            LendingBucket::from_bytes(row).is_some_and(|job_store| job_store.full_at_us() > now_us)
        });
        response
    }

    fn respond_like_redis(
        &mut self,
        now_us: u64,
        operation: &Operation,
    ) -> (Response, Vec<String>) {
        let moment = self.moment(now_us);
        let mut changed = Vec::new();
        let (granted, levels) = match operation {
            Operation::Check(checks) => self.check(moment, checks, &mut changed),
            Operation::Charge(of, cost) => {
                changed.push(of.key.clone());
                let kept = self.bucket(moment, of);
                let level = kept.job_store.charge(of.shape, moment.at_us(), *cost);
                (level.holds, vec![level])
            }
            Operation::Refund(of, tokens) => {
                changed.push(of.key.clone());
                let kept = self.bucket(moment, of);
                kept.job_store.refund(of.shape, moment.at_us(), *tokens);
                (true, Vec::new())
            }
            Operation::Lend {
                bucket: of,
                id,
                tokens,
                lifetime,
                settled,
            } => {
                self.settle(moment, of, settled, &mut changed);
                let loan = LeaseRecord {
                    id: *id,
                    tokens: *tokens,
                    ends_us: moment.at_us() + micros(*lifetime),
                };
                let level = self.lend(moment, of, loan);
                changed.push(of.key.clone());
                (level.holds, vec![level])
            }
            Operation::Settle(of, settled) => {
                self.settle(moment, of, settled, &mut changed);
                (true, Vec::new())
            }
        };
        let waits = Duration::from_micros(moment.at_us() - now_us);
        let later = |mut level: Level| {
            if !level.holds {
                level.until_held = level.until_held.saturating_add(waits);
            }
            level
        };
        let epoch = moment.epoch.name();
        let levels = levels.into_iter().map(later).collect();
        let response = Response {
            granted,
            is_quarantined: !granted && !waits.is_zero(),
            levels,
            epoch,
        };
        (response, changed)
    }

    fn moment(&mut self, now_us: u64) -> Moment {
        let is_fenced = self.wrong != Some(Wrong::KnowsNoEpoch);
        let identity = self.identity;
        let known = self.data.epoch;
        let known = known.filter(|epoch| epoch.identity == identity || !is_fenced);
        let known = known.filter(|epoch| epoch.start_us <= now_us || !is_fenced);
        let begun = NodeEpoch {
            identity,
            start_us: now_us,
        };
        let epoch = known.unwrap_or(begun);
        self.data.epoch = Some(epoch);
        Moment {
            now_us,
            open_us: epoch.start_us + self.quarantine_us,
            epoch,
        }
    }

    /// The bucket in this epoch. Buckets of other epochs are ignored.
    fn bucket(&mut self, moment: Moment, of: &BucketRef) -> &mut Kept {
        let begins_full = self.wrong == Some(Wrong::BeginsFull);
        let credits = self.wrong == Some(Wrong::CreditsEndedLeases);
        let at_us = moment.at_us();
        let fresh = || {
            let bucket = if begins_full {
                Bucket::full(of.shape, moment.open_us)
            } else {
                Bucket::empty(moment.open_us)
            };
            Kept {
                epoch: moment.epoch,
                job_store: LendingBucket::new(bucket, of.shape),
                loans: Vec::new(),
            }
        };
        let kept = self
            .data
            .buckets
            .entry(of.key.clone())
            .or_insert_with(fresh);
        if kept.epoch != moment.epoch {
            *kept = fresh();
        }
        if credits {
            kept.credit_ended(at_us);
        }
        kept
    }

    fn check(
        &mut self,
        moment: Moment,
        checks: &[(BucketRef, u64)],
        changed: &mut Vec<String>,
    ) -> (bool, Vec<Level>) {
        let at_us = moment.at_us();
        let peeks = checks.iter().map(|(of, cost)| {
            let kept = self.bucket(moment, of);
            kept.job_store.peek(of.shape, at_us, *cost)
        });
        let peeks: Vec<Level> = peeks.collect();
        if !peeks.iter().all(|level| level.holds) {
            return (false, peeks);
        }
        let takes = checks.iter().map(|(of, cost)| {
            changed.push(of.key.clone());
            let kept = self.bucket(moment, of);
            kept.job_store.take(of.shape, at_us, *cost)
        });
        (true, takes.collect())
    }

    fn lend(&mut self, moment: Moment, of: &BucketRef, loan: LeaseRecord) -> Level {
        let fills = self.wrong == Some(Wrong::FillsBesideLeases);
        let at_us = moment.at_us();
        let kept = self.bucket(moment, of);
        if fills {
            return kept.job_store.take(of.shape, at_us, loan.tokens);
        }
        let level = kept.job_store.lend(of.shape, at_us, loan);
        if level.holds && kept.loans.iter().all(|known| known.id != loan.id) {
            kept.loans.push(loan);
        }
        kept.loans.retain(|known| known.ends_us > at_us);
        level
    }

    fn settle(
        &mut self,
        moment: Moment,
        of: &BucketRef,
        settled: &[Settled],
        changed: &mut Vec<String>,
    ) {
        let believes = [Wrong::ReturnsTwice, Wrong::FillsBesideLeases].map(Some);
        let believes = believes.contains(&self.wrong);
        let epoch = moment.epoch.name();
        let at_us = moment.at_us();
        let kept = self.bucket(moment, of);
        for one in settled.iter().filter(|one| one.epoch == epoch) {
            changed.push(of.key.clone());
            let is_known = kept.loans.iter().any(|loan| loan.id == one.id);
            kept.job_store.settle(at_us, one.id, one.unspent);
            kept.loans.retain(|loan| loan.id != one.id);
            if believes && !is_known {
                kept.job_store.refund(of.shape, at_us, one.unspent);
            }
        }
    }
}

impl NodeEpoch {
    fn name(self) -> Epoch {
        Epoch(format!("{:x}-{}", self.identity, self.start_us).into())
    }
}

impl Kept {
    /// The defect `CreditsEndedLeases`: returns tokens that the holder may have spent.
    fn credit_ended(&mut self, at_us: u64) {
        for loan in &self.loans {
            if loan.ends_us <= at_us {
                let last_us = loan.ends_us.saturating_sub(1);
                self.job_store.settle(last_us, loan.id, loan.tokens);
            }
        }
        self.loans.retain(|loan| loan.ends_us > at_us);
    }
}
