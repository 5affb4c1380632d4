//! The catalog's statements and their parameters.

use serde::Serialize;
pub(crate) use stanchion_store::Dialect;
use stanchion_store::query::Query;
use stanchion_store::{Statement, Store};

use crate::row;

/// A [`Statement`] that can use the [lists of columns](row::placeholders).
pub(crate) struct Sql(Statement);

impl Sql {
    pub(crate) const fn new(name: &'static str, template: &'static str) -> Self {
        Self(Statement::new(name, template).with_placeholders(row::placeholders))
    }

    pub(crate) fn query(&'static self, _: &Store) -> Query {
        self.0.query()
    }

    pub(crate) fn query_with(&'static self, _: &Store, features: &[&'static str]) -> Query {
        self.0.query_with(features)
    }

    pub(crate) fn postgres(&self) -> &'static str {
        self.0.postgres(&[]).sql
    }

    pub(crate) fn sqlite(&self) -> &'static str {
        self.0.sqlite(&[]).sql
    }

    pub(crate) fn text(&self, dialect: Dialect, features: &[&'static str]) -> &'static str {
        match dialect {
            Dialect::Postgres => self.0.postgres(features).sql,
            Dialect::Sqlite => self.0.sqlite(features).sql,
        }
    }
}

impl std::ops::Deref for Sql {
    type Target = Statement;

    fn deref(&self) -> &Statement {
        &self.0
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
