//! The translations of options and attributes. "Red" stays the value in filters and links, and is
//! translated once for the whole shop.

use std::borrow::Cow;
use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use unicode_normalization::UnicodeNormalization as _;
use utoipa::ToSchema;

use crate::model::check::MAX_ERRORS;
use crate::model::limits::MAX_ATTRIBUTE_TEXT;
use crate::model::{
    ATTRIBUTE_NAME_RULE, FieldError, check_text, is_attribute_name, pointer_to, reject,
};

/// Labels as the API shows them, by the name of their option or attribute.
pub type LabelMap = BTreeMap<String, LabelGroup>;

/// The translations of one option or attribute.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct LabelGroup {
    /// Translation of its name.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false, example = "Couleur")]
    pub label: Option<String>,
    /// Translations of its values.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schema(example = json!({"Red": "Rouge"}))]
    pub values: BTreeMap<String, String>,
}

/// The labels of one locale. Names and values are found in any case, as by filters.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Labels(BTreeMap<String, Group>);

/// The labels of one option or attribute.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Group {
    /// As it was first written.
    name: String,
    label: Option<String>,
    values: BTreeMap<String, ValueLabel>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
struct ValueLabel {
    /// As it was first written.
    value: String,
    label: String,
}

/// Returns the same text for all spellings of a name or a value that share a label.
pub fn label_key(text: &str) -> String {
    fold(text).into_owned()
}

fn fold(text: &str) -> Cow<'_, str> {
    match text.trim() {
        text if !text.is_ascii() => text.to_lowercase().nfc().collect(),
        text if text.bytes().any(|byte| byte.is_ascii_uppercase()) => {
            text.to_ascii_lowercase().into()
        }
        text => text.into(),
    }
}

impl Labels {
    pub(super) fn group(&self, name: &str) -> Option<&Group> {
        self.0.get(&*fold(name))
    }

    /// Finds the translation of an option's or an attribute's name.
    pub fn name_label(&self, name: &str) -> Option<&str> {
        self.group(name)?.label()
    }

    /// Finds the translation of a value.
    pub fn value_label(&self, name: &str, value: &str) -> Option<&str> {
        self.group(name)?.value_label(value)
    }

    /// Iterates over the name, the value and the text of each label. The label of a name has no
    /// value.
    pub fn iter(&self) -> impl Iterator<Item = (&str, Option<&str>, &str)> {
        self.0.values().flat_map(|group| {
            let name = group.name.as_str();
            let of_name = group.label.as_deref().map(|label| (name, None, label));
            let of_values = group
                .values
                .values()
                .map(move |entry| (name, Some(entry.value.as_str()), entry.label.as_str()));
            of_name.into_iter().chain(of_values)
        })
    }

    /// Returns all labels as the API shows them.
    pub fn to_map(&self) -> LabelMap {
        let shown = |group: &Group| LabelGroup {
            label: group.label.clone(),
            values: group
                .values
                .values()
                .map(|entry| (entry.value.clone(), entry.label.clone()))
                .collect(),
        };
        self.0
            .values()
            .map(|group| (group.name.clone(), shown(group)))
            .collect()
    }

    /// Changes the labels that a JSON Merge Patch (RFC 7396) of a [`LabelMap`] names, and returns
    /// the invalid ones.
    pub fn merge(&mut self, patch: &Map<String, Value>) -> Vec<FieldError> {
        let mut errors = Vec::new();
        for (name, sent) in removals_first(patch) {
            let pointer = pointer_to("/labels", name);
            match sent {
                _ if !is_attribute_name(name) => reject(&mut errors, &pointer, ATTRIBUTE_NAME_RULE),
                Value::Null => {
                    self.0.remove(&label_key(name));
                }
                Value::Object(sent) => {
                    let new = || Group {
                        name: name.clone(),
                        ..Group::default()
                    };
                    let group = self.0.entry(label_key(name)).or_insert_with(new);
                    group.merge(sent, &pointer, &mut errors);
                }
                _ => reject(
                    &mut errors,
                    &pointer,
                    "must be an object with `label` or `values`, or null to remove both",
                ),
            }
            errors.truncate(MAX_ERRORS);
        }
        self.0
            .retain(|_, group| group.label.is_some() || group.has_values());
        errors
    }
}

impl Group {
    pub(crate) fn label(&self) -> Option<&str> {
        self.label.as_deref()
    }

    pub(crate) fn has_values(&self) -> bool {
        !self.values.is_empty()
    }

    pub(crate) fn value_label(&self, value: &str) -> Option<&str> {
        Some(&self.values.get(&*fold(value))?.label)
    }

    fn merge(&mut self, patch: &Map<String, Value>, parent: &str, errors: &mut Vec<FieldError>) {
        for (field, sent) in patch {
            let pointer = pointer_to(parent, field);
            match (field.as_str(), sent) {
                ("label", _) => self.label = read_label(sent, &pointer, errors),
                ("values", Value::Object(values)) => self.merge_values(values, &pointer, errors),
                ("values", _) => reject(
                    errors,
                    &pointer,
                    "must be an object that names the values to change",
                ),
                _ => reject(errors, &pointer, "is unknown: use `label` or `values`"),
            }
        }
    }

    fn merge_values(
        &mut self,
        patch: &Map<String, Value>,
        parent: &str,
        errors: &mut Vec<FieldError>,
    ) {
        let mut seen = BTreeMap::new();
        for (value, sent) in removals_first(patch) {
            let pointer = pointer_to(parent, value);
            let key = label_key(value);
            let stored = self.values.remove(&key);
            let Some(label) = read_label(sent, &pointer, errors) else {
                continue;
            };
            check_text(errors, &pointer, value, MAX_ATTRIBUTE_TEXT);
            if seen
                .insert(key.clone(), sent)
                .is_some_and(|other| other != sent)
            {
                reject(
                    errors,
                    &pointer,
                    "contradicts the label of a value that differs only in case",
                );
            }
            let value = stored.map_or_else(|| value.clone(), |stored| stored.value);
            self.values.insert(key, ValueLabel { value, label });
        }
    }
}

/// With this order, `{"Red": "Rouge", "red": null}` corrects a spelling instead of removing the
/// label.
fn removals_first(patch: &Map<String, Value>) -> impl Iterator<Item = (&String, &Value)> {
    let removals = patch.iter().filter(|(_, sent)| sent.is_null());
    removals.chain(patch.iter().filter(|(_, sent)| !sent.is_null()))
}

fn read_label(sent: &Value, pointer: &str, errors: &mut Vec<FieldError>) -> Option<String> {
    match sent {
        Value::Null => None,
        Value::String(label) if !label.trim().is_empty() => {
            check_text(errors, pointer, label, MAX_ATTRIBUTE_TEXT);
            Some(label.clone())
        }
        _ => {
            reject(
                errors,
                pointer,
                "must be a text that is not empty, or null to remove the label",
            );
            None
        }
    }
}
