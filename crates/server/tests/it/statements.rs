use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use rusqlite::config::DbConfig;
use rusqlite::{Connection, StatementStatus};
use stanchion::modules::MIGRATIONS;
use stanchion_kernel::{Clock, Entropy};
use stanchion_store::{Backend, Statement, Store, StoreConfig, StoreError};
use stanchion_testkit::{SqliteFile, in_repository};

/// Paths of statements that run once for each command.
const RUN_ONCE: [&str; 3] = [
    "/src/backup/",
    "store/src/migrate/",
    "store/src/feed/first_unread",
];

/// The Rust and SQL files in each crate's `src`, with their paths below `crates`.
fn sources() -> Vec<(String, String)> {
    let crates = in_repository("crates");
    let mut directories = vec![crates.clone()];
    let mut sources = Vec::new();
    while let Some(directory) = directories.pop() {
        for entry in fs::read_dir(directory).expect("a directory") {
            let path = entry.expect("an entry").path();
            // The directories above the checkout can have any name, such as `src`.
            let relative = path.strip_prefix(&crates).expect("a path in `crates`");
            let name = relative.to_string_lossy().into_owned();
            if path.is_dir() {
                directories.push(path);
            } else if name.contains("/src/")
                && (has_extension(&name, "sql") || has_extension(&name, "rs"))
            {
                let text = fs::read_to_string(&path).expect("a source file");
                let code = text.split("#[cfg(test)]\nmod tests {").next();
                sources.push((name, code.unwrap_or_default().to_owned()));
            }
        }
    }
    sources
}

fn has_extension(path: &str, extension: &str) -> bool {
    Path::new(path)
        .extension()
        .is_some_and(|found| found == extension)
}

/// All statements that are written for SQLite alone, with their paths.
fn statements() -> Vec<(PathBuf, String)> {
    let fill = |sql: &str| sql.replace("{uncounted}", stanchion_catalog::UNTRACKED_SQLITE);
    let mut statements = Vec::new();
    for (name, text) in sources() {
        if RUN_ONCE.iter().any(|directory| name.contains(directory)) {
            continue;
        }
        let path = PathBuf::from(&name);
        if has_extension(&name, "rs") {
            statements.extend(constants(&text).map(|sql| (path.clone(), fill(sql))));
        } else if name.contains("/sqlite/") || name.ends_with("_sqlite.sql") {
            statements.push((path, fill(&text)));
        }
    }
    statements
}

/// Finds the constants in a source file that are statements for SQLite with parameters.
fn constants(source: &str) -> impl Iterator<Item = &str> {
    let values = source.split(": &str =").skip(1);
    let literals =
        values.filter_map(|value| value.trim_start().strip_prefix('"')?.split('"').next());
    literals.filter(|literal| literal.contains("?1"))
}

/// Finds the flags that a caller can set, each with the lines that depend on it.
fn flags(text: &str) -> BTreeMap<&str, Vec<&str>> {
    let mut flags: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for (sql, conditions) in text.lines().filter_map(|line| line.split_once("--?")) {
        if sql.trim_start().starts_with("//") {
            continue;
        }
        // In Rust, the literal can end on this line.
        let conditions = conditions.split('"').next().unwrap_or_default();
        for condition in conditions.split_whitespace() {
            let flag = condition.trim_start_matches('!');
            flags.entry(flag).or_default().push(sql.trim());
        }
    }
    flags.remove("postgres");
    flags
}

/// All combinations of the optional lines of a statement. Some of them are not valid SQL.
fn variants(text: String) -> Vec<&'static str> {
    let text: &'static str = text.leak();
    let flags: Vec<_> = flags(text).into_keys().collect();
    let statement = Statement::new("statement", text);
    let chosen = |set: usize| {
        let chosen = flags.iter().enumerate();
        let chosen = chosen.filter(|(n, _)| set >> n & 1 == 1);
        chosen.map(|(_, name)| *name).collect::<Vec<_>>()
    };
    (0..1_usize << flags.len())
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

/// Runs a statement twice with different values. Returns how often SQLite prepared it again; `None`
/// if the SQL is invalid.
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

/// `Statement` itself rejects the opposite mistake, a flag that no line has.
#[test]
fn every_flag_is_set_by_its_crate() {
    let sources = sources();
    let mut checked = 0;
    for (name, text) in &sources {
        let (directory, _) = name.split_once("/src/").expect("a source file");
        let directory = format!("{directory}/src/");
        let is_caller = |path: &str| {
            let is_test = path.ends_with("/tests.rs") || path.ends_with("/plans.rs");
            path.starts_with(&directory) && has_extension(path, "rs") && !is_test
        };
        for flag in flags(text).into_keys() {
            let literal = format!("\"{flag}\"");
            let is_set = sources
                .iter()
                .any(|(path, code)| is_caller(path) && code.contains(&literal));
            assert!(is_set, "nothing sets the flag `{flag}` of {name}");
            checked += 1;
        }
    }
    assert!(checked > 20, "only {checked} flags were found");
}

#[test]
fn no_statement_has_more_than_three_flags_besides_its_filters() {
    for (name, text) in sources() {
        let mut flags = flags(&text);
        flags.retain(|_, lines| !matches!(lines[..], [line] if line.starts_with("AND ")));
        assert!(flags.len() <= 3, "split {name}: {:?}", flags.keys());
    }
}
