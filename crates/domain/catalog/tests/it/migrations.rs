//! Migrations that change existing rows.

use serde_json::json;
use stanchion_catalog::MIGRATIONS;
use stanchion_catalog::conformance::Subject;
use stanchion_kernel::Uuid;
use stanchion_store::Migration;
use stanchion_store::query::Query;

use crate::databases::{self, lamp};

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
