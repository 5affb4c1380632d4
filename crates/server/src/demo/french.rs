//! The demo's second language. A product's French texts are composed of the same properties as its
//! English ones.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use serde::Deserialize;
use serde_json::{Map, Value, json};

use super::vocabulary::VOCABULARY;
use super::{BUNDLE_SKU, NameForm, Product, Properties};

/// Tag of the locale.
pub(super) const TAG: &str = "fr";

/// French words by their originals.
type Dictionary = BTreeMap<String, String>;

/// The words that all categories share.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Words {
    categories: Dictionary,
    /// Names of attributes and options.
    names: Dictionary,
    /// The values of some of them.
    values: BTreeMap<String, Dictionary>,
}

static WORDS: LazyLock<Words> = LazyLock::new(|| {
    toml::from_str(include_str!("french.toml")).expect("the words are valid, as the tests check")
});

/// Returns the labels of the locale.
pub(super) fn labels() -> Map<String, Value> {
    let labels = WORDS.names.iter().map(|(name, label)| {
        let values = WORDS.values.get(name).cloned().unwrap_or_default();
        (name.clone(), json!({"label": label, "values": values}))
    });
    labels.collect()
}

/// Returns the `translations` of a category.
pub(super) fn of_category(key: &str) -> Option<Value> {
    let name = WORDS.categories.get(key)?;
    Some(json!({TAG: {"name": name}}))
}

/// Returns the `translations` of a product. The description has only the first sentence of the
/// original.
pub(super) fn of_product(product: &Product) -> Option<Value> {
    let (name, description) = if product.variants[0].sku == BUNDLE_SKU {
        (
            "Lot de deux casseroles".to_owned(),
            "Le lot contient deux casseroles différentes.".to_owned(),
        )
    } else {
        compose(product)?
    };
    Some(json!({TAG: {"name": name, "description": description}}))
}

/// Returns the name and the description of a product.
fn compose(product: &Product) -> Option<(String, String)> {
    let words = VOCABULARY.category(product.category())?;
    let properties = &product.properties;
    let Properties { maker, form, .. } = properties;
    let thing = translate(properties.noun, &words.nouns, &words.french.nouns)?;
    let quality = translate(&properties.quality, &words.traits, &words.french.traits)?;
    let purpose = translate(&properties.purpose, &words.uses, &words.french.uses)?;
    let material = value("material", properties.material);
    let color = value("color", properties.color);
    let size = value("size", properties.size);
    let name = match form {
        NameForm::ColorAndSize => format!("{thing} {maker}, {color}, {size}"),
        NameForm::Quality => format!("{thing} {quality} {maker}"),
        NameForm::QualityAndSize => format!("{thing} {quality} {maker}, {size}"),
        NameForm::QualityAndColor => format!("{thing} {quality} {maker}, {color}"),
    };
    // After "coloris", a color need not agree with the noun.
    let color = if words.has_variants {
        "deux coloris".to_owned()
    } else {
        format!("coloris {color}")
    };
    let description = format!("{thing} {quality} en {material}, {color}, {purpose}.");
    Some((name, description))
}

/// Returns the translation that has the same position as a word among the originals.
fn translate<T: PartialEq>(
    word: &T,
    originals: &[T],
    translations: &[&'static str],
) -> Option<&'static str> {
    let position = originals.iter().position(|original| original == word)?;
    translations.get(position).copied()
}

/// Translates the value of an attribute.
fn value(name: &str, original: &'static str) -> &'static str {
    let found = WORDS
        .values
        .get(name)
        .and_then(|values| values.get(original));
    found.map_or(original, String::as_str)
}
