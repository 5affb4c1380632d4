//! Translations as editors see them, and the category's view that can have them.

use std::borrow::Cow;
use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use utoipa::openapi::schema::{ObjectBuilder, Type};
use utoipa::openapi::{Ref, RefOr, Schema};
use utoipa::{PartialSchema, ToSchema};

use crate::model::{Category, Originals, TextField, Texts, Translations};

/// The texts of a product or a category in one locale.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[schema(as = Translation)]
#[non_exhaustive]
pub struct TranslationView {
    /// The texts that are translated.
    #[serde(flatten)]
    pub texts: Texts,
    /// The texts whose original has changed since they were written or confirmed. Shoppers still
    /// get them.
    pub outdated: Vec<TextField>,
}

impl TranslationView {
    pub(super) fn of_each(
        translations: &Translations,
        originals: Originals<'_>,
    ) -> BTreeMap<String, Self> {
        translations
            .iter()
            .map(|(tag, translation)| {
                let view = Self {
                    texts: translation.texts.clone(),
                    outdated: translation.outdated(originals),
                };
                (tag.clone(), view)
            })
            .collect()
    }
}

/// A category in a response.
#[derive(Clone, Debug, Serialize)]
pub struct CategoryView {
    /// Its fields.
    #[serde(flatten)]
    pub category: Category,
    /// Marks a view with translated texts.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub locale: Option<String>,
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    translations: BTreeMap<String, TranslationView>,
}

impl Category {
    /// Returns the category without its rule and its translations.
    pub fn view(self) -> CategoryView {
        CategoryView {
            category: Self { rule: None, ..self },
            locale: None,
            translations: BTreeMap::new(),
        }
    }

    /// Returns the category with its rule and its translations, which only editors may see.
    pub fn view_with_details(self) -> CategoryView {
        CategoryView {
            translations: TranslationView::of_each(&self.translations, self.originals()),
            locale: None,
            category: self,
        }
    }
}

/// A derived schema would split the released `Category` into two types.
impl PartialSchema for CategoryView {
    fn schema() -> RefOr<Schema> {
        let locale = ObjectBuilder::new().schema_type(Type::String).description(Some(
            "With `locale`: the best locale that the shop has, or `und` for the originals. Writes reject this field, because such a view must not be saved.",
        ));
        let translations = ObjectBuilder::new()
            .description(Some(
                "Translated texts by the tag of their locale. Only with `details=true`.",
            ))
            .additional_properties(Some(RefOr::<Schema>::Ref(Ref::from_schema_name(
                TranslationView::name(),
            ))));
        let mut schema = Category::schema();
        if let RefOr::T(Schema::Object(object)) = &mut schema {
            object.properties.insert("locale".to_owned(), locale.into());
            object
                .properties
                .insert("translations".to_owned(), translations.into());
        }
        schema
    }
}

impl ToSchema for CategoryView {
    fn name() -> Cow<'static, str> {
        Category::name()
    }

    fn schemas(schemas: &mut Vec<(String, RefOr<Schema>)>) {
        Category::schemas(schemas);
        TranslationView::schemas(schemas);
        schemas.push((TranslationView::name().into(), TranslationView::schema()));
    }
}
