use std::time::Duration;

use stanchion_incident::IncidentEventKind::*;
use stanchion_incident::{Incident, IncidentEvent, MIGRATIONS, Window, WindowConfig, backend};
use stanchion_kernel::Uuid;
use stanchion_store::Store;
use stanchion_testkit::{Postgres, SqliteFile};

async fn conforms(url: &str) {
    let store = Store::connect(url).await.unwrap();
    store
        .migrate(&[stanchion_store::MIGRATIONS, MIGRATIONS])
        .await
        .unwrap();
    for (holder, seconds, fence) in [
        ("a", 600, Some(1)),
        ("b", 600, None),
        ("a", 0, Some(2)),
        ("b", 600, Some(3)),
        ("a", 600, None),
    ] {
        assert_eq!(
            backend::acquire(&store, holder, Duration::from_secs(seconds))
                .await
                .unwrap(),
            fence
        );
    }
    let empty = crate::shop::explain(&Window::new(WindowConfig::default()));
    let incident = |id, title: &str| Incident {
        id: Uuid::from_u128(id),
        title: title.to_owned(),
        ..empty.clone()
    };
    for id in 1..=1_002 {
        backend::save(&store, &incident(id, "old")).await.unwrap();
    }
    backend::save(&store, &incident(4, "new")).await.unwrap();
    let oldest: Vec<_> = backend::list(&store, Uuid::from_u128(4), 9)
        .await
        .unwrap()
        .into_iter()
        .filter_map(|(_, incident)| incident)
        .collect();
    assert_eq!(oldest, [incident(4, "new"), incident(3, "old")]);
    announces_each_event_once(&store, incident(2_000, "")).await;
}

async fn announces_each_event_once(store: &Store, mut changing: Incident) {
    store.ready().await.unwrap();
    let before = store.newest_change().await.unwrap();
    for kinds in [
        &[Detected, MitigationStarted][..],
        &[],
        &[MitigationEnded],
        &[Recovered, Relapse],
        &[],
    ] {
        for kind in kinds {
            changing.announce(IncidentEvent::new(0, *kind, ""));
        }
        backend::save(store, &changing).await.unwrap();
    }
    let announced = store.changes(&before, 9).await.unwrap().unwrap().entries;
    let states: Vec<_> = announced
        .iter()
        .map(|entry| entry.change.state.as_deref())
        .collect();
    assert_eq!(
        states,
        [
            "opened",
            "mitigation_started",
            "mitigation_ended",
            "resolved",
            "opened"
        ]
        .map(Some)
    );
}

#[tokio::test]
async fn sqlite_has_one_holder_and_a_thousand_incidents() {
    let file = SqliteFile::temporary();
    conforms(&file.url()).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn postgres_has_one_holder_and_a_thousand_incidents() {
    let database = Postgres::shared().await.empty_database().await;
    conforms(database.url()).await;
}
