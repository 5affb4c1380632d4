use std::sync::LazyLock;

use rusqlite::types::Value;
use rusqlite::{Connection, ToSql};
use stanchion_store::Statement;

use super::{SqliteCatalog, statement};
use crate::backend::{Listed, listed, merge};
use crate::cursor::{Position, RowKey, SortKey};
use crate::query::{CheckedQuery, MAX_PAGE_BYTES, SizeLimit};
use crate::row::read_product;
use crate::{CatalogError, Status};

static LIST: LazyLock<Statement> = LazyLock::new(|| sorted(include_str!("list.sql")));
static IN_CATEGORY: LazyLock<Statement> =
    LazyLock::new(|| sorted(include_str!("list_in_category.sql")));

/// A list in which the placeholders for the filter and the order are filled.
fn sorted(template: &str) -> Statement {
    let text = template
        .replace("{filter}", include_str!("list_filter.sql"))
        .replace("{order}", include_str!("list_order.sql"));
    statement("product_list", &text)
}

fn statement_of(query: &CheckedQuery) -> &'static Statement {
    match query.category {
        Some(_) => &IN_CATEGORY,
        None => &LIST,
    }
}

impl SqliteCatalog {
    /// Lists products in order. The indexes begin with the status, so that each status is read on its own.
    pub(super) async fn list_products(
        &self,
        query: &CheckedQuery,
        after: Option<&Position>,
    ) -> Result<Vec<Listed>, CatalogError> {
        let query = query.clone();
        let after = after.cloned();
        let read = move |connection: &Connection| {
            let list = |status: &Status| list_status(connection, &query, *status, after.as_ref());
            let lists: Result<_, CatalogError> = query.statuses.iter().map(list).collect();
            Ok(merge(lists?, &query))
        };
        self.sqlite.read("product_list", read).await
    }
}

type Values = Vec<(&'static str, Value)>;

/// Lists up to one product more than the limits, in order.
fn list_status(
    connection: &Connection,
    query: &CheckedQuery,
    status: Status,
    after: Option<&Position>,
) -> Result<Vec<Listed>, CatalogError> {
    let mut features = vec![query.sort.feature()];
    features.extend(after.map(|_| "after"));
    features.extend(query.sku.as_ref().map(|_| "sku"));
    let mut values = after.map(position_values).unwrap_or_default();
    values.extend(query.sku.clone().map(|sku| (":sku", Value::from(sku))));
    values.extend(
        query
            .category
            .clone()
            .map(|name| (":category", Value::from(name))),
    );
    values.push((":status", Value::from(status.as_str().to_owned())));
    values.push((":limit", Value::from(query.limit + 1)));
    let parameters: Vec<(&str, &dyn ToSql)> = values
        .iter()
        .map(|(name, value)| (*name, value as &dyn ToSql))
        .collect();
    let mut prepared = connection.prepare_cached(statement_of(query).sqlite(&features).sql)?;
    let rows = prepared.query_and_then(parameters.as_slice(), |row| {
        let number = RowKey::Number(row.get("number")?);
        let mut listed = listed(query, read_product(row)?, number);
        // The placeholder for an unreadable name has another place in the order.
        if let SortKey::Name(key) = &mut listed.position.key
            && !listed.product.unreadable.is_empty()
            && let Ok(stored) = row.get("name_key")
        {
            *key = stored;
        }
        Ok(listed)
    })?;
    SizeLimit::new(MAX_PAGE_BYTES).collect(rows, |listed| Some(&listed.product))
}

fn position_values(after: &Position) -> Values {
    let mut values = Vec::new();
    if let RowKey::Number(number) = after.row {
        values.push((":row", Value::from(number)));
    }
    match &after.key {
        SortKey::Name(name) => values.push((":name_key", Value::from(name.clone()))),
        SortKey::Price(amount) => values.push((":amount", Value::from(*amount))),
        SortKey::Popularity(views) => values.push((":popularity", Value::from(*views))),
        SortKey::Newest => {}
    }
    values
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Sort;
    use crate::backend::sqlite::{categories, groups, products, views};
    use crate::backend::{UNTRACKED_SQLITE, plans};
    use stanchion_testkit::SqliteFile;

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn every_list_uses_its_index() {
        let file = SqliteFile::temporary();
        plans::filled(&file.url()).await;
        for (query, index) in plans::ordered() {
            for after in [&[][..], &["after"]] {
                let mut features = vec![query.sort.feature()];
                features.extend(after);
                let plan = file.plan(statement_of(&query).sqlite(&features).sql);
                let used = format!("SEARCH p USING INDEX stanchion_catalog_{index} (");
                assert!(plan.contains(&used), "{query:?}\n{plan}");
                assert!(
                    !plan.contains("SCAN p") && !plan.contains("SCAN stanchion"),
                    "{plan}"
                );
                let is_sorted = plan.contains("FOR ORDER BY\n");
                assert!(!is_sorted || query.category.is_some(), "{plan}");
            }
        }
        let known = statement("product_known", include_str!("known.sql"));
        let by_sku = file.plan(known.sqlite(&[]).sql);
        let used = "SEARCH p USING INDEX stanchion_catalog_products_by_sku";
        assert!(by_sku.contains(used), "{by_sku}");
        let lists = file.plan(include_str!("image_lists.sql"));
        assert!(lists.contains(used) && !lists.contains("SCAN s"), "{lists}");
        let untracked = format!("SELECT 1 FROM ({UNTRACKED_SQLITE}) WHERE sku = ?1");
        let plan = file.plan(&untracked);
        assert!(plan.contains("products_by_sku (sku=?)"), "{plan}");
        let of_source = file.plan(super::super::images::OF_SOURCE);
        assert!(of_source.contains("images_by_source"), "{of_source}");
        let inbox = file.plan(super::super::images::INBOX);
        assert!(!inbox.contains("SCAN"), "{inbox}");
        for sort in Sort::ALL {
            for list in [&LIST, &IN_CATEGORY] {
                let plan = file.plan(list.sqlite(&[sort.feature(), "sku"]).sql);
                assert!(plan.contains(used), "{plan}");
            }
        }
        for sql in [categories::ACTIVE, categories::IN_USE, categories::LEAVE] {
            let plan = file.plan(sql);
            let scans = ["SCAN p", "SCAN m", "SCAN stanchion", "(status=?)"];
            assert!(!scans.iter().any(|scan| plan.contains(scan)), "{plan}");
        }
        groups_and_views_use_their_indexes(&file);
    }

    fn groups_and_views_use_their_indexes(file: &SqliteFile) {
        for sql in [
            groups::VARIANTS.sqlite(&[]).sql,
            groups::GROUPS,
            products::GROUP_SIZE,
            products::BY_OPTIONS,
        ] {
            let plan = file.plan(sql);
            assert!(plan.contains("products_by_options (slug"), "{plan}");
        }
        // These have no `LIMIT`, so a sort would read all rows for each page.
        let export = statement("product_export", include_str!("export.sql"));
        for sql in [groups::GROUPS, export.sqlite(&["after"]).sql] {
            let plan = file.plan(sql);
            let sorts = ["FOR GROUP BY", "FOR ORDER BY\n"];
            assert!(!sorts.iter().any(|sort| plan.contains(sort)), "{plan}");
        }
        let plan = file.plan(groups::UNGROUPED.sqlite(&[]).sql);
        assert!(plan.contains("products_ungrouped (id>"), "{plan}");
        let plan = file.plan(views::POPULARITY);
        assert!(plan.contains("(status=? AND popularity>?)"), "{plan}");
        let views = file.plan(views::RECENT);
        assert!(views.contains("USING PRIMARY KEY (product_id>"), "{views}");
        let product = statement("product_get", include_str!("product.sql"));
        let by_id = file.plan(product.sqlite(&[]).sql);
        for table in ["p", "i"] {
            let used = format!("SEARCH {table} USING INDEX sqlite_autoindex");
            assert!(by_id.contains(&used), "{by_id}");
        }
    }
}
