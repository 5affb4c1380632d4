//! All services of a shop on a fresh database.

use std::sync::Arc;
use std::time::Duration;

use serde_json::{Value, json};
use stanchion_catalog::{
    Catalog, CatalogError, EditKind, Precondition, Product, ProductEdit, ProductInput,
};
use stanchion_images::{ImageSettings, Images};
use stanchion_inventory::Sales;
use stanchion_jobs::Jobs;
use stanchion_kernel::{Clock, Entropy, ManualClock, Timestamp, Uuid};
use stanchion_merchant::Products;
use stanchion_shop::{MediaSection, ShopSettings};
use stanchion_stock::Stock;
use stanchion_store::objects::Objects;
use stanchion_store::{Store, StoreConfig, Tx};
use stanchion_storefront::CatalogCache;
use stanchion_testkit::{SqliteFile, TempDir};
use stanchion_web::{Host, HostConfig};

/// Time limit for background work, long enough for a busy machine.
pub(crate) const DEADLINE: Duration = Duration::from_secs(30);

pub(crate) struct Shop {
    pub(crate) host: Host,
    pub(crate) store: Store,
    pub(crate) products: Products,
    pub(crate) catalog: Catalog,
    pub(crate) jobs: Jobs,
    pub(crate) stock: Stock,
    pub(crate) sales: Sales,
    /// Clock of `sales`.
    pub(crate) sales_clock: ManualClock,
    pub(crate) images: Images,
    directory: TempDir,
    _file: SqliteFile,
}

impl Shop {
    pub(crate) async fn open() -> Self {
        Self::with(image_settings()).await
    }

    /// Opens a shop with these settings, except for the working directory.
    pub(crate) async fn with(settings: ImageSettings) -> Self {
        Self::at(None, settings).await
    }

    /// Opens a shop on an empty database, or else on SQLite.
    pub(crate) async fn at(url: Option<&str>, settings: ImageSettings) -> Self {
        let directory = TempDir::new().unwrap();
        let at = |name: &str| directory.path().join(name);
        std::fs::create_dir(at("work")).unwrap();
        let file = SqliteFile::temporary();
        let config = StoreConfig::new(url.unwrap_or(&file.url()));
        let store = Store::open(config, Clock::system(), Entropy::system());
        let store = store.await.unwrap();
        let migrations = [
            stanchion_store::MIGRATIONS,
            stanchion_catalog::MIGRATIONS,
            stanchion_stock::MIGRATIONS,
            stanchion_jobs::MIGRATIONS,
            stanchion_guard::MIGRATIONS,
        ];
        store.migrate(&migrations).await.unwrap();
        store.ready().await.unwrap();
        let host = Host::open(store.clone(), HostConfig::default(), Default::default());
        let (clock, sales_clock) = Clock::manual(Timestamp::default());
        let host = Host {
            clock,
            ..host.await.unwrap()
        };
        let products = open_products(&host);
        let shop = products.shop();
        let jobs = Jobs::new(stanchion_jobs::open(&store), host.ids.clone());
        let media = format!("file:{}", at("media").display());
        let objects = Objects::open(&store, &media, &[]).unwrap();
        let settings = ImageSettings {
            directory: at("work"),
            ..settings
        };
        Self {
            images: Images::new(shop, products.cache(), jobs.clone(), objects, settings),
            sales: Sales::new(shop.clone()),
            sales_clock,
            stock: shop.stock().clone(),
            catalog: shop.catalog().clone(),
            products,
            host,
            store,
            jobs,
            directory,
            _file: file,
        }
    }

    /// Creates a product with this SKU and status.
    pub(crate) async fn product(&self, sku: &str, status: &str) -> Product {
        let created = create(&self.catalog, None, new_product(sku, status));
        created.await.unwrap()
    }

    /// Applies a merge patch in the catalog alone, as if another server had done it.
    pub(crate) async fn patch(&self, id: Uuid, patch: Value) {
        let current = self.catalog.product(id).await.unwrap().unwrap();
        let edit = ProductEdit::parse(patch, EditKind::Patch).unwrap();
        let now = Clock::system().now();
        let input = edit.apply(Some(&current), &Precondition::Any, now).unwrap();
        let write = self.catalog.prepare(Some(&current), input).unwrap();
        let saved = self.catalog.write(None, Arc::from([write.unwrap()])).await;
        assert!(saved.unwrap()[0].is_some());
    }

    /// Deletes a product from the catalog alone, so that its stock stays.
    pub(crate) async fn delete_in(&self, tx: &mut Tx, id: Uuid) {
        let product = self.catalog.lock_product(tx, id).await.unwrap();
        self.catalog.delete(tx, &product).await.unwrap();
    }

    /// Names of the files in the object store, without the one that contains its owner.
    pub(crate) fn stored_files(&self) -> Vec<String> {
        let mut files = self.files("media");
        files.retain(|name| name != "OWNER" && name != "ID");
        files
    }

    /// Names of the temporary files of uploads.
    pub(crate) fn temporary_files(&self) -> Vec<String> {
        self.files("work")
    }

    fn files(&self, directory: &str) -> Vec<String> {
        let entries = std::fs::read_dir(self.directory.path().join(directory));
        let entries = entries.into_iter().flatten().map(Result::unwrap);
        let names = entries.map(|entry| entry.file_name().into_string().unwrap());
        names.collect()
    }
}

/// Opens the catalog and the stock, as a server does once.
pub(crate) fn open_products(host: &Host) -> Products {
    let shop = stanchion_shop::Shop::open(host, ShopSettings::default()).unwrap();
    Products::new(&shop, &CatalogCache::open(&shop).unwrap())
}

pub(crate) fn new_product(sku: &str, status: &str) -> ProductInput {
    let product = json!({
        "sku": sku, "name": "Lamp", "categories": ["lamps"], "status": status,
        "regular_price": 100, "currency": "EUR",
    });
    ProductInput::from_json(product).unwrap()
}

/// Creates a product in the catalog alone, so that no cache is told.
pub(crate) async fn create(
    catalog: &Catalog,
    tx: Option<&mut Tx>,
    input: ProductInput,
) -> Result<Product, CatalogError> {
    let write = catalog.prepare(None, input)?.unwrap();
    let mut saved = catalog.write(tx, Arc::from([write.clone()])).await?;
    Ok(write.applied_to(None, saved.remove(0).unwrap()))
}

/// The default settings, except that uploads are not decoded, because the test binary cannot be
/// started as the sandbox.
pub(crate) fn image_settings() -> ImageSettings {
    let section = MediaSection {
        decode_uploads: false,
        ..MediaSection::default()
    };
    ImageSettings::new(&section, 1 << 30).unwrap()
}
