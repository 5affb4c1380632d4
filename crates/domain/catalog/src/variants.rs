//! Reads of single variants, as carts, stock lists and ERPs need them. Their cost does not depend
//! on the size of the product.

use std::collections::HashMap;

use rusqlite::Connection;
use stanchion_kernel::Uuid;
use stanchion_store::postgres::{Executor as _, PgQuery, Pipeline, query};
use stanchion_store::query::{Query, Row};
use stanchion_store::{Backend, Postgres, Reserved, Statement, Store, StoreError, Tx};

use crate::markets::read_joined_market;
use crate::prices::prior::PreviousPrices;
use crate::query::{check_count, check_limit, fingerprint, normalized};
use crate::row::{read_found_variant, read_status};
use crate::sql::{json, statement, texts};
use crate::{
    Catalog, CatalogError, Fallbacks, FoundVariant, MAX_PAGE_BYTES, Market, Page, PriorPrices,
    Status, VariantQuery,
};

/// Query for the SKUs of variants that do not track their stock, as a subquery on SQLite. A bundle
/// is not among them, because its components decide.
pub const UNTRACKED_SQLITE: &str =
    "SELECT sku FROM stanchion_catalog_variants WHERE NOT track_stock AND components IS NULL";
/// [`UNTRACKED_SQLITE`] for PostgreSQL.
pub const UNTRACKED_POSTGRES: &str =
    "SELECT sku FROM stanchion_catalog.variants WHERE NOT track_stock AND components IS NULL";

/// Completes `find.sql` with a condition.
macro_rules! find {
    ($rest:literal) => {
        concat!(include_str!("variants/find.sql"), $rest)
    };
}

pub(crate) static BY_ID: Statement = statement("variant_get", find!("WHERE v.id = $1"));
pub(crate) static BY_SKU: Statement = statement("variant_get", find!("WHERE v.sku {in texts $1}"));
pub(crate) static PAGE: Statement = statement(
    "variant_get",
    find!(
        "WHERE v.sku > $3
            AND v.sku {in texts $1} --? skus
            AND v.enabled AND p.status = 'active' --? public
            AND v.sku <= $5 --? bounded
        ORDER BY v.sku LIMIT $4"
    ),
);
/// An expression has no index, so the few variants with these barcodes are not searched among all
/// SKUs.
pub(crate) static PAGE_BY_BARCODE: Statement = statement(
    "variant_get",
    find!(
        "WHERE v.barcode {in texts $2} AND v.sku || '' > $3
            AND v.sku {in texts $1} --? skus
            AND v.enabled AND p.status = 'active' --? public
        ORDER BY v.sku || '' LIMIT $4"
    ),
);
pub(crate) static LOCK: Statement =
    statement("product_lock_sku", include_str!("variants/lock.sql"));
pub(crate) static STATUSES: Statement =
    statement("product_statuses", include_str!("variants/statuses.sql"));
pub(crate) static PRODUCT_ID: Statement = statement(
    "variant_product",
    "SELECT id, product_id FROM stanchion_catalog.variants WHERE id {in ids $1}",
);
/// Finds the SKU at which the search for a page of public variants ends, so that a catalog of
/// drafts is not read all at once.
pub(crate) static SEARCH_END: Statement = statement(
    "variant_search_end",
    "SELECT sku FROM stanchion_catalog.variants WHERE sku > $1 ORDER BY sku LIMIT 1 OFFSET 2000",
);

/// Variants whose prices are exact by the database's clock.
#[derive(Debug)]
pub struct PricedVariants {
    /// The variant of each SKU, as from [`Catalog::variants_by_sku`].
    pub variants: Vec<Option<FoundVariant>>,
    /// Their prior prices; `None` if they have not been read, for example because there are
    /// thousands of previous prices.
    pub prior: Option<PriorPrices>,
    /// The requested market, from the same snapshot as the variants; `None` if it does not exist,
    /// or if no variant does.
    pub market: Option<Market>,
}

/// Returns the query for the variants with these SKUs.
fn by_sku(
    skus: &[&str],
    market: Option<&str>,
    locale: Option<&Fallbacks>,
    with_images: bool,
) -> Query {
    // With a parameter, PostgreSQL would plan each execution again, to leave the image out.
    let mut flags = Vec::new();
    flags.extend(with_images.then_some("image"));
    flags.extend(locale.is_some().then_some("locale"));
    flags.extend(market.is_some().then_some("market"));
    BY_SKU
        .query_with(&flags)
        .bind(texts(skus))
        .bind(locale.map(|locale| json(&locale.tags().collect::<Vec<_>>())))
        .bind(market.map(str::to_owned))
}

impl Catalog {
    /// Reads a variant with its image, even if it is [unreadable](FoundVariant::is_unreadable).
    pub async fn variant(&self, id: Uuid) -> Result<Option<FoundVariant>, CatalogError> {
        let find = BY_ID.query_with(&["image"]).bind(id);
        Ok(self.find_variants(find).await?.pop())
    }

    /// Finds the id of a variant's product. Concurrent calls share a query.
    pub async fn product_of_variant(&self, id: Uuid) -> Result<Option<Uuid>, CatalogError> {
        let mut ids = self.reads.variant_owners.read(vec![id]).await?;
        Ok(ids.pop().flatten())
    }

    /// Reads the variant with each SKU, in the order of `skus`, even if it is
    /// [unreadable](FoundVariant::is_unreadable).
    pub async fn variants_by_sku(
        &self,
        skus: &[&str],
        with_images: bool,
    ) -> Result<Vec<Option<FoundVariant>>, CatalogError> {
        if skus.is_empty() {
            return Ok(Vec::new());
        }
        let find = by_sku(skus, None, None, with_images);
        Ok(in_order(&self.find_variants(find).await?, skus))
    }

    /// Reads variants with their exact prices, and optionally the market with this key. With
    /// `locale`, their products' names are translated. It reads no prior prices.
    pub async fn priced_variants(
        &self,
        skus: &[&str],
        market: Option<&str>,
        locale: Option<&Fallbacks>,
        with_images: bool,
    ) -> Result<PricedVariants, CatalogError> {
        let find = by_sku(skus, market, locale, with_images);
        let read: fn(&Row<'_>) -> Result<_, StoreError> = match market {
            Some(_) => |row| Ok((read_found_variant(row)?, read_joined_market(row)?)),
            None => |row| Ok((read_found_variant(row)?, None)),
        };
        let rows = find.read(&self.store, read).await?;
        let (mut variants, mut markets): (Vec<_>, Vec<_>) = rows.into_iter().unzip();
        self.publish_images(&mut variants);
        let update = self.update_prices(variants.iter_mut().map(|found| &mut found.variant));
        update.await?;
        Ok(PricedVariants {
            variants: in_order(&variants, skus),
            prior: None,
            market: markets.pop().flatten(),
        })
    }

    /// Like [`Catalog::priced_variants`] with the rows of the caller's statement `also`, in one
    /// round trip. `details` adds the images and the prior prices.
    pub async fn priced_variants_with<T>(
        &self,
        postgres: &Postgres,
        skus: &[&str],
        market: Option<&str>,
        locale: Option<&Fallbacks>,
        details: bool,
        also: PgQuery<T>,
    ) -> Result<(PricedVariants, Vec<T>), StoreError> {
        let find = by_sku(skus, market, locale, details);
        let mut pipeline = Pipeline::new();
        let rows = pipeline.add(find.into_postgres());
        let previous = details.then(|| pipeline.add(PreviousPrices::query("skus", texts(skus))));
        let also = pipeline.add(also);
        let mut responses = postgres.acquire().await?.send(pipeline).await?;

        let rows = responses.all(rows)?;
        let mut variants = Vec::with_capacity(rows.len());
        for row in &rows {
            let mut found = read_found_variant(&Row::Postgres(row))?;
            if found.variant.awaits_sale_date() {
                // All prices are those of one moment.
                let now = Row::Postgres(&rows[0]).time("read_at")?;
                found.variant.reprice(now);
            }
            if let Some(image) = &mut found.image {
                self.publish(image);
            }
            variants.push(found);
        }
        let previous = match previous {
            Some(previous) => PreviousPrices::from_rows(&responses.all(previous)?)?,
            None => None,
        };
        let priced = PricedVariants {
            prior: previous.and_then(|previous| {
                previous.prior_prices(variants.iter().map(|found| &found.variant))
            }),
            variants: in_order(&variants, skus),
            market: match market.and(rows.first()) {
                Some(row) => read_joined_market(&Row::Postgres(row))?,
                None => None,
            },
        };
        Ok((priced, responses.all(also)?))
    }

    /// Lists a page of variants by SKU, with their images. It ends early after [`MAX_PAGE_BYTES`].
    /// Unreadable variants are left out, and a public list passes over a limited number of hidden
    /// ones, so even an empty page can have a successor.
    ///
    /// # Errors
    /// [`CatalogError::InvalidQuery`] or [`CatalogError::InvalidCursor`].
    pub async fn list_variants(
        &self,
        query: &VariantQuery,
    ) -> Result<Page<FoundVariant>, CatalogError> {
        let limit = check_limit(query.limit)?;
        check_count("sku", query.skus.len())?;
        check_count("barcode", query.barcodes.len())?;
        let fingerprint = fingerprint(&(&query.skus, &query.barcodes, query.public_only));
        let after: Option<String> = self.read_cursor(&fingerprint, query.cursor.as_deref())?;
        let mut flags = vec!["image"];
        flags.extend((!query.skus.is_empty()).then_some("skus"));
        flags.extend(query.public_only.then_some("public"));
        let mut end = None;
        if query.public_only && query.skus.is_empty() && query.barcodes.is_empty() {
            let start = after.clone().unwrap_or_default();
            let find = SEARCH_END.query().bind(start);
            let found = find.read(&self.store, |row| row.lossy_text("sku")).await?;
            end = found.into_iter().next();
        }
        flags.extend(end.is_some().then_some("bounded"));
        let statement = if query.barcodes.is_empty() {
            &PAGE
        } else {
            &PAGE_BY_BARCODE
        };
        let find = statement
            .query_with(&flags)
            .bind(texts(&normalized(&query.skus)))
            .bind(texts(&query.barcodes))
            .bind(after.clone().unwrap_or_default())
            // One more row shows whether there is another page, and one may be dropped below.
            .bind(i64::from(limit + 2))
            .bind(end.clone());
        let mut items = self.find_variants(find).await?;
        // A SKU that is not UTF-8 can sort after its own replacement, and would then start every
        // further page.
        items.retain(|found| Some(&found.variant.fields.sku) != after.as_ref());
        let mut bytes = 0;
        let fitting = items.iter().take(limit as usize).take_while(|found| {
            let has_room = bytes < MAX_PAGE_BYTES;
            bytes += found.variant.fields.json_bytes();
            has_room
        });
        let count = fitting.count();
        let has_more = items.len() > count;
        items.truncate(count);
        let last = items.last().filter(|_| has_more);
        let last = last.map(|last| &last.variant.fields.sku).or(end.as_ref());
        let next_cursor = last.map(|sku| self.cursors.write(&fingerprint, sku));
        items.retain(|found| !found.is_unreadable);
        Ok(Page { items, next_cursor })
    }

    /// Reads the status that decides whether each SKU can be sold, in the order of `skus`; `None`
    /// if there is no such variant. Concurrent calls share a query.
    ///
    /// A disabled variant of an active product counts as a draft, and a bundle counts as archived
    /// while one of its components is.
    pub async fn statuses(&self, skus: &[&str]) -> Result<Vec<Option<Status>>, CatalogError> {
        let skus = skus.iter().map(|sku| (*sku).to_owned()).collect();
        Ok(self.reads.statuses.read(skus).await?)
    }

    /// Prevents changes of the variants with these SKUs until the transaction ends, without locking
    /// their products. Returns the SKUs that have a variant. Without `wait`, variants that another
    /// transaction has locked are left out.
    pub async fn lock_skus(
        &self,
        tx: &mut Tx,
        skus: &[&str],
        wait: bool,
    ) -> Result<Vec<String>, CatalogError> {
        let flags: &[&str] = if wait { &[] } else { &["skip"] };
        let lock = LOCK.query_with(flags).bind(texts(skus));
        Ok(lock.run_in(tx, |row| row.get("sku")).await?)
    }

    /// Returns the statement of [`Catalog::lock_skus`] that waits for one variant, for a pipeline
    /// on PostgreSQL.
    pub fn lock_sku_query(&self, sku: &str) -> PgQuery {
        LOCK.query().bind(texts(&[sku])).into_postgres()
    }

    /// Returns the statement of [`Catalog::statuses`], for a pipeline on PostgreSQL. It leaves out
    /// SKUs without a variant.
    pub fn statuses_query(skus: &[String]) -> PgQuery<(String, Status)> {
        query(STATUSES.postgres(&[]).sql)
            .bind(skus)
            .named("product_statuses")
            .map(|row| {
                let row = Row::Postgres(&row);
                Ok((row.get("sku")?, read_status(&row, "status")?))
            })
    }

    async fn find_variants(&self, query: Query) -> Result<Vec<FoundVariant>, CatalogError> {
        let mut found = query.read(&self.store, read_found_variant).await?;
        self.publish_images(&mut found);
        Ok(found)
    }

    fn publish_images(&self, variants: &mut [FoundVariant]) {
        for image in variants.iter_mut().filter_map(|found| found.image.as_mut()) {
            self.publish(image);
        }
    }
}

/// Returns the variant of each SKU.
fn in_order(found: &[FoundVariant], skus: &[&str]) -> Vec<Option<FoundVariant>> {
    let by_sku: HashMap<&str, &FoundVariant> = found
        .iter()
        .map(|found| (found.variant.fields.sku.as_str(), found))
        .collect();
    skus.iter()
        .map(|sku| by_sku.get(sku).copied().cloned())
        .collect()
}

/// Runs the query of [`Catalog::product_of_variant`].
pub(crate) async fn product_ids(
    store: Store,
    variants: Vec<Uuid>,
) -> Result<Vec<Option<Uuid>>, StoreError> {
    let pair = |row: &Row<'_>| Ok((row.get("id")?, row.get("product_id")?));
    let find = PRODUCT_ID.query().bind(json(&variants));
    let found: HashMap<Uuid, Uuid> = find.read(&store, pair).await?.into_iter().collect();
    Ok(variants.iter().map(|id| found.get(id).copied()).collect())
}

/// Runs the query of [`Catalog::statuses`], on the connection that is reserved for sales.
pub(crate) async fn statuses(
    store: Store,
    skus: Vec<String>,
) -> Result<Vec<Option<Status>>, StoreError> {
    match store.backend().reserved(Reserved::Sales) {
        Backend::Sqlite(sqlite) => {
            let read = move |connection: &Connection| {
                let status = |sku: &String| -> Result<Option<Status>, StoreError> {
                    let found = STATUSES.rows(connection, [sku], |row| read_status(row, "status"));
                    Ok(found?.pop())
                };
                skus.iter().map(status).collect::<Result<Vec<_>, _>>()
            };
            sqlite.look_up("product_statuses", read).await
        }
        Backend::Postgres(postgres) => {
            let found = Catalog::statuses_query(&skus)
                .fetch_all(postgres.pool())
                .await?;
            let found: HashMap<String, Status> = found.into_iter().collect();
            Ok(skus.iter().map(|sku| found.get(sku).copied()).collect())
        }
    }
}
