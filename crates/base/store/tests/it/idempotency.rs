use std::time::Duration;

use stanchion_store::idempotency::{Claim, IdempotencyKey, StoredResponse, store_responses};
use stanchion_store::{Store, StoreError};
use stanchion_testkit::{eventually, on_both_databases};

use crate::databases::Subject;

on_both_databases! {
    a_retry_gets_the_first_response
    another_body_with_the_same_key_is_detected
    keys_are_scoped_to_caller_and_route
    a_rollback_releases_the_key
    an_expired_key_can_be_used_again
    a_batch_of_responses_is_stored_only_if_all_keys_are_new
    one_server_begins_a_periodic_task_in_each_interval
}

const HOUR: Duration = Duration::from_hours(1);

fn key(caller: &str, fingerprint: u8) -> IdempotencyKey {
    IdempotencyKey {
        caller: caller.to_owned(),
        route: "POST /v1/products".to_owned(),
        key: "k".to_owned(),
        fingerprint: [fingerprint; 32],
    }
}

fn respond() -> StoredResponse {
    StoredResponse {
        status: 201,
        headers: "{}".to_owned(),
        body: b"made".to_vec(),
    }
}

/// Claims a key, stores a response if the key is new, and commits.
async fn request(store: &Store, key: &IdempotencyKey, keep: Duration) -> Claim {
    let mut tx = store.begin().await.unwrap();
    let claim = key.claim(&mut tx, keep).await.unwrap();
    if claim == Claim::Fresh {
        key.respond(&mut tx, &respond()).await.unwrap();
    }
    tx.commit().await.unwrap();
    claim
}

async fn a_retry_gets_the_first_response(Subject { store, .. }: Subject) {
    assert_eq!(request(&store, &key("a", 1), HOUR).await, Claim::Fresh);
    for _ in 0..2 {
        assert_eq!(
            request(&store, &key("a", 1), HOUR).await,
            Claim::Answered(respond())
        );
    }
}

async fn another_body_with_the_same_key_is_detected(Subject { store, .. }: Subject) {
    assert_eq!(request(&store, &key("a", 1), HOUR).await, Claim::Fresh);
    assert_eq!(request(&store, &key("a", 2), HOUR).await, Claim::Mismatch);
}

async fn keys_are_scoped_to_caller_and_route(Subject { store, .. }: Subject) {
    assert_eq!(request(&store, &key("a", 1), HOUR).await, Claim::Fresh);
    assert_eq!(request(&store, &key("b", 2), HOUR).await, Claim::Fresh);
    let other = IdempotencyKey {
        route: "POST /v1/keys".to_owned(),
        ..key("a", 3)
    };
    assert_eq!(request(&store, &other, HOUR).await, Claim::Fresh);
}

async fn a_rollback_releases_the_key(Subject { store, .. }: Subject) {
    let mut tx = store.begin().await.unwrap();
    assert_eq!(
        key("a", 1).claim(&mut tx, HOUR).await.unwrap(),
        Claim::Fresh
    );
    tx.rollback().await.unwrap();
    assert_eq!(request(&store, &key("a", 2), HOUR).await, Claim::Fresh);
}

async fn an_expired_key_can_be_used_again(Subject { store, .. }: Subject) {
    assert_eq!(
        request(&store, &key("a", 1), Duration::from_micros(1)).await,
        Claim::Fresh
    );
    eventually("the key has expired", Duration::from_mins(1), || async {
        request(&store, &key("a", 2), Duration::from_micros(1)).await == Claim::Fresh
    })
    .await;
    eventually(
        "expired keys are pruned",
        Duration::from_secs(5),
        || async { store.prune_idempotency_keys().await.unwrap() > 0 },
    )
    .await;
}

async fn a_batch_of_responses_is_stored_only_if_all_keys_are_new(Subject { store, .. }: Subject) {
    let store_all = async |callers: [&str; 2]| {
        let mut tx = store.begin().await?;
        let responses = callers.map(|caller| (key(caller, 1), respond()));
        store_responses(&mut tx, responses.to_vec(), HOUR).await?;
        tx.commit().await
    };
    store_all(["a", "b"]).await.unwrap();
    let repeated = store_all(["c", "b"]).await;
    assert!(matches!(repeated, Err(StoreError::Duplicate(_))));
    let answered = Claim::Answered(respond());
    assert_eq!(request(&store, &key("a", 1), HOUR).await, answered);
    assert_eq!(request(&store, &key("c", 1), HOUR).await, Claim::Fresh);
}

async fn one_server_begins_a_periodic_task_in_each_interval(Subject { store, guard }: Subject) {
    let other = guard.open_again().await;
    let (begins, other_begins) = tokio::join!(
        store.begin_periodic_task("popularity", HOUR),
        other.begin_periodic_task("popularity", HOUR)
    );
    assert_ne!(begins.unwrap(), other_begins.unwrap());
    assert!(!store.begin_periodic_task("popularity", HOUR).await.unwrap());
    let interval = Duration::from_millis(1);
    assert!(store.begin_periodic_task("other", interval).await.unwrap());
    let begins_again = || async { other.begin_periodic_task("other", interval).await.unwrap() };
    eventually(
        "the interval has passed",
        Duration::from_secs(20),
        begins_again,
    )
    .await;
}
