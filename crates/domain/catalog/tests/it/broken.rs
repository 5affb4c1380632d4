//! Faulty backends. The conformance suite must reject each fault with the named case.

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use async_trait::async_trait;
use futures_util::FutureExt as _;
use stanchion_catalog::backend::{
    CatalogStore, CategoryStore, CheckedQuery, GroupStore, ImageRecords, Listed, OnCreate,
    Original, Position, Prepared, RowKey, View, ViewStore,
};
use stanchion_catalog::conformance::{self, Subject};
use stanchion_catalog::{
    AddedImage, Catalog, CatalogError, Category, CategoryEdit, Edit, GroupSummary, Image,
    ImageEdit, ImageList, ImageState, ImportOptions, NewImage, Precondition, Product, Rendition,
    Revision, RowState, SavedCategory, Status, Unreadable,
};
use stanchion_kernel::{Clock, Entropy, Ids, Uuid};
use stanchion_store::{StoreError, Tx};
use tokio::sync::mpsc;

use crate::databases;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Fault {
    VersionStays,
    PreconditionIgnored,
    DeletedIsStillRead,
    DeletedVersionIsOld,
    OwnTransactionInsteadOfTheCallers,
    TiesAreSkipped,
    StatusIgnored,
    CategoryIgnored,
    VariantsAreMixed,
    StoredProductsAreOld,
    ConflictsAreIgnored,
    ExportSkipsALine,
    SkuTakenIsIgnored,
    EmptyCategoriesAreVisible,
    ImagesAreForgotten,
    ImagesAreAddedTwice,
    PendingImagesStay,
    OrphansAreLost,
    ViewsAreLost,
    DraftsAreViewed,
    OldViewsCount,
    /// Not a wrong backend, but one that becomes unreachable.
    SecondUpsertFails,
}

#[derive(Debug)]
struct Faulty {
    inner: Arc<dyn CatalogStore>,
    fault: Fault,
    upserts: AtomicU32,
}

impl Faulty {
    fn catalog(subject: &Subject, fault: Fault) -> Catalog {
        let faulty = Self {
            inner: subject.catalog.backend(),
            fault,
            upserts: AtomicU32::new(0),
        };
        let ids = Ids::new(Clock::system(), Entropy::system());
        Catalog::with_port(Arc::new(faulty), ids, Clock::system(), [1; 32])
    }

    fn is(&self, fault: Fault) -> bool {
        self.fault == fault
    }

    fn tx<'a>(&self, tx: Option<&'a mut Tx>) -> Option<&'a mut Tx> {
        tx.filter(|_| !self.is(Fault::OwnTransactionInsteadOfTheCallers))
    }

    fn demand(&self, precondition: &Precondition) -> Precondition {
        if self.is(Fault::PreconditionIgnored) {
            Precondition::Exists
        } else {
            precondition.clone()
        }
    }
}

#[async_trait]
impl CatalogStore for Faulty {
    async fn products(&self, ids: &[Uuid]) -> Result<Vec<Product>, CatalogError> {
        let found = self.inner.products(ids).await?;
        if self.is(Fault::DeletedIsStillRead) && found.is_empty() {
            return Ok(ids.iter().map(|id| ghost(*id)).collect());
        }
        Ok(found)
    }

    async fn products_by_sku(
        &self,
        skus: &[&str],
        max_bytes: usize,
    ) -> Result<Vec<Option<Product>>, CatalogError> {
        let mut found = self.inner.products_by_sku(skus, max_bytes).await?;
        if self.is(Fault::StoredProductsAreOld) {
            for product in found.iter_mut().flatten() {
                product.name.push('?');
            }
        }
        if self.is(Fault::SecondUpsertFails) {
            // As with large products, so that each needs its own transaction.
            found.truncate(1);
        }
        Ok(found)
    }

    async fn statuses(&self, skus: &[&str]) -> Result<Vec<Option<Status>>, CatalogError> {
        self.inner.statuses(skus).await
    }

    fn parallel_upserts(&self) -> usize {
        self.inner.parallel_upserts()
    }

    async fn row_state(&self, id: Uuid) -> Result<Option<RowState>, CatalogError> {
        self.inner.row_state(id).await
    }

    async fn list(
        &self,
        query: &CheckedQuery,
        after: Option<&Position>,
    ) -> Result<Vec<Listed>, CatalogError> {
        let mut query = query.clone();
        let mut after = after.cloned();
        match self.fault {
            Fault::StatusIgnored => query.statuses = Status::ALL.to_vec(),
            Fault::CategoryIgnored => query.category = None,
            Fault::TiesAreSkipped => {
                if let Some(position) = &mut after {
                    position.row = RowKey::Number(i64::MAX);
                }
            }
            _ => {}
        }
        self.inner.list(&query, after.as_ref()).await
    }

    async fn export(
        &self,
        after: Option<String>,
        statuses: &[Status],
        limit: u32,
    ) -> Result<Vec<Product>, CatalogError> {
        let mut page = self.inner.export(after.clone(), statuses, limit).await?;
        if self.is(Fault::ExportSkipsALine) && after.is_some() && !page.is_empty() {
            page.remove(0);
        }
        Ok(page)
    }

    async fn find_unreadable(&self, limit: usize) -> Result<Vec<Unreadable>, CatalogError> {
        self.inner.find_unreadable(limit).await
    }

    async fn create(&self, tx: Option<&mut Tx>, new: Prepared) -> Result<Product, CatalogError> {
        if self.is(Fault::SkuTakenIsIgnored) {
            let id = new.id;
            self.inner.upsert(vec![new], None).await?;
            let found = self.inner.products(&[id]).await?.pop();
            return Ok(found.unwrap_or_else(|| ghost(id)));
        }
        self.inner.create(self.tx(tx), new).await
    }

    async fn update(
        &self,
        tx: Option<&mut Tx>,
        id: Uuid,
        precondition: &Precondition,
        edit: Edit,
    ) -> Result<Product, CatalogError> {
        let mut product = self
            .inner
            .update(self.tx(tx), id, &self.demand(precondition), edit)
            .await?;
        if self.is(Fault::VersionStays) {
            product.version = 1;
        }
        Ok(product)
    }

    async fn lock_product(&self, tx: &mut Tx, id: Uuid) -> Result<Product, CatalogError> {
        self.inner.lock_product(tx, id).await
    }

    async fn lock_skus(
        &self,
        tx: &mut Tx,
        skus: &[&str],
        wait: bool,
    ) -> Result<Vec<String>, CatalogError> {
        self.inner.lock_skus(tx, skus, wait).await
    }

    async fn delete(
        &self,
        tx: Option<&mut Tx>,
        id: Uuid,
        precondition: &Precondition,
    ) -> Result<Revision, CatalogError> {
        let mut revision = self
            .inner
            .delete(self.tx(tx), id, &self.demand(precondition))
            .await?;
        if self.is(Fault::DeletedVersionIsOld) {
            revision.version -= 1;
        }
        Ok(revision)
    }

    async fn refresh_statistics(&self) -> Result<(), CatalogError> {
        self.inner.refresh_statistics().await
    }

    async fn upsert(
        &self,
        batch: Vec<Prepared>,
        on_create: Option<&dyn OnCreate>,
    ) -> Result<Vec<Option<i64>>, CatalogError> {
        let number = self.upserts.fetch_add(1, Ordering::Relaxed);
        if self.is(Fault::SecondUpsertFails) && number == 1 {
            return Err(StoreError::Unavailable("as a test".to_owned()).into());
        }
        let mut versions = self.inner.upsert(batch, on_create).await?;
        if self.is(Fault::ConflictsAreIgnored) {
            versions
                .iter_mut()
                .for_each(|version| *version = version.or(Some(2)));
        }
        Ok(versions)
    }
}

#[async_trait]
impl CategoryStore for Faulty {
    async fn categories(&self) -> Result<Vec<Category>, CatalogError> {
        self.inner.categories().await
    }

    async fn active_categories(&self) -> Result<Vec<String>, CatalogError> {
        if self.is(Fault::EmptyCategoriesAreVisible) {
            return Ok(self
                .categories()
                .await?
                .into_iter()
                .map(|it| it.name)
                .collect());
        }
        self.inner.active_categories().await
    }

    async fn put_category(
        &self,
        name: &str,
        edit: CategoryEdit,
    ) -> Result<SavedCategory, CatalogError> {
        self.inner.put_category(name, edit).await
    }

    async fn delete_category(&self, name: &str) -> Result<(), CatalogError> {
        self.inner.delete_category(name).await
    }
}

#[async_trait]
impl ImageRecords for Faulty {
    async fn product_of_image(&self, id: Uuid) -> Result<Option<Product>, CatalogError> {
        self.inner.product_of_image(id).await
    }

    async fn pending_images(
        &self,
        after: Option<Uuid>,
        limit: u32,
    ) -> Result<Vec<Uuid>, CatalogError> {
        if self.is(Fault::PendingImagesStay) {
            return Ok([1, 2, 3].map(Uuid::from_u128).to_vec());
        }
        self.inner.pending_images(after, limit).await
    }

    async fn orphaned_images(
        &self,
        after: Option<Uuid>,
        limit: u32,
    ) -> Result<Vec<Uuid>, CatalogError> {
        if self.is(Fault::OrphansAreLost) {
            return Ok(Vec::new());
        }
        self.inner.orphaned_images(after, limit).await
    }

    async fn add_image(
        &self,
        tx: Option<&mut Tx>,
        mut new: NewImage,
    ) -> Result<AddedImage, CatalogError> {
        if self.is(Fault::ImagesAreAddedTwice) {
            new.content_hash[..16].copy_from_slice(new.id.as_bytes());
        }
        let mut added = self.inner.add_image(self.tx(tx), new).await?;
        if self.is(Fault::ImagesAreForgotten) {
            added.product.images.clear();
        }
        Ok(added)
    }

    async fn lock_image(&self, tx: &mut Tx, id: Uuid) -> Result<Image, CatalogError> {
        self.inner.lock_image(tx, id).await
    }

    async fn settle_image(
        &self,
        tx: Option<&mut Tx>,
        id: Uuid,
        state: ImageState,
        renditions: Vec<Rendition>,
    ) -> Result<Product, CatalogError> {
        self.inner
            .settle_image(self.tx(tx), id, state, renditions)
            .await
    }

    async fn edit_image(
        &self,
        tx: Option<&mut Tx>,
        id: Uuid,
        edit: ImageEdit,
    ) -> Result<Product, CatalogError> {
        self.inner.edit_image(self.tx(tx), id, edit).await
    }

    async fn remove_image(&self, tx: Option<&mut Tx>, id: Uuid) -> Result<Product, CatalogError> {
        self.inner.remove_image(self.tx(tx), id).await
    }

    async fn forget_image(&self, tx: &mut Tx, id: Uuid) -> Result<(), CatalogError> {
        self.inner.forget_image(tx, id).await
    }

    async fn image_of_source(&self, source: &str) -> Result<Option<Original>, CatalogError> {
        self.inner.image_of_source(source).await
    }

    async fn image_lists(
        &self,
        tx: Option<&mut Tx>,
        skus: &[&str],
    ) -> Result<Vec<ImageList>, CatalogError> {
        self.inner.image_lists(tx, skus).await
    }

    async fn put_image_lists(&self, tx: &mut Tx, lists: &[ImageList]) -> Result<(), CatalogError> {
        self.inner.put_image_lists(tx, lists).await
    }

    async fn put_downloaded(&self, tx: &mut Tx, list: &ImageList) -> Result<(), CatalogError> {
        self.inner.put_downloaded(tx, list).await
    }
}

#[async_trait]
impl GroupStore for Faulty {
    async fn variants(&self, slugs: &[&str]) -> Result<Vec<Product>, CatalogError> {
        let mut variants = self.inner.variants(slugs).await?;
        if self.is(Fault::VariantsAreMixed) {
            variants.sort_by_key(|variant| variant.id);
        }
        Ok(variants)
    }

    async fn groups(
        &self,
        after: &str,
        any_status: bool,
        limit: u32,
    ) -> Result<Vec<GroupSummary>, CatalogError> {
        self.inner.groups(after, any_status, limit).await
    }

    async fn ungrouped(&self, after: Uuid, limit: u32) -> Result<Vec<Product>, CatalogError> {
        self.inner.ungrouped(after, limit).await
    }
}

#[async_trait]
impl ViewStore for Faulty {
    async fn count_views(&self, day: i64, views: &[View]) -> Result<Vec<bool>, StoreError> {
        let mut views = views.to_vec();
        if self.is(Fault::ViewsAreLost) {
            let all = views.len();
            views.dedup();
            self.inner.count_views(day, &views).await?;
            return Ok(vec![true; all]);
        }
        for view in &mut views {
            view.sees_everything |= self.is(Fault::DraftsAreViewed);
        }
        self.inner.count_views(day, &views).await
    }

    async fn recent_views(
        &self,
        since: i64,
        after: Uuid,
        limit: u32,
    ) -> Result<Vec<(Uuid, i64)>, StoreError> {
        let since = if self.is(Fault::OldViewsCount) {
            0
        } else {
            since
        };
        self.inner.recent_views(since, after, limit).await
    }

    async fn popularity(&self) -> Result<Vec<(Uuid, i64)>, StoreError> {
        self.inner.popularity().await
    }

    async fn set_popularity(
        &self,
        since: i64,
        products: &[(Uuid, i64)],
    ) -> Result<u64, StoreError> {
        self.inner.set_popularity(since, products).await
    }
}

/// A product that is not in the database.
fn ghost(id: Uuid) -> Product {
    let text = format!(
        r#"{{"id": "{id}", "sku": "GHOST", "name": "Ghost", "description": "", "category": "none", "images": [], "track_stock": true,
            "price": {{"amount": 1, "currency": "EUR"}}, "attributes": {{}}, "status": "active", "version": 1,
            "created_at": "2024-01-01T00:00:00Z", "updated_at": "2024-01-01T00:00:00Z"}}"#
    );
    serde_json::from_str(&text).unwrap()
}

/// Whether the case `name` rejects a backend with this fault.
async fn rejects(fault: Fault, name: &str) -> bool {
    let (subject, _file) = databases::sqlite().await;
    let catalog = Faulty::catalog(&subject, fault);
    let store = subject.store;
    let case = conformance::run(name, Subject { store, catalog });
    std::panic::AssertUnwindSafe(case)
        .catch_unwind()
        .await
        .is_err()
}

macro_rules! rejected {
    ($($fault:ident by $case:ident,)*) => {
        $(#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
        async fn $case() {
            assert!(rejects(Fault::$fault, stringify!($case)).await, "{:?} was accepted", Fault::$fault);
        })*
    };
}

rejected! {
    VersionStays by every_change_increases_version_and_time,
    PreconditionIgnored by a_stale_precondition_changes_nothing,
    DeletedIsStillRead by a_deleted_product_cannot_be_read_and_has_a_new_version,
    OwnTransactionInsteadOfTheCallers by a_rollback_undoes_all_writes_of_a_shared_transaction,
    TiesAreSkipped by equal_sort_keys_lose_no_product_between_pages,
    StatusIgnored by lists_contain_only_the_requested_statuses,
    CategoryIgnored by filters_are_exact,
    VariantsAreMixed by a_scan_returns_whole_groups_in_order,
    StoredProductsAreOld by a_repeated_import_changes_nothing,
    ConflictsAreIgnored by an_upsert_skips_products_that_have_changed_since_they_were_read,
    ExportSkipsALine by export_import_export_is_byte_identical,
    SkuTakenIsIgnored by a_sku_belongs_to_one_live_product,
    EmptyCategoriesAreVisible by only_categories_with_active_products_are_visible,
    ImagesAreForgotten by images_are_part_of_their_product,
    ImagesAreAddedTwice by a_product_has_each_image_once,
    PendingImagesStay by pending_images_are_listed_until_they_are_ready,
    OrphansAreLost by images_of_a_deleted_product_are_listed_until_they_are_removed,
    ViewsAreLost by the_most_viewed_products_come_first,
    DraftsAreViewed by views_are_counted_for_visible_products_only,
    OldViewsCount by views_expire,
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_deleted_product_with_an_old_version_is_rejected() {
    let case = "a_deleted_product_cannot_be_read_and_has_a_new_version";
    assert!(rejects(Fault::DeletedVersionIsOld, case).await);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_failed_import_counts_the_lines_that_were_committed() {
    let (subject, _file) = databases::sqlite().await;
    let catalog = Faulty::catalog(&subject, Fault::SecondUpsertFails);
    let skus = ["A", "B", "C", "D"];
    let line = |sku| {
        format!(
            r#"{{"sku":"{sku}","name":"Lamp","category":"lamps","price":{{"amount":5,"currency":"EUR"}}}}"#
        ) + "\n"
    };
    let input = std::io::Cursor::new(skus.map(line).concat());
    let (events, _) = mpsc::channel(1);
    let import = catalog.import(input, ImportOptions::default(), events);
    let committed = import.await.unwrap_err().committed;
    let stored = subject
        .catalog
        .backend()
        .products_by_sku(&skus, 1 << 20)
        .await;
    let stored = stored.unwrap().iter().flatten().count();
    assert_eq!((committed.created, committed.lines), (1, 1));
    assert_eq!(stored, 1);
}
