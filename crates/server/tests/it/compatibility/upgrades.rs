//! This build takes over the databases and backups of every release, and finishes their work.

use std::path::Path;

use sqlx::{AssertSqlSafe, Connection as _, PgConnection};
use stanchion_testkit::small_or_large;

use super::release::{RecordedShop, Release, THIS_VERSION};
use super::shop::{SampleShop, copy, read_text, serve, stop};
use crate::process::{binary_path, succeed};
use crate::site::Site;

#[tokio::test]
async fn released_migrations_never_change_on_sqlite() {
    check_migrations(Site::on_sqlite().await).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn released_migrations_never_change_on_postgres() {
    check_migrations(Site::on_postgres().await).await;
}

async fn check_migrations(site: Site) {
    let shop = SampleShop::current(site).await;
    let current = shop.migrations().await;
    for release in Release::all() {
        let released = &release.shops[shop.database()].migrations;
        assert!(
            release.version != THIS_VERSION || current.len() <= released.len(),
            "{THIS_VERSION} was released with fewer migrations; set the next version, as contributing/releasing.md describes"
        );
        for (step, checksum) in released {
            assert_eq!(
                current.get(step),
                Some(checksum),
                "`{step}` has changed since {}; add a new migration instead",
                release.version
            );
        }
    }
}

/// Returns all releases, or in the small form the latest one, whose shop uses the most features.
fn releases() -> Vec<Release> {
    let mut releases = Release::all();
    releases.split_off(small_or_large(releases.len() - 1, 0))
}

#[tokio::test]
async fn the_sqlite_database_of_every_release_is_upgraded() {
    for release in releases() {
        let shop = open(Site::new(), &release).await;
        copy(&release.path("sqlite"), shop.site.path());
        // The waiting events are long past their retention, unlike those of a shop that ran until
        // its upgrade.
        let keep_feed = "CREATE TRIGGER keep_feed BEFORE DELETE ON stanchion_store_feed BEGIN SELECT RAISE(IGNORE); END";
        shop.site.execute(keep_feed).await;
        finish(&shop, &release.shops["sqlite"], Feed::Continued).await;
    }
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn the_postgres_database_of_every_release_is_upgraded() {
    for release in releases() {
        let shop = open(Site::on_empty_postgres().await, &release).await;
        copy(&release.path("postgres"), shop.site.path());
        // The dump is too long for an argument of psql.
        let dump = read_text(&release.path("postgres/dump.sql"));
        let connection = PgConnection::connect(shop.site.postgres().url()).await;
        let mut connection = connection.expect("a connection");
        let loaded = sqlx::raw_sql(AssertSqlSafe(dump))
            .execute(&mut connection)
            .await;
        loaded.expect("a valid dump");
        succeed(shop.command().arg("migrate")).await;
        finish(&shop, &release.shops["postgres"], Feed::Restarted).await;
    }
}

#[tokio::test]
async fn a_backup_of_every_release_is_restored_to_sqlite() {
    for release in releases() {
        restore(Site::new(), &release, "postgres").await;
    }
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn a_backup_of_every_release_is_restored_to_postgres() {
    for release in releases() {
        restore(Site::on_empty_postgres().await, &release, "sqlite").await;
    }
}

/// Restores the backup that the release made of the database `source`.
async fn restore(site: Site, release: &Release, source: &str) {
    let shop = open(site, release).await;
    let backup = release.path(source).join("backup");
    succeed(shop.command().arg("restore").arg(backup)).await;
    finish(&shop, &release.shops[source], Feed::Restarted).await;
}

/// Returns a shop with the binary of this commit, but the configuration and the requests of the
/// release.
async fn open(site: Site, release: &Release) -> SampleShop {
    eprintln!("release {}", release.version);
    SampleShop::new(site, Path::new(binary_path()), release.path("")).await
}

/// The state of the change feed, which decides whether a webhook gets its waiting events or
/// `feed.gap`.
#[derive(Clone, Copy, PartialEq)]
enum Feed {
    Continued,
    Restarted,
}

async fn finish(shop: &SampleShop, recorded: &RecordedShop, feed: Feed) {
    let mut variables = recorded.variables.clone();
    if feed == Feed::Restarted {
        variables.insert(
            "waiting_event".to_owned(),
            r#"{"type": "feed.gap"}"#.to_owned(),
        );
    }
    let server = serve(shop.command(), &recorded.api_key).await;
    shop.run("finish.txt", &server, &mut variables).await;
    stop(&server).await;
}
