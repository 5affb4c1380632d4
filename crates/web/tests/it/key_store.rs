//! API keys in the database and in the cache, without HTTP.

use std::time::Duration;

use stanchion_kernel::{Clock, Entropy, Ids, Uuid};
use stanchion_store::{Store, StoreConfig};
use stanchion_testkit::{DatabaseKind, Fixture, TestDatabase, eventually, on_both_databases};
use stanchion_web::auth::NameSet;
use stanchion_web::keys::{CreateKeyError, CreatedKey, KeyCreator, Keys, NewKey};

on_both_databases! {
    a_key_is_verified_by_its_secret
    a_revoked_key_is_rejected_immediately_here_and_within_a_second_elsewhere
    an_expired_key_is_rejected
    keys_are_listed_newest_first
    a_revoked_key_is_rejected_elsewhere_without_the_feed
    a_key_expires_no_later_than_its_creator
    an_invalid_key_creates_no_key
    only_new_credentials_may_be_guesses
    the_descendants_of_a_key_are_listed_and_revoked
    a_revocation_finds_keys_that_descendants_create_concurrently
}

/// A database with the tables for API keys.
struct KeyDatabase(TestDatabase);

impl Fixture for KeyDatabase {
    async fn on(kind: DatabaseKind) -> Self {
        Self(TestDatabase::copy_of(kind, "keys", migrate).await)
    }
}

impl KeyDatabase {
    /// Opens the keys with their own connections and cache, like another server.
    async fn keys(&self) -> Keys {
        let store = open(self.0.url()).await;
        store.ready().await.unwrap();
        Keys::new(&store, Ids::new(Clock::system(), Entropy::system()))
    }
}

async fn open(url: String) -> Store {
    let config = StoreConfig {
        max_connections: 6,
        ..StoreConfig::new(url)
    };
    let store = Store::open(config, Clock::system(), Entropy::system());
    store.await.unwrap()
}

async fn migrate(url: String) {
    let migrations = [stanchion_store::MIGRATIONS, stanchion_web::keys::MIGRATIONS];
    open(url).await.migrate(&migrations).await.unwrap();
}

fn new(name: &str, expires_in: Option<Duration>, creator: Option<&CreatedKey>) -> NewKey {
    NewKey {
        name: name.to_owned(),
        scopes: vec!["catalog:read".to_owned(), "ops".to_owned()],
        queues: NameSet::default(),
        limits: NameSet::default(),
        expires_in,
        created_by: creator.map(|key| KeyCreator::Key(key.record.id)),
    }
}

async fn create(keys: &Keys, name: &str, expires_in: Option<Duration>) -> CreatedKey {
    keys.create(new(name, expires_in, None)).await.unwrap()
}

async fn create_by(keys: &Keys, creator: &CreatedKey, expires_in: Option<Duration>) -> CreatedKey {
    let new = new("child", expires_in, Some(creator));
    keys.create(new).await.unwrap()
}

async fn is_good(keys: &Keys, key: &CreatedKey) -> bool {
    keys.verify(key.record.id, &key.secret)
        .await
        .unwrap()
        .is_some()
}

async fn a_key_is_verified_by_its_secret(database: KeyDatabase) {
    let here = database.keys().await;
    let key = create(&here, "till", None).await;
    let found = here.verify(key.record.id, &key.secret).await.unwrap();
    assert_eq!(found.as_deref(), Some(&key.record));
    assert_eq!(key.record.scopes, ["catalog:read", "ops"]);
    assert!(
        here.verify(key.record.id, &[0; 32])
            .await
            .unwrap()
            .is_none()
    );
    assert!(
        here.verify(Uuid::from_u128(5), &key.secret)
            .await
            .unwrap()
            .is_none()
    );
    assert_ne!(key.record.hash, key.secret, "the secret is not stored");
    assert!(
        is_good(&database.keys().await, &key).await,
        "it is good on every server"
    );
}

async fn a_revoked_key_is_rejected_immediately_here_and_within_a_second_elsewhere(
    database: KeyDatabase,
) {
    let here = database.keys().await;
    let there = database.keys().await;
    let tasks =
        [here.clone(), there.clone()].map(|keys| tokio::spawn(async move { keys.follow().await }));
    let key = create(&here, "till", None).await;
    for _ in 0..50 {
        assert!(is_good(&here, &key).await && is_good(&there, &key).await);
    }
    assert!(here.revoke(key.record.id, None).await.unwrap());
    assert!(!is_good(&here, &key).await);
    // The documented limit is one second. The rest is for a busy machine.
    eventually(
        "the other server refuses it",
        Duration::from_secs(3),
        || async { !is_good(&there, &key).await },
    )
    .await;
    assert!(
        !here.revoke(key.record.id, None).await.unwrap(),
        "there is nothing left to revoke"
    );
    tasks.iter().for_each(tokio::task::JoinHandle::abort);
}

async fn a_revoked_key_is_rejected_elsewhere_without_the_feed(database: KeyDatabase) {
    let here = database.keys().await;
    let there = database.keys().await;
    let key = create(&here, "till", None).await;
    assert!(is_good(&there, &key).await);
    here.revoke(key.record.id, None).await.unwrap();
    assert!(
        !is_good(&there, &key).await,
        "nobody follows the feed there, so nothing is cached"
    );
}

async fn an_expired_key_is_rejected(database: KeyDatabase) {
    let here = database.keys().await;
    let follower = here.clone();
    let task = tokio::spawn(async move { follower.follow().await });
    let key = create(&here, "short", Some(Duration::from_secs(1))).await;
    assert!(is_good(&here, &key).await);
    eventually("it has expired", Duration::from_mins(1), || async {
        !is_good(&here, &key).await
    })
    .await;
    task.abort();
}

async fn keys_are_listed_newest_first(database: KeyDatabase) {
    let here = database.keys().await;
    for name in ["one", "two", "three"] {
        create(&here, name, None).await;
    }
    let first = here.list(None, 2).await.unwrap();
    assert_eq!(
        first
            .iter()
            .map(|key| key.name.as_str())
            .collect::<Vec<_>>(),
        ["three", "two"]
    );
    let rest = here.list(Some(first[1].id), 2).await.unwrap();
    assert_eq!(
        rest.iter().map(|key| key.name.as_str()).collect::<Vec<_>>(),
        ["one"]
    );
}

async fn a_key_expires_no_later_than_its_creator(database: KeyDatabase) {
    let here = database.keys().await;
    let hour = Duration::from_hours(1);
    let creator = create(&here, "short", Some(hour)).await;
    let latest = creator.record.expires_at;
    for life in [None, Some(hour * 2)] {
        let child = create_by(&here, &creator, life).await;
        assert_eq!(child.record.expires_at, latest, "{life:?}");
        let grandchild = create_by(&here, &child, None).await;
        assert_eq!(grandchild.record.expires_at, latest, "{life:?}");
    }
    let shorter = create_by(&here, &creator, Some(hour / 2)).await;
    assert!(shorter.record.expires_at < latest);
    let unlimited = create(&here, "unlimited", None).await;
    let child = create_by(&here, &unlimited, None).await;
    assert_eq!(child.record.expires_at, None);
    let listed = here.list(None, 1).await.unwrap();
    let creator = Some(KeyCreator::Key(unlimited.record.id));
    assert_eq!(listed[0].created_by, creator);
}

async fn only_new_credentials_may_be_guesses(database: KeyDatabase) {
    let here = database.keys().await;
    let key = create(&here, "till", None).await;
    let id = key.record.id;
    let unknown = Uuid::from_u128(5);
    assert!(here.may_be_guess(id, &key.secret));
    assert!(is_good(&here, &key).await);
    assert!(!here.may_be_guess(id, &key.secret), "it was valid before");
    assert!(
        here.may_be_guess(id, &[0; 32]),
        "the cache is not in use yet"
    );
    let follower = here.clone();
    let task = tokio::spawn(async move { follower.follow().await });
    eventually("the cache is in use", Duration::from_mins(1), || async {
        here.verify(id, &key.secret).await.unwrap();
        assert!(here.verify(unknown, &[0; 32]).await.unwrap().is_none());
        !here.may_be_guess(id, &[0; 32]) && !here.may_be_guess(unknown, &[0; 32])
    })
    .await;
    task.abort();
}

async fn an_invalid_key_creates_no_key(database: KeyDatabase) {
    let here = database.keys().await;
    let revoked = create(&here, "revoked", None).await;
    here.revoke(revoked.record.id, None).await.unwrap();
    let expired = create(&here, "expired", Some(Duration::from_micros(1))).await;
    for creator in [revoked, expired] {
        let child = here.create(new("child", None, Some(&creator))).await;
        assert!(matches!(child, Err(CreateKeyError::InvalidCreator)));
    }
    assert_eq!(here.list(None, 10).await.unwrap().len(), 2);
}

async fn the_descendants_of_a_key_are_listed_and_revoked(database: KeyDatabase) {
    let here = database.keys().await;
    let root = create(&here, "root", None).await;
    let other = create(&here, "other", None).await;
    let child = create_by(&here, &root, None).await;
    let grandchild = create_by(&here, &child, None).await;
    let unrelated = create_by(&here, &other, None).await;
    assert!(here.revoke(root.record.id, None).await.unwrap());
    let listed = here.descendants(root.record.id).await.unwrap();
    assert_eq!(listed, [child.record.clone(), grandchild.record.clone()]);
    assert!(is_good(&here, &child).await && is_good(&here, &grandchild).await);

    // The key between the root and its last descendant is revoked already.
    assert!(here.revoke(child.record.id, None).await.unwrap());
    let revoked = here.revoke_with_descendants(root.record.id, None).await;
    assert_eq!(revoked.unwrap(), 1);
    assert!(!is_good(&here, &grandchild).await);
    assert!(is_good(&here, &unrelated).await);
    assert!(here.descendants(root.record.id).await.unwrap().is_empty());
}

async fn a_revocation_finds_keys_that_descendants_create_concurrently(database: KeyDatabase) {
    let here = database.keys().await;
    let root = create(&here, "root", None).await;
    let there = database.keys().await;
    let first = create_by(&here, &root, None).await;
    // Each new key creates the next one, until the revocation has reached the newest.
    let creation = tokio::spawn(async move {
        let mut newest = first;
        while let Ok(next) = there.create(new("next", None, Some(&newest))).await {
            newest = next;
        }
    });
    here.revoke_with_descendants(root.record.id, None)
        .await
        .unwrap();
    creation.await.unwrap();
    assert!(here.descendants(root.record.id).await.unwrap().is_empty());
}
