//! Lets concurrent requests create and edit their products in one transaction.
//!
//! A batch takes two round trips and one commit, like a single product. It skips an edit whose
//! product is locked or has changed, and that request then runs on its own.
//!
//! It expects the usual case, in which every new SKU, slug and idempotency key is free. If one is
//! not, the batch is rolled back and each request runs on its own, where it gets its own result. A
//! bad request thus costs the others one wasted attempt, but cannot make them fail.

use std::sync::Arc;
use std::time::Duration;

use stanchion_catalog::{Catalog, Product, Saved, Write};
use stanchion_kernel::calls::{self, CallKind};
use stanchion_shop::ShopError;
use stanchion_store::idempotency::{IdempotencyKey, StoredResponse, store_responses};
use stanchion_store::{Batcher, StoreError};
use stanchion_web::Host;

/// Largest number of products in a transaction.
const MAX_BATCH: usize = 100;

/// Writes the response for a new product.
pub(super) type Respond = Arc<dyn Fn(&Product) -> Result<StoredResponse, ShopError> + Send + Sync>;

/// The idempotency key of a new product, whose response is stored in the same transaction.
type Once = (IdempotencyKey, Respond);

type Request = (Write, Option<Once>);

/// The result of a write, with the response that was stored for its idempotency key; `None` if it
/// was skipped.
type Outcome = Option<(Saved, Option<StoredResponse>)>;

#[derive(Debug)]
pub(super) struct SharedWrites(Batcher<Request, Result<Outcome, StoreError>>);

impl SharedWrites {
    pub(super) fn new(host: &Host, catalog: &Catalog) -> Self {
        let host = host.clone();
        let catalog = catalog.clone();
        Self(Batcher::new(MAX_BATCH, move |batch: Vec<Request>| {
            let host = host.clone();
            let catalog = catalog.clone();
            let count = batch.len();
            async move {
                match write_all(&host, &catalog, batch).await {
                    Ok(outcomes) => outcomes.into_iter().map(Ok).collect(),
                    Err(error) => vec![Err(error); count],
                }
            }
        }))
    }

    /// Stores a write in the next batch. It must not reach the stock. `None` means that nothing was
    /// written, and that the caller must try it alone.
    pub(super) async fn write(
        &self,
        write: &Write,
        once: Option<Once>,
    ) -> Result<Outcome, StoreError> {
        let _call = calls::begin(CallKind::Statement, "product_write");
        let outcomes = self.0.call(vec![(write.clone(), once)]).await;
        outcomes.unwrap_or_default().pop().unwrap_or(Ok(None))
    }
}

/// Returns nothing if all writes were skipped, or if a single request may have caused the failure.
/// An error concerns all of them.
async fn write_all(
    host: &Host,
    catalog: &Catalog,
    batch: Vec<Request>,
) -> Result<Vec<Outcome>, StoreError> {
    let mut tx = host.store.begin_with_reads().await?;
    let write = async {
        let (writes, once): (Vec<_>, Vec<_>) = batch.into_iter().unzip();
        let writes: Arc<[Write]> = writes.into();
        let saved = catalog
            .write_unless_locked(&mut tx, Arc::clone(&writes))
            .await?;
        let mut outcomes: Vec<Outcome> = Vec::new();
        let mut responses = Vec::new();
        for ((write, saved), once) in writes.iter().zip(saved).zip(once) {
            let mut stored = None;
            if let (Some(saved), Some((key, respond))) = (&saved, once) {
                let response = respond(&write.applied_to(None, saved.clone()))?;
                stored = Some(response.clone());
                responses.push((key, response));
            }
            outcomes.push(saved.map(|saved| (saved, stored)));
        }
        if outcomes.iter().all(Option::is_none) {
            return Ok(Vec::new());
        }
        let keep = Duration::from_secs(host.http.idempotency_retention_seconds);
        store_responses(&mut tx, responses, keep).await?;
        // The writes travel with the commit, so it too can fail because of a single request.
        tx.commit().await?;
        Ok::<_, ShopError>(outcomes)
    };
    match write.await {
        Ok(outcomes) => Ok(outcomes),
        Err(error) => match error.of_store() {
            Some(outage @ (StoreError::Unavailable(_) | StoreError::CommitUnknown(_))) => {
                Err(outage.clone())
            }
            _ => Ok(Vec::new()),
        },
    }
}
