//! Changes of the document without which generated clients do not work.

mod fields;

use utoipa::openapi::schema::{AdditionalProperties, KnownFormat, Object, SchemaFormat, Type};
use utoipa::openapi::{OpenApi, RefOr, Schema};

/// Adapts all enums, request bodies and responses.
pub(crate) fn adapt_to_generators(document: &mut OpenApi) {
    fields::adapt(document);
    let schemas = &mut document.components.get_or_insert_default().schemas;
    for (name, schema) in schemas.iter_mut() {
        if let RefOr::T(Schema::Object(schema)) = schema {
            name_constants(name, schema);
        }
    }
    let paths = document.paths.paths.values_mut();
    let operations = paths.flat_map(|path| [&mut path.post, &mut path.put, &mut path.patch]);
    for body in operations.filter_map(|operation| operation.as_mut()?.request_body.as_mut()) {
        let RefOr::T(body) = body else {
            continue;
        };
        // For a required body with several media types, `openapi-python-client` creates a module
        // that cannot be imported.
        if body.content.len() > 1 {
            body.required = None;
        }
        // An optional body can be missing, but cannot be `null`.
        if let Some(RefOr::T(content)) = body.content.get_mut("application/json")
            && let Some(RefOr::T(Schema::OneOf(schema))) = &content.schema
            && let [required, null] = &schema.items[..]
            && matches!(null, RefOr::T(Schema::Object(null)) if null.schema_type == Type::Null.into())
        {
            content.schema = Some(required.clone());
        }
        if let Some(RefOr::T(content)) = body.content.get_mut("multipart/form-data")
            && let Some(RefOr::Ref(reference)) = &content.schema
            && let Some((_, name)) = reference.ref_location.rsplit_once('/')
            && let Some(RefOr::T(Schema::Object(form))) = schemas.get(name)
        {
            content.schema = Some(map_of_files(name, form).into());
        }
    }
}

/// Starts the name of each constant with the name of its enum, because all constants share one
/// namespace in Go.
fn name_constants(name: &str, schema: &mut Object) {
    let Some(values) = &schema.enum_values else {
        return;
    };
    let mut prefix = String::new();
    for letter in name.chars() {
        if letter.is_uppercase() && !prefix.is_empty() {
            prefix.push('_');
        }
        prefix.push(letter);
    }
    let names = values
        .iter()
        .filter_map(serde_json::Value::as_str)
        .map(|value| {
            let value = value.replace(|c: char| !c.is_alphanumeric(), "_");
            format!("{prefix}_{value}").to_uppercase()
        });
    let extensions = schema.extensions.get_or_insert_default();
    extensions.insert("x-enum-varnames".to_owned(), names.collect());
}

/// Describes a form without `properties`. With them, a Java client imports a class that its
/// generator does not create.
fn map_of_files(name: &str, form: &Object) -> Object {
    let mut file = Object::with_type(Type::String);
    file.format = Some(SchemaFormat::KnownFormat(KnownFormat::Binary));
    let mut map = Object::with_type(Type::Object);
    map.description = Some(format!("The fields of the schema `{name}`."));
    map.required.clone_from(&form.required);
    map.additional_properties = Some(Box::new(AdditionalProperties::RefOr(file.into())));
    map
}
