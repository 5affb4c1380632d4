//! Writes of many products by their SKUs.
//!
//! Products are read, edited and written without a lock in between. If another client has changed a product in the meantime, it is
//! read and edited again. No change is lost, and the database never waits for the computation of an edit.
//!
//! If an attempt finishes no product, because of locks or changes, its products go to the end of the queue. The next attempt takes a
//! single product, which can wait for its lock without blocking others, and each success doubles the number again.

use stanchion_kernel::Timestamp;
use stanchion_kernel::json::REQUIRED;
use stanchion_store::StoreError::{Busy, Conflict, StatementTimeout};

use crate::backend::{Edit, OnCreate, Precondition, Upserted, edited};
use crate::import::surprises::{self, Surprise};
use crate::model::{NewProduct, Product};
use crate::row::Prepared;
use crate::{Catalog, CatalogError, Preview, patch};

/// Largest size of the stored products that are read and written at once, in bytes.
pub(crate) const MAX_BYTES: usize = 1024 * 1024;
/// Largest number of attempts in a row that finish no product. A busy database needs no pause, because each waits for a timeout.
const MAX_FAILURES: u32 = 30;
/// Number of products after which other tasks can run.
const YIELD_AFTER: usize = 50;

impl Catalog {
    /// Creates or replaces products by their SKUs, in a few transactions. No SKU may occur twice.
    ///
    /// # Errors
    /// [`CatalogError::Store`]. Some of the products can be written in this case.
    pub async fn upsert(&self, batch: Vec<NewProduct>) -> Result<Vec<Upserted>, CatalogError> {
        let skus: Vec<&str> = batch.iter().map(|new| new.sku.as_str()).collect();
        let replace =
            |at: usize, _: Option<&Product>| Ok(Edit::Replace(Box::new(batch[at].clone())));
        let edited = self.edit_by_sku(&skus, replace, Mode::Write(None)).await;
        edited.result?;
        edited.outcomes.into_iter().flatten().collect()
    }

    /// Edits the product with each SKU, or creates it if it is missing. No SKU may occur twice.
    ///
    /// `edit` returns the edit for an index of `skus` and its stored product. It is called again after a conflict.
    pub(crate) async fn edit_by_sku<F>(&self, skus: &[&str], edit: F, mode: Mode<'_>) -> Edited
    where
        F: Fn(usize, Option<&Product>) -> Result<Edit, CatalogError> + Send + Sync,
    {
        let mut edits = Edits {
            skus,
            edit,
            mode,
            open: (0..skus.len()).collect(),
            batch_size: skus.len(),
            failures: 0,
            outcomes: skus.iter().map(|_| None).collect(),
            surprises: vec![Vec::new(); skus.len()],
        };
        let result = edits.write_all(self).await;
        let outcomes = edits.outcomes;
        let mut surprises = edits.surprises;
        for (outcome, found) in outcomes.iter().zip(&mut surprises) {
            if !matches!(outcome, Some(Ok(Upserted::Created | Upserted::Updated))) {
                found.clear();
            }
        }
        Edited {
            outcomes,
            surprises,
            result,
        }
    }

    /// Edits a product under its lock, which succeeds even if it changes all the time. Returns the new version, or `None` if the
    /// product must be read again, for example because it has another SKU or other components now.
    async fn update_locked(&self, read: &Product, edit: Edit) -> Result<Option<i64>, CatalogError> {
        match self
            .update(None, read.id, &Precondition::same_stock(read), edit)
            .await
        {
            Err(error) if is_rejection(&error) || matches!(error, CatalogError::Store(_)) => {
                Err(error)
            }
            result => Ok(result.ok().map(|product| product.version)),
        }
    }

    /// Prepares the write of an edit; `None` if the edit has no effect.
    fn prepare_edit(
        &self,
        current: Option<&Product>,
        edit: Edit,
    ) -> Result<Option<Prepared>, CatalogError> {
        match current {
            Some(current) => edited(current, &Precondition::Exists, &edit),
            None => Ok(Some(self.prepare(new_product(edit)?))),
        }
    }
}

/// Returns the product that an edit creates if none has its SKU.
pub(crate) fn new_product(edit: Edit) -> Result<NewProduct, CatalogError> {
    match edit {
        Edit::Replace(new) => Ok(*new),
        Edit::Patch(patch) => patch::apply(None, &patch).map_err(incomplete),
    }
}

/// Whether the database or [`OnCreate`] has rejected a single product, so that the others of its batch can be written.
fn is_rejection(error: &CatalogError) -> bool {
    error.is_group_conflict()
        || matches!(
            error,
            CatalogError::TooManyCategories
                | CatalogError::Invalid(_)
                | CatalogError::Unreadable(_)
        )
}

/// Explains the error of a patch for a missing product.
fn incomplete(mut error: CatalogError) -> CatalogError {
    if let CatalogError::Invalid(errors) = &mut error {
        for error in errors.iter_mut().filter(|error| error.message == REQUIRED) {
            error.message = format!("{REQUIRED}, because no product has this SKU");
        }
    }
    error
}

pub(crate) type Outcome = Result<Upserted, CatalogError>;

/// Effect of edits.
#[derive(Clone, Copy)]
pub(crate) enum Mode<'a> {
    Write(Option<&'a dyn OnCreate>),
    /// Only the outcomes are computed. Conflicts with other products stay unnoticed, because the database finds them.
    DryRun(Option<&'a Preview>),
}

/// Result of the edits of several products.
pub(crate) struct Edited {
    /// Outcome or error of each edit; `None` if it was not committed because of `result`.
    pub(crate) outcomes: Vec<Option<Outcome>>,
    /// Surprising effects of each edit that was written.
    pub(crate) surprises: Vec<Vec<Surprise>>,
    /// [`CatalogError::Store`] if the database failed.
    pub(crate) result: Result<(), CatalogError>,
}

/// Edits of products by SKU. Indexes refer to `skus`.
struct Edits<'a, F> {
    skus: &'a [&'a str],
    edit: F,
    mode: Mode<'a>,
    /// Edits that are not finished.
    open: Vec<usize>,
    /// Largest number of products to request at once. The database would otherwise send large products again and again.
    batch_size: usize,
    /// Number of attempts since the last one that finished an edit.
    failures: u32,
    /// Outcomes of finished edits.
    outcomes: Vec<Option<Outcome>>,
    /// Surprising effects of the last attempt of each edit.
    surprises: Vec<Vec<Surprise>>,
}

impl<F: Fn(usize, Option<&Product>) -> Result<Edit, CatalogError> + Send + Sync> Edits<'_, F> {
    async fn write_all(&mut self, catalog: &Catalog) -> Result<(), CatalogError> {
        while !self.open.is_empty() {
            let before = self.open.len();
            let error = match self.write_next(catalog).await {
                Ok(()) if self.open.len() < before => {
                    self.failures = 0;
                    continue;
                }
                Ok(()) => Conflict("other clients keep changing the same products".into()),
                Err(CatalogError::Store(error @ (Busy(_) | Conflict(_) | StatementTimeout))) => {
                    self.open.rotate_left(self.batch_size.min(before));
                    error
                }
                Err(error) => return Err(error),
            };
            self.failures += 1;
            if self.failures == MAX_FAILURES {
                return Err(error.into());
            }
            tracing::debug!(%error, "retrying a product write");
            self.batch_size = 1;
        }
        Ok(())
    }

    /// Reads some products, edits and writes them. Those that another client has changed in the meantime stay open, as do all after
    /// an error.
    async fn write_next(&mut self, catalog: &Catalog) -> Result<(), CatalogError> {
        let next = self.open.iter().take(self.batch_size);
        let skus: Vec<&str> = next.map(|at| self.skus[*at]).collect();
        let stored = catalog.backend().products_by_sku(&skus, MAX_BYTES).await?;
        let mut written = Vec::new();
        let mut batch = Vec::new();
        let mut finished = Vec::new();
        for (n, current) in stored.iter().enumerate() {
            let at = self.open[n];
            match self.prepare(catalog, at, current.as_ref()) {
                Ok(Some(new)) => {
                    self.record_findings(at, current.as_ref(), &new.product, catalog.clock.now());
                    written.push(at);
                    batch.push(new);
                }
                Ok(None) => finished.push((at, Ok(Upserted::Unchanged))),
                Err(error) => finished.push((at, Err(error))),
            }
            if n % YIELD_AFTER == YIELD_AFTER - 1 {
                tokio::task::yield_now().await;
            }
        }
        let versions = match (&written[..], &stored[..], self.mode) {
            ([], ..) | (.., Mode::DryRun(_)) => {
                Ok(batch.iter().map(|new| Some(new.version)).collect())
            }
            ([at], [Some(current)], _) if self.failures > 0 => {
                let version = catalog
                    .update_locked(current, (self.edit)(*at, Some(current))?)
                    .await;
                version.map(|version| vec![version])
            }
            (.., Mode::Write(on_create)) => {
                let _turn = catalog.upserts.acquire().await;
                catalog.backend().upsert(batch, on_create).await
            }
        };
        let versions = match (versions, &written[..]) {
            (Err(error), [at]) if is_rejection(&error) => {
                finished.push((*at, Err(error)));
                Vec::new()
            }
            // The next attempts take fewer products, in the same order, until the rejected one is alone.
            (Err(error), _) if is_rejection(&error) => return Ok(()),
            (versions, _) => versions?,
        };
        self.batch_size = 2 * stored.len();
        self.open.drain(..stored.len());
        for (at, version) in written.into_iter().zip(versions) {
            match version {
                Some(1) => finished.push((at, Ok(Upserted::Created))),
                Some(_) => finished.push((at, Ok(Upserted::Updated))),
                None => self.open.push(at),
            }
        }
        self.finish(finished);
        Ok(())
    }

    /// Prepares the write of an edit. A change of components is left to the caller, because it must reach the stock as well.
    fn prepare(
        &self,
        catalog: &Catalog,
        at: usize,
        current: Option<&Product>,
    ) -> Result<Option<Prepared>, CatalogError> {
        let new = catalog.prepare_edit(current, (self.edit)(at, current)?)?;
        let components = current.map_or(&[][..], |product| &product.components);
        let changes_components = new
            .as_ref()
            .is_some_and(|new| new.product.components != components);
        if changes_components {
            Err(CatalogError::ChangesComponents)
        } else {
            Ok(new)
        }
    }

    fn record_findings(
        &mut self,
        at: usize,
        old: Option<&Product>,
        new: &NewProduct,
        now: Timestamp,
    ) {
        self.surprises[at] = surprises::find(old, new, now);
        if let Mode::DryRun(Some(preview)) = self.mode {
            preview.add(old, new);
        }
    }

    fn finish(&mut self, finished: Vec<(usize, Outcome)>) {
        for (at, outcome) in finished {
            self.outcomes[at] = Some(outcome);
        }
    }
}
