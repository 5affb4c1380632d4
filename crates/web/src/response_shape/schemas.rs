//! Reads the fields of a type from its OpenAPI schema, so that no second list of them can fall
//! behind.

use std::collections::HashMap;

use serde_json::{Value, json};
use utoipa::ToSchema;

use super::{ANY_KEY, ResponseShape};

/// The schema of a type with those that it refers to, as JSON.
pub(super) struct Schemas {
    root: Value,
    by_reference: HashMap<String, Value>,
}

impl Schemas {
    pub(super) fn of<T: ToSchema>() -> Self {
        let mut named = Vec::new();
        T::schemas(&mut named);
        let by_reference = named
            .into_iter()
            .map(|(name, schema)| (format!("#/components/schemas/{name}"), json!(schema)))
            .collect();
        Self {
            root: json!(T::schema()),
            by_reference,
        }
    }

    /// Returns the fields of the type, which must not contain itself.
    pub(super) fn shape(&self) -> ResponseShape {
        let mut shape = ResponseShape::default();
        self.add_fields(&self.root, &mut shape);
        shape
    }

    fn add_fields(&self, schema: &Value, shape: &mut ResponseShape) {
        if let Some(reference) = schema["$ref"].as_str() {
            let target = self.by_reference.get(reference);
            let target =
                target.expect("`ToSchema::schemas` lists every schema that a type refers to");
            self.add_fields(target, shape);
        }
        if let Some(item) = schema.get("items") {
            self.add_fields(item, shape);
        }
        if let Some(value) = schema.get("additionalProperties") {
            let mut entry = ResponseShape::default();
            self.add_fields(value, &mut entry);
            if !entry.fields.is_empty() {
                shape.fields.insert(ANY_KEY.to_owned(), entry);
            }
        }
        for keyword in ["allOf", "anyOf", "oneOf"] {
            for part in schema[keyword].as_array().into_iter().flatten() {
                self.add_fields(part, shape);
            }
        }
        for (name, field) in schema["properties"].as_object().into_iter().flatten() {
            self.add_fields(field, shape.fields.entry(name.clone()).or_default());
        }
    }
}
