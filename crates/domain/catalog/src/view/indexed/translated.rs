//! The name and the labels of an item in a locale.
//!
//! They are looked up for each search, so an item is translated even if its locale has no index: a
//! draft, or one that is being built.

use std::collections::BTreeMap;

use serde::{Serialize, Serializer};
use serde_json::value::RawValue;

use super::{ProductRecord, Text, VariantRecord};
use crate::{Fallbacks, Scalar};

/// A JSON object whose values stay encoded.
type Fields<'a> = BTreeMap<Text<'a>, &'a RawValue>;

/// Has the JSON of a [`LabelMap`](crate::LabelMap). It borrows its texts, because a search has
/// hundreds of them.
#[derive(Debug, Default, Serialize)]
pub(super) struct ItemLabels<'a>(
    #[serde(serialize_with = "as_object")] Vec<(Text<'a>, ItemGroup<'a>)>,
);

#[derive(Debug, Serialize)]
struct ItemGroup<'a> {
    #[serde(skip_serializing_if = "Option::is_none")]
    label: Option<&'a str>,
    #[serde(skip_serializing_if = "Vec::is_empty", serialize_with = "as_object")]
    values: Vec<(Text<'a>, &'a str)>,
}

fn as_object<S: Serializer>(
    fields: &[(Text<'_>, impl Serialize)],
    serializer: S,
) -> Result<S::Ok, S::Error> {
    serializer.collect_map(fields.iter().map(|(name, value)| (name, value)))
}

impl<'a> ItemLabels<'a> {
    /// Adds the labels of a name and its values, which are decoded only if some value of that name
    /// has a label.
    fn add<I: IntoIterator<Item = Text<'a>>>(
        &mut self,
        fallbacks: &'a Fallbacks,
        name: Text<'a>,
        decode_values: impl FnOnce() -> serde_json::Result<I>,
    ) -> serde_json::Result<()> {
        let groups = fallbacks.label_groups(&name.0);
        if groups.is_empty() {
            return Ok(());
        }
        // A product and its variant can use the same name.
        let mut values = match self.0.iter().position(|(earlier, _)| *earlier == name) {
            Some(at) => self.0.remove(at).1.values,
            None => Vec::new(),
        };
        if groups.iter().any(|group| group.has_values()) {
            for value in decode_values()? {
                if let Some(label) = groups.iter().find_map(|group| group.value_label(&value.0)) {
                    values.push((value, label));
                }
            }
            values.sort_unstable();
            values.dedup();
        }
        let label = groups.iter().find_map(|group| group.label());
        if label.is_some() || !values.is_empty() {
            self.0.push((name, ItemGroup { label, values }));
        }
        Ok(())
    }
}

impl<'a> ProductRecord<'a> {
    pub(super) fn translated_name(&self, fallbacks: &Fallbacks) -> &'a RawValue {
        fallbacks
            .locales()
            .iter()
            .find_map(|locale| {
                self.names
                    .iter()
                    .find(|(tag, _)| tag.0 == locale.tag.as_str())
            })
            .map_or(self.name, |(_, name)| *name)
    }

    /// Returns the labels of the options and attributes in an item with this variant.
    pub(super) fn labels(
        &self,
        variant: &VariantRecord<'a>,
        fallbacks: &'a Fallbacks,
    ) -> serde_json::Result<ItemLabels<'a>> {
        // The product's options lack the values of a disabled variant, which editors can find.
        let own_options = (!variant.offer.enabled).then_some(variant.options);
        let mut labels = ItemLabels::default();
        for object in [self.attributes, variant.attributes]
            .into_iter()
            .chain(own_options)
        {
            for (name, value) in serde_json::from_str::<Fields<'a>>(object.get())? {
                labels.add(fallbacks, name, || texts(value))?;
            }
        }
        for option in &self.options {
            labels.add(fallbacks, option.name.clone(), || {
                Ok(option.values.iter().cloned())
            })?;
        }
        Ok(labels)
    }
}

/// Decodes an attribute's value, or its list of values, as filters spell them.
fn texts(value: &RawValue) -> serde_json::Result<Vec<Text<'_>>> {
    if !value.get().starts_with('[') {
        return Ok(vec![text(value)?]);
    }
    let values: Vec<&RawValue> = serde_json::from_str(value.get())?;
    values.into_iter().map(text).collect()
}

fn text(value: &RawValue) -> serde_json::Result<Text<'_>> {
    if value.get().starts_with('"') {
        return serde_json::from_str(value.get());
    }
    let scalar: Scalar = serde_json::from_str(value.get())?;
    Ok(Text(scalar.to_string().into()))
}
