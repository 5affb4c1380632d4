//! The catalog's statements and their parameters.

use serde::Serialize;
use stanchion_store::Statement;
use stanchion_store::query::Query;

use crate::{LanguageTag, row};

/// Creates a statement that can use the [lists of columns](row::placeholders).
pub(crate) const fn statement(name: &'static str, template: &'static str) -> Statement {
    Statement::new(name, template).with_placeholders(row::placeholders)
}

/// A statement for data that the original language keeps in one table, and the locales in another.
pub(crate) struct ByLanguage {
    pub(crate) name: &'static str,
    pub(crate) original: &'static str,
    /// Its first parameter is the locale's tag, and the others are those of `original`.
    pub(crate) in_locale: &'static str,
}

impl ByLanguage {
    pub(crate) fn query(&self, locale: Option<&LanguageTag>) -> Query {
        match locale {
            Some(tag) => Query::new(self.name, self.in_locale).bind(tag.to_string()),
            None => Query::new(self.name, self.original),
        }
    }
}

/// Returns a value as JSON.
pub(crate) fn json(value: &(impl Serialize + ?Sized)) -> String {
    serde_json::to_string(value).expect("the catalog's maps have keys that JSON can express")
}

/// Returns the parameter for `{in texts …}`. PostgreSQL rejects the character NUL, so no row has a
/// text that contains it.
pub(crate) fn texts(values: &[impl AsRef<str>]) -> String {
    let values = values.iter().map(AsRef::<str>::as_ref);
    let storable: Vec<&str> = values.filter(|text| !text.contains('\0')).collect();
    json(&storable)
}
