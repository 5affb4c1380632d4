//! Writes the drafts of one batch.
//!
//! Products are read, planned and written without a lock in between. If another client has changed
//! a product in the meantime, it is read and planned again. No change is lost, and the database
//! never waits for a plan. Several drafts for the same product share one write if they can (see
//! [`super::round`]). Otherwise an attempt takes only the first, so that the next one sees its
//! result.
//!
//! An attempt can finish no draft, because of locks, changes, or one product that the database
//! rejects. The next attempt then takes a single draft and plans it under its product's lock, which
//! succeeds even if that changes all the time. Each success doubles the number.

use std::collections::HashSet;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use stanchion_catalog::{CatalogError, ProductInput, Saved, Write, currency};
use stanchion_kernel::Uuid;
use stanchion_store::StoreError::{Busy, Conflict, StatementTimeout};
use stanchion_store::{Backend, Tx};

use super::batch::{Item, MAX_ROWS, hash};
use super::bundles::{self, Pass};
use super::outcome::{Outcome, Planned};
use super::round::Round;
use super::{BadLine, ImportFailure, Run, snapshot, surprises};
use crate::plan::{Context, Stored};
use crate::withdrawn;

/// Time for which SQLite's lock stays free before a batch with stock. Other processes poll for it,
/// and would otherwise starve.
const SQLITE_PAUSE: Duration = Duration::from_millis(5);
/// Largest number of attempts in a row that finish no draft. A busy database needs no pause,
/// because each waits for a timeout.
const MAX_FAILURES: u32 = 30;
/// Number of such attempts after which a SKU or slug that the database reports as taken no longer
/// counts as a race.
const MAX_RACES: u32 = 5;
/// Number of drafts after which other tasks can run.
const YIELD_AFTER: usize = 50;
/// Time for which a transaction should keep the other writers of a SQLite file waiting.
const LOCK_TIME: Duration = Duration::from_millis(50);
/// Smallest limit for the rows of an attempt, because on a slow disk even an empty commit takes
/// long.
const MIN_ROWS: usize = 100;

#[derive(Clone, Copy, PartialEq, Eq)]
enum State {
    Open,
    Deferred,
    Finished,
}

/// Drafts are named by their index in `items`.
struct Job<'a> {
    run: &'a Run,
    pass: Pass,
    items: &'a [Item],
    states: Vec<State>,
    /// The open drafts in the order in which they are tried.
    open: Vec<usize>,
    /// Largest number of drafts in the next attempt.
    size: usize,
    /// Number of attempts since the last one that finished a draft.
    failures: u32,
    /// The products that a dry run would have created in this batch.
    foreseen: Stored,
    /// The plans that the current attempt has finished.
    finished: Vec<Planned>,
    outcome: Outcome,
}

pub(super) async fn write(run: &Run, items: Vec<Item>, pass: Pass) -> Outcome {
    let mut job = Job {
        run,
        pass,
        items: &items,
        states: vec![State::Open; items.len()],
        open: (0..items.len()).collect(),
        size: MAX_ROWS,
        failures: 0,
        foreseen: Stored::default(),
        finished: Vec::new(),
        outcome: Outcome::default(),
    };
    let failure = job.write_all().await.err();
    let Job {
        states, outcome, ..
    } = job;
    let deferred = items.into_iter().zip(states);
    let deferred = deferred.filter_map(|(item, state)| (state == State::Deferred).then_some(item));
    Outcome {
        deferred: deferred.collect(),
        failure,
        ..outcome
    }
}

impl Job<'_> {
    async fn write_all(&mut self) -> Result<(), ImportFailure> {
        while !self.open.is_empty() {
            // During the first pass, the reader checks this.
            if self.pass != Pass::First {
                self.run.target.check()?;
            }
            let before = self.open.len();
            let result = self.attempt().await;
            self.open.retain(|at| self.states[*at] == State::Open);
            let finished = std::mem::take(&mut self.finished);
            self.outcome.settle(self.run, finished).await?;
            if self.open.len() < before {
                self.failures = 0;
            }
            let error = match result {
                Ok(()) if self.open.len() < before => continue,
                Ok(()) => Conflict("other clients keep changing the same products".into()),
                Err(CatalogError::Store(error @ (Busy(_) | Conflict(_) | StatementTimeout))) => {
                    self.postpone_first();
                    error
                }
                Err(error) => return Err(error.into()),
            };
            self.failures += 1;
            if self.failures == MAX_FAILURES {
                return Err(CatalogError::from(error).into());
            }
            tracing::debug!(%error, "retrying a product write");
            self.size = 1;
        }
        Ok(())
    }

    /// Moves the first draft to the end, because its product may stay locked. Those that must
    /// follow it move along.
    fn postpone_first(&mut self) {
        let mut hashes = HashSet::<u64>::new();
        let mut postponed = Vec::new();
        self.open.retain(|&at| {
            let own = &self.items[at].hashes;
            let moves = postponed.is_empty() || own.iter().any(|hash| hashes.contains(hash));
            if moves {
                hashes.extend(own);
                postponed.push(at);
            }
            !moves
        });
        self.open.extend(postponed);
    }

    /// Reads some products, plans and writes them. Those that another client has changed in the
    /// meantime stay open.
    async fn attempt(&mut self) -> Result<(), CatalogError> {
        let catalog = &self.run.importer.catalog;
        let items = self.items;
        let next = self.next_drafts();
        let keys: Vec<_> = next.iter().map(|at| &items[*at].keys).collect();
        let owners = snapshot::owners(catalog, &keys).await?;
        let (mut stored, count) = snapshot::load(catalog, &owners).await?;
        let covered = if count < next.len() { count } else { self.size };
        self.size = MAX_ROWS.min(2 * covered);
        let lock = match (&owners[..], self.failures > 0 && !self.run.options.dry_run) {
            ([ids], true) => self.lock(ids, &mut stored).await?,
            _ => None,
        };
        let mut round = Round::default();
        for (n, at) in next.into_iter().take(count).enumerate() {
            self.add_to_round(at, &owners[n], &mut stored, &mut round);
            if n % YIELD_AFTER == YIELD_AFTER - 1 {
                tokio::task::yield_now().await;
            }
        }
        round.merge_chains(catalog, &mut stored);
        for planned in round.unwritten {
            self.finish(planned);
        }
        if self.run.options.dry_run {
            for (plans, write) in round.bulk {
                self.foresee(plans, &write, &stored);
            }
        } else {
            self.write_bulk(lock, round.bulk).await?;
        }
        for (planned, write) in round.singles {
            self.write_single(planned, write, &stored).await?;
        }
        Ok(())
    }

    /// Lists the drafts of the next attempt.
    fn next_drafts(&self) -> Vec<usize> {
        let mut room = self.run.max_rows.load(Relaxed);
        let next = self.open.iter().take(self.size).take_while(|at| {
            let fits = room > 0;
            room = room.saturating_sub(self.items[**at].draft.rows());
            fits
        });
        next.copied().collect()
    }

    /// Plans a draft that names the products `owners`, unless it must wait for an earlier one.
    fn add_to_round(&mut self, at: usize, owners: &[Uuid], stored: &mut Stored, round: &mut Round) {
        let items = self.items;
        let mut hashes = items[at].hashes.clone();
        hashes.extend(owners.iter().map(hash));
        if hashes.iter().any(|hash| round.blocked.contains(hash)) {
            round.blocked.extend(hashes);
        } else if self.run.bundles.follows_deferred(&items[at]) {
            self.defer(at);
        } else if let Err(duplicate) = self.claim_skus(at) {
            self.release_skus(at);
            self.states[at] = State::Finished;
            self.outcome.rejected.push(duplicate);
        } else {
            self.add_foreseen(at, stored);
            let (planned, write) = self.plan(at, stored);
            // The stock of a SKU and the images of a product are applied once after each attempt.
            round.blocked.extend(items[at].keys.skus.iter().map(hash));
            let mut is_last = planned.gallery.is_some();
            if let Some(write) = write {
                is_last |= !round.add(planned, write, stored, self.context().now);
            } else {
                round.add_unwritten(planned, owners);
            }
            if is_last {
                round.blocked.extend(hashes);
            }
        }
    }

    /// Locks the first of these products that exists, and reads it again.
    async fn lock(&self, ids: &[Uuid], stored: &mut Stored) -> Result<Option<Tx>, CatalogError> {
        let Some(&id) = ids.iter().find(|id| stored.with_id(**id).is_some()) else {
            return Ok(None);
        };
        let importer = &self.run.importer;
        let mut tx = importer.store.begin_with_reads().await?;
        match importer.catalog.lock_product(&mut tx, id).await {
            Ok(product) => stored.insert(product),
            Err(CatalogError::NotFound) => return Ok(None),
            Err(error) => return Err(error),
        }
        Ok(Some(tx))
    }

    fn context(&self) -> Context {
        Context {
            currency: self.run.currency.get().cloned(),
            markets: self.run.markets.clone(),
            locales: self.run.locales.clone(),
            now: self.run.importer.store.clock().now(),
        }
    }

    fn plan(&self, at: usize, stored: &Stored) -> (Planned, Option<Write>) {
        let context = self.context();
        let mut plan = self.items[at].draft.plan(stored, &context);
        let id = plan.product;
        let input = plan.input.take();
        let prepared = input.map_or(Ok(None), |input| self.prepare(at, id, input, stored));
        let write = prepared.as_ref().ok().and_then(Option::as_ref);
        let current = id.and_then(|id| stored.with_id(id));
        if let Some(listed) = &self.run.listed {
            listed.add(current, write, &plan.rows);
            if let Some(twin) = plan.twin.and_then(|id| stored.with_id(id)) {
                listed.add_whole(twin);
            }
        }
        if let Some(write) = write {
            let found = surprises::find(
                current,
                write,
                &plan.rows,
                &self.run.markets,
                surprises::is_import_jump,
                context.now,
            );
            plan.warnings.extend(found);
            plan.warnings
                .extend(surprises::similar_options(write, &plan.rows));
        }
        let planned = Planned::new(at, plan, write, &self.run.options);
        match prepared {
            Ok(write) => (planned, write),
            Err(error) => (planned.refused(error), None),
        }
    }

    /// Prepares a write, and finds the conflicts that the database would report only by failing a
    /// whole batch, and not in a dry run.
    fn prepare(
        &self,
        at: usize,
        id: Option<Uuid>,
        input: ProductInput,
        stored: &Stored,
    ) -> Result<Option<Write>, CatalogError> {
        let current = id.and_then(|id| stored.with_id(id));
        // A line of NDJSON has checked that it overwrites all unreadable fields. Any other draft
        // would store their placeholders.
        if let Some(product) = current.filter(|_| self.items[at].line.is_none()) {
            product.check_readable()?;
        }
        let Some(mut write) = self.run.importer.catalog.prepare(current, input)? else {
            return Ok(None);
        };
        if let Some(current) = current {
            withdrawn::renew(current, &mut write);
        }
        let slug = &write.fields.slug;
        let owner = stored.with_slug(slug).filter(|_| !slug.is_empty());
        if let Some(owner) = owner.filter(|owner| owner.id != write.id) {
            let slug = slug.clone();
            let id = Some(owner.id);
            return Err(CatalogError::SlugTaken { slug, id });
        }
        for sku in write.variants.iter().map(|new| &new.fields.sku) {
            if let Some(owner) = stored.with_sku(sku).filter(|owner| owner.id != write.id) {
                let sku = sku.clone();
                let id = Some(owner.id);
                return Err(CatalogError::SkuTaken { sku, id });
            }
        }
        if write.is_new() {
            let known = &self.run.currency;
            currency::check(known.get().map(String::as_str), write.currency.as_deref())?;
            let code = known.get_or_init(|| write.currency.clone().unwrap_or_default());
            write.currency = Some(code.clone());
            write.id = self.items[at].id;
        }
        if let Some(currency) = self.run.currency.get() {
            write.check_conversions(&self.run.markets, currency)?;
            if !self.run.options.force {
                let now = self.run.importer.store.clock().now();
                write.check_running_sales(&self.run.markets, currency, now)?;
            }
        }
        Ok(Some(write))
    }

    async fn write_bulk(
        &mut self,
        lock: Option<Tx>,
        bulk: Vec<(Vec<Planned>, Write)>,
    ) -> Result<(), CatalogError> {
        if bulk.is_empty() {
            if let Some(tx) = lock {
                tx.rollback().await?;
            }
            return Ok(());
        }
        let (mut plans, writes): (Vec<_>, Vec<_>) = bulk.into_iter().unzip();
        match self.commit(lock, writes.into(), &plans).await {
            Ok(saved) => {
                let results = plans.into_iter().zip(saved);
                let written = results.filter_map(|(plans, saved)| saved.map(|_| plans));
                for planned in written.flatten() {
                    self.finish(planned);
                }
            }
            Err(error) if plans.len() == 1 && plans[0].len() == 1 => {
                self.fail(plans[0].remove(0), error)?;
            }
            Err(error) if error.stops_all_writes() => return Err(error),
            // The next attempts take fewer products, until the rejected one is alone.
            Err(_) => {}
        }
        Ok(())
    }

    async fn commit(
        &self,
        mut tx: Option<Tx>,
        writes: Arc<[Write]>,
        plans: &[Vec<Planned>],
    ) -> Result<Vec<Option<Saved>>, CatalogError> {
        let importer = &self.run.importer;
        let _turn = if tx.is_none() {
            importer.catalog.add_categories(&writes).await?;
            importer.turns.acquire().await.ok()
        } else {
            None
        };
        let has_stock = |planned: &Planned| planned.first_stocks().next().is_some();
        if tx.is_none() && plans.iter().flatten().any(has_stock) {
            if matches!(importer.store.backend(), Backend::Sqlite(_)) {
                importer.store.begin().await?.rollback().await?;
                tokio::time::sleep(SQLITE_PAUSE).await;
            }
            tx = Some(importer.store.begin_with_reads().await?);
        }
        let clock = importer.store.clock();
        let started = clock.monotonic();
        let rows: usize = writes.iter().map(|write| write.variants.len().max(1)).sum();
        let saved = importer.catalog.write(tx.as_mut(), writes).await?;
        if let Some(mut tx) = tx {
            let mut stocks = Vec::new();
            for (plans, saved) in plans.iter().zip(&saved) {
                if saved.is_some() {
                    stocks.extend(plans.iter().flat_map(Planned::first_stocks));
                }
            }
            if !stocks.is_empty() {
                self.run.target.first_stock(&mut tx, &stocks).await?;
            }
            tx.commit().await?;
        }
        if matches!(importer.store.backend(), Backend::Sqlite(_)) {
            self.pace(rows, clock.monotonic().saturating_sub(started));
        }
        Ok(saved)
    }

    /// Adapts the size of the next transactions to the time that one with so many rows has taken.
    fn pace(&self, rows: usize, took: Duration) {
        let limit = if took > LOCK_TIME * 3 / 2 {
            rows / 2
        } else {
            self.run.max_rows.load(Relaxed) * 9 / 8
        };
        self.run
            .max_rows
            .store(limit.clamp(MIN_ROWS, MAX_ROWS), Relaxed);
    }

    /// Writes a product whose stock must change in the same transaction.
    async fn write_single(
        &mut self,
        mut planned: Planned,
        write: Write,
        stored: &Stored,
    ) -> Result<(), CatalogError> {
        let current = stored.with_id(write.id);
        match bundles::has_components(self.run, current, &write, self.pass).await {
            Ok(true) => {}
            Ok(false) => {
                if self.pass == Pass::Parts {
                    self.write_parts(planned.at, stored).await?;
                }
                self.defer(planned.at);
                return Ok(());
            }
            Err(error) => return self.fail(planned, error),
        }
        let target = &self.run.target;
        let cleared = target.cleared_skus(&write, &planned.stocks()).await;
        match cleared {
            Ok(skus) => planned.warn_of("cleared_stock", skus),
            Err(error) => return self.fail(planned, error),
        }
        let write: Arc<[Write]> = Arc::new([write]);
        let stocks = planned.stocks();
        let result = target.store(Arc::clone(&write), &stocks).await;
        match result {
            Ok(true) if self.run.options.dry_run => self.foresee(vec![planned], &write[0], stored),
            Ok(true) => self.finish(planned),
            Ok(false) => {}
            Err(error) => self.fail(planned, error)?,
        }
        Ok(())
    }

    /// Writes a product without its new bundles, so that other products find their components. A
    /// later pass completes or rejects it.
    async fn write_parts(&self, at: usize, stored: &Stored) -> Result<(), CatalogError> {
        let plan = self.items[at].draft.plan(stored, &self.context());
        let Some(mut input) = plan.input else {
            return Ok(());
        };
        bundles::leave_out(&mut input, plan.product.and_then(|id| stored.with_id(id)));
        let Ok(Some(write)) = self.prepare(at, plan.product, input, stored) else {
            return Ok(());
        };
        let write: Arc<[Write]> = Arc::new([write]);
        match self.run.target.store(Arc::clone(&write), &[]).await {
            Ok(true) => self.run.bundles.add_parts(&write[0]),
            Err(error) if error.stops_all_writes() => return Err(error),
            Ok(false) | Err(_) => {}
        }
        Ok(())
    }

    /// Finishes a write of a dry run.
    fn foresee(&mut self, plans: Vec<Planned>, write: &Write, stored: &Stored) {
        let current = stored.with_id(write.id);
        let first = surprises::first_sku(current, write, plans[0].first_sku());
        self.run
            .target
            .preview()
            .add(current, write, first, &self.run.markets);
        if write.is_new() {
            let saved = Saved {
                slug: write.fields.slug.clone(),
                currency: write.currency.clone().unwrap_or_default(),
                updated_at: self.run.importer.store.clock().now(),
            };
            self.foreseen.insert(write.applied_to(None, saved));
        }
        for planned in plans {
            self.finish(planned);
        }
    }

    /// Lets a draft of a dry run see the products that earlier ones would have created.
    fn add_foreseen(&self, at: usize, stored: &mut Stored) {
        let keys = &self.items[at].keys;
        let foreseen = &self.foreseen;
        let of_slugs = keys
            .slugs
            .iter()
            .filter_map(|slug| foreseen.with_slug(slug));
        let of_skus = keys.skus.iter().filter_map(|sku| foreseen.with_sku(sku));
        for product in of_slugs.chain(of_skus) {
            if stored.with_id(product.id).is_none() {
                stored.insert(product.clone());
            }
        }
    }

    /// Handles the error of one product's write.
    fn fail(&mut self, planned: Planned, error: CatalogError) -> Result<(), CatalogError> {
        match error {
            error if error.stops_all_writes() => return Err(error),
            // Another client has taken it since the products were read, so the next plan will know
            // its owner.
            CatalogError::SkuTaken { .. } | CatalogError::SlugTaken { .. }
                if self.failures < MAX_RACES => {}
            error => self.finish(planned.refused(error)),
        }
        Ok(())
    }

    fn finish(&mut self, mut planned: Planned) {
        if self.pass != Pass::First {
            planned.count_as_created(|sku| self.run.bundles.take_part(sku));
        }
        if planned.is_rejected() {
            self.release_skus(planned.at);
        }
        self.states[planned.at] = State::Finished;
        self.finished.push(planned);
    }

    fn defer(&mut self, at: usize) {
        self.run.bundles.defer(&self.items[at]);
        self.states[at] = State::Deferred;
    }

    fn claim_skus(&self, at: usize) -> Result<(), BadLine> {
        let item = &self.items[at];
        let Some((seen, line)) = self.run.seen.as_ref().zip(item.line) else {
            return Ok(());
        };
        let mut skus = item.keys.skus.iter();
        let claimed = skus.try_for_each(|sku| seen.claim(sku, line));
        claimed.map_err(|reason| BadLine { line, reason })
    }

    fn release_skus(&self, at: usize) {
        let item = &self.items[at];
        if let Some((seen, line)) = self.run.seen.as_ref().zip(item.line) {
            for sku in &item.keys.skus {
                seen.release(sku, line);
            }
        }
    }
}
