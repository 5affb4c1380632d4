//! Fields that a generated client must leave out of a request, or accept in a response.
//!
//! OpenAPI Generator initializes each list and map of a Java class to an empty one, unless it is
//! nullable. A caller who sets only the `burst` of a limit would then also send `"routes": []`,
//! which extends the limit to all routes. Allowing `null` is no way out, because the server rejects
//! it on purpose: a shipment with `"lines": null` must not ship everything. But the generator also
//! leaves a field unset if its schema is inside an `allOf`, which accepts exactly the same values.

use std::collections::BTreeSet;

use serde_json::{Value, json};
use utoipa::openapi::schema::{AdditionalProperties, AllOf, Type};
use utoipa::openapi::{OpenApi, Ref, RefOr, Schema};

use crate::describe::{Schemas, add_schema};

/// Adapts the schemas of all request bodies and responses.
pub(super) fn adapt(document: &mut OpenApi) {
    let json = json!(document);
    let schemas = &mut document.components.get_or_insert_default().schemas;
    for name in schemas_in(&json, "requestBody") {
        wrap_optional_collections(name, schemas);
    }
    // A type such as `Line` rejects unknown fields in a request, but a later release may add some
    // to it in a response.
    for name in schemas_in(&json, "responses") {
        if let Some(RefOr::T(Schema::Object(object))) = schemas.get_mut(name) {
            let additional = &mut object.additional_properties;
            additional.take_if(|rule| matches!(**rule, AdditionalProperties::FreeForm(false)));
        }
    }
}

/// Returns the names of the schemas that this part of any operation refers to, directly or through
/// other schemas.
fn schemas_in<'a>(document: &'a Value, part: &str) -> BTreeSet<&'a str> {
    let operations = children(&document["paths"]).flat_map(children);
    let mut pending: Vec<_> = operations.map(|operation| &operation[part]).collect();
    let mut names = BTreeSet::new();
    while let Some(value) = pending.pop() {
        pending.extend(children(value));
        if let Some(name) = value["$ref"].as_str().and_then(schema_name)
            && names.insert(name)
        {
            pending.push(&document["components"]["schemas"][name]);
        }
    }
    names
}

/// Returns the fields of an object, or the items of an array.
fn children(value: &Value) -> impl Iterator<Item = &Value> {
    let fields = value.as_object().into_iter().flatten();
    let items = value.as_array().into_iter().flatten();
    fields.map(|(_, field)| field).chain(items)
}

fn schema_name(reference: &str) -> Option<&str> {
    reference.strip_prefix("#/components/schemas/")
}

/// Puts each optional list and map of a schema into an `allOf`.
fn wrap_optional_collections(name: &str, schemas: &mut Schemas) {
    let Some(RefOr::T(Schema::Object(mut object))) = schemas.get(name).cloned() else {
        return;
    };
    for (field, schema) in &mut object.properties {
        if object.required.contains(field) || !is_non_null_collection(schema, schemas) {
            continue;
        }
        let mut wrapper = AllOf::new();
        wrapper.description = take_description(schema);
        // `openapi-python-client` takes anything but a reference in an `allOf` for an object, so
        // the collection needs a name.
        if let RefOr::T(_) = schema {
            let collection = format!("{name}{}", pascal_case(field));
            add_schema(schemas, &collection, schema.clone());
            *schema = Ref::from_schema_name(collection).into();
        }
        wrapper.items.push(schema.clone());
        *schema = RefOr::T(Schema::AllOf(wrapper));
    }
    schemas.insert(name.to_owned(), object.into());
}

/// Returns whether a schema is a list or a map that does not allow `null`.
fn is_non_null_collection(schema: &RefOr<Schema>, schemas: &Schemas) -> bool {
    match schema {
        RefOr::Ref(reference) => schema_name(&reference.ref_location)
            .and_then(|name| schemas.get(name))
            .is_some_and(|target| is_non_null_collection(target, schemas)),
        RefOr::T(Schema::Array(list)) => list.schema_type == Type::Array.into(),
        RefOr::T(Schema::Object(map)) => {
            map.schema_type == Type::Object.into() && map.properties.is_empty()
        }
        RefOr::T(_) => false,
    }
}

fn take_description(schema: &mut RefOr<Schema>) -> Option<String> {
    match schema {
        RefOr::Ref(reference) => {
            Some(std::mem::take(&mut reference.description)).filter(|text| !text.is_empty())
        }
        RefOr::T(Schema::Array(list)) => list.description.take(),
        RefOr::T(Schema::Object(map)) => map.description.take(),
        RefOr::T(_) => None,
    }
}

/// Turns `image_ids` into `ImageIds`.
fn pascal_case(field: &str) -> String {
    let mut name = String::new();
    for word in field.split('_') {
        let mut letters = word.chars();
        name.extend(letters.next().map(|first| first.to_ascii_uppercase()));
        name.extend(letters);
    }
    name
}

#[cfg(test)]
mod tests {
    use utoipa::PartialSchema as _;
    use utoipa::openapi::schema::ObjectBuilder;

    use super::*;

    #[test]
    #[should_panic(expected = "two schemas have the name `ShopTags`")]
    fn the_name_of_a_collection_does_not_replace_a_schema() {
        let shop = ObjectBuilder::new().property("tags", Vec::<String>::schema());
        let mut schemas = Schemas::new();
        schemas.insert("Shop".to_owned(), shop.build().into());
        schemas.insert("ShopTags".to_owned(), String::schema());
        wrap_optional_collections("Shop", &mut schemas);
    }
}
