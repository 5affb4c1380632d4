//! Tables of a backup, and the corresponding tables of PostgreSQL.

use std::collections::BTreeMap;

use rusqlite::Connection;
use sqlx::PgConnection;
use stanchion_store::StoreError;

use super::{Reference, Schema};

const COLUMNS_SQLITE: &str = include_str!("columns_sqlite.sql");
const COLUMNS_POSTGRES: &str = include_str!("columns_postgres.sql");

/// A table in SQLite.
#[derive(Debug)]
pub(super) struct Table {
    pub(super) name: String,
    pub(super) columns: Vec<Column>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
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
    pub(super) reference: Option<&'static Reference>,
}

impl PairedColumn {
    /// Type of the value between the databases. A reference is transferred as an id.
    pub(super) fn transferred(&self) -> Kind {
        match self.reference {
            Some(_) => Kind::Bytes,
            None => self.sqlite.kind,
        }
    }
}

/// Lists the tables of a SQLite file that are part of a backup.
pub(super) fn tables(connection: &Connection, schema: &Schema) -> Result<Vec<Table>, StoreError> {
    tables_of(connection, "main", schema)
}

/// Checks that the attached database `source` has no other tables or columns than the main one. They would be missing in a backup.
///
/// # Errors
/// [`StoreError::Corrupt`] for a table or column of a newer version.
pub(super) fn check_source(connection: &Connection, schema: &Schema) -> Result<(), StoreError> {
    let known = tables(connection, schema)?;
    for table in tables_of(connection, "source", schema)? {
        let mut known = known.iter().filter(|known| known.name == table.name);
        let known = known.next().map_or(&[][..], |known| &known.columns);
        if let Some(column) = table.columns.iter().find(|column| !known.contains(column)) {
            return Err(unknown(&table.name, &column.name));
        }
    }
    Ok(())
}

fn tables_of(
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
            kind: Kind::of(&table, &name, &kind)?,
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

/// Finds the columns of PostgreSQL for all columns of `tables`.
///
/// # Errors
/// [`StoreError::Corrupt`] for a column that exists in one database only and is not excluded. It would be missing in a backup.
pub(super) async fn pairs(
    tables: Vec<Table>,
    postgres: &mut PgConnection,
    schema: &Schema,
) -> Result<Vec<Pair>, StoreError> {
    let schemas = schema.migrations.iter();
    let schemas: Vec<String> = schemas
        .map(|set| format!("stanchion_{}", set.component))
        .collect();
    let found = sqlx::query_as(COLUMNS_POSTGRES).bind(schemas);
    let found: Vec<(String, String, String, String)> = found.fetch_all(postgres).await?;
    let mut left = BTreeMap::new();
    for (schema, table, column, kind) in found {
        left.insert((format!("{schema}_{table}"), column), (schema, kind));
    }
    let pairs = tables
        .into_iter()
        .map(|table| pair(table, &mut left, schema));
    let pairs = pairs.collect::<Result<Vec<_>, _>>()?;
    left.retain(|(table, column), _| !is_excluded(schema, table, column));
    match left.pop_first() {
        Some(((table, column), _)) => Err(unknown(&table, &column)),
        None => Ok(pairs),
    }
}

fn pair(
    table: Table,
    left: &mut BTreeMap<(String, String), (String, String)>,
    schema: &Schema,
) -> Result<Pair, StoreError> {
    let mut pair = Pair {
        postgres: String::new(),
        columns: Vec::new(),
        sqlite: table.name,
    };
    for column in table.columns {
        let reference = schema
            .references
            .iter()
            .find(|reference| reference.table == pair.sqlite && reference.number == column.name);
        // SQLite stores times in microseconds.
        let names = [
            reference.map_or(column.name.as_str(), |reference| reference.id),
            column.name.strip_suffix("_us").unwrap_or_default(),
        ];
        let mut names = names
            .iter()
            .map(|name| (pair.sqlite.clone(), (*name).to_owned()));
        match names.find_map(|name| left.remove_entry(&name)) {
            Some(((_, name), (schema, kind))) => {
                let table = pair.sqlite.strip_prefix(&format!("{schema}_"));
                pair.postgres = format!("{schema}.{}", table.unwrap_or_default());
                pair.columns.push(PairedColumn {
                    sqlite: column,
                    postgres: name,
                    kind,
                    reference,
                });
            }
            None if is_excluded(schema, &pair.sqlite, &column.name) => {}
            None => return Err(unknown(&pair.sqlite, &column.name)),
        }
    }
    Ok(pair)
}

fn is_excluded(schema: &Schema, table: &str, column: &str) -> bool {
    let column = format!("{table}.{column}");
    let mut excluded = schema.excluded.iter();
    excluded.any(|name| *name == table || *name == column)
}

fn unknown(table: &str, column: &str) -> StoreError {
    StoreError::Corrupt(format!(
        "the column `{column}` of `{table}` is unknown to this binary: use the version that created it"
    ))
}

/// Names in quotes, separated by commas.
pub(super) fn list<'a>(names: impl Iterator<Item = &'a str>) -> String {
    let names: Vec<String> = names.map(|name| format!("\"{name}\"")).collect();
    names.join(", ")
}

impl Kind {
    fn of(table: &str, column: &str, declared: &str) -> Result<Self, StoreError> {
        match declared {
            "INTEGER" => Ok(Self::Integer),
            "TEXT" => Ok(Self::Text),
            "BLOB" => Ok(Self::Bytes),
            _ => Err(unknown(table, column)),
        }
    }
}
