use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::sync::Barrier;

use rusqlite::Connection;
use stanchion_store::postgres::query;
use stanchion_store::query::Query;
use stanchion_store::{Incompatible, MIGRATIONS, Migration, Migrations, Registry, StoreError};
use stanchion_testkit::{assert_contains, assert_matches, on_both_databases};

use crate::databases::{Guard, Subject, backend, sqlite};

on_both_databases! {
    migrating_again_does_nothing
    the_error_for_an_old_schema_names_the_command
    a_changed_migration_is_rejected
    a_newer_schema_is_refused
    a_failed_step_undoes_those_of_all_crates
    each_refusal_names_a_release_and_the_next_step
    concurrent_migrations_apply_each_step_once
}

const ONE: Migration = Migration {
    version: 1,
    name: "one",
    sql: "CREATE TABLE shop_one (a int)",
};
const TWO: Migration = Migration {
    version: 2,
    name: "two",
    sql: "CREATE TABLE shop_two (a int)",
};
const OLD: Migrations = Migrations {
    component: "shop",
    sqlite: &[ONE],
    postgres: &[ONE],
};
const NEW: Migrations = Migrations {
    component: "shop",
    sqlite: &[ONE, TWO],
    postgres: &[ONE, TWO],
};
const NONSENSE: Migration = Migration {
    sql: "nonsense",
    ..ONE
};
const BROKEN: Migrations = Migrations {
    component: "broken",
    sqlite: &[NONSENSE],
    postgres: &[NONSENSE],
};
const NO_PROCESSES: Registry = Registry {
    component: "shop",
    query: || Query::new("processes", "SELECT a FROM shop_one WHERE false"),
};

async fn migrating_again_does_nothing(Subject { store, .. }: Subject) {
    assert_eq!(store.migrate(&[MIGRATIONS]).await.unwrap(), 0);
    assert_eq!(store.migrate(&[NEW]).await.unwrap(), 2);
    assert_eq!(store.migrate(&[MIGRATIONS, NEW]).await.unwrap(), 0);
    store.check_schema(&[MIGRATIONS, NEW]).await.unwrap();
}

async fn the_error_for_an_old_schema_names_the_command(Subject { store, .. }: Subject) {
    let error = store.check_schema(&[MIGRATIONS, NEW]).await.unwrap_err();
    assert!(error.to_string().contains("`stanchion migrate`"), "{error}");
    assert!(matches!(
        error,
        StoreError::SchemaTooOld {
            component: "shop",
            found: 0,
            needed: 2,
            ..
        }
    ));
    store.migrate(&[OLD]).await.unwrap();
    let error = store.check_schema(&[NEW]).await.unwrap_err();
    assert_matches!(
        error,
        StoreError::SchemaTooOld {
            found: 1,
            needed: 2,
            ..
        }
    );
}

async fn a_changed_migration_is_rejected(Subject { store, .. }: Subject) {
    store.migrate(&[OLD]).await.unwrap();
    const OTHER: Migration = Migration {
        sql: "CREATE TABLE shop_other (a int)",
        ..ONE
    };
    let changed = Migrations {
        component: "shop",
        sqlite: &[OTHER],
        postgres: &[OTHER],
    };
    for result in [
        store.migrate(&[changed]).await.map(|_| ()),
        store.check_schema(&[changed]).await,
    ] {
        assert_matches!(
            result,
            Err(StoreError::Incompatible(Incompatible::Changed {
                version: 1,
                ..
            }))
        );
    }
}

async fn a_newer_schema_is_refused(Subject { store, .. }: Subject) {
    store.migrate(&[NEW]).await.unwrap();
    for result in [
        store.migrate(&[OLD]).await.map(drop),
        store.check_schema(&[OLD]).await,
    ] {
        assert_matches!(
            result,
            Err(StoreError::Incompatible(Incompatible::TooNew { .. }))
        );
    }
}

async fn a_failed_step_undoes_those_of_all_crates(Subject { store, .. }: Subject) {
    store.migrate(&[OLD]).await.unwrap();
    store.migrate(&[NEW, BROKEN]).await.unwrap_err();
    store.check_schema(&[OLD]).await.unwrap();
    assert_eq!(store.migrate(&[NEW]).await.unwrap(), 1);
}

async fn concurrent_migrations_apply_each_step_once(Subject { guard, .. }: Subject) {
    let mut applied = 0;
    let mut tasks = Vec::new();
    for _ in 0..4 {
        let store = guard.open_again().await;
        tasks.push(tokio::spawn(
            async move { store.migrate(&[NEW]).await.unwrap() },
        ));
    }
    for task in tasks {
        applied += task.await.unwrap();
    }
    assert_eq!(applied, 2);
}

async fn each_refusal_names_a_release_and_the_next_step(Subject { store, guard }: Subject) {
    store.migrate(&[OLD]).await.unwrap();
    for (change, expected) in [
        (
            "UPDATE {table} SET applied_by = '0.0.9'",
            "run `stanchion migrate`, or keep using Stanchion 0.0.9",
        ),
        (
            "INSERT INTO {table} (version, name, checksum, applied_by, min_release)
             VALUES (3, '', '', '99.9.0', '99.8.0'), (4, '', '', '99.11.0', '99.10.0')",
            "Stanchion 99.11.0, which is too new",
        ),
        (
            "UPDATE {table} SET checksum = ''",
            "Stanchion 0.0.9, whose migration 1 of `shop` is different",
        ),
        (
            "UPDATE {table} SET applied_by = '0.0.9-dev'",
            "`stanchion export`",
        ),
        (
            "ALTER TABLE {table} RENAME COLUMN applied_by TO other",
            "development build from before 0.1.0",
        ),
    ] {
        if let Guard::File(file) = &guard {
            file.execute(&change.replace("{table}", "stanchion_shop_migrations"));
        } else {
            let change = change.replace("{table}", "stanchion_shop.migrations");
            query(change).execute(backend(&store).pool()).await.unwrap();
        }
        let error = store.check_schema(&[NEW]).await.unwrap_err();
        assert_contains(&error.to_string(), expected);
    }
}

/// Returns the schema version of `shop` and the number of rows in its first table.
fn version_and_rows(path: &Path) -> (i64, i64) {
    let query =
        "SELECT max(version), (SELECT count(*) FROM shop_one) FROM stanchion_shop_migrations";
    let file = Connection::open(path).unwrap();
    file.query_row(query, [], |row| row.try_into()).unwrap()
}

#[tokio::test]
async fn the_copy_of_a_sqlite_file_has_all_writes_from_before_the_upgrade_and_no_step_of_it() {
    let (store, guard) = sqlite().await;
    store.migrate(&[OLD]).await.unwrap();
    let path = store.config().sqlite_path().unwrap().unwrap();
    let application = Connection::open(&path).unwrap();
    let mut insert = application
        .prepare("INSERT INTO shop_one VALUES (1)")
        .unwrap();
    insert.execute([]).unwrap();
    store
        .upgrade(&[NEW, BROKEN], NO_PROCESSES)
        .await
        .unwrap_err();
    assert_eq!(version_and_rows(&path), (1, 1));

    insert.execute([]).unwrap();
    let copy = store.upgrade_copy_path().unwrap();
    let partial = copy.with_added_extension("partial");
    std::fs::write(&partial, "left by a crash").unwrap();
    let other = guard.open_again().await;
    let (first, second) = tokio::join!(
        store.upgrade(&[NEW], NO_PROCESSES),
        other.upgrade(&[NEW], NO_PROCESSES)
    );
    assert_eq!(first.unwrap().copy.xor(second.unwrap().copy).unwrap(), copy);
    insert.execute([]).unwrap();
    assert_eq!(version_and_rows(&path), (2, 3));
    assert_eq!(version_and_rows(&copy), (1, 2));
    assert_eq!(copy.metadata().unwrap().permissions().mode() & 0o777, 0o600);
    assert!(!partial.exists());
}

#[tokio::test]
async fn an_interrupted_upgrade_of_a_sqlite_file_commits_nothing() {
    static HANDOVER: Barrier = Barrier::new(2);
    // Holds up the writer's thread within the transaction.
    const PAUSING: Registry = Registry {
        query: || {
            HANDOVER.wait();
            HANDOVER.wait();
            (NO_PROCESSES.query)()
        },
        ..NO_PROCESSES
    };
    let (store, _guard) = sqlite().await;
    store.migrate(&[OLD]).await.unwrap();
    tokio::select! {
        result = store.upgrade(&[NEW], PAUSING) => panic!("{result:?}"),
        _has_begun = tokio::task::spawn_blocking(|| HANDOVER.wait()) => {}
    }
    HANDOVER.wait();
    assert_eq!(store.migrate(&[NEW]).await.unwrap(), 1);
}

#[tokio::test]
async fn a_sqlite_file_is_not_upgraded_without_its_copy() {
    let (store, _guard) = sqlite().await;
    store.migrate(&[OLD]).await.unwrap();
    std::fs::create_dir(store.upgrade_copy_path().unwrap()).unwrap();
    let result = store.upgrade(&[NEW], NO_PROCESSES).await;
    assert_matches!(result, Err(StoreError::CopyFailed { .. }));
    assert_eq!(store.pending_migrations(&[NEW]).await.unwrap().len(), 1);
}
