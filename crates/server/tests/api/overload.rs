//! Requests that are served although others use all permits, places or connections.

use std::any::Any;
use std::sync::{Arc, Barrier};
use std::time::Duration;

use futures_util::FutureExt as _;
use futures_util::future::join_all;
use serde_json::json;
use stanchion_guard::{Class, ClientId};
use stanchion_kernel::Uuid;
use stanchion_store::feed::Start;
use stanchion_store::postgres::{query_scalar, script};
use stanchion_store::{Backend, StoreError};
use stanchion_testkit::{
    DatabaseKind, Fetch as _, Fixture as _, eventually, hold, on_both_databases, problem,
};
use stanchion_web::auth::{ApiKey, Scope};

use crate::guard::is_cached;
use crate::limits::half_a_post;
use crate::raw::Raw;
use crate::world::{SOON, World, product};

const LIST: &str = "/v1/products";

on_both_databases! { sales_the_feed_and_key_checks_have_their_own_connections }

async fn sales_the_feed_and_key_checks_have_their_own_connections(world: World) {
    let key = world.key(&Scope::ALL).await;
    world.product(&key, "A", "active").await;
    let deliver = world.post_as(&key, "/v1/stock/A/adjustments");
    deliver.json(&json!({"delta": 1})).fetch().await;
    let new_key = world.key(&[Scope::StockWrite]).await;
    let mut tail = world.store.tail("test", Start::Now).await.unwrap();
    let mut held = Vec::<Box<dyn Any>>::new();
    let end = Arc::new(Barrier::new(9));
    match world.store.backend() {
        Backend::Postgres(postgres) => {
            // The eighth connection listens for notifications.
            held.push(Box::new(
                join_all([(); 7].map(|()| postgres.acquire())).await,
            ));
            held.push(Box::new(
                join_all([(); 5].map(|()| postgres.write_permit())).await,
            ));
        }
        Backend::Sqlite(sqlite) => {
            for (sqlite, end) in vec![(sqlite.clone(), Arc::clone(&end)); 8] {
                let block = move |_: &_| Ok::<_, StoreError>(end.wait());
                let mut read = Box::pin(async move { sqlite.read("block", block).await });
                assert!((&mut read).now_or_never().is_none());
                held.push(Box::new(read));
            }
        }
    }
    let order = json!({"lines": [{"sku": "A", "quantity": 1}]});
    let reserve = world.post_as(&new_key, "/v1/reservations").json(&order);
    assert_eq!(reserve.header("idempotency-key", "1").status().await, 201);
    tail.poll().await.unwrap();
    if matches!(world.store.backend(), Backend::Sqlite(_)) {
        end.wait();
    }
}

#[tokio::test]
async fn a_write_keeps_its_slot_after_its_client_has_disconnected() {
    let world = World::start().await;
    let key = world.key(&[Scope::CatalogWrite]).await;
    let lock = world.store.begin().await.unwrap();
    let write = world.post_as(&key, LIST).json(&product("A", "active"));
    let write = tokio::spawn(write.fetch());
    let running = || world.guard.shedder.load(Class::Writes).running;
    eventually("the write runs", SOON, || async { running() == 1 }).await;
    write.abort();
    hold("the client is gone", Duration::from_millis(200)).await;
    assert_eq!(running(), 1);
    lock.rollback().await.unwrap();
    eventually("the write ends", SOON, || async { running() == 0 }).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn postgres_ends_a_statement_whose_caller_is_gone() {
    let world = World::on(DatabaseKind::Postgres).await;
    let Backend::Postgres(postgres) = world.store.backend() else {
        panic!("PostgreSQL")
    };
    let sleeps = "SELECT count(*) > 0 FROM pg_stat_activity WHERE datname = current_database() AND wait_event = 'PgSleep'";
    let sleeps = async || -> bool {
        query_scalar(sleeps)
            .fetch_one(postgres.pool())
            .await
            .unwrap()
    };
    tokio::select! {
        _ = postgres.timed("sleep", script("SELECT pg_sleep(60)").execute(postgres.pool())) => {}
        () = eventually("the statement runs", SOON, sleeps) => {}
    }
    let before_its_timeout = Duration::from_secs(6);
    eventually("it ends", before_its_timeout, || async { !sleeps().await }).await;
}

/// Follows the keys as a server does, and returns one that is verified. [`LIST`] is cached.
async fn storefront(world: &World) -> String {
    let key = world.key(&[Scope::CatalogRead, Scope::CatalogWrite]).await;
    let keys = world.keys.clone();
    let follow = async move { keys.follow().await };
    tokio::spawn(world.stop.clone().run_until_cancelled_owned(follow));
    let ApiKey { id, secret } = key.parse().unwrap();
    eventually("the key and the list are cached", SOON, || async {
        world.keys.verify(id, &secret).await.unwrap();
        !world.keys.may_be_guess(id, &[0; 32]) && is_cached(world, LIST).await
    })
    .await;
    assert_eq!(world.get_as(&key, LIST).status().await, 200);
    key
}

#[tokio::test]
async fn a_cache_hit_needs_no_permit_and_an_unknown_key_gets_no_query() {
    let world = World::with_http(|http| http.max_in_flight = 1).await;
    let key = storefront(&world).await;
    let mut holder = Raw::connect(world.address).await;
    holder.send(half_a_post(&key)).await;
    let is_full = || async { world.visit("/v1/stock/A").status().await == 503 };
    eventually("the only permit is in use", SOON, is_full).await;
    assert_eq!(world.visit(LIST).status().await, 200);
    assert_eq!(world.get_as(&key, LIST).status().await, 200);
    let miss = "/v1/products?sku=A";
    problem(world.visit(miss).fetch().await, "overloaded").await;
    assert_eq!(world.get_as(&key, miss).status().await, 200);
    let id = Uuid::from_u128(1);
    let secret = [0; 32];
    let guess = world.get_as(&ApiKey { id, secret }.to_string(), LIST);
    problem(guess.fetch().await, "overloaded").await;
    assert!(world.keys.may_be_guess(id, &secret), "it was not looked up");
}

#[tokio::test]
async fn a_storefront_gets_places_in_a_queue_that_is_full_of_anonymous_clients() {
    let world = World::start().await;
    let key = storefront(&world).await;
    let mut crowd = Vec::new();
    for client in 0..1_000 {
        let request = world
            .guard
            .shedder
            .admit(Class::Lists, ClientId::of(client));
        let mut request = Box::pin(request);
        crowd.push(((&mut request).now_or_never(), request));
    }
    let page = |n| world.get_as(&key, &format!("{LIST}?sku={n}")).status();
    let (pages, ()) = tokio::join!(join_all((0..20).map(page)), async {
        hold("the pages arrive", Duration::from_millis(300)).await;
        assert_eq!(world.get_as(&key, LIST).status().await, 200);
        drop(crowd);
    });
    assert_eq!(pages, [200; 20]);
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn a_known_key_waits_for_no_query_and_is_revoked_without_the_feed() {
    let world = World::on(DatabaseKind::Postgres).await;
    let key = storefront(&world).await;
    let Backend::Postgres(postgres) = world.store.backend() else {
        panic!("PostgreSQL")
    };
    let mut locks = Vec::new();
    for lock in ["LOCK stanchion_store.feed", "LOCK stanchion_web.keys"] {
        let mut tx = postgres.begin().await.unwrap();
        script(lock).execute(&mut tx).await.unwrap();
        locks.push(tx);
    }
    hold("the cache of keys expires", Duration::from_secs(1)).await;
    // This response needs no other query than that of the key.
    let read = || world.get_as(&key, "/v1/products?limit=0");
    let status = read().timeout(Duration::from_secs(2)).status().await;
    assert!(status.is_client_error() && status != 401, "{status}");
    let mut keys = locks.pop().unwrap();
    let revoke = "UPDATE stanchion_web.keys SET revoked_at = now()";
    script(revoke).execute(&mut keys).await.unwrap();
    keys.commit().await.unwrap();
    let is_rejected = || async { read().status().await == 401 };
    eventually("the key is rejected", Duration::from_secs(3), is_rejected).await;
}
