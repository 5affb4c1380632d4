//! How translations replace the texts of a view. Slugs, options and attributes keep their values,
//! so links and filters work in any language.

use std::borrow::Cow;

use super::{ProductDetails, ProductSummary};
use crate::{Attributes, Category, Fallbacks, Texts};

impl ProductSummary {
    /// Sets the name, the marker and the labels. Pass the attributes of only those variants that
    /// the reader gets.
    pub(super) fn translate<'a>(
        &mut self,
        locale: &Fallbacks,
        texts: &Texts,
        variant_attributes: impl Iterator<Item = &'a Attributes>,
    ) {
        let mut used = attribute_values(&self.attributes);
        for attributes in variant_attributes {
            used.extend(attribute_values(attributes));
        }
        for option in &self.options {
            used.extend(
                option
                    .values
                    .iter()
                    .map(|value| (option.name.as_str(), Cow::from(value))),
            );
        }
        self.labels = Some(locale.labels_for(used));
        self.locale = Some(locale.tag().to_owned());
        if let Some(name) = &texts.name {
            self.name.clone_from(name);
        }
    }
}

fn attribute_values(attributes: &Attributes) -> Vec<(&str, Cow<'_, str>)> {
    attributes
        .iter()
        .flat_map(|(name, value)| {
            value
                .scalars()
                .iter()
                .map(move |scalar| (name, Cow::from(scalar.to_string())))
        })
        .collect()
}

impl ProductDetails {
    /// Sets the texts that are not part of the summary.
    pub(super) fn translate(&mut self, texts: Texts) {
        if let Some(description) = texts.description {
            self.description = description;
            // Pages prefer the HTML, so the original's would hide a plain translation.
            self.description_html = texts.description_html;
        }
        self.seo_title = texts.seo_title.or(self.seo_title.take());
        self.seo_description = texts.seo_description.or(self.seo_description.take());
    }
}

impl Category {
    /// Returns the category with a reader's texts in place of the originals. Never save the result.
    #[must_use]
    pub fn translated(self, locale: &Fallbacks) -> Self {
        let texts = locale.texts(|tag| Some(&self.translations.get(tag)?.texts));
        Self {
            name: texts.name.unwrap_or(self.name),
            description: texts.description.unwrap_or(self.description),
            seo_title: texts.seo_title.or(self.seo_title),
            seo_description: texts.seo_description.or(self.seo_description),
            ..self
        }
    }
}
