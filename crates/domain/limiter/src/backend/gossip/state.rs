//! State of a node: its buckets, the counters of other nodes, and the age of their updates. Pure:
//! `now` is an argument.

mod round;

use std::collections::{BTreeMap, HashMap};
use std::time::Duration;

use super::GossipConfig;
use super::message::{BucketId, CounterUpdate, Heartbeat, LimitId, Member, limit_of};
use crate::bucket::Shape;
use crate::gossip::{Account, Counter, Spent, accrued, extra};
use crate::model::MAX_COST;
use crate::origin::Start;
use crate::{Check, Decision, Limit, LimiterError, MAX_DEBT};

pub(super) use round::{LINGER_ROUNDS, Round};

/// Interval between searches for idle buckets, because a search blocks all calls.
const SEARCH_EVERY_US: u64 = 100_000;

#[derive(Debug)]
pub(super) struct State {
    config: GossipConfig,
    generation: u64,
    born_us: u64,
    /// Last moment at which a limit had no room for a counter. Its unknown buckets were empty then,
    /// and those of others at the start.
    crowded_us: HashMap<LimitId, u64>,
    entries: HashMap<BucketId, Entry>,
    /// Number of entries of each limit.
    counts: HashMap<LimitId, usize>,
    next_search_us: u64,
    eras: u64,
    rounds: u64,
    /// Start of the previous round.
    before_us: u64,
    round_us: u64,
    views: BTreeMap<Box<str>, View>,
}

/// Last updates of another node.
#[derive(Clone, Copy, Debug)]
struct View {
    generation: u64,
    /// Its last round.
    round: u64,
    /// Its clock in that round.
    clock_us: u64,
    /// Latest moment of this node's clock that it had received by then. All its earlier admissions
    /// are known here.
    known_until_us: Option<u64>,
}

#[derive(Clone, Debug)]
struct Entry {
    account: Account,
    others: Counter<Member>,
    /// Tokens that other nodes have taken since this entry was created.
    received: u64,
    own: Spent,
    published: Spent,
    /// Tokens that this node took in the previous and in the current round.
    recent: [u64; 2],
    /// Number of rounds in which it was full and unchanged.
    quiet: u32,
    /// The limit, if this node has checked it.
    limit: Option<Limit>,
    /// Start of the version of the limit that the account follows, since 1970.
    since_us: u64,
}

impl Entry {
    fn set_limit(&mut self, limit: &Limit) {
        self.since_us = limit.origin().since_us();
        if self.limit.as_ref() != Some(limit) {
            self.limit = Some(limit.clone());
        }
    }
}

impl State {
    pub(super) fn new(config: GossipConfig, generation: u64, now_us: u64) -> Self {
        Self {
            config,
            generation,
            born_us: now_us,
            crowded_us: HashMap::new(),
            entries: HashMap::new(),
            counts: HashMap::new(),
            next_search_us: 0,
            eras: 0,
            rounds: 0,
            before_us: now_us,
            round_us: now_us,
            views: BTreeMap::new(),
        }
    }

    /// Largest debt of a bucket: the tokens that all other nodes could admit within the horizon.
    fn owed(&self, shape: Shape) -> u64 {
        let each = shape
            .burst()
            .saturating_add(accrued(shape, self.config.horizon));
        each.saturating_mul(u64::from(self.config.nodes.saturating_sub(1)))
    }

    fn start(&self, id: &BucketId) -> Start {
        let own_us = *self.crowded_us.get(&limit_of(id)).unwrap_or(&self.born_us);
        Start {
            own_us,
            unix_us: self.generation + own_us.saturating_sub(self.born_us),
        }
    }

    /// The bucket of a limit, after its changes. It gets its initial tokens at the first use on
    /// this node, because counters do not contain them. A known bucket is stored even if the call
    /// is denied, so that neither happens twice.
    fn account_of(
        &mut self,
        id: &BucketId,
        limit: &Limit,
        now_us: u64,
    ) -> Result<Account, LimiterError> {
        let too_large = || {
            let wrong = "burst and rate are too large for the debt within `horizon`";
            LimiterError::Config(wrong.to_owned())
        };
        let shape = limit.shape();
        let origin = limit.origin();
        let start = self.start(id);
        let owed = self.owed(shape);
        let initial = origin.bucket(shape, start);
        let Some(entry) = self.entries.get(id) else {
            let (_, at_us) = initial.content();
            let mut account = Account::empty(shape, owed, at_us).ok_or_else(too_large)?;
            account.refund(at_us, initial.peek(shape, at_us, 0).tokens);
            return Ok(account);
        };
        let mut account = entry.account;
        for (at_us, to) in origin.missed(account.shape() != shape, start, account.at_us(), now_us) {
            account = account
                .in_shape(to, self.owed(to), at_us)
                .unwrap_or(account);
        }
        account = account
            .in_shape(shape, owed, now_us)
            .ok_or_else(too_large)?;
        if entry.limit.is_none() {
            let initial = initial.peek(shape, now_us, 0).tokens;
            let level = account.peek(now_us, 0);
            let counted = level.tokens.saturating_add(entry.received);
            account.refund(now_us, (initial + level.owed).saturating_sub(counted));
        }
        self.keep(*id, account).set_limit(limit);
        Ok(account)
    }

    /// Takes a postpaid cost.
    pub(super) fn charge(
        &mut self,
        id: BucketId,
        check: &Check<'_>,
        now_us: u64,
    ) -> Result<Decision, LimiterError> {
        let limit = check.limit();
        let mut account = self.account_of(&id, limit, now_us)?;
        let allowed = account.peek(now_us, 1).holds && !self.is_too_old(now_us);
        if check.cost() > 0 {
            self.make_room(&id, now_us)?;
            account.charge(now_us, check.cost());
            self.spend(id, account, check);
        }
        let mut level = account.peek(now_us, u64::from(!allowed));
        if !allowed {
            level.until_held = level.until_held.max(self.config.interval);
        }
        let bound = self
            .bound(&id, limit.shape(), now_us)
            .saturating_add(limit.bound_of_loss());
        Ok(Decision::new(limit, level, allowed, bound))
    }

    /// Stores a bucket.
    fn keep(&mut self, id: BucketId, account: Account) -> &mut Entry {
        if !self.entries.contains_key(&id) {
            *self.counts.entry(limit_of(&id)).or_default() += 1;
        }
        let entry = self.entries.entry(id).or_insert_with(|| Entry {
            account,
            others: Counter::default(),
            received: 0,
            own: Spent::default(),
            published: Spent::default(),
            recent: [0; 2],
            quiet: 0,
            limit: None,
            since_us: 0,
        });
        entry.account = account;
        entry
    }

    fn has_room(&self, id: &BucketId) -> bool {
        let count = self.counts.get(&limit_of(id));
        self.entries.contains_key(id) || *count.unwrap_or(&0) < self.config.buckets
    }

    fn remove(&mut self, id: &BucketId) {
        self.entries.remove(id);
        self.counts.entry(limit_of(id)).and_modify(|n| *n -= 1);
    }

    fn make_room(&mut self, id: &BucketId, now_us: u64) -> Result<(), LimiterError> {
        if !self.has_room(id) && now_us >= self.next_search_us {
            // A published counter must be deleted in a round before its bucket is removed.
            let is_idle = |entry: &Entry| {
                entry.others.is_empty()
                    && entry.published.era == 0
                    && entry.own.era == 0
                    && entry.account.is_full(now_us)
            };
            let idle = self.entries.iter().filter(|(_, entry)| is_idle(entry));
            for id in idle.map(|(id, _)| *id).collect::<Vec<_>>() {
                self.remove(&id);
            }
            self.next_search_us = now_us.saturating_add(SEARCH_EVERY_US);
        }
        let room = self.has_room(id).then_some(());
        room.ok_or(LimiterError::TooManyBuckets)
    }

    /// Takes all costs or none.
    pub(super) fn check(
        &mut self,
        checks: &[(BucketId, Check<'_>)],
        now_us: u64,
    ) -> Result<Vec<Decision>, LimiterError> {
        let is_stale = self.is_too_old(now_us);
        let mut levels = Vec::with_capacity(checks.len());
        for (id, check) in checks {
            let account = self.account_of(id, check.limit(), now_us)?;
            let mut level = account.peek(now_us, check.cost());
            if is_stale && check.cost() > 0 {
                level.holds = false;
                level.until_held = level.until_held.max(self.config.interval);
            }
            levels.push((account, level));
        }
        let allowed = levels.iter().all(|(_, level)| level.holds);
        if allowed {
            for (id, _) in checks.iter().filter(|(_, check)| check.cost() > 0) {
                self.make_room(id, now_us)?;
            }
            for ((id, check), (account, level)) in checks.iter().zip(&mut levels) {
                if check.cost() > 0 {
                    *level = account.take(now_us, check.cost());
                    self.spend(*id, *account, check);
                }
            }
        }
        let decisions = checks.iter().zip(levels);
        let decisions = decisions.map(|((id, check), (account, level))| Decision {
            allowed,
            burst: check.limit().burst(),
            remaining: level.tokens,
            debt: level.owed,
            has_receipt: false,
            is_shadow_denial: false,
            retry_after: level.until_held,
            reset_after: level.until_full,
            bound: self
                .bound(id, account.shape(), now_us)
                .saturating_add(check.limit().bound_of_loss()),
        });
        Ok(decisions.collect())
    }

    fn spend(&mut self, id: BucketId, account: Account, check: &Check<'_>) {
        let era = self.eras + 1;
        let entry = self.keep(id, account);
        entry.recent[1] = entry.recent[1].saturating_add(check.cost());
        entry.own.taken = entry.own.taken.saturating_add(check.cost());
        entry.set_limit(check.limit());
        if entry.own.era == 0 {
            entry.own.era = era;
            self.eras = era;
        }
    }

    pub(super) fn refund(
        &mut self,
        id: &BucketId,
        check: &Check<'_>,
        now_us: u64,
    ) -> Result<(), LimiterError> {
        // An unknown bucket has no spent tokens, so only a reset fills it.
        if !self.entries.contains_key(id) && check.cost() < MAX_COST {
            return Ok(());
        }
        self.make_room(id, now_us)?;
        let mut account = self.account_of(id, check.limit(), now_us)?;
        // Enough for the largest debt on any node. More would exhaust the counter.
        let shape = check.limit().shape();
        let of_all = self.owed(shape).saturating_add(shape.burst());
        let postpaid = accrued(shape, MAX_DEBT);
        let deepest = of_all.saturating_mul(2).saturating_add(postpaid);
        let tokens = check.cost().min(deepest);
        account.refund(now_us, tokens);
        let none = Check::new(check.limit(), check.key(), 0)?;
        self.spend(*id, account, &none);
        let entry = self.keep(*id, account);
        entry.own.returned = entry.own.returned.saturating_add(tokens);
        Ok(())
    }

    /// Largest possible age of a node's updates. A node that does not know this one yet counts from
    /// this node's start.
    fn age(&self, view: View, now_us: u64) -> Duration {
        let known_until_us = view.known_until_us.unwrap_or(self.born_us);
        Duration::from_micros(now_us.saturating_sub(known_until_us))
    }

    /// Largest possible age of any updates; zero without other nodes.
    pub(super) fn oldest(&self, now_us: u64) -> Duration {
        let ages = self.views.values().map(|view| self.age(*view, now_us));
        ages.max().unwrap_or_default()
    }

    fn is_too_old(&self, now_us: u64) -> bool {
        self.config.strict.as_ref().is_some_and(|strict| {
            let fresh = self.views.values().filter(|view| {
                view.known_until_us.is_some() && self.age(**view, now_us) <= strict.age
            });
            fresh.count() + 1 < usize::from(strict.servers.get().get())
        })
    }

    /// Largest number of tokens that could currently be admitted beyond the limit.
    fn bound(&self, id: &BucketId, shape: Shape, now_us: u64) -> u64 {
        if let Some(strict) = &self.config.strict {
            let others = u64::from(strict.servers.get().get() - 1);
            return extra(shape, others, strict.age, u64::MAX);
        }
        let age = self.oldest(now_us);
        let others = u64::try_from(self.views.len()).unwrap_or(u64::MAX);
        let span_us = u128::from(now_us.saturating_sub(self.before_us).max(1));
        let recent = self.entries.get(id).map_or([0; 2], |entry| entry.recent);
        let recent = u128::from(recent[0]) + u128::from(recent[1]);
        let demand = (recent * age.as_micros()).div_ceil(span_us);
        extra(
            shape,
            others,
            age,
            u64::try_from(demand).unwrap_or(u64::MAX),
        )
    }

    /// Handles the counter of another node. `Err` contains the reason for rejecting it.
    pub(super) fn receive(
        &mut self,
        member: &Member,
        (id, update): (BucketId, CounterUpdate),
        now_us: u64,
    ) -> Result<(), &'static str> {
        let shape = update.shape().ok_or("garbage")?;
        // Counters before the first heartbeat of a node are older than this node's knowledge of it.
        let view = self.views.get(&member.0);
        let is_news = view.is_some_and(|view| view.generation == member.1);
        if view.is_none() && !self.has_room_for_a_node() {
            return Err("crowded");
        }
        if self.make_room(&id, now_us).is_err() {
            self.crowded_us.insert(limit_of(&id), now_us);
            return Err("crowded");
        }
        let account = match self.entries.get(&id) {
            // This node may get no calls for the key, so it also learns of a change from the
            // counters.
            Some(entry) if update.since_us > entry.since_us => {
                let since_us = self.start(&id).own(update.since_us).min(now_us);
                let at_us = since_us.max(entry.account.at_us());
                entry.account.in_shape(shape, self.owed(shape), at_us)
            }
            Some(entry) => Some(entry.account),
            None => Account::empty(shape, self.owed(shape), self.start(&id).own_us),
        };
        let mut account = account.ok_or("garbage")?;
        let entry = self.keep(id, account);
        entry.since_us = entry.since_us.max(update.since_us);
        let (taken, returned) = entry.others.update(member.clone(), update.spent);
        entry.received = entry.received.saturating_add(taken);
        account.debit(now_us, taken, is_news);
        if is_news {
            account.refund(now_us, returned);
        }
        entry.account = account;
        Ok(())
    }

    fn has_room_for_a_node(&self) -> bool {
        self.views.len() + 1 < usize::from(self.config.nodes)
    }

    /// Handles the heartbeat of another node. `Err` contains the reason for rejecting it.
    pub(super) fn receive_heartbeat(
        &mut self,
        member: &Member,
        heartbeat: &Heartbeat,
    ) -> Result<(), &'static str> {
        if !self.views.contains_key(&member.0) && !self.has_room_for_a_node() {
            return Err("crowded");
        }
        let of_me = heartbeat.received.iter().find(|((name, generation), _)| {
            **name == *self.config.name && *generation == self.generation
        });
        let view = View {
            generation: member.1,
            round: heartbeat.round,
            clock_us: heartbeat.clock_us,
            known_until_us: of_me.map(|(_, clock_us)| *clock_us),
        };
        let known = self.views.entry(member.0.clone()).or_insert(view);
        if known.generation == view.generation {
            known.round = known.round.max(view.round);
            known.clock_us = known.clock_us.max(view.clock_us);
            known.known_until_us = known.known_until_us.max(view.known_until_us);
        } else if known.generation < view.generation {
            *known = view;
        }
        Ok(())
    }

    /// Last round of each other node.
    pub(super) fn received_rounds(&self) -> BTreeMap<String, u64> {
        let views = self.views.iter();
        views
            .map(|(name, view)| (name.to_string(), view.round))
            .collect()
    }

    /// Number of started rounds.
    pub(super) fn rounds(&self) -> u64 {
        self.rounds
    }
}
