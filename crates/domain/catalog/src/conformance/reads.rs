use futures_util::future::join_all;
use stanchion_kernel::Uuid;

use super::{Subject, product_with};
use crate::backend::Edit;
use crate::model::Status;

/// Some callers are aborted. The others must still get their results.
pub(super) async fn concurrent_reads_get_their_own_products(subject: Subject) {
    let mut ids = Vec::new();
    for n in 0..20 {
        let made = subject.add(&format!("S-{n}"), "Thing").await;
        ids.push(made.id);
    }
    ids.push(Uuid::nil());
    let read = |n: usize| {
        let catalog = subject.catalog.clone();
        let id = ids[n % ids.len()];
        tokio::spawn(async move { (id, catalog.product(id).await) })
    };
    for round in 0..10 {
        let reads: Vec<_> = (0..200).map(read).collect();
        for aborted in reads.iter().skip(round).step_by(7) {
            aborted.abort();
        }
        for read in join_all(reads).await.into_iter().flatten() {
            let (id, found) = read;
            let found = found.expect("a result").map(|product| product.id);
            assert_eq!(found, (!id.is_nil()).then_some(id));
        }
    }
}

pub(super) async fn a_read_after_a_write_returns_the_new_version(subject: Subject) {
    let made = subject.add("S-1", "Thing").await;
    let crowd: Vec<_> = (0..4)
        .map(|_| {
            let catalog = subject.catalog.clone();
            let id = made.id;
            tokio::spawn(async move {
                loop {
                    catalog.product(id).await.expect("a result");
                    // A read can be ready at once. The task could then never be aborted.
                    tokio::task::yield_now().await;
                }
            })
        })
        .collect();
    for n in 0..50 {
        let name = serde_json::json!({ "name": format!("Thing {n}") });
        let edit = subject.edit(made.id, Edit::Patch(name));
        let written = edit.await.expect("changed");
        let read = subject.read(made.id).await;
        assert_eq!(read.map(|product| product.version), Some(written.version));
    }
    crowd.iter().for_each(tokio::task::JoinHandle::abort);
}

pub(super) async fn statuses_are_read_by_sku(subject: Subject) {
    subject.add("A", "Thing").await;
    let draft = |input: &mut crate::ProductInput| input.status = Status::Draft;
    subject.create(product_with("B", "Thing", draft)).await;
    let gone = subject.add("C", "Thing").await;
    subject.delete(gone.id).await;
    let statuses = subject.catalog.statuses(&["B", "C", "A", "D"]).await;
    let expected = [Some(Status::Draft), None, Some(Status::Active), None];
    assert_eq!(statuses.expect("a result"), expected);

    let archived = |input: &mut crate::ProductInput| input.status = Status::Archived;
    subject.create(product_with("E", "Thing", archived)).await;
    for (sku, status, part, expected) in [
        ("KIT-1", Status::Active, "B", Status::Active),
        ("KIT-2", Status::Active, "E", Status::Archived),
        ("KIT-3", Status::Draft, "E", Status::Draft),
    ] {
        let component = |sku: &str| crate::Component {
            sku: sku.to_owned(),
            quantity: 1,
        };
        let bundle = |input: &mut crate::ProductInput| {
            input.status = status;
            input.components = vec![component("A"), component(part)];
        };
        subject.create(product_with(sku, "Kit", bundle)).await;
        let statuses = subject.catalog.statuses(&[sku]).await;
        assert_eq!(statuses.expect("a result"), [Some(expected)], "{sku}");
    }
}
