//! The one place that rewrites SQL.

mod render;

use std::collections::BTreeMap;
use std::sync::{OnceLock, PoisonError, RwLock};

use rusqlite::{Connection, Params};

use crate::StoreError;
use crate::query::{Query, Row, convert_sqlite};

/// A statement whose text depends on the database, or has optional lines. Each of its texts is made
/// once, so keep it in a `static`.
///
/// Write it for PostgreSQL. SQLite has no schemas and no row locks, and stores a time as a number
/// of microseconds and JSON as text, so it gets another spelling:
///
/// | written | PostgreSQL | SQLite |
/// |---|---|---|
/// | `stanchion_web.keys` | unchanged | `stanchion_web_keys` |
/// | `expires_at`, `at` | unchanged | `expires_at_us`, `at_us` |
/// | `now()`, `clock_timestamp()` | unchanged | a last parameter: a [`Query`] sets it to the time |
/// | `timestamptz 'epoch'`, `interval '1 microsecond'` | unchanged | `0`, `1` |
/// | a cast to `json`, `jsonb` or `interval` | unchanged | left out |
/// | `json_array_elements` and its variants | unchanged | `json_each` |
/// | `greatest`, `least` | unchanged | `max`, `min`, which do not ignore `NULL` |
/// | `ctid` | unchanged | `rowid` |
/// | a line with a row lock, such as `FOR UPDATE` | unchanged | left out |
/// | `$1` | unchanged | `?1` |
/// | `:name`, instead of numbers | numbered, see [`Rendered::parameters`] | unchanged |
/// | `id {in SELECT …}` | `id = ANY (ARRAY(SELECT …))` | `id IN (SELECT …)` |
///
/// `= ANY` is always a lookup in an index. With `IN`, a plan that was made while the table was
/// small could join it by reading all its rows, and a prepared statement keeps that plan while an
/// import fills the table. It could also run the subquery again for each of them.
///
/// `sku {in texts $1}` and `id {in ids $1}` look for a value in a JSON array. `{numbers $1}` turns
/// a JSON object into a table with the columns `id` and `number`.
///
/// A line that ends in `--? a !b` is used only with the flag `a` and without `b`. On PostgreSQL,
/// the flag `postgres` is always set.
///
/// # Panics
/// If a caller sets a flag that no line has. A misspelled flag would otherwise drop a filter.
#[derive(Debug)]
pub struct Statement {
    name: &'static str,
    template: &'static str,
    placeholders: Placeholders,
    /// The texts without flags, which need no lock.
    plain: OnceLock<Texts>,
    by_flags: RwLock<BTreeMap<Vec<&'static str>, &'static Texts>>,
}

type Placeholders = fn(Dialect) -> Vec<(&'static str, String)>;

/// The kind of database that a text is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Dialect {
    /// PostgreSQL.
    Postgres,
    /// SQLite.
    Sqlite,
}

/// A statement for one database and one combination of flags.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Rendered {
    /// Name for metrics.
    pub name: &'static str,
    /// The SQL text.
    pub sql: &'static str,
    /// Named parameters in the order of their numbers.
    pub parameters: &'static [&'static str],
    /// The number of the parameter that stands for `now()`.
    pub(crate) clock_parameter: Option<usize>,
}

/// A statement for one combination of flags.
#[derive(Debug)]
pub(crate) struct Texts {
    pub(crate) postgres: Rendered,
    pub(crate) sqlite: Rendered,
}

impl Statement {
    /// Creates a statement, whose duration is recorded under `name`.
    pub const fn new(name: &'static str, template: &'static str) -> Self {
        Self {
            name,
            template,
            placeholders: |_| Vec::new(),
            plain: OnceLock::new(),
            by_flags: RwLock::new(BTreeMap::new()),
        }
    }

    /// Adds the caller's own placeholders with their texts, such as `{product}` for a list of
    /// columns.
    #[must_use]
    pub const fn with_placeholders(mut self, placeholders: Placeholders) -> Self {
        self.placeholders = placeholders;
        self
    }

    /// Returns the text for SQLite. Callers must give the flags in a fixed order.
    pub fn sqlite(&self, flags: &[&'static str]) -> Rendered {
        self.texts(flags).sqlite
    }

    /// Returns the text for PostgreSQL. Callers must give the flags in a fixed order.
    pub fn postgres(&self, flags: &[&'static str]) -> Rendered {
        self.texts(flags).postgres
    }

    /// Starts a query that runs on either database.
    pub fn query(&'static self) -> Query {
        self.query_with(&[])
    }

    /// Starts a query with optional lines.
    pub fn query_with(&'static self, flags: &[&'static str]) -> Query {
        Query::from_texts(self.name, self.texts(flags))
    }

    /// Runs the statement on a connection to SQLite, and converts its rows.
    pub fn rows<T>(
        &self,
        connection: &Connection,
        parameters: impl Params,
        convert: impl FnMut(&Row<'_>) -> Result<T, StoreError>,
    ) -> Result<Vec<T>, StoreError> {
        let mut statement = connection.prepare_cached(self.sqlite(&[]).sql)?;
        convert_sqlite(statement.query(parameters)?, convert)
    }

    /// Runs a statement without rows on a connection to SQLite.
    pub fn execute(
        &self,
        connection: &Connection,
        parameters: impl Params,
    ) -> Result<(), StoreError> {
        let mut statement = connection.prepare_cached(self.sqlite(&[]).sql)?;
        statement.execute(parameters)?;
        Ok(())
    }

    fn texts(&self, flags: &[&'static str]) -> &Texts {
        if flags.is_empty() {
            return self.plain.get_or_init(|| self.render(&[]));
        }
        cached(&self.by_flags, flags, || self.render(flags))
    }

    fn render(&self, flags: &[&'static str]) -> Texts {
        for flag in flags {
            let is_known = render::has_flag(self.template, flag);
            assert!(is_known, "statement `{}` has no flag `{flag}`", self.name);
        }
        Texts {
            postgres: render::render(self, Dialect::Postgres, flags),
            sqlite: render::render(self, Dialect::Sqlite, flags),
        }
    }
}

impl Texts {
    /// Returns the texts of a statement that has no `static` of its own. A constant is never freed,
    /// so its address identifies it.
    pub(crate) fn of(template: &'static str) -> &'static Self {
        static BY_ADDRESS: RwLock<BTreeMap<(usize, usize), &'static Texts>> =
            RwLock::new(BTreeMap::new());
        let address = (template.as_ptr().addr(), template.len());
        cached(&BY_ADDRESS, &address, || {
            Statement::new("", template).render(&[])
        })
    }
}

/// Renders texts on their first use. They are leaked, because the source code bounds their number.
fn cached<K: Ord + ToOwned<Owned: Ord> + ?Sized>(
    cache: &RwLock<BTreeMap<K::Owned, &'static Texts>>,
    key: &K,
    render: impl FnOnce() -> Texts,
) -> &'static Texts {
    if let Some(texts) = cache
        .read()
        .unwrap_or_else(PoisonError::into_inner)
        .get(key)
    {
        return texts;
    }
    cache
        .write()
        .unwrap_or_else(PoisonError::into_inner)
        .entry(key.to_owned())
        .or_insert_with(|| Box::leak(Box::new(render())))
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEMPLATE: &str = "\
-- A comment.
SELECT a FROM t
WHERE a > :low
  AND b = :b::text --? b
  AND c = :low --? !b
ORDER BY a";

    #[test]
    fn optional_lines_depend_on_the_flags() {
        let statement = Statement::new("t", TEMPLATE);
        let with = statement.postgres(&["b"]);
        assert_eq!(
            with.sql,
            "SELECT a FROM t\nWHERE a > $1\n  AND b = $2::text\nORDER BY a"
        );
        assert_eq!(with.parameters, ["low", "b"]);
        let without = statement.postgres(&[]);
        assert_eq!(
            without.sql,
            "SELECT a FROM t\nWHERE a > $1\n  AND c = $1\nORDER BY a"
        );
        assert_eq!(without.parameters, ["low"]);
    }

    #[test]
    #[should_panic(expected = "statement `t` has no flag `c`")]
    fn an_unknown_flag_is_rejected() {
        Statement::new("t", TEMPLATE).postgres(&["b", "c"]);
    }

    #[test]
    fn sqlite_gets_its_own_spelling() {
        let sql = "\
SELECT ctid, greatest(m.at + interval '1 microsecond', clock_timestamp()), value::uuid
FROM m, jsonb_array_elements($1::text::jsonb) WHERE at > timestamptz 'epoch' + $2::interval
FOR UPDATE SKIP LOCKED";
        let statement = Statement::new("t", sql);
        assert_eq!(statement.postgres(&[]).sql, sql);
        assert_eq!(
            statement.sqlite(&[]).sql,
            "SELECT rowid, max(m.at_us + 1, ?3), value::uuid\n\
             FROM m, json_each(?1) WHERE at_us > 0 + ?2"
        );
    }

    #[test]
    fn sqlite_uses_named_parameters() {
        let statement = Statement::new("t", TEMPLATE);
        assert!(statement.sqlite(&["b"]).sql.contains("b = :b::text"));
    }

    #[test]
    fn a_statement_is_rendered_once_for_each_combination() {
        let statement = Statement::new("t", TEMPLATE);
        assert!(std::ptr::eq(
            statement.postgres(&["b"]).sql,
            statement.postgres(&["b"]).sql
        ));
    }

    #[test]
    fn each_database_gets_its_own_text_of_one_statement() {
        let statement = Statement::new(
            "t",
            "SELECT {columns} WHERE id {in SELECT 1 WHERE a {in texts $12}}",
        )
        .with_placeholders(|dialect| vec![("{columns}", format!("'{dialect:?}', seen_at"))]);
        assert_eq!(
            statement.postgres(&[]).sql,
            "SELECT 'Postgres', seen_at WHERE id = ANY (ARRAY(SELECT 1 WHERE a = ANY (ARRAY(SELECT json_array_elements_text($12::text::json)))))"
        );
        assert_eq!(
            statement.sqlite(&[]).sql,
            "SELECT 'Sqlite', seen_at_us WHERE id IN (SELECT 1 WHERE a IN (SELECT value FROM json_each(?12)))"
        );
    }

    #[test]
    fn literals_comments_and_unknown_placeholders_stay_as_they_are() {
        let sql = "SELECT {other}, a[1:2], -- it's $1\n'it''s :a $1 now() {in ü} $.ended_at'";
        let statement = Statement::new("t", sql);
        assert_eq!(statement.postgres(&[]).sql, sql);
        assert_eq!(statement.sqlite(&[]).sql, sql);
    }
}
