//! Migrations that change existing rows.

use serde_json::json;
use stanchion_catalog::MIGRATIONS;
use stanchion_catalog::conformance::Subject;
use stanchion_kernel::Uuid;
use stanchion_store::query::Query;
use stanchion_store::{Migration, Migrations, Store};
use stanchion_testkit::{TestDatabase, on_both_databases};

use crate::databases::{self, lamp};

on_both_databases! {
    each_language_keeps_its_synonyms_and_search_misses
}

const ORPHAN: &str =
    "INSERT INTO stanchion_catalog.publications (id, hidden_at) VALUES ($1, now())";
const IDS: &str = "SELECT id FROM stanchion_catalog.publications ORDER BY id";

async fn only_orphaned_publications_are_removed(subject: Subject, steps: &[Migration]) {
    let store = &subject.store;
    let product = subject.create(lamp("LAMP")).await;
    let hide = json!({"status": "draft", "enabled": false});
    subject.edit(product.id, hide).await.unwrap();
    let orphan = Query::new("orphan", ORPHAN).bind(Uuid::from_u128(1));
    orphan.execute(store).await.unwrap();

    let step = steps
        .iter()
        .find(|step| step.name == "orphaned_publications");
    let migrate = Query::new("migrate", step.unwrap().sql);
    migrate.execute(store).await.unwrap();
    let left = Query::new("publications", IDS).read(store, |row| row.get::<Uuid>("id"));
    let mut expected = [product.id, product.variants[0].id];
    expected.sort();
    assert_eq!(left.await.unwrap(), expected);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_orphaned_publications_are_removed_on_sqlite() {
    let (subject, _file) = databases::sqlite().await;
    only_orphaned_publications_are_removed(subject, MIGRATIONS.sqlite).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn only_orphaned_publications_are_removed_on_postgres() {
    let (subject, _database) = databases::postgres().await;
    only_orphaned_publications_are_removed(subject, MIGRATIONS.postgres).await;
}

async fn each_language_keeps_its_synonyms_and_search_misses(database: TestDatabase) {
    let released = Migrations {
        sqlite: &MIGRATIONS.sqlite[..16],
        postgres: &MIGRATIONS.postgres[..16],
        ..MIGRATIONS
    };
    let store = Store::connect(&*database.url()).await.unwrap();
    let schema = [stanchion_store::MIGRATIONS, released];
    store.migrate(&schema).await.unwrap();
    for sql in [
        r#"INSERT INTO stanchion_catalog.synonyms VALUES (1, 2, '[["sofa", "couch"]]')"#,
        r#"INSERT INTO stanchion_catalog.locale_synonyms VALUES ('fr', 3, '[["sofa", "divan"]]')"#,
        "INSERT INTO stanchion_catalog.search_misses VALUES ('futon', '[]', 4, now())",
        "INSERT INTO stanchion_catalog.locale_search_misses VALUES ('fr', 'futon', '[]', 5, now())",
    ] {
        Query::new("fill", sql).execute(&store).await.unwrap();
    }

    store.migrate(&databases::MIGRATIONS).await.unwrap();
    let subject = databases::open_subject(databases::config(&database.url())).await;
    let catalog = &subject.catalog;
    let french = "fr".parse().unwrap();
    for (locale, version, synonym, count) in [(None, 2, "couch", 4), (Some(&french), 3, "divan", 5)]
    {
        let synonyms = catalog.synonyms(locale).await.unwrap();
        assert_eq!(synonyms.version, version);
        assert_eq!(synonyms.groups, [["sofa", synonym]]);
        let misses = catalog.search_misses(locale, 10).await.unwrap();
        let counts: Vec<_> = misses.iter().map(|miss| (&*miss.q, miss.count)).collect();
        assert_eq!(counts, [("futon", count)]);
        // The other language keeps the same text.
        assert!(catalog.delete_search_miss(locale, "futon").await.unwrap());
    }
}
