//! Demo data: products with stock in an empty catalog, and an admin key.

use std::collections::HashSet;

use anyhow::{Context as _, ensure};
use futures_util::future::try_join_all;
use futures_util::stream::{self, StreamExt as _, TryStreamExt as _};
use serde_json::json;
use stanchion_catalog::{Catalog, CategoryEdit, NewProduct, ProductInput, Status, View};
use stanchion_kernel::Entropy;
use stanchion_shop::Products;
use stanchion_stock::{Adjust, Refusal, SetLowStock, Stock, StockError};
use stanchion_web::auth::{ApiKey, Scope};
use stanchion_web::keys::{Keys, NewKey};

use crate::demo;

/// Scope that marks the keys of a filled demo. It allows nothing, and no user can give it to a key.
const MARK: &str = "demo";
/// Number of products in a transaction.
const BATCH: usize = 500;
/// One of this number of products has views. It is prime, so that they belong to different categories.
const VIEWED: usize = 23;
/// Number of views of the most popular product.
const MAX_VIEWS: usize = 200;
/// Threshold of low stock for the SKUs that have sold most of their units.
const LOW_STOCK: i64 = 5;
/// Number of keys in one query.
const KEYS: u32 = 200;

/// Fills an empty catalog or continues an interrupted fill, and returns a key with all scopes that only this process accepts.
///
/// The key is created last. So a database with a demo key, even a revoked one, began as a demo and is not filled again.
pub(crate) async fn prepare(products: &Products, keys: &Keys) -> anyhow::Result<ApiKey> {
    let earlier = demo_keys(keys).await?;
    let mut scopes = Scope::ALL.map(|scope| scope.to_string()).to_vec();
    if earlier.is_empty() {
        ensure!(
            may_fill(products.catalog()).await?,
            "cannot start a demo: the database has products and did not begin as a demo; leave out `--demo`, or start in an empty \
             directory"
        );
        if let Err(error) = products.check_writable() {
            tracing::warn!(%error, "cannot fill the demo catalog");
            return new_key(keys, scopes).await;
        }
        fill(products.catalog(), products.stock()).await?;
    }
    // The keys of a server that has crashed are useless, but lists would show them as valid.
    for id in earlier {
        keys.revoke_with_descendants(id).await?;
    }
    scopes.push(MARK.to_owned());
    new_key(keys, scopes).await
}

async fn fill(catalog: &Catalog, stock: &Stock) -> anyhow::Result<()> {
    let products = demo::products(demo::SEED, demo::PRODUCTS);
    let products: Vec<_> = products
        .map(|product| {
            let input: ProductInput = serde_json::from_value(serde_json::to_value(product)?)?;
            input
                .check()
                .map_err(|errors| anyhow::anyhow!("invalid demo product: {errors:?}"))
        })
        .collect::<anyhow::Result<_>>()?;
    add_categories(catalog)
        .await
        .context("cannot add the demo categories")?;
    for batch in products.chunks(BATCH) {
        catalog
            .upsert(batch.to_vec())
            .await
            .context("cannot fill the demo catalog")?;
    }
    add_stock(stock, &products)
        .await
        .context("cannot add the demo stock")?;
    let viewed: Vec<&str> = products
        .iter()
        .step_by(VIEWED)
        .map(|product| product.sku.as_str())
        .collect();
    view(catalog, &viewed).await?;
    tracing::info!(products = products.len(), "filled the demo catalog");
    Ok(())
}

/// Creates the category tree. The categories of a level are written concurrently, so that they share a commit.
async fn add_categories(catalog: &Catalog) -> anyhow::Result<()> {
    for level in demo::tree() {
        let puts = level
            .into_iter()
            .enumerate()
            .map(|(position, (name, parent))| {
                let label = name[..1].to_uppercase() + &name[1..];
                let fields = json!({"label": label, "parent": parent, "position": position});
                catalog.put_category(name, CategoryEdit::Replace(fields))
            });
        try_join_all(puts).await?;
    }
    Ok(())
}

/// Adds 20 to 219 units of each SKU that has no stock movement yet. Some SKUs then sell out, or sell down to low stock.
async fn add_stock(stock: &Stock, products: &[NewProduct]) -> Result<(), StockError> {
    let amounts = Entropy::seeded(demo::SEED);
    let stocked = products.iter().enumerate().map(|(index, product)| {
        let delivered = 20 + i64::try_from(amounts.below(200)).unwrap_or_default();
        let left = match index {
            // Drills buy the first products by name.
            _ if product.name.starts_with('A') => delivered,
            _ if index % 19 == 7 => 0,
            _ if index % 13 == 5 => 1 + delivered % LOW_STOCK,
            _ => delivered,
        };
        stock_sku(stock, &product.sku, delivered, left)
    });
    stream::iter(stocked)
        .buffer_unordered(BATCH)
        .try_collect()
        .await
}

async fn stock_sku(stock: &Stock, sku: &str, delivered: i64, left: i64) -> Result<(), StockError> {
    let adjust = async |version, delta, reason: &str| {
        let adjust = Adjust {
            sku: sku.to_owned(),
            delta,
            reason: Some(reason.to_owned()),
            if_version: Some(version),
            key: None,
        };
        match stock.adjust(adjust, None).await {
            Ok(_) | Err(StockError::Refused(Refusal::VersionConflict { .. })) => Ok(()),
            Err(error) => Err(error),
        }
    };
    adjust(0, delivered, "first delivery").await?;
    if left < delivered {
        adjust(1, left - delivered, "sold in the store").await?;
        let low = SetLowStock {
            sku: sku.to_owned(),
            threshold: LOW_STOCK,
            if_version: None,
            key: None,
        };
        stock.set_low_stock(low, None).await?;
    }
    Ok(())
}

/// Counts views of products. The second product has half as many as the first one, and the third product a third.
async fn view(catalog: &Catalog, skus: &[&str]) -> anyhow::Result<()> {
    let products = catalog.products_by_sku(skus, usize::MAX).await?;
    let views = products.into_iter().flatten().enumerate();
    let views = views.flat_map(|(rank, product)| {
        let view = View {
            product: product.id,
            can_read_inactive: true,
        };
        std::iter::repeat_n(view, MAX_VIEWS / (rank + 1))
    });
    let mut counted = stream::iter(views)
        .map(|view| catalog.count_view(view))
        .buffer_unordered(BATCH);
    while let Some(outcome) = counted.next().await {
        outcome.context("cannot count the demo views")?;
    }
    Ok(())
}

/// Whether the catalog is empty or contains demo products only.
async fn may_fill(catalog: &Catalog) -> anyhow::Result<bool> {
    let ours: HashSet<_> = demo::products(demo::SEED, demo::PRODUCTS)
        .map(|product| (product.sku, product.name))
        .collect();
    let all = [Status::Draft, Status::Active, Status::Archived];
    let mut chunks = std::pin::pin!(catalog.export(&all));
    while let Some(chunk) = chunks.try_next().await? {
        for line in chunk
            .split(|byte| *byte == b'\n')
            .filter(|line| !line.is_empty())
        {
            let product: ProductInput = serde_json::from_slice(line)?;
            if !ours.contains(&(product.sku, product.name)) {
                return Ok(false);
            }
        }
    }
    Ok(true)
}

async fn new_key(keys: &Keys, scopes: Vec<String>) -> anyhow::Result<ApiKey> {
    let new = NewKey {
        name: "demo admin".to_owned(),
        scopes,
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

/// Ids of all demo keys, including revoked ones.
async fn demo_keys(keys: &Keys) -> anyhow::Result<Vec<stanchion_kernel::Uuid>> {
    let (mut found, mut before) = (Vec::new(), None);
    loop {
        let page = keys.list(before, KEYS).await?;
        found.extend(
            page.iter()
                .filter(|key| key.scopes.iter().any(|scope| scope == MARK))
                .map(|key| key.id),
        );
        match page.last() {
            Some(last) if page.len() == KEYS as usize => before = Some(last.id),
            _ => return Ok(found),
        }
    }
}
