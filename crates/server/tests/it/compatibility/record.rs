//! Records this build as a release.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use stanchion_testkit::{TempDir, in_repository};

use super::release::{RecordedShop, Release, THIS_VERSION};
use super::shop::{SampleShop, copy, current_scripts, serve};
use crate::process::succeed;
use crate::site::Site;

/// `cargo xtask freeze` keeps the result, by setting `STANCHION_FREEZE` to the commit.
#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn the_sample_shop_has_rows_in_every_table() {
    let temporary = TempDir::new().expect("a directory");
    let directory = temporary.path();
    let (sqlite, postgres) = tokio::join!(
        record(Site::new(), directory),
        record(Site::on_empty_postgres().await, directory)
    );
    if let Ok(commit) = std::env::var("STANCHION_FREEZE") {
        let release = Release {
            version: THIS_VERSION.to_owned(),
            commit,
            shops: BTreeMap::from([
                ("sqlite".to_owned(), sqlite),
                ("postgres".to_owned(), postgres),
            ]),
        };
        save(&release, directory);
    }
}

/// Fills a shop, and writes its database, its images and a backup to a subdirectory.
async fn record(site: Site, directory: &Path) -> RecordedShop {
    let shop = SampleShop::current(site).await;
    let directory = directory.join(shop.database());
    fs::create_dir(&directory).expect("a directory");
    let api_key = shop.install().await;
    let server = serve(shop.command(), &api_key).await;
    let mut variables = shop.fill(&server, 1).await;
    server.terminate().await;
    shop.run("rare_rows.txt", &server, &mut variables).await;
    succeed(shop.command().arg("backup").arg(directory.join("backup"))).await;

    let empty = empty_tables(&shop).await;
    assert!(
        empty.is_empty(),
        "add rows for {empty:?} to the scripts in compatibility/shop"
    );
    copy(&shop.site.path().join("media"), &directory.join("media"));
    if shop.site.is_sqlite() {
        shop.site
            .execute("VACUUM; PRAGMA wal_checkpoint(TRUNCATE)")
            .await;
        copy(
            &shop.site.path().join("shop.db"),
            &directory.join("shop.db"),
        );
    } else {
        let dump = shop.site.postgres().dump().await;
        fs::write(directory.join("dump.sql"), dump).expect("a file");
    }
    RecordedShop {
        migrations: shop.migrations().await,
        api_key,
        variables,
    }
}

async fn empty_tables(shop: &SampleShop) -> Vec<String> {
    let tables = shop.tables().await;
    let queries: Vec<_> = tables
        .iter()
        .map(|table| format!("SELECT '{table}' WHERE NOT EXISTS (SELECT 1 FROM {table})"))
        .collect();
    shop.query(&queries.join(" UNION ALL ")).await
}

/// Adds a release to the repository.
fn save(release: &Release, shops: &Path) {
    let version = &release.version;
    assert!(!version.ends_with("-dev"), "{version} is not a release");
    let directory = release.path("");
    assert!(
        !directory.exists(),
        "{version} is already recorded, and a release never changes"
    );
    copy(shops, &directory);
    copy(
        &in_repository("docs/openapi.json"),
        &release.path("openapi.json"),
    );
    for name in ["stanchion.toml", "scopes.txt", "fill.txt", "finish.txt"] {
        copy(&current_scripts().join(name), &release.path(name));
    }
    let record = serde_json::to_string_pretty(release).expect("JSON");
    fs::write(release.path("release.json"), record + "\n").expect("a file");
}
