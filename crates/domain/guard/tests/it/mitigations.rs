use std::time::Duration;

use stanchion_guard::{
    Action, Class, Effect, GuardError, MIGRATIONS, Mitigation, Mitigations, MitigationsConfig,
    Origin, Request, Switch,
};
use stanchion_kernel::{Clock, Entropy, Ids, ManualClock, Timestamp, Uuid};
use stanchion_store::{Store, StoreConfig};
use stanchion_testkit::{Postgres, SqliteFile, eventually};

const SOON: Duration = Duration::from_secs(30);
const SECOND: Duration = Duration::from_secs(1);
const NO_SEARCH: Effect = Effect::Switch(Switch::Search, false);

async fn server(url: &str, name: &str) -> (Mitigations, ManualClock) {
    let (clock, time) = Clock::manual(Timestamp::from_micros(1 << 50));
    let store = Store::open(StoreConfig::new(url), clock.clone(), Entropy::system());
    let store = store.await.unwrap();
    store
        .migrate(&[stanchion_store::MIGRATIONS, MIGRATIONS])
        .await
        .unwrap();
    let ids = Ids::new(clock, Entropy::system());
    (
        Mitigations::open(&store, ids, MitigationsConfig::new(name))
            .await
            .unwrap(),
        time,
    )
}

fn follow(server: &Mitigations) -> tokio::task::JoinHandle<()> {
    let server = server.clone();
    tokio::spawn(async move { server.follow().await })
}

fn origin() -> Origin {
    Origin {
        credential: "key".to_owned(),
        author: None,
        reason: Some("test".to_owned()),
        ..Origin::default()
    }
}

fn mitigation(name: &str, effect: Effect) -> Mitigation {
    Mitigation {
        name: name.parse().unwrap(),
        effect,
        ttl_seconds: 600,
    }
}

fn start(
    server: &Mitigations,
    name: &str,
    effect: Effect,
) -> Result<stanchion_guard::Entry, GuardError> {
    server.apply(Action::Start(mitigation(name, effect)), origin())
}

fn searches(server: &Mitigations) -> bool {
    server.check_switch(&Switch::Search).is_enabled
}

#[tokio::test]
async fn a_mitigation_ends_by_the_monotonic_clock_alone() {
    let file = SqliteFile::temporary();
    let (server, time) = server(&file.url(), "a").await;
    start(&server, "quiet", NO_SEARCH).unwrap();
    time.step_wall(Timestamp::from_micros(1 << 51));
    time.advance(SECOND * 599);
    assert!(!searches(&server));
    time.step_wall(Timestamp::default());
    time.advance(SECOND);
    assert!(searches(&server) && server.active().is_empty());
}

#[tokio::test]
async fn a_dry_run_counts_the_requests_that_the_limit_rejects() {
    let key = format!("key:{}", Uuid::max());
    for scope in ["class:lists", "route:GET /a", "client:2001:db8::9", &key] {
        let file = SqliteFile::temporary();
        let (server, time) = server(&file.url(), "a").await;
        let route = &*server.route("GET /a".to_owned(), Class::Lists).unwrap();
        let key = scope.starts_with("key").then(Uuid::max);
        let request = Request {
            route,
            client: "2001:db8::1".parse().unwrap(),
            key,
        };
        let rejected = || {
            [2, 10, 4].map(|requests| {
                time.advance(SECOND);
                (0..requests)
                    .filter(|_| server.check_limits(&request).is_err())
                    .count()
            })
        };
        rejected();
        time.advance(SECOND * 58);
        assert_eq!(rejected(), [0; 3]);
        let limit = Effect::Limit(scope.parse().unwrap(), 3);
        let expected = server
            .dry_run(&mitigation("few", limit.clone()), &origin())
            .unwrap();
        // A key can share its counter with the address.
        assert!(
            expected == 8 || (key.is_some() && expected == 23),
            "{scope}: {expected}"
        );
        start(&server, "few", limit).unwrap();
        assert_eq!(rejected(), [0, 7, 1], "{scope}");
        let route = &*server.route("GET /b".to_owned(), Class::Reads).unwrap();
        let other = Request {
            route,
            client: "2001:db9::1".parse().unwrap(),
            key: None,
        };
        assert_eq!(server.check_limits(&other), Ok(()), "{scope}");
    }
}

#[tokio::test]
async fn a_limit_on_several_addresses_shares_its_rate_and_spares_api_keys() {
    let file = SqliteFile::temporary();
    let (server, _time) = server(&file.url(), "a").await;
    let route = &*server.route("GET /a".to_owned(), Class::Lists).unwrap();
    let admits = |client: &str, key| {
        let client = client.parse().unwrap();
        server.check_limits(&Request { route, client, key }).is_ok()
    };
    assert!(admits("192.0.2.1", None) && admits("2001:db8::1", None));
    let limit = Effect::Limit("keyless:192.0.2.1,2001:db8::9".parse().unwrap(), 1);
    let few = mitigation("few", limit.clone());
    assert_eq!(server.dry_run(&few, &origin()), Ok(1));
    start(&server, "few", limit).unwrap();
    assert!(admits("192.0.2.1", None) && !admits("2001:db8::1", None));
    assert!(admits("192.0.2.1", Some(Uuid::max())) && admits("192.0.2.2", None));
}

fn start_automatic(server: &Mitigations) -> Result<stanchion_guard::Entry, GuardError> {
    let origin = Origin {
        credential: "investigator:1".to_owned(),
        ..origin()
    };
    server.apply(Action::Start(mitigation("automatic", NO_SEARCH)), origin)
}

#[tokio::test]
async fn an_automatic_mitigation_never_overrides_an_operator() {
    for decision in [
        Action::Set(Switch::Search, true),
        Action::Start(mitigation("keep", Effect::Switch(Switch::Search, true))),
        Action::End("automatic".parse().unwrap()),
    ] {
        let file = SqliteFile::temporary();
        let (a, _time) = server(&file.url(), "a").await;
        let following = follow(&a);
        start_automatic(&a).unwrap();
        assert!(!searches(&a));
        let entry = a.apply(decision.clone(), origin()).unwrap();
        assert!(a.confirm(&entry, SOON).await.is_stored);
        let (b, _) = server(&file.url(), "b").await;
        for server in [&a, &b] {
            assert!(start_automatic(server).is_err(), "{decision:?}");
            assert!(searches(server), "{decision:?}");
        }
        following.abort();
    }
}

#[tokio::test]
async fn automatic_mitigations_resume_ten_minutes_after_an_operator_has_ended_one() {
    let file = SqliteFile::temporary();
    let (a, time) = server(&file.url(), "a").await;
    let following = follow(&a);
    start_automatic(&a).unwrap();
    let end = a.apply(Action::End("automatic".parse().unwrap()), origin());
    assert!(a.confirm(&end.unwrap(), SOON).await.is_stored);
    time.advance(SECOND * 601);
    eventually("a start", SOON, || async { start_automatic(&a).is_ok() }).await;
    following.abort();
}

#[tokio::test]
async fn the_number_of_mitigations_is_bounded() {
    let file = SqliteFile::temporary();
    let (server, _) = server(&file.url(), "a").await;
    let started = (0..200).filter(|n| start(&server, &format!("m{n}"), NO_SEARCH).is_ok());
    assert_eq!(started.count(), 100);
    let replaced = (0..1_000).filter(|_| start(&server, "m0", NO_SEARCH).is_ok());
    assert_eq!(replaced.count(), 900);
    assert!(
        server
            .apply(Action::End("m0".parse().unwrap()), origin())
            .is_ok()
    );
}

async fn servers_agree(url: &str) {
    let (a, ahead) = server(url, "a").await;
    let (b, _) = server(url, "b").await;
    ahead.advance(SECOND * 5);
    // Both servers accept a mitigation before they can exchange them.
    start(&b, "older", Effect::Switch(Switch::Search, true)).unwrap();
    let entry = start(&a, "newer", NO_SEARCH).unwrap();
    assert!(!a.confirm(&entry, Duration::ZERO).await.is_stored);
    follow(&a);
    let following = follow(&b);
    let is_confirmed = || async { a.confirm(&entry, SOON).await.confirmed == ["a", "b"] };
    eventually("both servers confirm", SOON, is_confirmed).await;
    assert!(!searches(&a) && !searches(&b));

    b.apply(Action::Set(Switch::Imports, false), origin())
        .unwrap();
    b.apply(Action::End("newer".parse().unwrap()), origin())
        .unwrap();
    eventually("a server with a late clock ends it", SOON, || async {
        searches(&a)
    })
    .await;
    let (restarted, _) = server(url, "c").await;
    assert!(!restarted.switch(&Switch::Imports).is_enabled);
    assert_eq!(restarted.active().len(), 1);
    assert_eq!(a.history(None, 10).await.unwrap().len(), 4);
    assert_eq!(a.history(Some(entry.id), 10).await.unwrap().len(), 2);

    following.abort();
    let entry = a
        .apply(Action::Set(Switch::Imports, true), origin())
        .unwrap();
    let is_missed = || async { a.confirm(&entry, SECOND / 4).await.unconfirmed == ["b"] };
    eventually("a hanging server is reported", SOON, is_missed).await;
    b.leave().await;
    assert!(a.confirm(&entry, SOON).await.unconfirmed.is_empty());
}

#[tokio::test]
async fn servers_agree_on_sqlite() {
    let file = SqliteFile::temporary();
    servers_agree(&file.url()).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn servers_agree_on_postgres() {
    let database = Postgres::shared().await.empty_database().await;
    servers_agree(database.url()).await;
}
