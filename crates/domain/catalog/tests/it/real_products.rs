use futures_util::TryStreamExt as _;
use stanchion_catalog::conformance::Subject;
use stanchion_catalog::{ImportOptions, ListQuery, Status};
use stanchion_testkit::data::{retail_products, variant_products};
use tokio::sync::mpsc;

use crate::databases;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn real_products_on_sqlite() {
    let (subject, _file) = databases::sqlite().await;
    check_real_products(subject).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn real_products_on_postgres() {
    let (subject, _database) = databases::postgres().await;
    check_real_products(subject).await;
}

/// Checks import, filters and export against a plain scan of the input.
async fn check_real_products(subject: Subject) {
    let (_source, bytes) = retail_products();

    let lines: Vec<serde_json::Value> = String::from_utf8(bytes.clone())
        .unwrap()
        .lines()
        .map(|line| serde_json::from_str(line).unwrap())
        .collect();
    let summary = import(&subject, bytes).await;
    assert_eq!((summary.created, summary.failed), (lines.len() as u64, 0));
    for category in ["furniture", "books"] {
        let query = ListQuery {
            category: Some(category.to_owned()),
            ..all()
        };
        let expected = lines
            .iter()
            .filter(|line| line["category"] == category)
            .count();
        assert_eq!(count(&subject, query).await, expected, "{category}");
    }
    let variants = variant_products();
    let expected = String::from_utf8_lossy(&variants).lines().count();
    let summary = import(&subject, variants).await;
    assert_eq!((summary.created, summary.failed), (expected as u64, 0));
    let chunks: Vec<_> = subject.catalog.scan().try_collect().await.unwrap();
    let grouped = chunks
        .iter()
        .flatten()
        .filter(|product| !product.options.is_empty());
    assert_eq!(grouped.count(), expected);
    let categories = subject.catalog.categories().await.unwrap();
    assert!(
        categories
            .iter()
            .any(|category| category.name == "Collections/Eco Friendly")
    );
    let first = export(&subject).await;
    assert_eq!(
        import(&subject, first.clone()).await.unchanged,
        (lines.len() + expected) as u64
    );
    assert_eq!(export(&subject).await, first);
}

fn all() -> ListQuery {
    ListQuery {
        statuses: vec![Status::Active],
        limit: Some(200),
        ..ListQuery::default()
    }
}

async fn count(subject: &Subject, mut query: ListQuery) -> usize {
    let mut count = 0;
    loop {
        let page = subject.catalog.list(&query).await.unwrap();
        count += page.items.len();
        query.cursor = page.next_cursor;
        if query.cursor.is_none() {
            return count;
        }
    }
}

async fn import(subject: &Subject, bytes: Vec<u8>) -> stanchion_catalog::ImportSummary {
    let (events, mut received) = mpsc::channel(16);
    let drain = async { while received.recv().await.is_some() {} };
    tokio::join!(
        subject.catalog.import(
            std::io::Cursor::new(bytes),
            None,
            ImportOptions::default(),
            events
        ),
        drain
    )
    .0
    .unwrap()
    .summary
}

async fn export(subject: &Subject) -> Vec<u8> {
    let chunks: Vec<_> = subject
        .catalog
        .export(&Status::ALL)
        .try_collect()
        .await
        .unwrap();
    chunks.concat()
}
