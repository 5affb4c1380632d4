//! Lets concurrent requests create their products in one transaction.
//!
//! A batch takes as many statements as a single product, and one commit. It expects the usual case, in which every SKU, slug and
//! idempotency key is new. If one is not, or another client holds a lock, the batch is rolled back and each request runs on its own, where
//! it gets its own result. A bad request thus costs the others one wasted attempt, but cannot make them fail.

use std::sync::Arc;
use std::time::Duration;

use stanchion_catalog::{Catalog, Product, Write};
use stanchion_kernel::calls::{self, CallKind};
use stanchion_store::idempotency::{IdempotencyKey, StoredResponse, store_responses};
use stanchion_store::{Batcher, StoreError};
use stanchion_web::Host;

use super::save::stale;
use crate::error::ShopError;

/// Largest number of products in a transaction.
const MAX_BATCH: usize = 100;

/// Writes the response for a new product.
pub(super) type Respond = Arc<dyn Fn(&Product) -> Result<StoredResponse, ShopError> + Send + Sync>;

/// A product to create. With an idempotency key, its response is stored in the same transaction.
pub(super) struct Creation {
    pub(super) write: Write,
    pub(super) once: Option<(IdempotencyKey, Respond)>,
}

/// A new product, with the response that was stored for its idempotency key.
type Created = (Product, Option<StoredResponse>);

#[derive(Debug)]
pub(super) struct Creations(Batcher<Creation, Result<Created, StoreError>>);

impl Creations {
    pub(super) fn new(host: &Host, catalog: &Catalog) -> Self {
        let host = host.clone();
        let catalog = catalog.clone();
        Self(Batcher::new(MAX_BATCH, move |batch: Vec<Creation>| {
            let host = host.clone();
            let catalog = catalog.clone();
            let count = batch.len();
            async move {
                match create_all(&host, &catalog, batch).await {
                    Ok(created) => created.into_iter().map(Ok).collect(),
                    Err(error) => vec![Err(error); count],
                }
            }
        }))
    }

    /// Creates a product in the next batch. `None` means that nothing was written, and that the caller must try it alone.
    pub(super) async fn create(&self, creation: Creation) -> Result<Option<Created>, StoreError> {
        let _call = calls::begin(CallKind::Statement, "product_create");
        let created = self.0.call(vec![creation]).await;
        created.and_then(|mut created| created.pop()).transpose()
    }
}

/// Returns nothing if a single request may have caused the failure. An error concerns all of them.
async fn create_all(
    host: &Host,
    catalog: &Catalog,
    batch: Vec<Creation>,
) -> Result<Vec<Created>, StoreError> {
    let mut tx = host.store.begin().await?;
    tx.shorten_lock_timeout().await?;
    let write = async {
        let (writes, once): (Vec<_>, Vec<_>) = batch
            .into_iter()
            .map(|creation| (creation.write, creation.once))
            .unzip();
        let writes: Arc<[Write]> = writes.into();
        let saved = catalog.write(Some(&mut tx), Arc::clone(&writes)).await?;
        let mut created = Vec::new();
        let mut responses = Vec::new();
        for ((write, saved), once) in writes.iter().zip(saved).zip(once) {
            let product = write.applied_to(None, saved.ok_or_else(stale)?);
            let mut stored = None;
            if let Some((key, respond)) = once {
                responses.push((key, stored.insert(respond(&product)?).clone()));
            }
            created.push((product, stored));
        }
        let keep = Duration::from_secs(host.http.idempotency_keep_seconds);
        store_responses(&mut tx, responses, keep).await?;
        Ok::<_, ShopError>(created)
    };
    match write.await {
        Ok(created) => tx.commit().await.map(|()| created),
        Err(error) => match error.of_store() {
            Some(outage @ StoreError::Unavailable(_)) => Err(outage.clone()),
            _ => Ok(Vec::new()),
        },
    }
}
