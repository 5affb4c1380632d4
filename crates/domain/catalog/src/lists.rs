//! Pages of products, and the scan of all of them. Each first finds ids in an index, and then reads
//! those products.

mod orders;

use serde::{Deserialize, Serialize};
use stanchion_kernel::Uuid;
use stanchion_store::query::Row;
use stanchion_store::{Statement, StoreError};

use self::orders::Order;
use crate::query::{check_count, check_limit, fingerprint, normalized};
use crate::row::read_id;
use crate::sql::{json, statement, texts};
use crate::{Catalog, CatalogError, ListQuery, Page, Product, Sort, Status, normalize_sku};

static NEWEST_IN_CATEGORIES: Statement = statement(
    "product_list",
    include_str!("lists/newest_in_categories.sql"),
);
pub(crate) static KEYS: Statement = statement("product_keys", include_str!("lists/keys.sql"));
/// `status` and `num_nulls` match no index, so the primary key gives the order.
pub(crate) static SCAN: Statement = statement(
    "product_scan",
    "SELECT id FROM stanchion_catalog.products WHERE id > $1 AND status {in texts $2}
    AND num_nulls(deleted_at) = 1 --? postgres
    AND deleted_at IS NULL --? !postgres
    ORDER BY id LIMIT $3",
);

/// Largest number of categories in a filter.
const MAX_FILTER_CATEGORIES: usize = 20;
/// Largest number of products in a chunk of a scan.
const SCAN_PRODUCTS: u16 = 250;
/// Size after which a chunk of a scan ends, in bytes of JSON.
pub(crate) const SCAN_BYTES: usize = 4_000_000;

/// Position of a product in a sort order, as a cursor contains it. The keys of other orders are
/// empty.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Position {
    name_key: String,
    popularity: i64,
    id: Uuid,
}

/// A chunk of a [scan](Catalog::scan).
#[derive(Clone, Debug, PartialEq)]
pub struct Scanned {
    /// Products by id. Even an empty chunk can have a successor.
    pub products: Vec<Product>,
    /// The products of this chunk that are missing from `products`, because they cannot be read.
    pub unreadable: Vec<crate::Unreadable>,
    /// `after` for the next chunk; `None` at the end.
    pub next: Option<Uuid>,
}

impl Catalog {
    /// Lists a page of products. It ends early after [`MAX_LIST_BYTES`](crate::MAX_LIST_BYTES).
    /// Unreadable products are left out, so even an empty page can have a successor.
    ///
    /// All pages together contain each product exactly once, even if other products are written at
    /// the same time.
    ///
    /// # Errors
    /// [`CatalogError::InvalidQuery`] or [`CatalogError::InvalidCursor`].
    pub async fn list(&self, query: &ListQuery) -> Result<Page<Product>, CatalogError> {
        let limit = query.check()?;
        let fingerprint = query.fingerprint();
        let after = self.read_cursor(&fingerprint, query.cursor.as_deref())?;
        // One more position shows whether there is another page.
        let positions = self.positions(query, after, limit + 1).await?;
        let ids: Vec<Uuid> = positions
            .iter()
            .take(limit as usize)
            .map(|position| position.id)
            .collect();
        let found = self.page_of(&ids).await?;
        let has_more = found.len() < positions.len();
        let last = positions[..found.len()].last().filter(|_| has_more);
        // A product may have been withdrawn since its id was found.
        let is_listed = |product: &Product| {
            accepts(&query.statuses, product.fields.status)
                && (product.is_public() || !query.public_only)
        };
        Ok(Page {
            items: found.into_iter().flatten().filter(is_listed).collect(),
            next_cursor: last.map(|last| self.cursors.write(&fingerprint, last)),
        })
    }

    /// Removes each id, slug, SKU and category from a query that would match a product if it were
    /// the only filter. It reads no product. The statuses still apply, so that a draft looks like a
    /// product that does not exist.
    pub async fn remove_matched(&self, query: &mut ListQuery) -> Result<(), CatalogError> {
        if query.is_keyed() {
            let find = KEYS
                .query()
                .bind(json(&query.ids))
                .bind(texts(&query.slugs))
                .bind(texts(&normalized(&query.skus)))
                .bind(query.public_only);
            let mut keys = find.read(&self.store, Key::read).await?;
            let listings = query.listings();
            keys.retain(|key| listings.iter().any(|listing| *listing == key.listing));
            let has = |kind: &str, name: &str| {
                keys.iter().any(|key| key.kind == kind && key.name == name)
            };
            query.ids.retain(|id| keys.iter().all(|key| key.id != *id));
            query.slugs.retain(|slug| !has("slug", slug));
            query
                .skus
                .retain(|sku| !has("sku", &normalize_sku(sku.clone())));
        }
        for category in std::mem::take(&mut query.categories) {
            let alone = ListQuery {
                categories: vec![category],
                statuses: query.statuses.clone(),
                public_only: query.public_only,
                ..ListQuery::default()
            };
            if self.positions(&alone, None, 1).await?.is_empty() {
                query.categories.extend(alone.categories);
            }
        }
        Ok(())
    }

    /// Reads the next chunk of all readable products by id, for an export or a search index. Empty
    /// `statuses` accept any status.
    ///
    /// The chunks come from different states of the database. To correct that, follow the change
    /// feed from before the first one.
    pub async fn scan(
        &self,
        after: Option<Uuid>,
        statuses: &[Status],
    ) -> Result<Scanned, CatalogError> {
        let ids = self.scan_ids(after, statuses).await?;
        let found = self
            .read_published("product_scan", &ids, SCAN_BYTES)
            .await?;
        let has_more = found.len() < ids.len() || ids.len() == usize::from(SCAN_PRODUCTS);
        let next = ids[..found.len()].last().copied().filter(|_| has_more);
        let mut products: Vec<Product> = found.into_iter().flatten().collect();
        products.retain(|product| accepts(statuses, product.fields.status));
        let mut unreadable = Vec::new();
        products.retain(|product| {
            let checked = self.check_readable(product);
            checked.map_err(|found| unreadable.push(found)).is_ok()
        });
        Ok(Scanned {
            products,
            unreadable,
            next,
        })
    }

    pub(crate) async fn scan_ids(
        &self,
        after: Option<Uuid>,
        statuses: &[Status],
    ) -> Result<Vec<Uuid>, CatalogError> {
        let statuses = if statuses.is_empty() {
            json(&Status::ALL)
        } else {
            json(statuses)
        };
        let query = SCAN
            .query()
            .bind(after.unwrap_or_default())
            .bind(statuses)
            .bind(i64::from(SCAN_PRODUCTS));
        Ok(query.read(&self.store, read_id).await?)
    }

    /// Lists at least the next `limit` positions of a list, if it has that many.
    async fn positions(
        &self,
        query: &ListQuery,
        after: Option<Position>,
        limit: u32,
    ) -> Result<Vec<Position>, CatalogError> {
        let mut categories = Vec::new();
        for key_or_slug in &query.categories {
            if let Some(category) = self.category_path(key_or_slug).await?.pop() {
                categories.push(category.key);
            }
        }
        let (statement, flags) = query.statement(after.is_some());
        let after = after.unwrap_or_default();
        let list = statement
            .query_with(&flags)
            .bind(json(&query.listings()))
            .bind(i64::from(limit))
            .bind(after.id)
            .bind(after.name_key)
            .bind(after.popularity)
            .bind(json(&query.ids))
            .bind(texts(&query.slugs))
            .bind(texts(&normalized(&query.skus)))
            .bind(texts(&categories))
            .bind(query.public_only);
        let mut positions = list.read(&self.store, Position::read).await?;
        positions.sort_unstable();
        if query.sort != Some(Sort::Name) {
            positions.reverse();
        }
        Ok(positions)
    }
}

impl Position {
    fn read(row: &Row<'_>) -> Result<Self, StoreError> {
        Ok(Self {
            name_key: row.lossy_text("name_key")?,
            popularity: row.get("popularity")?,
            id: row.get("id")?,
        })
    }
}

/// A row of [`KEYS`].
struct Key {
    kind: String,
    id: Uuid,
    name: String,
    listing: String,
}

impl Key {
    fn read(row: &Row<'_>) -> Result<Self, StoreError> {
        Ok(Self {
            kind: row.get("kind")?,
            id: row.get("id")?,
            name: row.get("name")?,
            listing: row.lossy_text("listing")?,
        })
    }
}

impl ListQuery {
    fn is_keyed(&self) -> bool {
        !(self.ids.is_empty() && self.slugs.is_empty() && self.skus.is_empty())
    }

    /// Checks the bounds, and returns the number of products on the page.
    fn check(&self) -> Result<u32, CatalogError> {
        check_count("id", self.ids.len())?;
        check_count("slug", self.slugs.len())?;
        check_count("sku", self.skus.len())?;
        if self.categories.len() > MAX_FILTER_CATEGORIES {
            let message = format!("`category` can have at most {MAX_FILTER_CATEGORIES} values");
            return Err(CatalogError::InvalidQuery(message));
        }
        check_limit(self.limit)
    }

    /// It has the categories as they were given, so that a cursor stays valid if one gets another
    /// slug or is deleted.
    fn fingerprint(&self) -> [u8; 16] {
        let Self {
            ids,
            slugs,
            skus,
            categories,
            statuses,
            public_only,
            sort,
            limit: _,
            cursor: _,
        } = self;
        let sort = sort.unwrap_or_default();
        fingerprint(&(ids, slugs, skus, categories, statuses, public_only, sort))
    }

    /// Lists the accepted values of the column `listing`.
    fn listings(&self) -> Vec<&'static str> {
        let statuses = Status::ALL.into_iter();
        let statuses = statuses.filter(|status| accepts(&self.statuses, *status));
        let mut listings: Vec<_> = statuses.map(Status::as_str).collect();
        if self.public_only {
            listings.retain(|listing| *listing == "active");
        } else if listings.contains(&"active") {
            listings.push("disabled");
        }
        listings
    }

    /// Returns the statement that finds the positions, with its flags.
    pub(crate) fn statement(&self, has_cursor: bool) -> (&'static Statement, Vec<&'static str>) {
        let sort = self.sort.unwrap_or_default();
        let mut flags = Vec::new();
        flags.extend(has_cursor.then_some("after"));
        let statement = if self.is_keyed() {
            flags.extend((!self.ids.is_empty()).then_some("ids"));
            flags.extend((!self.slugs.is_empty()).then_some("slugs"));
            flags.extend((!self.skus.is_empty()).then_some("skus"));
            flags.extend((!self.categories.is_empty()).then_some("categories"));
            &Order::of(sort).filtered
        } else if self.categories.is_empty() {
            &Order::of(sort).all
        } else if sort == Sort::Newest {
            &NEWEST_IN_CATEGORIES
        } else {
            flags.push("from_categories");
            &Order::of(sort).filtered
        };
        (statement, flags)
    }
}

fn accepts(statuses: &[Status], status: Status) -> bool {
    statuses.is_empty() || statuses.contains(&status)
}

#[cfg(test)]
mod tests {
    use stanchion_store::Cursors;

    use super::*;

    /// If this fails, an upgrade makes all cursors of clients invalid.
    #[test]
    fn a_cursor_stays_valid_after_an_upgrade() {
        let query = ListQuery {
            statuses: vec![Status::Active],
            sort: Some(Sort::Name),
            ..ListQuery::default()
        };
        let position = Position {
            name_key: "lamp ☀".to_owned(),
            popularity: 0,
            id: Uuid::from_u128(9),
        };
        let cursors = Cursors::new([7; 32]);
        let text = "qobJFXkfAUnu9uAluK2nn3sibmFtZV9rZXkiOiJsYW1wIOKYgCIsInBvcHVsYXJpdHkiOjAsImlkIjoiMDAwMDAwMDAtMDAwMC0wMDAwLTAwMDAtMDAwMDAwMDAwMDA5In0";
        assert_eq!(cursors.write(&query.fingerprint(), &position), text);
        assert_eq!(cursors.read(&query.fingerprint(), text), Some(position));
    }
}
