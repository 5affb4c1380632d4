//! Demo data: products with stock in an empty catalog, and an admin key.

use std::collections::HashSet;

use anyhow::{Context as _, ensure};
use futures_util::future::try_join_all;
use futures_util::stream::{self, StreamExt as _};
use serde_json::json;
use stanchion_catalog::{Catalog, CategoryEdit, ProductInput, Status, View};
use stanchion_kernel::Entropy;
use stanchion_stock::{Adjust, Refusal, Stock, StockError};
use stanchion_web::auth::{ApiKey, Scope};
use stanchion_web::keys::{Keys, NewKey};

use crate::demo;

/// Name of the demo keys. Older demo keys are found by it.
const KEY_NAME: &str = "demo admin";
/// Number of products in a transaction.
const BATCH: usize = 500;
/// One of this number of products has views. It is prime, so that they belong to different categories.
const VIEWED: usize = 23;
/// Number of views of the most popular product.
const MOST_VIEWS: usize = 200;
/// Number of keys in one query.
const KEYS: u32 = 200;

/// Fills an empty catalog, or continues an interrupted fill. Other catalogs are not changed.
///
/// The demo key is created last. A database with such a key already had all demo data and is not filled again.
pub(crate) async fn fill(catalog: &Catalog, stock: &Stock, keys: &Keys) -> anyhow::Result<()> {
    if !demo_keys(keys).await?.is_empty() || !may_fill(catalog).await? {
        return Ok(());
    }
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
    let skus: Vec<&str> = products
        .iter()
        .map(|product| product.sku.as_str())
        .collect();
    stock_up(stock, skus.iter().copied()).await?;
    let viewed: Vec<&str> = skus.into_iter().step_by(VIEWED).collect();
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

/// Adds 3 to 202 units of each SKU that has no stock movement yet.
async fn stock_up(stock: &Stock, skus: impl Iterator<Item = &str>) -> anyhow::Result<()> {
    let amounts = Entropy::seeded(demo::SEED);
    let adjustments = skus.map(|sku| Adjust {
        sku: sku.to_owned(),
        delta: 3 + i64::try_from(amounts.below(200)).unwrap_or_default(),
        reason: Some("first demo delivery".to_owned()),
        if_version: Some(0),
        key: None,
    });
    let mut received = stream::iter(adjustments)
        .map(|adjust| stock.adjust(adjust, None))
        .buffer_unordered(BATCH);
    while let Some(outcome) = received.next().await {
        match outcome {
            Ok(_) | Err(StockError::Refused(Refusal::VersionConflict { .. })) => {}
            Err(error) => return Err(error).context("cannot add the demo stock"),
        }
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
            sees_everything: true,
        };
        std::iter::repeat_n(view, MOST_VIEWS / (rank + 1))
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
        .map(|product| product.sku)
        .collect();
    let all = [Status::Draft, Status::Active, Status::Archived];
    let mut chunks = std::pin::pin!(catalog.export(&all));
    let Some(first) = chunks.next().await else {
        return Ok(true);
    };
    for line in first?
        .split(|byte| *byte == b'\n')
        .filter(|line| !line.is_empty())
    {
        let product: ProductInput = serde_json::from_slice(line)?;
        if !ours.contains(&product.sku) {
            return Ok(false);
        }
    }
    Ok(true)
}

/// Creates a key with all scopes and revokes the keys of earlier demo starts.
pub(crate) async fn new_key(keys: &Keys) -> anyhow::Result<ApiKey> {
    for id in demo_keys(keys).await? {
        keys.revoke(id).await?;
    }
    let scopes = Scope::ALL.map(|scope| scope.to_string()).to_vec();
    let new = NewKey {
        name: KEY_NAME.to_owned(),
        scopes,
        expires_in: None,
        created_by: None,
    };
    let made = keys.create(new).await.context("cannot create a key")?;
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
                .filter(|key| key.name == KEY_NAME)
                .map(|key| key.id),
        );
        ensure!(
            found.len() < 10_000,
            "there are too many keys named {KEY_NAME:?}"
        );
        match page.last() {
            Some(last) if page.len() == KEYS as usize => before = Some(last.id),
            _ => return Ok(found),
        }
    }
}
