//! The rules for names and descriptions. A translation has those of its original.

use super::check::longer_than;
use super::limits::{
    MAX_CATEGORY_DESCRIPTION, MAX_DESCRIPTION, MAX_DESCRIPTION_HTML, MAX_NAME, MAX_SEO_DESCRIPTION,
};
use super::{
    FieldError, TextField, Texts, Translations, check_line, check_text, html, pointer_to, reject,
};

/// What a text belongs to, which decides its limits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TextOwner {
    /// A product.
    Product,
    /// A category, whose description is shorter and has no HTML.
    Category,
}

impl Texts {
    /// Sanitizes HTML that is not the `stored` one, derives a missing description from it, and
    /// returns the invalid fields. An empty description counts as untranslated.
    pub fn check(&mut self, owner: TextOwner, stored: Option<&Self>) -> Vec<FieldError> {
        let mut errors = Vec::new();
        let mut text = self.description.take().unwrap_or_default();
        match owner {
            TextOwner::Product => {
                let stored_html = stored.and_then(|stored| stored.description_html.as_deref());
                check_description(
                    &mut errors,
                    &mut text,
                    &mut self.description_html,
                    stored_html,
                );
            }
            TextOwner::Category => {
                check_text(&mut errors, "/description", &text, MAX_CATEGORY_DESCRIPTION);
                if self.description_html.take().is_some() {
                    reject(
                        &mut errors,
                        "/description_html",
                        "is only for products: send `description`",
                    );
                }
            }
        }
        self.description = (!text.is_empty() || self.description_html.is_some()).then_some(text);
        for (pointer, line, max_length) in [
            ("/name", &mut self.name, MAX_NAME),
            ("/seo_title", &mut self.seo_title, MAX_NAME),
            (
                "/seo_description",
                &mut self.seo_description,
                MAX_SEO_DESCRIPTION,
            ),
        ] {
            if let Some(line) = line {
                // Translation services often leave a space at the end, which is no reason to reject
                // a product.
                *line = line.trim().to_owned();
                check_line(&mut errors, pointer, line, max_length);
            }
        }
        errors
    }
}

/// Checks the translations that differ from the `stored` ones, and removes those without a text.
pub(crate) fn check_translations(
    errors: &mut Vec<FieldError>,
    translations: &mut Translations,
    owner: TextOwner,
    stored: Option<&Translations>,
) {
    for (tag, translation) in &mut *translations {
        let stored = stored.and_then(|all| all.get(tag)).map(|old| &old.texts);
        if stored != Some(&translation.texts) {
            let parent = pointer_to("/translations", tag);
            let found = translation.texts.check(owner, stored);
            errors.extend(found.into_iter().map(|error| error.within(&parent)));
            translation
                .originals
                .retain(|&field, _| translation.texts.get(field).is_some());
        }
    }
    translations.retain(|_, translation| translation.texts != Texts::default());
}

/// Approximate size of translations as JSON, in bytes.
pub(crate) fn translated_bytes(translations: &Translations) -> usize {
    const NAME_AND_HASH: usize = 50;
    translations
        .values()
        .map(|translation| &translation.texts)
        .flat_map(|texts| {
            TextField::ALL
                .into_iter()
                .filter_map(|field| texts.get(field))
                .chain(texts.description_html.as_deref())
        })
        .map(|text| NAME_AND_HASH + text.len())
        .sum()
}

/// Checks both forms of a product's description. It sanitizes HTML that is not the stored one, and
/// derives an empty text from it.
pub(super) fn check_description(
    errors: &mut Vec<FieldError>,
    text: &mut String,
    markup: &mut Option<String>,
    stored_markup: Option<&str>,
) {
    if markup.as_deref() != stored_markup {
        *markup = markup.as_deref().and_then(|sent| sanitize(errors, sent));
    }
    if let Some(markup) = markup
        && text.is_empty()
    {
        *text = html::to_text(markup, false)
            .chars()
            .take(MAX_DESCRIPTION)
            .collect();
    }
    check_text(errors, "/description", text, MAX_DESCRIPTION);
}

/// Returns the safe part of the HTML; `None` if that is empty, or if it is too large.
fn sanitize(errors: &mut Vec<FieldError>, sent: &str) -> Option<String> {
    if !longer_than(sent, MAX_DESCRIPTION_HTML)
        && let Some(clean) = html::sanitize(sent)
        && !longer_than(&clean, MAX_DESCRIPTION_HTML)
    {
        return (!clean.is_empty()).then_some(clean);
    }
    let message = "must have at most 100,000 characters and 10,000 tags, also after sanitizing, \
        and must not be too complex: close its tags, and remove needless attributes";
    reject(errors, "/description_html", message);
    None
}
