//! Counts of the searches that found nothing or lost a word. Nothing about the shopper is stored.
//!
//! Each locale has its own list, and `None` stands for the original language.

use std::collections::HashMap;
use std::time::Duration;

use serde::Serialize;
use stanchion_kernel::Timestamp;
use stanchion_store::StoreError;
use stanchion_store::query::{Query, Row};
use utoipa::ToSchema;

use crate::sql::{json, locale_key, texts};
use crate::{Catalog, LanguageTag};

const COUNT: &str = include_str!("search_misses/count.sql");
const PRUNE: &str = include_str!("search_misses/prune.sql");
const LIST: &str = "SELECT q, dropped_words, count, last_counted_at FROM stanchion_catalog.search_misses WHERE locale = $1
    ORDER BY count DESC, last_counted_at DESC, q LIMIT $2";
const DELETE: &str =
    "DELETE FROM stanchion_catalog.search_misses WHERE locale = $1 AND q {in texts $2} RETURNING q";

/// Number of frequent texts that are kept, and of recent ones.
const KEPT: i64 = 1_000;
/// Time after which a text is deleted unless it is counted again.
const RETENTION: Duration = Duration::from_hours(30 * 24);

/// A search text that found nothing or lost a word.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema)]
pub struct SearchMiss {
    /// The text, in lower case and with single spaces.
    pub q: String,
    /// The words that the latest of these searches left out to find products; empty if it found
    /// none.
    pub dropped_words: Vec<String>,
    /// Approximate number of searches.
    pub count: i64,
    /// Time at which the count last rose.
    #[schema(value_type = String, format = DateTime)]
    pub last_counted_at: Timestamp,
}

/// The searches for one text that are not stored yet.
#[derive(Clone, Debug, Default, Serialize)]
pub struct MissCount {
    /// See [`SearchMiss::dropped_words`].
    pub dropped_words: Vec<String>,
    /// Number of searches; at least 1.
    pub count: i64,
}

impl Catalog {
    /// Adds to the counts of search texts, and deletes old and rare texts so that at most 2,000
    /// remain in this language.
    pub async fn count_search_misses(
        &self,
        locale: Option<&LanguageTag>,
        counts: &HashMap<String, MissCount>,
    ) -> Result<(), StoreError> {
        let count = Query::new("search_miss_count", COUNT)
            .bind(locale_key(locale))
            .bind(json(counts));
        count.execute(&self.store).await?;
        let prune = Query::new("search_miss_prune", PRUNE)
            .bind(locale_key(locale))
            .bind(KEPT);
        prune.bind_duration(RETENTION).execute(&self.store).await
    }

    /// Lists the most frequent texts.
    pub async fn search_misses(
        &self,
        locale: Option<&LanguageTag>,
        limit: u32,
    ) -> Result<Vec<SearchMiss>, StoreError> {
        let query = Query::new("search_miss_list", LIST)
            .bind(locale_key(locale))
            .bind(i64::from(limit));
        query.read(&self.store, read_miss).await
    }

    /// Deletes a text with its count, and returns whether it was stored.
    pub async fn delete_search_miss(
        &self,
        locale: Option<&LanguageTag>,
        text: &str,
    ) -> Result<bool, StoreError> {
        let query = Query::new("search_miss_delete", DELETE)
            .bind(locale_key(locale))
            .bind(texts(&[text]));
        let deleted = query.write(&self.store, |_| Ok(())).await?;
        Ok(!deleted.is_empty())
    }
}

fn read_miss(row: &Row<'_>) -> Result<SearchMiss, StoreError> {
    Ok(SearchMiss {
        q: row.get("q")?,
        dropped_words: serde_json::from_str(&row.lossy_text("dropped_words")?).unwrap_or_default(),
        count: row.get("count")?,
        last_counted_at: row.time("last_counted_at")?,
    })
}

#[cfg(test)]
mod tests {
    use stanchion_store::query::for_postgres;
    use stanchion_testkit::{Plan, Postgres};

    use super::*;
    use crate::plans;

    /// A join would be quadratic after a flood, because PostgreSQL chooses a nested loop for a
    /// table that it believes to be nearly empty.
    #[tokio::test]
    #[ignore = "needs PostgreSQL"]
    async fn pruning_selects_its_rows_only_once() {
        let database = Postgres::shared().await.empty_database().await;
        plans::open(database.url()).await;
        database.disable_sequential_scans().await;
        // The server sends the type of a duration with its value.
        let typed = for_postgres(PRUNE).replace("now() - $3", "now() - $3::interval");
        let plan = database.plan(&typed, Plan::Generic).await;
        assert!(plan.contains("InitPlan"), "{plan}");
        assert!(!plan.contains("Nested Loop"), "{plan}");
    }
}
