//! Demo data: a shop with products, stock and orders in an empty database, and an admin key.

use std::collections::HashSet;

use anyhow::{Context as _, ensure};
use futures_util::future::try_join_all;
use futures_util::stream::{self, StreamExt as _, TryStreamExt as _};
use serde_json::{Value, json};
use stanchion_catalog::history::ActionKind;
use stanchion_catalog::{
    Catalog, CatalogError, CategoryEdit, EditKind, LanguageTag, LocaleEdit, LocaleStatus,
    MarketEdit, Markets, Precondition, ProductEdit, ProductInput, View,
};
use stanchion_inventory::Sales;
use stanchion_kernel::{Author, Entropy, Timestamp, Uuid};
use stanchion_merchant::Products;
use stanchion_shop::{Shop, ShopError};
use stanchion_stock::{
    Adjust, Configure, DEFAULT_LOCATION, LocationEdit, Refusal, Stock, StockError, Transfer,
};
use stanchion_store::query::Query;
use stanchion_store::{Store, StoreError};
use stanchion_web::auth::{ApiKey, NameSet, Scope};
use stanchion_web::keys::{KeyRecord, Keys, NewKey};

use crate::demo::{self, Product, Status, Variant, french, orders};

/// Scope that marks the keys of a filled demo. It allows nothing, and no user can give it to a key.
const MARK: &str = "demo";
/// A further such scope, which the key has until the failures have been added.
const UNFINISHED: &str = "demo-unfinished";
/// Key of the second market, Canada. The handbook's examples create others.
const MARKET: &str = "ca";
/// Number of products in a transaction.
const BATCH: usize = 500;
/// One of this number of products has views. It is prime, so that they belong to different
/// categories.
const VIEWED: usize = 23;
/// Number of views of the most popular product.
const MAX_VIEWS: usize = 200;
/// Number of featured products.
const FEATURED: usize = 8;
/// Threshold of low stock for the SKUs that have sold most of their units.
const LOW_STOCK: i64 = 5;
/// Backorder limit of some sold-out SKUs.
const BACKORDER_LIMIT: i64 = 20;
/// Code of the second location.
const STORE: &str = "store";
/// Number of keys in one query.
const KEYS: u32 = 200;

/// Fills an empty catalog or continues an interrupted fill, and returns a key with all scopes that
/// only this process accepts. The flag tells whether the [failures](super::failures) still have to
/// be added.
///
/// The key is created last. So a database with a demo key, even a revoked one, began as a demo and
/// is not filled again.
pub(crate) async fn prepare(
    store: &Store,
    products: &Products,
    keys: &Keys,
) -> anyhow::Result<(ApiKey, bool)> {
    let earlier = demo_keys(keys).await?;
    if earlier.is_empty() {
        ensure!(
            may_fill(products.shop().catalog()).await?,
            "cannot start a demo: the database has products and was not created as a demo; leave out `--demo`, or \
             start in an empty directory"
        );
        if let Err(error) = products.shop().check_writable() {
            tracing::warn!(%error, "cannot fill the demo catalog");
            return Ok((new_key(keys, scopes_with(&[])).await?, false));
        }
        fill(store, products).await?;
    }
    let is_unfinished = earlier.first().is_none_or(|key| has_mark(key, UNFINISHED));
    // The keys of a server that has crashed are useless, but lists would show them as valid.
    for key in earlier {
        keys.revoke_with_descendants(key.id, None).await?;
    }
    let marks: &[&str] = if is_unfinished {
        &[MARK, UNFINISHED]
    } else {
        &[MARK]
    };
    Ok((new_key(keys, scopes_with(marks)).await?, is_unfinished))
}

/// Notes on the demo's key that the failures have been added, so that the next start does not add
/// them again.
pub(super) async fn mark_as_finished(store: &Store, key: Uuid) -> Result<(), StoreError> {
    const SET_SCOPES: &str = "UPDATE stanchion_web.keys SET scopes = $1 WHERE id = $2";
    Query::new("demo_finished", SET_SCOPES)
        .bind_words(&scopes_with(&[MARK]))
        .bind(key)
        .execute(store)
        .await
}

/// Returns all scopes, and these marks.
fn scopes_with(marks: &[&str]) -> Vec<String> {
    let mut scopes = Scope::ALL.map(|scope| scope.to_string()).to_vec();
    scopes.extend(marks.iter().copied().map(str::to_owned));
    scopes
}

fn has_mark(key: &KeyRecord, mark: &str) -> bool {
    key.scopes.iter().any(|scope| scope == mark)
}

/// Each step skips what an earlier attempt has done, so it can be repeated on a busy machine.
async fn fill(store: &Store, writes: &Products) -> anyhow::Result<()> {
    let shop = writes.shop();
    let catalog = shop.catalog();
    // The amounts are made up, so they can be in any currency that the shop has already chosen.
    let currency = catalog.currency().await?;
    let currency = currency.as_deref().unwrap_or(demo::CURRENCY);
    let products: Vec<_> = demo::products(demo::SEED, demo::VARIANTS).collect();
    let variants = variants_by_serial(&products);
    let locale: LanguageTag = french::TAG.parse()?;
    shop.retry_while_busy(|| add_locale(catalog, &locale))
        .await
        .context("cannot add the demo's second language")?;
    shop.retry_while_busy(|| add_categories(catalog))
        .await
        .context("cannot add the demo categories")?;
    let import = shop.new_action(ActionKind::Import, author());
    for batch in products.chunks(BATCH) {
        shop.retry_while_busy(|| add_products(import.catalog(), batch, currency))
            .await
            .context("cannot fill the demo catalog")?;
    }
    shop.retry_while_busy(|| add_market(catalog))
        .await
        .context("cannot add the demo market")?;
    shop.retry_while_busy(|| add_locations(shop))
        .await
        .context("cannot add the demo locations")?;
    let ordered = ordered_skus(&variants);
    shop.retry_while_busy(|| orders::add(shop.stock(), &ordered))
        .await
        .context("cannot add the demo orders")?;
    add_stock(shop, &variants)
        .await
        .context("cannot add the demo stock")?;
    shop.retry_while_busy(|| add_bundle(writes, currency))
        .await
        .context("cannot add the demo bundle")?;
    shop.retry_while_busy(|| backdate(store))
        .await
        .context("cannot add the demo's price history")?;
    let edit = writes.by(author());
    shop.retry_while_busy(|| feature(edit.shop().catalog(), &products))
        .await
        .context("cannot feature demo products")?;
    view(shop, products.iter().step_by(VIEWED).collect()).await?;
    tracing::info!(products = products.len(), "filled the demo catalog");
    Ok(())
}

/// Returns the author of the demo's history.
fn author() -> Author {
    Author {
        id: "command:demo".to_owned(),
        name: "Demo".to_owned(),
    }
}

/// Lists all variants by the number in their SKU, so that neighbors belong to different categories.
fn variants_by_serial(products: &[Product]) -> Vec<(&Product, &Variant)> {
    let mut all: Vec<(&Product, &Variant)> = Vec::new();
    for product in products {
        all.extend(product.variants.iter().map(|variant| (product, variant)));
    }
    all.sort_by_cached_key(|&(product, variant)| {
        let serial = variant.sku.rsplit('-').next();
        let category = demo::categories().position(|key| key == product.category());
        (serial, category)
    });
    all
}

/// Returns the document of a product, with its costs and its French texts. Drafts have neither yet,
/// which leaves the report of the stock's value something to point out, and a translator something
/// to do.
fn to_document(product: &Product, currency: &str) -> Value {
    let mut document = json!(product);
    document["currency"] = currency.into();
    if product.status != Status::Draft {
        document["translations"] = french::of_product(product).into();
        for (position, variant) in product.variants.iter().enumerate() {
            let percent = 35 + variant.price() % 23;
            document["variants"][position]["cost"] = (variant.price() * percent / 100).into();
        }
    }
    document
}

fn to_input(document: Value) -> Result<ProductInput, CatalogError> {
    ProductEdit::parse(document, EditKind::Create)?.apply_in(
        &Markets::default(),
        &[french::TAG.to_owned()].into(),
        None,
        &Precondition::Any,
        Timestamp::default(),
    )
}

async fn add_locale(catalog: &Catalog, tag: &LanguageTag) -> Result<(), CatalogError> {
    let edit = LocaleEdit {
        status: Some(LocaleStatus::Public),
        labels: french::labels(),
        version: None,
    };
    catalog.put_locale(tag, edit).await.map(drop)
}

async fn add_market(catalog: &Catalog) -> Result<(), CatalogError> {
    let fields = [
        ("currency", json!("CAD")),
        ("status", json!("public")),
        ("rate", json!("1.55")),
        ("rounding", json!({"step": 100, "ending": 99})),
        ("follows_sales", json!(true)),
    ];
    let fields = fields.map(|(name, value)| (name.to_owned(), value));
    let edit = MarketEdit {
        fields: fields.into_iter().collect(),
        ..MarketEdit::default()
    };
    catalog.put_market(MARKET, edit, Vec::new()).await.map(drop)
}

/// Creates the products that an interrupted fill has not created yet.
async fn add_products(
    catalog: &Catalog,
    products: &[Product],
    currency: &str,
) -> Result<(), CatalogError> {
    let slugs: Vec<&str> = products.iter().map(|product| &*product.slug).collect();
    let known = catalog.ids_of_slugs(&slugs).await?;
    let mut writes = Vec::new();
    for product in products {
        if !known.contains_key(&product.slug) {
            let input = to_input(to_document(product, currency))?;
            writes.extend(catalog.prepare(None, input)?);
        }
    }
    if !writes.is_empty() {
        catalog.write(None, writes.into()).await?;
    }
    Ok(())
}

/// Returns the ids of demo products in their order.
async fn ids_of(catalog: &Catalog, products: Vec<&Product>) -> Result<Vec<Uuid>, CatalogError> {
    let slugs: Vec<&str> = products.iter().map(|product| &*product.slug).collect();
    let ids = catalog.ids_of_slugs(&slugs).await?;
    let found = slugs.iter().filter_map(|slug| ids.get(*slug));
    Ok(found.copied().collect())
}

async fn add_locations(shop: &Shop) -> Result<(), ShopError> {
    for (code, name, priority) in [(DEFAULT_LOCATION, "Warehouse", 0), (STORE, "City store", 1)] {
        let code = code.to_owned();
        let name = name.to_owned();
        Sales::new(shop.clone())
            .put_location(LocationEdit {
                code,
                name,
                priority: Some(priority),
                sellable: Some(true),
                public: None,
            })
            .await?;
    }
    Ok(())
}

async fn add_bundle(products: &Products, currency: &str) -> Result<(), ShopError> {
    let (bundle, parts) = demo::bundle();
    let mut bundle = to_document(&bundle, currency);
    bundle["variants"][0]["components"] = parts
        .iter()
        .map(|sku| json!({"sku": sku, "quantity": 1}))
        .collect();
    match products.by(author()).create(to_input(bundle)?).await {
        Ok(_)
        | Err(ShopError::Catalog(CatalogError::SkuTaken { .. } | CatalogError::SlugTaken { .. })) => {
            Ok(())
        }
        Err(error) => Err(error),
    }
}

/// Pretends that the variants and the market are as old as the first delivery, and that the sales
/// have only just begun. A storefront then has prices to cross out, and the reports find variants
/// that have not sold. No cache or index has read them yet.
async fn backdate(store: &Store) -> Result<(), StoreError> {
    const PREVIOUS_PRICES: &str = "INSERT INTO stanchion_catalog.former_prices (variant_id, replaced_at, regular_price)
        SELECT id, updated_at, regular_price FROM stanchion_catalog.variants WHERE sale_price IS NOT NULL ON CONFLICT DO NOTHING";
    const VARIANTS: &str = "UPDATE stanchion_catalog.variants SET created_at = updated_at - $1";
    const OF_MARKET: &str =
        "UPDATE stanchion_catalog.markets SET updated_at = now() - $1 WHERE key = $2";
    let queries = [
        Query::new("demo_backdate", PREVIOUS_PRICES),
        Query::new("demo_backdate", VARIANTS).bind_duration(orders::SHOP_AGE),
        Query::new("demo_backdate", OF_MARKET)
            .bind_duration(orders::SHOP_AGE)
            .bind(MARKET.to_owned()),
    ];
    for query in queries {
        query.execute(store).await?;
    }
    Ok(())
}

/// Creates the category tree. The categories of a level are written concurrently, so that they
/// share a commit.
async fn add_categories(catalog: &Catalog) -> Result<(), CatalogError> {
    for level in demo::tree() {
        let puts = level
            .into_iter()
            .enumerate()
            .map(|(position, (key, parent))| {
                let name = key[..1].to_uppercase() + &key[1..];
                let mut fields = json!({"name": name, "parent": parent, "position": position});
                fields["translations"] = french::of_category(key).into();
                if key == demo::GIFTS {
                    fields["rule"] = json!({"all": ["attribute=tags:gift", "in_stock=true"]});
                }
                catalog.put_category(key, CategoryEdit::Put(fields))
            });
        try_join_all(puts).await?;
    }
    Ok(())
}

/// Features the oldest products of the sale, which the order by age would show last.
async fn feature(catalog: &Catalog, products: &[Product]) -> Result<(), CatalogError> {
    let on_sale = products.iter().filter(|product| {
        product.status == Status::Active
            && product.variants.len() == 1
            && product.categories.contains(&demo::SALE)
    });
    let on_sale: Vec<&Product> = on_sale.take(FEATURED).collect();
    let ids = ids_of(catalog, on_sale).await?;
    let edit = CategoryEdit::Patch(json!({"featured": ids}));
    catalog.put_category(demo::SALE, edit).await.map(drop)
}

/// What happens to a SKU after its first delivery.
#[derive(Clone, Copy)]
enum Fate {
    /// This number of units moves to the store.
    Shared(i64),
    /// It is sold down to a few units or none, and can then be backordered up to the limit.
    Sold { left: i64, backorder_limit: i64 },
}

/// Adds 6 to 20 units of each SKU that has no stock movement yet, or 20 to 219 if drills buy it.
async fn add_stock(shop: &Shop, variants: &[(&Product, &Variant)]) -> Result<(), ShopError> {
    let amounts = Entropy::seeded(demo::SEED);
    let stocked = variants
        .iter()
        .enumerate()
        .map(|(index, (product, variant))| {
            let delivered = if is_for_drills(product) {
                20 + amounts.below(200)
            } else {
                6 + amounts.below(15)
            };
            let delivered = i64::try_from(delivered).unwrap_or_default();
            let fate = fate(index, product, delivered);
            shop.retry_while_busy(move || stock_sku(shop.stock(), &variant.sku, delivered, fate))
        });
    stream::iter(stocked)
        .buffer_unordered(BATCH)
        .try_collect()
        .await
}

fn fate(index: usize, product: &Product, delivered: i64) -> Option<Fate> {
    let sold = |left, backorder_limit| {
        Some(Fate::Sold {
            left,
            backorder_limit,
        })
    };
    match index {
        _ if is_for_drills(product) => None,
        _ if index % 57 == 26 => sold(0, BACKORDER_LIMIT),
        _ if index % 19 == 7 => sold(0, 0),
        _ if index % 13 == 5 => sold(1 + delivered % LOW_STOCK, 0),
        _ if index.is_multiple_of(5) => Some(Fate::Shared(delivered / 4)),
        _ => None,
    }
}

/// Chooses the SKUs that have a history of orders, among the newer ones that have no other fate.
fn ordered_skus<'a>(variants: &[(&Product, &'a Variant)]) -> Vec<&'a str> {
    let mut skus = Vec::new();
    for (index, &(product, variant)) in variants.iter().enumerate().rev() {
        let is_for_sale = product.status == Status::Active && variant.enabled;
        if is_for_sale && !is_for_drills(product) && fate(index, product, 0).is_none() {
            skus.push(variant.sku.as_str());
        }
    }
    // Neighbors can be sizes of the same product.
    skus.into_iter().step_by(7).take(orders::SKUS).collect()
}

/// Drills buy the first products by name, so those need plenty of stock.
fn is_for_drills(product: &Product) -> bool {
    product.name.starts_with('A')
}

/// Each step requires a version, so that an interrupted fill does not repeat it.
async fn stock_sku(
    stock: &Stock,
    sku: &str,
    delivered: i64,
    fate: Option<Fate>,
) -> Result<(), StockError> {
    let once = |result| match result {
        Ok(_) | Err(StockError::Refused(Refusal::VersionConflict { .. })) => Ok(()),
        Err(error) => Err(error),
    };
    let adjust = |version, delta, reason: &str| Adjust {
        sku: sku.to_owned(),
        delta,
        reason: Some(reason.to_owned()),
        if_version: Some(version),
        ..Adjust::default()
    };
    once(
        stock
            .adjust(adjust(0, delivered, "first delivery"), None)
            .await,
    )?;
    match fate {
        None => Ok(()),
        Some(Fate::Shared(quantity)) => {
            let transfer = Transfer {
                sku: sku.to_owned(),
                from: DEFAULT_LOCATION.to_owned(),
                to: STORE.to_owned(),
                quantity,
                occurred_at: None,
                reason: Some("for the shelves".to_owned()),
                if_version: Some(1),
                key: None,
            };
            once(stock.transfer(transfer, None).await)
        }
        Some(Fate::Sold {
            left,
            backorder_limit,
        }) => {
            once(
                stock
                    .adjust(adjust(1, left - delivered, "sold at a fair"), None)
                    .await,
            )?;
            let settings = Configure {
                sku: sku.to_owned(),
                low_stock: Some(LOW_STOCK),
                backorder_limit: Some(backorder_limit),
                ..Configure::default()
            };
            once(stock.configure(settings, None).await)
        }
    }
}

/// Counts views of products. The second product has half as many as the first one, and the third
/// product a third.
async fn view(shop: &Shop, products: Vec<&Product>) -> anyhow::Result<()> {
    let catalog = shop.catalog();
    let views = ids_of(catalog, products).await?.into_iter().enumerate();
    let views = views.flat_map(|(rank, product)| {
        let view = View {
            product,
            can_read_inactive: true,
        };
        std::iter::repeat_n(view, MAX_VIEWS / (rank + 1))
    });
    let mut counted = stream::iter(views)
        .map(|view| shop.retry_while_busy(move || catalog.count_view(view)))
        .buffer_unordered(BATCH);
    while let Some(outcome) = counted.next().await {
        outcome.context("cannot count the demo views")?;
    }
    Ok(())
}

/// Whether the catalog is empty or contains demo products only.
async fn may_fill(catalog: &Catalog) -> anyhow::Result<bool> {
    let ours: HashSet<_> = demo::catalog().map(|product| product.slug).collect();
    let mut after = None;
    loop {
        let scanned = catalog.scan(after, &[]).await?;
        let mut products = scanned.products.iter();
        let is_demo = products.all(|product| ours.contains(&product.fields.slug));
        after = scanned.next;
        if !is_demo || after.is_none() {
            return Ok(is_demo);
        }
    }
}

async fn new_key(keys: &Keys, scopes: Vec<String>) -> anyhow::Result<ApiKey> {
    let new = NewKey {
        name: "demo admin".to_owned(),
        scopes,
        queues: NameSet::default(),
        limits: NameSet::default(),
        expires_in: None,
        created_by: None,
    };
    let made = keys
        .create_temporary(new)
        .await
        .context("cannot create a key")?;
    Ok(ApiKey {
        id: made.record.id,
        secret: made.secret,
    })
}

/// Lists all demo keys, including revoked ones, the newest first.
async fn demo_keys(keys: &Keys) -> anyhow::Result<Vec<KeyRecord>> {
    let mut found = Vec::new();
    let mut before = None;
    loop {
        let page = keys.list(before, KEYS).await?;
        let is_last_page = page.len() < KEYS as usize;
        before = page.last().map(|key| key.id);
        found.extend(page.into_iter().filter(|key| has_mark(key, MARK)));
        if is_last_page {
            return Ok(found);
        }
    }
}
