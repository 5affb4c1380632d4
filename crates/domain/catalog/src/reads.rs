//! Reads of whole products. Each product comes from one state of the database, with all its
//! variants and images.

use std::collections::HashMap;

use rusqlite::Connection;
use stanchion_kernel::Uuid;
use stanchion_store::postgres::{Executor, PgRow, Pipeline, query};
use stanchion_store::query::Row;
use stanchion_store::{Backend, Statement, Store, StoreError, Transaction as _, Tx};

use crate::row::{add_variant, finish, read_product};
use crate::sql::{json, statement};
use crate::{Catalog, CatalogError, MAX_LIST_BYTES, Product};

pub(crate) static PRODUCTS_POSTGRES: Statement =
    statement("product_get", include_str!("reads/products_postgres.sql"));
pub(crate) static PRODUCT_SQLITE: Statement = statement(
    "product_get",
    "SELECT {product} FROM stanchion_catalog.products AS p WHERE p.id = $1 AND p.deleted_at IS NULL",
);
pub(crate) static VARIANTS_SQLITE: Statement = statement(
    "product_get",
    "SELECT {variant} FROM stanchion_catalog.variants AS v WHERE v.product_id = $1",
);
static VARIANT_COUNT: Statement = statement(
    "product_get",
    "SELECT count(*) AS variants FROM stanchion_catalog.variants WHERE product_id = $1",
);
pub(crate) static LOCK: Statement = statement(
    "product_lock",
    "SELECT id FROM stanchion_catalog.products WHERE id = $1 FOR UPDATE",
);
pub(crate) static VISIBILITY: Statement = statement(
    "product_visibility",
    "SELECT id, listing = 'active' AS is_public FROM stanchion_catalog.products WHERE id {in ids $1} AND listing <> 'deleted'",
);

/// Largest number of products that SQLite reads on the calling thread.
const MAX_LOOKUP: usize = 16;
/// Largest number of variants that these products can have together.
const MAX_LOOKUP_VARIANTS: i64 = 128;
/// Number of products that PostgreSQL reads before anything is known about their size.
const FIRST_CHUNK: usize = 16;

impl Catalog {
    /// Reads a product; `None` if it does not exist or is deleted. Concurrent calls share a query.
    ///
    /// # Errors
    /// [`CatalogError::Unreadable`].
    pub async fn product(&self, id: Uuid) -> Result<Option<Product>, CatalogError> {
        let product = self.stored_product(id).await?;
        if let Some(product) = &product {
            self.check_readable(product)?;
        }
        Ok(product)
    }

    /// Reads products by id, in any order, without those that are missing, deleted or unreadable.
    pub async fn products(&self, ids: &[Uuid]) -> Result<Vec<Product>, CatalogError> {
        let mut ids = ids.to_vec();
        ids.sort_unstable();
        ids.dedup();
        let found = self.readable("product_get", &ids, usize::MAX).await?;
        Ok(found.into_iter().flatten().collect())
    }

    /// Reads the products of a page in the order of `ids`; `None` for one that does not exist or is
    /// unreadable. Like a list, it ends early after [`MAX_LIST_BYTES`].
    pub async fn page_of(&self, ids: &[Uuid]) -> Result<Vec<Option<Product>>, CatalogError> {
        self.readable("product_page", ids, MAX_LIST_BYTES).await
    }

    /// Like [`Catalog::product`], but also returns a product with
    /// [unreadable fields](Product::unreadable), so that a write can repair it.
    pub async fn stored_product(&self, id: Uuid) -> Result<Option<Product>, CatalogError> {
        let product = self.reads.products.read(vec![id]).await?.pop().flatten();
        Ok(product.map(|product| self.published(product)))
    }

    /// Reads products in the order of `ids`, including unreadable ones; `None` for one that does
    /// not exist.
    ///
    /// The list ends early, after the product with which it reaches `max_bytes` of JSON.
    pub async fn stored_products(
        &self,
        ids: &[Uuid],
        max_bytes: usize,
    ) -> Result<Vec<Option<Product>>, CatalogError> {
        self.read_published("product_known", ids, max_bytes).await
    }

    /// Like [`Catalog::stored_products`]. Its duration is recorded under `name`.
    pub(crate) async fn read_published(
        &self,
        name: &'static str,
        ids: &[Uuid],
        max_bytes: usize,
    ) -> Result<Vec<Option<Product>>, CatalogError> {
        let found = read(&self.store, name, ids, max_bytes).await?;
        let publish = |product: Option<Product>| Some(self.published(product?));
        Ok(found.into_iter().map(publish).collect())
    }

    /// Reads a product, even an unreadable one, and prevents changes of it, its variants and its
    /// images until the transaction ends.
    ///
    /// # Errors
    /// [`CatalogError::NotFound`].
    pub async fn lock_product(&self, tx: &mut Tx, id: Uuid) -> Result<Product, CatalogError> {
        let product = match self.store.backend() {
            // A transaction that writes is the only one, so it needs no further lock.
            Backend::Sqlite(sqlite) => {
                let (tx, _) = tx.sqlite()?;
                let read = tx.run(move |connection: &Connection| one_on_sqlite(connection, id));
                sqlite.timed("product_lock", read).await?
            }
            Backend::Postgres(postgres) => {
                // The read is a statement of its own, so that it sees the variants that the
                // previous holder has written.
                let lock = LOCK.query().bind(id);
                lock.run_in(tx, |_| Ok(())).await?;
                let ids = [id];
                let read = on_postgres(tx.postgres()?, &ids, usize::MAX);
                postgres.timed("product_get", read).await?.pop().flatten()
            }
        };
        Ok(self.published(product.ok_or(CatalogError::NotFound)?))
    }

    /// Like [`Catalog::stored_products`], with `None` for an unreadable product.
    pub(crate) async fn readable(
        &self,
        name: &'static str,
        ids: &[Uuid],
        max_bytes: usize,
    ) -> Result<Vec<Option<Product>>, CatalogError> {
        let found = read(&self.store, name, ids, max_bytes).await?;
        let publish = |product: Option<Product>| {
            let product = product.filter(|product| self.check_readable(product).is_ok())?;
            Some(self.published(product))
        };
        Ok(found.into_iter().map(publish).collect())
    }
}

/// Reads whether each of these products is public. Those that do not exist or are deleted are
/// missing.
pub(crate) async fn visibility(
    store: &Store,
    ids: &[Uuid],
) -> Result<HashMap<Uuid, bool>, StoreError> {
    if ids.is_empty() {
        return Ok(HashMap::new());
    }
    let pair = |row: &Row<'_>| Ok((row.get::<Uuid>("id")?, row.get::<bool>("is_public")?));
    let found = VISIBILITY.query().bind(json(ids)).read(store, pair);
    Ok(found.await?.into_iter().collect())
}

/// Like [`Catalog::stored_products`], with the stored URLs of images. Its duration is recorded
/// under `name`.
pub(crate) async fn read(
    store: &Store,
    name: &'static str,
    ids: &[Uuid],
    max_bytes: usize,
) -> Result<Vec<Option<Product>>, StoreError> {
    if ids.is_empty() {
        return Ok(Vec::new());
    }
    match store.backend() {
        Backend::Sqlite(sqlite) => {
            if ids.len() <= MAX_LOOKUP {
                let ids = ids.to_vec();
                let read = move |connection: &Connection| if_small(connection, &ids, max_bytes);
                if let Some(found) = sqlite.look_up(name, read).await? {
                    return Ok(found);
                }
            }
            let ids = ids.to_vec();
            let read = move |connection: &Connection| on_sqlite(connection, &ids, max_bytes);
            sqlite.read(name, read).await
        }
        Backend::Postgres(postgres) => {
            let read = async {
                let mut connection = postgres.acquire().await?;
                in_chunks(&mut connection, ids, max_bytes).await
            };
            postgres.timed(name, read).await
        }
    }
}

/// PostgreSQL sends all rows of a statement even if the client stops reading. So each chunk has
/// only as many products as are likely to fit.
async fn in_chunks(
    connection: &mut dyn Executor,
    ids: &[Uuid],
    max_bytes: usize,
) -> Result<Vec<Option<Product>>, StoreError> {
    let mut found = Vec::new();
    let mut bytes = 0;
    let mut count = if max_bytes == usize::MAX {
        ids.len()
    } else {
        FIRST_CHUNK
    };
    loop {
        let wanted = &ids[found.len()..ids.len().min(found.len() + count)];
        let chunk = on_postgres(connection, wanted, max_bytes - bytes).await?;
        bytes += chunk
            .iter()
            .flatten()
            .map(Product::json_bytes)
            .sum::<usize>();
        found.extend(chunk);
        if found.len() == ids.len() || bytes >= max_bytes {
            return Ok(found);
        }
        let average = (bytes / found.len()).max(1);
        count = (max_bytes - bytes).div_ceil(average).min(8 * found.len());
    }
}

/// Reads the first of these products, and further ones up to about `max_bytes`.
async fn on_postgres(
    connection: &mut dyn Executor,
    ids: &[Uuid],
    max_bytes: usize,
) -> Result<Vec<Option<Product>>, StoreError> {
    let starts_product = |row: &PgRow| matches!(row.try_get("nth"), Ok(1_i64));
    let mut pipeline = Pipeline::new();
    let products = pipeline.add(
        query(PRODUCTS_POSTGRES.postgres(&[]).sql)
            .bind(ids)
            .truncate(max_bytes, starts_product),
    );
    let mut responses = connection.send(pipeline).await?;
    let sent = responses.rows_affected(&products);
    let rows = responses.all(products)?;
    let count = match rows.last() {
        Some(last) if sent > rows.len() as u64 => last.try_get::<i64, _>("place")? as usize,
        _ => ids.len(),
    };
    from_rows(rows, count, max_bytes)
}

/// Converts the rows that [`PRODUCTS_POSTGRES`] has returned for `count` ids.
pub(crate) fn from_rows(
    rows: Vec<PgRow>,
    mut count: usize,
    max_bytes: usize,
) -> Result<Vec<Option<Product>>, StoreError> {
    let mut found: Vec<Option<Product>> = Vec::new();
    let mut bytes = 0;
    for row in rows {
        let row = Row::Postgres(&row);
        if row.get::<i64>("nth")? == 1 {
            if let Some(Some(previous)) = found.last() {
                bytes += previous.json_bytes();
                if bytes >= max_bytes {
                    count = found.len();
                    break;
                }
            }
            let earlier_ids = usize::try_from(row.get::<i64>("place")? - 1);
            found.resize(earlier_ids.unwrap_or_default(), None);
            found.push(Some(read_product(&row, row.get("product_id")?)?));
        }
        if let Some(Some(product)) = found.last_mut() {
            add_variant(product, &row)?;
        }
    }
    found.resize(count, None);
    found.iter_mut().flatten().for_each(finish);
    Ok(found)
}

/// Like [`on_sqlite`]; `None` if the products have too many variants for the calling thread.
fn if_small(
    connection: &Connection,
    ids: &[Uuid],
    max_bytes: usize,
) -> Result<Option<Vec<Option<Product>>>, StoreError> {
    let mut variants = 0;
    for id in ids {
        let count = VARIANT_COUNT.rows(connection, [*id], |row| row.get::<i64>("variants"))?;
        variants += count.iter().sum::<i64>();
        if variants > MAX_LOOKUP_VARIANTS {
            return Ok(None);
        }
    }
    on_sqlite(connection, ids, max_bytes).map(Some)
}

fn on_sqlite(
    connection: &Connection,
    ids: &[Uuid],
    max_bytes: usize,
) -> Result<Vec<Option<Product>>, StoreError> {
    let mut found = Vec::new();
    let mut bytes = 0;
    for id in ids {
        let product = one_on_sqlite(connection, *id)?;
        bytes += product.as_ref().map_or(0, Product::json_bytes);
        found.push(product);
        if bytes >= max_bytes {
            break;
        }
    }
    Ok(found)
}

pub(crate) fn one_on_sqlite(
    connection: &Connection,
    id: Uuid,
) -> Result<Option<Product>, StoreError> {
    // The variants are read while the product's statement is still running, so that both share its
    // implicit transaction.
    let mut found = PRODUCT_SQLITE.rows(connection, [id], |row| {
        let mut product = read_product(row, id)?;
        VARIANTS_SQLITE.rows(connection, [id], |row| add_variant(&mut product, row))?;
        finish(&mut product);
        Ok(product)
    })?;
    Ok(found.pop().filter(|product| !product.variants.is_empty()))
}
