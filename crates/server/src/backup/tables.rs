//! Tables of a backup, and the corresponding tables of PostgreSQL.

use std::collections::BTreeMap;

use rusqlite::Connection;
use stanchion_store::StoreError;
use stanchion_store::postgres::{Executor, query_as};

use super::Schema;

const COLUMNS_SQLITE: &str = include_str!("columns_sqlite.sql");
const COLUMNS_POSTGRES: &str = include_str!("columns_postgres.sql");

/// A table in SQLite.
#[derive(Debug)]
pub(super) struct Table {
    pub(super) name: String,
    pub(super) columns: Vec<Column>,
}

#[derive(Debug)]
pub(super) struct Column {
    pub(super) name: String,
    pub(super) kind: Kind,
}

/// Type of a column in SQLite.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    Integer,
    Text,
    Bytes,
}

/// The columns of a SQLite file and of a PostgreSQL database, without the excluded ones.
#[derive(Debug, Default)]
pub(super) struct Comparison {
    pub(super) pairs: Vec<Pair>,
    /// Table and column.
    pub(super) only_sqlite: Vec<(String, String)>,
    /// Schema and type, by table and column. The table has the name that it would have in SQLite.
    pub(super) only_postgres: BTreeMap<(String, String), (String, String)>,
}

/// A table that exists in both databases.
#[derive(Debug)]
pub(super) struct Pair {
    pub(super) sqlite: String,
    pub(super) postgres: String,
    pub(super) columns: Vec<PairedColumn>,
}

#[derive(Debug)]
pub(super) struct PairedColumn {
    pub(super) sqlite: Column,
    pub(super) postgres: String,
    /// Type in PostgreSQL.
    pub(super) kind: String,
}

/// Whether one of `tables` has this name and this column.
pub(super) fn has(tables: &[Table], table: &str, column: &str) -> bool {
    let table = tables.iter().find(|found| found.name == table);
    table.is_some_and(|table| table.columns.iter().any(|found| found.name == column))
}

/// Lists table and column for each column of `others` that `tables` lack and that is not excluded.
pub(super) fn lacking<'a>(
    tables: &[Table],
    others: &'a [Table],
    schema: &Schema,
) -> impl Iterator<Item = (&'a str, &'a str)> {
    let columns = |table: &'a Table| {
        table
            .columns
            .iter()
            .map(|column| (&*table.name, &*column.name))
    };
    let all = others.iter().flat_map(columns);
    all.filter(|(table, column)| !has(tables, table, column) && !is_excluded(schema, table, column))
}

/// Lists the tables that are part of a backup, in `main` or an attached database.
pub(super) fn tables(
    connection: &Connection,
    database: &str,
    schema: &Schema,
) -> Result<Vec<Table>, StoreError> {
    let mut statement = connection.prepare(&COLUMNS_SQLITE.replace("{database}", database))?;
    let mut rows = statement.query([])?;
    let mut tables: Vec<Table> = Vec::new();
    while let Some(row) = rows.next()? {
        let (table, name, kind): (String, String, String) = row.try_into()?;
        if schema.excluded.contains(&table.as_str()) {
            continue;
        }
        let column = Column {
            kind: Kind::of(&kind),
            name,
        };
        match tables.last_mut().filter(|last| last.name == table) {
            Some(last) => last.columns.push(column),
            None => tables.push(Table {
                name: table,
                columns: vec![column],
            }),
        }
    }
    Ok(tables)
}

/// Finds the columns of PostgreSQL for those of a SQLite file.
pub(super) async fn compare(
    tables: Vec<Table>,
    postgres: &mut dyn Executor,
    schema: &Schema,
) -> Result<Comparison, StoreError> {
    let found = query_as(COLUMNS_POSTGRES).fetch_all(postgres);
    let found: Vec<(String, String, String, String)> = found.await?;
    let mut comparison = Comparison::default();
    for (schema, table, column, kind) in found {
        comparison
            .only_postgres
            .insert((format!("{schema}_{table}"), column), (schema, kind));
    }
    for table in tables {
        pair(table, &mut comparison, schema);
    }
    comparison
        .only_postgres
        .retain(|(table, column), _| !is_excluded(schema, table, column));
    Ok(comparison)
}

fn pair(table: Table, comparison: &mut Comparison, schema: &Schema) {
    let mut pair = Pair {
        postgres: String::new(),
        columns: Vec::new(),
        sqlite: table.name,
    };
    for column in table.columns {
        // SQLite stores times in microseconds.
        let names = [
            column.name.as_str(),
            column.name.strip_suffix("_us").unwrap_or_default(),
        ];
        let mut names = names
            .iter()
            .map(|name| (pair.sqlite.clone(), (*name).to_owned()));
        match names.find_map(|name| comparison.only_postgres.remove_entry(&name)) {
            Some(((_, name), (schema, kind))) => {
                let table = pair.sqlite.strip_prefix(&format!("{schema}_"));
                pair.postgres =
                    format!("{}.{}", quoted(&schema), quoted(table.unwrap_or_default()));
                pair.columns.push(PairedColumn {
                    sqlite: column,
                    postgres: name,
                    kind,
                });
            }
            None if is_excluded(schema, &pair.sqlite, &column.name) => {}
            None => comparison
                .only_sqlite
                .push((pair.sqlite.clone(), column.name)),
        }
    }
    if !pair.columns.is_empty() {
        comparison.pairs.push(pair);
    }
}

fn is_excluded(schema: &Schema, table: &str, column: &str) -> bool {
    let column = format!("{table}.{column}");
    let mut excluded = schema.excluded.iter();
    excluded.any(|name| *name == table || *name == column)
}

pub(super) fn quoted(name: &str) -> String {
    format!("\"{}\"", name.replace('"', "\"\""))
}

/// Names in quotes, separated by commas.
pub(super) fn list<'a>(names: impl Iterator<Item = &'a str>) -> String {
    let names: Vec<String> = names.map(quoted).collect();
    names.join(", ")
}

impl Kind {
    fn of(declared: &str) -> Self {
        match declared {
            "INTEGER" => Self::Integer,
            "BLOB" => Self::Bytes,
            _ => Self::Text,
        }
    }
}
