use std::collections::BTreeSet;
use std::fs;
use std::path::PathBuf;

use rusqlite::config::DbConfig;
use rusqlite::{Connection, StatementStatus};
use stanchion::modules::MIGRATIONS;
use stanchion_kernel::{Clock, Entropy};
use stanchion_store::{Backend, Statement, Store, StoreConfig, StoreError};
use stanchion_testkit::{SqliteFile, in_repository};

/// Directories with statements that run once for each command.
const RUN_ONCE: [&str; 2] = ["/src/backup/", "store/src/migrate/"];

/// All statements that are written for SQLite alone, with their paths.
fn statements() -> Vec<(PathBuf, String)> {
    let crates = in_repository("crates");
    let fill = |sql: &str| sql.replace("{uncounted}", stanchion_catalog::UNTRACKED_SQLITE);
    let mut directories = vec![crates.clone()];
    let mut statements = Vec::new();
    while let Some(directory) = directories.pop() {
        for entry in fs::read_dir(directory).expect("a directory") {
            let path = entry.expect("an entry").path();
            // The directories above the checkout can have any name, such as `src`.
            let relative = path.strip_prefix(&crates).expect("a path in `crates`");
            let name = relative.to_string_lossy();
            let is_run_once = RUN_ONCE.iter().any(|directory| name.contains(directory));
            if path.is_dir() {
                directories.push(path);
            } else if name.contains("/src/")
                && (name.contains("/sqlite/") || name.ends_with("_sqlite.sql"))
                && name.ends_with(".sql")
                && !is_run_once
            {
                let text = fs::read_to_string(&path).expect("a statement");
                statements.push((path, fill(&text)));
            } else if name.contains("/src/") && name.ends_with(".rs") && !is_run_once {
                let source = fs::read_to_string(&path).expect("a source file");
                statements.extend(constants(&source).map(|sql| (path.clone(), fill(sql))));
            }
        }
    }
    statements
}

/// Finds the constants in a source file that are statements for SQLite with parameters.
fn constants(source: &str) -> impl Iterator<Item = &str> {
    let code = source
        .split("#[cfg(test)]\nmod tests {")
        .next()
        .unwrap_or(source);
    let values = code.split(": &str =").skip(1);
    let literals =
        values.filter_map(|value| value.trim_start().strip_prefix('"')?.split('"').next());
    literals.filter(|literal| literal.contains("?1"))
}

/// All combinations of the optional lines of a statement. Some of them are not valid SQL.
fn variants(text: String) -> Vec<&'static str> {
    let conditions = text.lines().filter_map(|line| line.split_once("--?"));
    let features: BTreeSet<String> = conditions
        .flat_map(|(_, features)| features.split_whitespace())
        .map(|feature| feature.trim_start_matches('!').to_owned())
        .collect();
    let features: Vec<&'static str> = features.into_iter().map(|name| &*name.leak()).collect();
    let statement = Statement::new("statement", text.leak());
    let chosen = |set: usize| {
        let chosen = features.iter().enumerate();
        let chosen = chosen.filter(|(n, _)| set >> n & 1 == 1);
        chosen.map(|(_, name)| *name).collect::<Vec<_>>()
    };
    (0..1_usize << features.len())
        .map(|set| statement.sqlite(&chosen(set)).sql)
        .filter(|sql| {
            !sql.lines()
                .all(|line| line.trim().is_empty() || line.starts_with("--"))
        })
        .collect()
}

/// Paths of the statements that SQLite prepares again for other values.
fn prepared_again(connection: &Connection) -> Vec<PathBuf> {
    let mut found = Vec::new();
    for (path, text) in statements() {
        let variants = variants(text).into_iter();
        let counts: Vec<i32> = variants.filter_map(|sql| count(connection, sql)).collect();
        assert!(!counts.is_empty(), "{} is invalid", path.display());
        if counts.iter().any(|count| *count > 0) {
            found.push(path);
        }
    }
    found
}

/// Runs a statement twice with different values. Returns how often SQLite prepared it again; `None` if the SQL is invalid.
fn count(connection: &Connection, sql: &str) -> Option<i32> {
    let mut statement = connection.prepare(sql).ok()?;
    for value in ["1", "other"] {
        for parameter in 1..=statement.parameter_count() {
            statement
                .raw_bind_parameter(parameter, value)
                .expect("a parameter");
        }
        // The values violate constraints of some tables.
        let _row_or_error = statement.raw_query().next().map(|row| row.is_some());
    }
    Some(statement.get_status(StatementStatus::RePrepare))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn sqlite_prepares_no_statement_again_for_other_values() {
    let file = SqliteFile::temporary();
    let config = StoreConfig::new(file.url());
    let store = Store::open(config, Clock::system(), Entropy::system());
    let store = store.await.expect("a database");
    store.migrate(&MIGRATIONS).await.expect("tables");
    let Backend::Sqlite(sqlite) = store.backend() else {
        panic!("SQLite")
    };
    let check = |connection: &Connection| -> Result<(), StoreError> {
        assert!(statements().len() > 90);
        assert_eq!(prepared_again(connection), Vec::<PathBuf>::new());
        // Without the setting, the same check finds statements.
        connection.set_db_config(DbConfig::SQLITE_DBCONFIG_ENABLE_QPSG, false)?;
        assert!(!prepared_again(connection).is_empty());
        Ok(())
    };
    sqlite.write("statements", check).await.expect("checked");
}
