//! Searching and sorting the stock of all variants.
//!
//! No index contains a quantity, because every sale would have to update it. So a query that sorts,
//! or whose filter few SKUs pass, reads all stock rows and narrow indexes of the variants and
//! products. It takes no locks, and keeps only one page in memory.

use serde::{Deserialize, Serialize};
use stanchion_catalog::limits::MAX_VARIANTS;
use stanchion_catalog::{Status, sort_key};
use stanchion_kernel::Uuid;
use stanchion_shop::Availability;
use stanchion_store::query::{Query, Row};
use stanchion_store::{Store, StoreError};
use utoipa::ToSchema;

/// Completes `levels.sql`.
macro_rules! statement {
    ($rest:literal) => {
        concat!(include_str!("stock_list/levels.sql"), $rest)
    };
}

/// Stops at the end of the page, because the index has this order.
const BY_SKU: &str = statement!("WHERE sku > $12 ORDER BY sku LIMIT $10");
const SORTED: &str =
    statement!("WHERE (number, name, sku) > ($13, $14, $12) ORDER BY number, name, sku LIMIT $10");
/// No index has the positions of the variants, so only those near the page are looked up. The
/// subquery has room for two more products of the largest size: the one at which the previous page
/// has ended, and the one that its limit cuts off.
const BY_PRODUCT: &str = concat!(
    "SELECT m.sku, m.product_id, m.level, v.position AS number, m.name FROM (\n",
    statement!("WHERE (name, product_id) >= ($14, $15) ORDER BY name, product_id LIMIT $10 + $16"),
    ") AS m CROSS JOIN stanchion_catalog.variants AS v
    WHERE v.sku = m.sku AND (m.name, m.product_id, v.position, m.sku) > ($14, $15, $13, $12)
    ORDER BY m.name, m.product_id, v.position, m.sku LIMIT $10"
);
/// Looks up the SKU `$15`, and the barcodes `$16` to `$19`.
const BY_CODE: &str = statement!(
    "WHERE sku IN (
        SELECT $15 UNION ALL
        SELECT sku FROM stanchion_catalog.variants WHERE barcode IN ($16, $17, $18, $19) AND barcode IS NOT NULL
    ) AND (number, name, sku) > ($13, $14, $12) ORDER BY number, name, sku LIMIT $10"
);

/// Number of `LIKE` patterns in the statement. Further words share the last one, so they must be in
/// the right order.
const PATTERNS: usize = 4;
/// The values of `level` in the statement.
const LEVELS: [Availability; 4] = [
    Availability::SoldOut,
    Availability::Backorder,
    Availability::Low,
    Availability::InStock,
];

/// Sort order of stock levels. Ties are ordered by SKU.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub(crate) enum StockSort {
    /// By SKU.
    #[default]
    Sku,
    /// By the name of the product.
    Name,
    /// Fewest available units first.
    Available,
    /// Most available units first.
    #[serde(rename = "-available")]
    MostAvailable,
    /// By the name of the product, and then in the order of its variants, such as S, M, L.
    Product,
}

/// The filters and the order of a list.
#[derive(Debug, Default)]
pub(crate) struct StockQuery {
    /// Code of the location whose units count.
    pub location: Option<String>,
    pub state: Option<Availability>,
    /// Status of the product. A disabled variant of an active product counts as a draft.
    pub status: Option<Status>,
    /// Whether to list only SKUs that are short, as a whole or at any location.
    pub only_short: bool,
    /// Words that the name, the SKU or the barcode must contain.
    pub text: String,
    /// A whole SKU or barcode.
    pub code: Option<String>,
    pub sort: StockSort,
}

/// The place of a SKU in a list.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Position {
    number: i64,
    name: String,
    pub sku: String,
    product_id: Uuid,
}

impl StockQuery {
    /// Finds up to `limit` SKUs after a position, each with its availability, which is valid only
    /// for a `location`.
    pub(crate) async fn read(
        &self,
        store: &Store,
        after: Option<Position>,
        limit: u32,
    ) -> Result<Vec<(Position, Availability)>, StoreError> {
        let sql = match (&self.code, self.sort) {
            (Some(_), _) => BY_CODE,
            (None, StockSort::Sku) => BY_SKU,
            (None, StockSort::Product) => BY_PRODUCT,
            (None, _) => SORTED,
        };
        let sign: i64 = match self.sort {
            StockSort::Sku | StockSort::Name | StockSort::Product => 0,
            StockSort::Available => 1,
            StockSort::MostAvailable => -1,
        };
        let level = (0_i64..)
            .zip(LEVELS)
            .find(|(_, level)| Some(*level) == self.state);
        let query = Query::new("stock_list", sql)
            .bind(self.location.clone())
            .bind(level.map(|(level, _)| level))
            .bind(self.status.map(|status| status.to_string()));
        let mut query = patterns(&self.text)
            .into_iter()
            .fold(query, Query::bind)
            .bind(sign)
            .bind(matches!(self.sort, StockSort::Name | StockSort::Product))
            .bind(i64::from(limit) + 1)
            .bind(self.only_short);
        let after = after.unwrap_or(Position {
            number: i64::MIN,
            name: String::new(),
            sku: String::new(),
            product_id: Uuid::nil(),
        });
        query = query.bind(after.sku.clone());
        if sql != BY_SKU {
            query = query.bind(after.number).bind(after.name);
        }
        if sql == BY_PRODUCT {
            let spare_rows = i64::try_from(2 * MAX_VARIANTS).unwrap_or(i64::MAX);
            query = query.bind(after.product_id).bind(spare_rows);
        }
        if let Some(code) = &self.code {
            query = barcodes(code)
                .into_iter()
                .fold(query.bind(code.clone()), Query::bind);
        }
        let mut found = query.read(store, entry).await?;
        // A SKU that is not UTF-8 can sort after its own replacement, and would then start every
        // further page.
        found.retain(|(position, _)| position.sku != after.sku);
        found.truncate(limit as usize);
        Ok(found)
    }
}

fn entry(row: &Row<'_>) -> Result<(Position, Availability), StoreError> {
    let position = Position {
        number: row.get("number")?,
        name: row.lossy_text("name")?,
        sku: row.lossy_text("sku")?,
        product_id: row.get("product_id")?,
    };
    let level = usize::try_from(row.get::<i64>("level")?)
        .ok()
        .and_then(|level| LEVELS.get(level));
    Ok((position, level.copied().unwrap_or(Availability::SoldOut)))
}

/// The `LIKE` patterns for the words of a text, with `!` as the escape character.
fn patterns(text: &str) -> [Option<String>; PATTERNS] {
    let mut patterns = [const { None }; PATTERNS];
    for (index, word) in text.split_whitespace().enumerate() {
        let pattern = patterns[index.min(PATTERNS - 1)].get_or_insert_with(|| "%".to_owned());
        for letter in sort_key(word).chars() {
            pattern.extend(matches!(letter, '%' | '_' | '!').then_some('!'));
            pattern.push(letter);
        }
        pattern.push('%');
    }
    patterns
}

/// A barcode in each length of a GTIN, because scanners differ in whether they add a leading zero.
fn barcodes(code: &str) -> [String; 4] {
    let digits = if code.len() >= 8 {
        code.trim_start_matches('0')
    } else {
        "none"
    };
    [8, 12, 13, 14].map(|length| format!("{digits:0>length$}"))
}

#[cfg(test)]
mod tests {
    use stanchion_store::query::{for_postgres, for_sqlite};
    use stanchion_testkit::{Postgres, SqliteFile};

    use super::*;

    async fn migrate(url: &str) {
        let store = Store::connect(url).await.unwrap();
        for migrations in [stanchion_catalog::MIGRATIONS, stanchion_stock::MIGRATIONS] {
            store.prepare(migrations, true).await.unwrap();
        }
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn sqlite_reads_narrow_indexes_instead_of_the_tables() {
        let file = SqliteFile::temporary();
        migrate(&file.url()).await;
        let [by_sku, sorted, by_product, by_code] =
            [BY_SKU, SORTED, BY_PRODUCT, BY_CODE].map(|sql| file.plan(for_sqlite(sql)));
        let index = "COVERING INDEX stanchion_catalog_variants_by_sku_for_stock";
        assert!(
            by_sku.contains(&format!("{index} (sku>?)")) && !by_sku.contains("FOR ORDER BY"),
            "{by_sku}"
        );
        assert!(
            sorted.contains(index) && !sorted.contains("SCAN s"),
            "{sorted}"
        );
        assert!(
            by_product.contains(index) && by_product.contains("variants_by_sku (sku=?)"),
            "{by_product}"
        );
        for plan in [&by_sku, &sorted, &by_product] {
            let index = "COVERING INDEX stanchion_catalog_products_by_id_for_stock";
            assert!(plan.contains(index), "{plan}");
        }
        assert!(
            by_code.contains("variants_by_barcode")
                && !by_code.contains("SCAN v")
                && !by_code.contains("SCAN p"),
            "{by_code}"
        );
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    #[ignore = "needs PostgreSQL"]
    async fn postgres_looks_up_a_code_and_compiles_no_list() {
        let database = Postgres::shared().await.empty_database().await;
        migrate(database.url()).await;
        database.psql(include_str!("stock_list/fill.sql")).await;
        database.psql("VACUUM ANALYZE").await;
        let plan = async |sql, sign: i64| {
            let types = "text, bigint, text, text, text, text, text, bigint, boolean, bigint, boolean, text, bigint, text, text, text, text, text, text";
            let values = format!(
                "NULL, 2, NULL, NULL, NULL, NULL, NULL, {sign}, false, 51, false, '', -9, '', 'S-7', '00000007', 'b', 'c', 'd'"
            );
            let sql = for_postgres(sql);
            database
                .psql(&format!(
                    "PREPARE list ({types}) AS {sql}; EXPLAIN EXECUTE list ({values})"
                ))
                .await
        };
        let by_code = plan(BY_CODE, 0).await;
        assert!(
            by_code.contains("variants_by_barcode") && !by_code.contains("Seq Scan"),
            "{by_code}"
        );
        // The parameters of the product and of the spare rows have other types than those of a
        // code.
        let by_product = BY_PRODUCT
            .replace("$15", "'00000000-0000-0000-0000-000000000000'::uuid")
            .replace("$16", "4096");
        let by_product = plan(by_product.leak(), 0).await;
        for plan in [plan(BY_SKU, 0).await, plan(SORTED, 1).await, by_product] {
            assert!(
                plan.contains("variants_by_sku_for_stock") && !plan.contains("JIT"),
                "{plan}"
            );
        }
    }
}
