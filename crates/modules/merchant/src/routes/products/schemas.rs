//! Schemas of the documents that a [`ProductEdit`](stanchion_catalog::ProductEdit) reads. They are
//! put together from [`ProductFields`] and [`VariantFields`], so that they get each new field.

use stanchion_catalog::{
    FLAT_FIELDS, MarketEntryView, ProductFields, Sale, TranslationPatch, VariantFields,
};
use stanchion_kernel::Uuid;
use utoipa::openapi::schema::{Object, ObjectBuilder, OneOfBuilder, SchemaType, Type};
use utoipa::openapi::{Ref, RefOr, Schema};
use utoipa::{PartialSchema, ToSchema};

use crate::products::save::VariantCount;

const PATCH: &str = "Fields to change. Missing fields keep their values, and `null` clears one.";

pub(crate) type Schemas = Vec<(String, RefOr<Schema>)>;

/// A new product.
pub(crate) struct ProductInput;
/// A new variant.
pub(crate) struct VariantInput;
/// Changes of a product.
pub(crate) struct ProductPatch;
/// Changes of a variant.
pub(crate) struct VariantPatch;

/// The fields of [`ProductInput`] that a product does not store.
#[derive(ToSchema)]
#[expect(dead_code, reason = "it exists only for the OpenAPI document")]
struct Creation {
    /// ISO 4217 code of the currency of the amounts. It sets the shop's currency if there is none
    /// yet, and must otherwise equal it.
    #[schema(pattern = "^[A-Z]{3}$", example = "EUR")]
    currency: Option<String>,
    /// The variants. Leave it out to state the fields of a single variant, such as `sku` and
    /// `regular_price`, at the top level.
    #[schema(min_items = 1, max_items = 2_048, required = false)]
    variants: Vec<VariantInput>,
}

/// The fields of [`ProductPatch`] that a product does not store.
#[derive(ToSchema)]
#[expect(dead_code, reason = "it exists only for the OpenAPI document")]
struct Change {
    /// ISO 4217 code of the currency of the amounts. It must be the shop's.
    #[schema(pattern = "^[A-Z]{3}$", example = "EUR")]
    currency: Option<String>,
    /// Variants to change, each found by its `id` or else by its `sku`, and variants to add. If the
    /// product has only one, its fields can stand at the top level instead.
    #[schema(max_items = 2_048)]
    variants: Vec<VariantPatch>,
    /// Ids of variants to delete. Their stock is written off. At least one variant must remain.
    #[schema(max_items = 2_048)]
    remove_variants: Vec<Uuid>,
    /// Ids of images to delete, such as those that a deleted variant hides. They stay if the save
    /// is refused.
    remove_images: Vec<Uuid>,
}

/// The fields of [`VariantPatch`] that are not changed.
#[derive(ToSchema)]
#[expect(dead_code, reason = "it exists only for the OpenAPI document")]
struct Identity {
    /// Id of a stored variant.
    id: Option<Uuid>,
    /// The variant's `version` as you have read it. The change fails with 412 if the variant has
    /// been edited since.
    version: Option<i64>,
}

impl PartialSchema for VariantInput {
    fn schema() -> RefOr<Schema> {
        with_stock(object::<VariantFields>()).into()
    }
}

impl PartialSchema for VariantPatch {
    fn schema() -> RefOr<Schema> {
        let mut variant = with_stock(patch_of::<VariantFields>());
        let markets = ObjectBuilder::new()
            .description(Some("Entries to change, by the key of their market; `null` removes one. The others stay, even in a `PUT`."))
            .additional_properties(Some(nullable("MarketEntryPatch")));
        let options = map("Option values to set; `null` removes one.");
        let properties = &mut variant.properties;
        properties.extend([
            ("markets".to_owned(), markets.into()),
            ("options".to_owned(), options),
        ]);
        properties.extend(object::<Identity>().properties);
        variant.into()
    }
}

impl PartialSchema for ProductInput {
    fn schema() -> RefOr<Schema> {
        let mut product = object::<ProductFields>();
        product.description = Some("A new product with its variants.".to_owned());
        product.properties.extend(object::<Creation>().properties);
        with_flat_fields::<VariantInput>(with_translations(product)).into()
    }
}

impl PartialSchema for ProductPatch {
    fn schema() -> RefOr<Schema> {
        let mut product = patch_of::<ProductFields>();
        product.properties.extend(object::<Change>().properties);
        with_flat_fields::<VariantPatch>(with_translations(product)).into()
    }
}

impl ToSchema for VariantInput {
    fn schemas(schemas: &mut Schemas) {
        VariantFields::schemas(schemas);
        schemas.push((VariantCount::name().into(), VariantCount::schema()));
    }
}

impl ToSchema for VariantPatch {
    fn schemas(schemas: &mut Schemas) {
        VariantInput::schemas(schemas);
        schemas.push(("SalePatch".to_owned(), patch_of::<Sale>().into()));
        schemas.push((
            "MarketEntryPatch".to_owned(),
            patch_of::<MarketEntryView>().into(),
        ));
    }
}

impl ToSchema for ProductInput {
    fn schemas(schemas: &mut Schemas) {
        ProductFields::schemas(schemas);
        Creation::schemas(schemas);
        add_translation_schemas(schemas);
    }
}

impl ToSchema for ProductPatch {
    fn schemas(schemas: &mut Schemas) {
        ProductFields::schemas(schemas);
        Change::schemas(schemas);
        add_translation_schemas(schemas);
    }
}

/// Returns the schema of a struct.
pub(crate) fn object<T: PartialSchema>() -> Object {
    match T::schema() {
        RefOr::T(Schema::Object(object)) => object,
        _ => Object::new(),
    }
}

/// Returns the schema of a struct without required fields, in which `null` can remove a single
/// attribute.
fn patch_of<T: PartialSchema>() -> Object {
    let mut object = object::<T>();
    object.required.clear();
    object.description = Some(PATCH.to_owned());
    for (name, schema) in &mut object.properties {
        if name.ends_with("attributes") {
            *schema = map("Attributes to set; `null` removes one.");
        } else if name == "sale" {
            *schema = nullable("SalePatch");
        }
    }
    with_nullable_lists(object)
}

/// Refers to a named schema, and also allows `null`.
fn nullable(name: &str) -> RefOr<Schema> {
    let choice = OneOfBuilder::new()
        .item(Object::with_type(Type::Null))
        .item(Ref::from_schema_name(name));
    RefOr::T(Schema::OneOf(choice.build()))
}

/// Allows `null` for each list. Otherwise a generated Java client sends the lists that its caller
/// has not set as empty ones.
fn with_nullable_lists(mut object: Object) -> Object {
    for schema in object.properties.values_mut() {
        if let RefOr::T(Schema::Array(list)) = schema {
            list.schema_type = SchemaType::Array(vec![Type::Array, Type::Null]);
        }
    }
    object
}

/// Returns the schema of an object with any fields, or `null`.
fn map(description: &str) -> RefOr<Schema> {
    let value = Object::with_type(SchemaType::AnyValue);
    ObjectBuilder::new()
        .schema_type(SchemaType::Array(vec![Type::Object, Type::Null]))
        .description(Some(description))
        .additional_properties(Some(RefOr::<Schema>::from(value)))
        .into()
}

/// Adds `translations` to a product or a category. A derived schema cannot allow `null` as a map's
/// value.
pub(crate) fn with_translations(mut object: Object) -> Object {
    let translations = ObjectBuilder::new()
        .schema_type(SchemaType::Array(vec![Type::Object, Type::Null]))
        .description(Some("Translated texts by the tag of their locale; `null` removes a locale's texts. The other locales stay, even in a `PUT`."))
        .additional_properties(Some(nullable(&TranslationPatch::name())));
    object
        .properties
        .insert("translations".to_owned(), translations.into());
    object
}

/// Adds the schemas that [`with_translations`] refers to.
pub(crate) fn add_translation_schemas(schemas: &mut Schemas) {
    TranslationPatch::schemas(schemas);
    schemas.push((TranslationPatch::name().into(), TranslationPatch::schema()));
}

fn with_stock(mut variant: Object) -> Object {
    let stock = Ref::from_schema_name(VariantCount::name());
    variant.properties.insert("stock".to_owned(), stock.into());
    variant
}

/// Adds the fields of a single variant to a product.
fn with_flat_fields<V: PartialSchema>(mut product: Object) -> Object {
    let variant = object::<V>().properties.into_iter();
    let flat = variant.filter(|(name, _)| FLAT_FIELDS.contains(&name.as_str()));
    product.properties.extend(flat);
    with_nullable_lists(product)
}
