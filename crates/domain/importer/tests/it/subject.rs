//! A catalog with its importer, and without stock and images.

use std::io::{self, Cursor};
use std::sync::Arc;

use async_trait::async_trait;
use futures_util::TryStreamExt as _;
use serde_json::Value;
use stanchion_catalog::{
    Audience, Catalog, CatalogError, EditKind, Precondition, Product, ProductEdit, Write,
};
use stanchion_importer::shop_file::{
    Format, Mapping, Options, Reader, Sheet, ShopFileError, detect,
};
use stanchion_importer::{
    ExportOptions, Gallery, ImportEvent, ImportOptions, ImportReport, ImportSummary, ImportTarget,
    Importer, Preview, Reason, StatedQuantity, StatedStock,
};
use stanchion_kernel::{Clock, Entropy, Ids, Uuid};
use stanchion_store::{Migrations, Store, StoreConfig, Tx};
use stanchion_testkit::{Database, DatabaseKind, Fixture, Postgres, TestDatabase};
use tokio::sync::mpsc;

const MIGRATIONS: [Migrations; 2] = [stanchion_store::MIGRATIONS, stanchion_catalog::MIGRATIONS];

/// The counts of an import, and the lines with errors by number.
pub(crate) type Imported = (ImportSummary, Vec<(u64, Reason)>);

pub(crate) struct Subject {
    pub store: Store,
    pub catalog: Catalog,
    importer: Importer,
    /// `None` if the test keeps the database itself.
    _database: Option<TestDatabase>,
}

pub(crate) async fn migrate(url: String) {
    let store = Store::connect(StoreConfig::new(url)).await.unwrap();
    store.migrate(&MIGRATIONS).await.unwrap();
    store.close().await;
}

impl Fixture for Subject {
    async fn on(kind: DatabaseKind) -> Self {
        let database = TestDatabase::copy_of(kind, "catalog", migrate).await;
        let subject = Self::open(config(&database.url())).await;
        Self {
            _database: Some(database),
            ..subject
        }
    }
}

fn config(url: &str) -> StoreConfig {
    StoreConfig {
        max_connections: 4,
        ..StoreConfig::new(url)
    }
}

impl Subject {
    pub(crate) async fn sqlite() -> Self {
        Self::on(DatabaseKind::Sqlite).await
    }

    pub(crate) async fn postgres() -> (Self, Database) {
        let database = Postgres::shared().await.database("catalog", migrate).await;
        (Self::open(config(database.url())).await, database)
    }

    pub(crate) async fn open(config: StoreConfig) -> Self {
        let store = Store::connect(config).await.unwrap();
        store.ready().await.unwrap();
        let ids = Ids::new(Clock::system(), Entropy::system());
        let catalog = Catalog::new(&store, ids.clone());
        Self {
            importer: Importer::new(
                &store,
                catalog.clone(),
                ids,
                stanchion_kernel::Pacer::new(store.clock().clone()),
            ),
            store,
            catalog,
            _database: None,
        }
    }

    pub(crate) async fn import(&self, text: impl Into<Vec<u8>>) -> Imported {
        self.import_with(text, ImportOptions::default()).await
    }

    pub(crate) async fn import_with(
        &self,
        text: impl Into<Vec<u8>>,
        options: ImportOptions,
    ) -> Imported {
        let (events, received) = mpsc::channel(16);
        let import = self
            .importer
            .import(Cursor::new(text.into()), self.target(), options, events);
        let (report, bad) = tokio::join!(import, bad_lines(received));
        (report.unwrap().summary, bad)
    }

    pub(crate) async fn import_sheet(&self, text: &str) -> Imported {
        let (events, received) = mpsc::channel(16);
        let sheet = Sheet::open(vec![Cursor::new(text.to_owned())], &Mapping::default()).unwrap();
        let import =
            self.importer
                .import_sheet(sheet, self.target(), ImportOptions::default(), events);
        let (report, bad) = tokio::join!(import, bad_lines(received));
        (report.unwrap().summary, bad)
    }

    /// Imports CSV files in any format of products.
    pub(crate) async fn import_files(
        &self,
        texts: &[&str],
        options: ImportOptions,
    ) -> ImportReport {
        let mapping = Mapping::default();
        self.import_mapped(texts, &mapping, options).await.unwrap()
    }

    /// Like [`Subject::import_files`], but returns the reason why the files cannot be read with
    /// this mapping.
    pub(crate) async fn import_mapped(
        &self,
        texts: &[&str],
        mapping: &Mapping,
        mut options: ImportOptions,
    ) -> Result<ImportReport, ShopFileError> {
        let (events, _) = mpsc::channel(1);
        let files = texts
            .iter()
            .map(|text| Cursor::new((*text).to_owned()))
            .collect();
        let currency = "EUR".to_owned();
        options.currency = Some(currency.clone());
        let importer = &self.importer;
        if detect(texts[0].as_bytes(), mapping)? == Some(Format::Stanchion) {
            let sheet = Sheet::open(files, mapping)?;
            let import = importer.import_sheet(sheet, self.target(), options, events);
            return Ok(import.await.unwrap());
        }
        let now = self.store.clock().now();
        let reader = Reader::open(files, mapping, &Options { currency, now })?;
        let import = importer.import_shop_file(reader, self.target(), options, events);
        Ok(import.await.unwrap())
    }

    fn target(&self) -> Arc<dyn ImportTarget> {
        Arc::new(CatalogOnly(self.catalog.clone(), Preview::default()))
    }

    pub(crate) async fn export(&self, complete: bool) -> String {
        let audience = Audience::Editor;
        let chunks =
            stanchion_importer::export(&self.catalog, ExportOptions { complete, audience });
        String::from_utf8(chunks.try_collect::<Vec<_>>().await.unwrap().concat()).unwrap()
    }

    pub(crate) async fn products(&self) -> Vec<Product> {
        let pages = stanchion_importer::export_pages(&self.catalog, Audience::Editor, &[]);
        pages.try_concat().await.unwrap()
    }

    /// Reads the product that has a SKU.
    pub(crate) async fn stored(&self, sku: &str) -> Product {
        let id = self.catalog.ids_of_skus(&[sku]).await.unwrap()[sku];
        self.catalog.product(id).await.unwrap().unwrap()
    }

    /// Patches a product under its lock.
    pub(crate) async fn patch(&self, id: Uuid, patch: Value) {
        let mut tx = self.store.begin().await.unwrap();
        let product = self.catalog.lock_product(&mut tx, id).await.unwrap();
        let edit = ProductEdit::parse(patch, EditKind::Patch).unwrap();
        let now = self.store.clock().now();
        let input = edit.apply(Some(&product), &Precondition::Any, now).unwrap();
        let write = self
            .catalog
            .prepare(Some(&product), input)
            .unwrap()
            .unwrap();
        let saved = self.catalog.write(Some(&mut tx), Arc::from([write])).await;
        assert!(saved.unwrap()[0].is_some());
        tx.commit().await.unwrap();
    }
}

async fn bad_lines(mut events: mpsc::Receiver<ImportEvent>) -> Vec<(u64, Reason)> {
    let mut bad = Vec::new();
    while let Some(event) = events.recv().await {
        if let ImportEvent::BadLine(line) = event {
            bad.push((line.line, line.reason));
        }
    }
    bad.sort_by_key(|(line, _)| *line);
    bad
}

struct CatalogOnly(Catalog, Preview);

#[async_trait]
impl ImportTarget for CatalogOnly {
    fn check(&self) -> io::Result<()> {
        Ok(())
    }

    fn preview(&self) -> &Preview {
        &self.1
    }

    async fn cleared_skus(
        &self,
        _: &Write,
        _: &[&StatedStock],
    ) -> Result<Vec<String>, CatalogError> {
        Ok(Vec::new())
    }

    async fn store(&self, write: Arc<[Write]>, _: &[&StatedStock]) -> Result<bool, CatalogError> {
        Ok(self.0.write(None, write).await?[0].is_some())
    }

    async fn first_stock(&self, _: &mut Tx, _: &[&StatedStock]) -> Result<(), CatalogError> {
        Ok(())
    }

    async fn later_stock(
        &self,
        stocks: &[StatedStock],
    ) -> Result<Vec<Result<bool, CatalogError>>, CatalogError> {
        Ok(stocks.iter().map(|_| Ok(false)).collect())
    }

    async fn has_quantities(&self, stocks: &[&StatedStock]) -> Result<Vec<bool>, CatalogError> {
        let is_zero = |stock: &&StatedStock| {
            matches!(
                stock.quantity,
                Some(StatedQuantity::Available(0) | StatedQuantity::OnHand { units: 0, .. })
            )
        };
        Ok(stocks.iter().map(is_zero).collect())
    }

    async fn link_images(&self, _: &[(u64, Uuid, &Gallery)]) -> Result<(), CatalogError> {
        Ok(())
    }
}
