//! Statements that are written once for both databases.
//!
//! They follow the rules of [`stanchion_store::query`], and have placeholders for what the dialects spell differently:
//!
//! | placeholder | meaning |
//! |---|---|
//! | `sku {in texts $1}`, `id {in ids $1}` | the value is in a JSON array, see [`texts`] and [`json`] |
//! | `id {in SELECT …}` | the value is in the result of a subquery |
//! | `{numbers $1}` | a table with the columns `id` and `number`, from a JSON object |
//! | `{product}`, `{variant}` and others | lists of columns, see [`row::placeholders`] |
//!
//! On PostgreSQL, `{in …}` becomes `= ANY (ARRAY(…))`, which is a lookup in an index. With `IN`, a plan that was made while the table was
//! small could join it by reading all its rows, and a prepared statement keeps that plan while an import fills the table.

use std::sync::OnceLock;

use rusqlite::{Connection, Params};
use serde::Serialize;
use stanchion_store::query::{Query, Row, for_sqlite};
use stanchion_store::{Backend, Statement, Store, StoreError};

use crate::row;

/// A placeholder with its texts for PostgreSQL and SQLite. `$n` stands for any parameter.
const LISTS: [[&str; 3]; 3] = [
    [
        "{in texts $n}",
        "{in SELECT json_array_elements_text($n::text::json)}",
        "{in SELECT value FROM json_each($n)}",
    ],
    [
        "{in ids $n}",
        "{in SELECT json_array_elements_text($n::text::json)::uuid}",
        "{in SELECT unhex(value, '-') FROM json_each($n)}",
    ],
    [
        "{numbers $n}",
        "(SELECT key::uuid AS id, value::bigint AS number FROM json_each_text($n::text::json))",
        "(SELECT unhex(key, '-') AS id, value AS number FROM json_each($n))",
    ],
];

/// The kind of database that a text is for.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Dialect {
    Postgres,
    Sqlite,
}

/// A statement with placeholders, and with optional lines as in a [`Statement`].
pub(crate) struct Sql {
    name: &'static str,
    template: &'static str,
    /// By dialect.
    expanded: [OnceLock<Statement>; 2],
    positional: OnceLock<String>,
}

impl Sql {
    /// Creates a statement, whose duration is recorded under `name`.
    pub(crate) const fn new(name: &'static str, template: &'static str) -> Self {
        Self {
            name,
            template,
            expanded: [OnceLock::new(), OnceLock::new()],
            positional: OnceLock::new(),
        }
    }

    /// Starts a query for the database of `store`.
    pub(crate) fn query(&self, store: &Store) -> Query {
        self.query_with(store, &[])
    }

    /// Starts a query with optional lines.
    pub(crate) fn query_with(&self, store: &Store, features: &[&'static str]) -> Query {
        let dialect = match store.backend() {
            Backend::Postgres(_) => Dialect::Postgres,
            Backend::Sqlite(_) => Dialect::Sqlite,
        };
        Query::new(self.name, self.text(dialect, features))
    }

    /// Returns the text for PostgreSQL.
    pub(crate) fn postgres(&self) -> &'static str {
        self.text(Dialect::Postgres, &[])
    }

    /// Returns the text for `rusqlite`, which binds `?1` by its number but `$1` by its first occurrence. It cannot use `now()`.
    pub(crate) fn sqlite(&self) -> &str {
        let translate = || for_sqlite(self.text(Dialect::Sqlite, &[])).replace('$', "?");
        self.positional.get_or_init(translate)
    }

    /// Runs the statement on a connection to SQLite, and converts its rows.
    pub(crate) fn rows<T>(
        &self,
        connection: &Connection,
        parameters: impl Params,
        mut convert: impl FnMut(&Row<'_>) -> Result<T, StoreError>,
    ) -> Result<Vec<T>, StoreError> {
        let mut statement = connection.prepare_cached(self.sqlite())?;
        let rows = statement.query_and_then(parameters, |row| convert(&Row::Sqlite(row)))?;
        rows.collect()
    }

    /// Runs a statement without rows on a connection to SQLite.
    pub(crate) fn execute(
        &self,
        connection: &Connection,
        parameters: impl Params,
    ) -> Result<(), StoreError> {
        let mut statement = connection.prepare_cached(self.sqlite())?;
        statement.execute(parameters)?;
        Ok(())
    }

    /// Returns the text that a [`Query`] takes.
    pub(crate) fn text(&self, dialect: Dialect, features: &[&'static str]) -> &'static str {
        // Statements are statics, so each text is leaked once.
        let create = || Statement::new(self.name, expand(self.template, dialect).leak());
        let statement = self.expanded[dialect as usize].get_or_init(create);
        match dialect {
            Dialect::Postgres => statement.postgres(&[features, &["postgres"]].concat()).sql,
            Dialect::Sqlite => statement.sqlite(features).sql,
        }
    }
}

fn expand(template: &str, dialect: Dialect) -> String {
    let mut text = template.to_owned();
    for (placeholder, columns) in row::placeholders(dialect) {
        text = text.replace(placeholder, &columns);
    }
    for number in 1..=9 {
        for list in LISTS {
            let list = list.map(|text| text.replace("$n", &format!("${number}")));
            text = text.replace(&list[0], &list[1 + dialect as usize]);
        }
    }
    match dialect {
        Dialect::Postgres => text.replace("{in ", "= ANY (ARRAY(").replace('}', "))"),
        Dialect::Sqlite => text.replace("{in ", "IN (").replace('}', ")"),
    }
}

/// Returns a value as JSON.
pub(crate) fn json(value: &(impl Serialize + ?Sized)) -> String {
    serde_json::to_string(value).expect("the catalog's maps have keys that JSON can express")
}

/// Returns the parameter for `{in texts …}`. PostgreSQL rejects the character NUL, so no row has a text that contains it.
pub(crate) fn texts(values: &[impl AsRef<str>]) -> String {
    let values = values.iter().map(AsRef::<str>::as_ref);
    let storable: Vec<&str> = values.filter(|text| !text.contains('\0')).collect();
    json(&storable)
}
