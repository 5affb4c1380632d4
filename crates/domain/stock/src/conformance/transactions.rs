use super::{Subject, adjust, is_short, key, paid, reserve, reserve_with};
use crate::{Fulfill, Release, State};

pub(super) async fn a_rollback_undoes_all_changes_of_a_shared_transaction(subject: Subject) {
    subject.receive("A", 10).await;
    let stock = &subject.stock;
    let reserved = subject.hold(&[("A", 1)]).await.id;
    let before = subject.row("A").await;
    let request = reserve_with(key("order", 1), &[("A", 2)]);
    let mut tx = subject.store.begin().await.expect("begun");
    let undone = stock.reserve(request.clone(), Some(&mut tx)).await;
    let sold = stock
        .fulfill(reserved, Fulfill::default(), Some(&mut tx))
        .await;
    let received = stock.adjust(adjust("A", 5), Some(&mut tx)).await;
    assert!(sold.is_ok() && received.is_ok());
    tx.rollback().await.expect("rolled back");
    assert_eq!(subject.row("A").await, before);
    let undone = undone.expect("reserved").id;
    assert_eq!(subject.reservation(undone).await, None);
    let found = subject.reservation(reserved).await;
    assert_eq!(found.map(|found| found.state), Some(State::Held));
    // The rollback also frees the key.
    let mut tx = subject.store.begin().await.expect("begun");
    let made = stock.reserve(request.clone(), Some(&mut tx)).await;
    let released = stock
        .release(reserved, Release::default(), Some(&mut tx))
        .await;
    released.expect("released");
    tx.commit().await.expect("committed");
    assert_eq!(subject.reserve(request).await, made.expect("reserved"));
    assert_eq!(subject.counts("A").await, (10, 2));
}

pub(super) async fn a_refused_command_leaves_a_shared_transaction_usable(subject: Subject) {
    subject.receive("A", 3).await;
    let stock = &subject.stock;
    let mut tx = subject.store.begin().await.expect("begun");
    let refused = stock.reserve(reserve(&[("A", 4)]), Some(&mut tx)).await;
    assert!(is_short(&refused), "{refused:?}");
    let reserved = stock.reserve(reserve(&[("A", 3)]), Some(&mut tx)).await;
    let refused = stock.reserve(reserve(&[("A", 1)]), Some(&mut tx)).await;
    assert!(is_short(&refused), "{refused:?}");
    tx.commit().await.expect("committed");
    assert_eq!(subject.counts("A").await, (3, 3));
    let id = reserved.expect("reserved").id;
    assert!(subject.reservation(id).await.is_some());
}

pub(super) async fn units_are_reserved_and_sold_in_one_transaction(subject: Subject) {
    subject.receive("A", 3).await;
    let stock = &subject.stock;
    let mut tx = subject.store.begin().await.expect("begun");
    let reserved = stock.reserve(reserve(&[("A", 3)]), Some(&mut tx)).await;
    let id = reserved.expect("reserved").id;
    stock
        .confirm(id, paid(&[("A", 2)]), Some(&mut tx))
        .await
        .expect("confirmed");
    let sold = stock.fulfill(id, Fulfill::default(), Some(&mut tx)).await;
    tx.commit().await.expect("committed");
    assert_eq!(sold.expect("shipped").state, State::Fulfilled);
    assert_eq!(subject.counts("A").await, (1, 0));
}
