//! The catalog's statements and their parameters.

use serde::Serialize;
use stanchion_store::Statement;

use crate::{LanguageTag, row};

/// Creates a statement that can use the [lists of columns](row::placeholders).
pub(crate) const fn statement(name: &'static str, template: &'static str) -> Statement {
    Statement::new(name, template).with_placeholders(row::placeholders)
}

/// Returns the value of a column `locale`, which is empty for the original language.
pub(crate) fn locale_key(locale: Option<&LanguageTag>) -> String {
    locale.map(LanguageTag::to_string).unwrap_or_default()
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
