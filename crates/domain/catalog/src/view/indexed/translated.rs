//! The name and the labels of an item in a locale.
//!
//! They are looked up for each search, so an item is translated even if its locale has no index: a draft, or one that is being built.

use std::collections::BTreeMap;

use serde_json::value::RawValue;

use super::{ProductRecord, Text, VariantRecord};
use crate::{Fallbacks, LabelMap, Scalar};

/// A JSON object whose values stay encoded.
type Fields<'a> = BTreeMap<Text<'a>, &'a RawValue>;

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
        fallbacks: &Fallbacks,
    ) -> serde_json::Result<LabelMap> {
        // The product's options lack the values of a disabled variant, which editors can find.
        let own_options = (!variant.offer.enabled).then_some(variant.options);
        let mut decoded = Vec::new();
        for object in [self.attributes, variant.attributes]
            .into_iter()
            .chain(own_options)
        {
            let fields: Fields<'_> = serde_json::from_str(object.get())?;
            for (name, value) in fields {
                if fallbacks.has_labels_for(&name.0) {
                    decoded.push((name, texts(value)?));
                }
            }
        }
        let options = self
            .options
            .iter()
            .map(|option| (&option.name, &option.values));
        let used = decoded
            .iter()
            .map(|(name, values)| (name, values))
            .chain(options)
            .flat_map(|(name, values)| values.iter().map(move |value| (&*name.0, &*value.0)));
        Ok(fallbacks.labels_for(used))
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
