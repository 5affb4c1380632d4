//! Tests of query plans: no statement may read a whole table, on an empty catalog or on a large
//! one.

use std::collections::HashMap;

use serde_json::json;
use stanchion_kernel::{Clock, Entropy, Ids, Uuid};
use stanchion_store::{Statement, Store};
use stanchion_testkit::{Database, Plan, Postgres, SqliteFile};

use crate::sql::statement;
use crate::{
    Catalog, ListQuery, MIGRATIONS, ProductInput, Sort, View, Write, categories, history, lists,
    owners, popularity, prices, reads, retention, revisions, variants, writer,
};

const PRODUCTS: usize = 20_000;

static SKUS_OF_PRODUCTS: Statement = statement("stock_levels", crate::SKUS_OF_PRODUCTS);

/// A statement, its flags, and a part of the name of an index that it must use.
type Case = (&'static Statement, Vec<&'static str>, &'static str);

pub(crate) async fn open(url: &str) -> Catalog {
    let store = Store::connect(url).await.unwrap();
    store.prepare(MIGRATIONS, true).await.unwrap();
    Catalog::new(&store, Ids::new(Clock::system(), Entropy::system()))
}

/// Creates enough products to make the planner use its indexes, each with a view.
pub(crate) async fn fill(catalog: &Catalog) {
    let prepare = |n| catalog.prepare(None, product(n)).unwrap().unwrap();
    let all: Vec<Write> = (0..PRODUCTS).map(prepare).collect();
    for batch in all.chunks(2_000) {
        catalog.write(None, batch.into()).await.unwrap();
    }
    let views = all.iter().map(|new| View {
        product: new.id,
        can_read_inactive: true,
    });
    let views: Vec<View> = views.collect();
    catalog.count_views(1, &views).await.unwrap();
}

fn product(n: usize) -> ProductInput {
    ProductInput::from_json(json!({
        "sku": format!("S-{n}"),
        "name": format!("Thing {} of {}", n * 7_919 % PRODUCTS, n % 97),
        "categories": [format!("category {}", n % 40)],
        "regular_price": n * 31 % 10_000,
        "currency": "EUR",
        "status": if n.is_multiple_of(5) { "active" } else { "archived" },
    }))
    .unwrap()
}

/// Lists without filters, which must come from the index of their sort order.
fn ordered_lists() -> Vec<Case> {
    let mut cases = Vec::new();
    for (sort, index) in [
        (Sort::Newest, "products_newest"),
        (Sort::Name, "products_by_name"),
        (Sort::NameDescending, "products_by_name"),
        (Sort::Popular, "products_by_popularity"),
    ] {
        let query = ListQuery {
            sort: Some(sort),
            ..ListQuery::default()
        };
        for has_cursor in [false, true] {
            let (sql, flags) = query.statement(has_cursor);
            cases.push((sql, flags, index));
        }
    }
    cases
}

fn filtered_lists() -> Vec<Case> {
    let mut cases = Vec::new();
    for sort in Sort::ALL {
        let mut add = |index: &'static str, filter: fn(&mut ListQuery)| {
            let mut query = ListQuery {
                sort: Some(sort),
                ..ListQuery::default()
            };
            filter(&mut query);
            let (sql, flags) = query.statement(true);
            cases.push((sql, flags, index));
        };
        add("products", |query| query.ids.push(Uuid::nil()));
        add("products_by_slug", |query| query.slugs.push("a".into()));
        add("variants_by_sku", |query| query.skus.push("a".into()));
        add("memberships", |query| query.categories.push("a".into()));
        add("variants_by_sku", |query| {
            query.skus.push("a".into());
            query.categories.push("a".into());
        });
    }
    cases
}

/// Statements for both databases that find a few rows by their keys.
fn lookups() -> Vec<Case> {
    vec![
        (&variants::STATUSES, vec![], "variants_by_sku"),
        (&variants::LOCK, vec!["skip"], "variants_by_sku"),
        (&variants::BY_ID, vec!["image"], "variants"),
        (&variants::BY_SKU, vec![], "variants_by_sku"),
        (
            &variants::BY_SKU,
            vec!["locale", "market"],
            "variants_by_sku",
        ),
        (&variants::PAGE, vec!["public"], "variants_by_sku"),
        (&variants::PAGE_BY_BARCODE, vec![], "variants_by_barcode"),
        (
            &variants::PAGE,
            vec!["public", "bounded"],
            "variants_by_sku",
        ),
        (&variants::SEARCH_END, vec![], "variants_by_sku"),
        (&variants::PRODUCT_ID, vec![], "variants"),
        (&lists::KEYS, vec![], "variants_by_sku"),
        (&owners::FIND, vec![], "products_by_slug"),
        (&owners::FIND, vec![], "variants_by_sku"),
        (&reads::VISIBILITY, vec![], "products"),
        (&lists::SCAN, vec![], "products"),
        (&revisions::TOUCH, vec![], "products"),
        (&revisions::DELETE_VARIANTS, vec![], "variants_by_product"),
        (
            &revisions::LEAVE_CATEGORIES,
            vec![],
            "memberships_by_product",
        ),
        (&retention::PRODUCTS, vec![], "products_deleted"),
        (&retention::IMAGES, vec![], "products_deleted"),
        (&history::PRUNE[0].0, vec![], "id"),
        (&history::PRUNE[1].0, vec![], "action_id"),
        (&history::PRUNE[2].0, vec![], "action_id"),
        (&history::PRUNE[3].0, vec![], "action_id"),
        (&history::PRUNE[4].0, vec![], "action_id"),
        (&history::PRUNE[5].0, vec![], "action_keys_by_action"),
        (&history::stock::RECORD, vec![], "products"),
        (&history::stock::CHANGES, vec![], "action_id"),
        (&history::stock::MARK_UNDONE, vec![], "action_id"),
        (
            &history::reads::CHANGES,
            vec!["later"],
            "changes_by_product",
        ),
        (
            &history::reads::PRODUCTS_WITH_STOCK_CHANGES,
            vec![],
            "action_id",
        ),
        (&history::closing::END_EDIT, vec![], "action_keys_by_action"),
        (&history::closing::FIND_CLOSED, vec![], "actions"),
        (&history::stock::ANY, vec![], "action_id"),
        (&history::stock::ANY, vec!["selected"], "action_id"),
        (&history::closing::CLOSE, vec![], "actions"),
        (&history::images::FIND, vec![], "image_id"),
        (&history::images::MARK_RESTORED, vec![], "image_id"),
        (&history::images::EXPIRED, vec![], "deleted_images"),
        (&history::images::FORGET, vec![], "deleted_images"),
        (&history::batch::DELETED, vec![], "products"),
        (&history::reads::ACTIONS, vec!["one"], "action_id"),
        (&history::reads::ACTIONS, vec![], "action_id"),
        (
            &history::reads::ACTIONS,
            vec!["author"],
            "actions_by_author",
        ),
        (
            &history::reads::ACTIONS,
            vec!["without_edits"],
            "actions_without_edits",
        ),
        (&history::reads::CHANGES, vec![], "changes_by_product"),
        (&history::reads::CHANGES, vec!["action"], "action_id"),
        (&history::reads::CHANGED_PRODUCTS, vec![], "action_id"),
        (&history::reads::SKIPS, vec![], "action_id"),
        (&history::undone::UNDOS, vec![], "action_id"),
        (&history::undone::PRODUCT_UNDOS, vec![], "action_id"),
        (&history::runs::COUNT_CHANGED, vec![], "action_id"),
        (&history::runs::UNFINISHED, vec![], "runs_unfinished"),
        (&history::runs::ITEMS, vec![], "action_id"),
        (&history::runs::ADVANCE, vec![], "action_id"),
        (&history::runs::CANCEL, vec![], "action_id"),
        (
            &retention::PREVIOUS_SLUGS,
            vec![],
            "former_slugs_by_product",
        ),
        (&retention::IMAGE_LISTS, vec![], "product_id"),
        (&retention::VIEWS, vec![], "product_id"),
        (&categories::ACTIVE, vec![], "category"),
        (&categories::IN_USE, vec![], "category"),
        (&prices::ANY_DUE, vec![], "variants_by_price_change"),
        (&prices::LOCK_DUE, vec![], "variants_by_price_change"),
        (&prices::ANY_DUE, vec![], "variants_by_market_change"),
        (
            &prices::LOCK_DUE,
            vec!["markets"],
            "variants_by_market_change",
        ),
        (&prices::SCHEDULE_MARKETS, vec![], "variants"),
        (&prices::REPRICE, vec![], "variants_by_product"),
        (&prices::history::PREVIOUS, vec![], "variant_id"),
        (&prices::prior::PERIODS, vec![], "variant_id"),
        (&prices::timeline::read::REPLACED, vec![], "variant_id"),
        (&popularity::SET, vec![], "products"),
        (&popularity::PRUNE, vec![], "product_id"),
        (&popularity::RECENT, vec![], "product_id"),
    ]
}

#[test]
fn every_statement_uses_an_index_on_sqlite() {
    let file = SqliteFile::temporary();
    for migration in MIGRATIONS.sqlite {
        file.execute(migration.sql);
    }
    let plan = |(sql, flags, index): Case| {
        let plan = file.plan(sql.sqlite(&flags).sql);
        assert!(plan.contains(index), "{flags:?}\n{plan}");
        assert!(!plan.contains("SCAN stanchion"), "{flags:?}\n{plan}");
        plan
    };
    let mut cases = [lookups(), ordered_lists()].concat();
    cases.extend([
        (&reads::PRODUCT_SQLITE, vec![], "SEARCH i USING INDEX"),
        (&reads::VARIANTS_SQLITE, vec![], "variants_by_product"),
        (&writer::sqlite::REVISION, vec![], "(id=?)"),
        (&popularity::POPULARITY, vec![], "popularity>?"),
    ]);
    for plan in cases.into_iter().map(plan) {
        let tables = ["p", "v", "m", "i", "o", "f", "own", "product"];
        let mut scanned = plan
            .lines()
            .filter_map(|step| step.strip_prefix("SCAN ")?.split(' ').next());
        assert!(!scanned.any(|table| tables.contains(&table)), "{plan}");
    }
    // These sort the products that they have found, which is the only scan of `p`.
    for plan in filtered_lists().into_iter().map(plan) {
        assert_eq!(plan.matches("SCAN p").count(), 1, "{plan}");
    }
    let untracked = format!("SELECT 1 FROM ({}) WHERE sku = ?1", crate::UNTRACKED_SQLITE);
    assert!(file.plan(&untracked).contains("(sku=?)"));
    let currency = file.plan(prices::USED_CURRENCY.sqlite(&[]).sql);
    assert!(!currency.contains("B-TREE"), "{currency}");
}

/// Closes the gaps between the parameters of a statement, because `PREPARE` cannot infer the type
/// of an unused one.
fn renumbered(sql: &str) -> String {
    let mut parts = sql.split('$');
    let mut text = parts.next().unwrap().to_owned();
    let mut numbers = HashMap::new();
    for part in parts {
        let rest = part.trim_start_matches(|c: char| c.is_ascii_digit());
        let next = numbers.len() + 1;
        let number = numbers
            .entry(&part[..part.len() - rest.len()])
            .or_insert(next);
        text = format!("{text}${number}{rest}");
    }
    text
}

async fn check_on_postgres(database: &Database, mut cases: Vec<Case>) {
    cases.extend([
        (&reads::PRODUCTS_POSTGRES, vec![], "variants_by_product"),
        (&reads::PRODUCTS_POSTGRES, vec!["slugs"], "Cond: (slug"),
        (&reads::PRODUCTS_POSTGRES, vec!["variants"], "variants_pkey"),
        (&SKUS_OF_PRODUCTS, vec![], "variants_by_product"),
        (&categories::PATH, vec!["products"], "products"),
        (
            &prices::prior::PERIODS,
            vec!["products"],
            "variants_by_product",
        ),
        (&prices::prior::PERIODS, vec!["skus"], "variants_by_sku"),
        (&reads::LOCK, vec![], "products"),
        (&writer::postgres::LOCK, vec![], "products"),
        (&writer::postgres::LOCK, vec!["skip"], "variants_pkey"),
        (&writer::postgres::VARIANTS, vec![], "products"),
        (&writer::postgres::REMOVE_VARIANTS, vec![], "variants_pkey"),
    ]);
    for (sql, flags, index) in cases {
        let text = sql.postgres(&flags).sql;
        let plan = database.plan(&renumbered(text), Plan::Generic).await;
        assert!(plan.contains(index), "{text}\n{plan}");
        let steps: Vec<&str> = plan.lines().collect();
        for (at, step) in steps.iter().enumerate() {
            let tables = [
                " products",
                " variants",
                " memberships",
                " images",
                " views",
                " image_lists",
                " actions",
                " changes",
                " deleted_images",
                " stock_changes",
                " run_items",
                " publications",
                " former_market_entries",
            ];
            if step.contains("Scan") && tables.iter().any(|table| step.contains(table)) {
                let next = steps.get(at + 1);
                let is_bounded = next.is_some_and(|next| next.contains(" Cond: "));
                assert!(is_bounded, "{step}\n{text}\n{plan}");
            }
        }
    }
}

/// A statement stays prepared while an import fills the tables.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn plans_for_an_empty_catalog_are_right_for_a_large_one() {
    let database = Postgres::shared().await.empty_database().await;
    open(database.url()).await;
    database.disable_sequential_scans().await;
    let cases = [lookups(), ordered_lists(), filtered_lists()].concat();
    check_on_postgres(&database, cases.clone()).await;
    database.psql("VACUUM ANALYZE").await;
    check_on_postgres(&database, cases).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn every_statement_uses_an_index_on_postgres() {
    let database = Postgres::shared().await.empty_database().await;
    fill(&open(database.url()).await).await;
    database.disable_sequential_scans().await;
    database.psql("VACUUM ANALYZE").await;
    let mut cases = [lookups(), ordered_lists(), filtered_lists()].concat();
    cases.push((&popularity::POPULARITY, vec![], "products_by_popularity"));
    check_on_postgres(&database, cases).await;
    for (sql, flags, _) in ordered_lists() {
        let text = sql.postgres(&flags).sql;
        let plan = database.plan(&renumbered(text), Plan::Generic).await;
        assert!(!plan.contains("Sort"), "{plan}");
    }
}
