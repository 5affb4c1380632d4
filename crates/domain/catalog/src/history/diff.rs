//! The values before and after a change. They are compared as JSON, so a new field takes part by
//! itself.

use std::collections::{BTreeMap, BTreeSet};

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use stanchion_kernel::Uuid;
use utoipa::ToSchema;

use super::translations;
use crate::{
    CatalogError, Category, Origin, Product, ProductFields, StoredImage, Variant, VariantFields,
    Write,
};

/// The field that stands for a whole variant.
pub(super) const VARIANT: &str = "variant";
/// The field with the keys of a product's categories.
pub(super) const CATEGORIES: &str = "categories";
/// The field that stands for a product's images.
pub(super) const IMAGES: &str = "images";
/// Maps whose entries count as fields, so that an edit of one attribute does not block the undo of
/// another.
const NESTED: [&str; 2] = ["attributes", "private_attributes"];
/// Each field of each entry counts, as in `markets.us.sale`, so that a later regular price does not
/// block the undo of a sale.
const MARKETS: &str = "markets";

/// The fields that are set, by name.
pub(super) type Values = BTreeMap<String, Value>;

/// The kinds of changes in the history.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[schema(as = CatalogChangeKind)]
pub enum ChangeKind {
    /// The product or category was created.
    Created,
    /// Its fields, variants or images were changed.
    #[default]
    Updated,
    /// It was deleted.
    Deleted,
    /// A deleted product was brought back.
    Restored,
}

/// The product or category that a change concerns.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct ChangeSubject {
    /// The kind of the change.
    pub kind: ChangeKind,
    /// Id of the product.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub product_id: Option<Uuid>,
    /// Key of the category.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub category: Option<String>,
    /// Its name at that time.
    pub name: String,
}

/// A change of one product or category.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct CatalogChange {
    /// The product or category.
    #[serde(flatten)]
    pub subject: ChangeSubject,
    /// The changed fields; empty for a new or restored product.
    pub fields: Vec<FieldDiff>,
    /// The changes of its stock: `on_hand.LOCATION`, `confirmed` for imported orders, and settings
    /// such as `backorder_limit`. They need the scope `stock:read`, and a product's history leaves
    /// them out.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub stock: Vec<FieldDiff>,
}

/// A field with its values before and after a change.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct FieldDiff {
    /// Name of the field, `attributes.NAME`, `private_attributes.NAME`, `markets.KEY.FIELD`,
    /// `translations.TAG.FIELD`, `images`, or `variant` for an added or removed variant. A
    /// translation's value has its `text`, a description's `html`, and a hash of the `original`.
    #[schema(example = "regular_price")]
    pub field: String,
    /// Id of the variant that has the field.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub variant_id: Option<Uuid>,
    /// That variant's SKU.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub sku: Option<String>,
    /// The old value; `null` if there was none.
    pub before: Value,
    /// The new value; `null` if there is none.
    pub after: Value,
}

/// Everything that is needed to show and to undo a change.
#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Diff {
    /// The fields of one variant are adjacent.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) fields: Vec<FieldDiff>,
    /// Hash of a new product's values. A copy of them would double the bytes that an import writes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) fingerprint: Option<String>,
    /// Currency of a deleted product, because an empty shop can get another one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) currency: Option<String>,
    /// The importer's notes on a deleted product and on removed variants, by id.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    origins: BTreeMap<Uuid, Origin>,
}

impl ChangeSubject {
    pub(super) fn updated(product_id: Uuid, name: String) -> Self {
        Self {
            kind: ChangeKind::Updated,
            product_id: Some(product_id),
            category: None,
            name,
        }
    }
}

impl ChangeKind {
    pub(super) fn of_write(write: &Write) -> Self {
        if write.is_restored {
            Self::Restored
        } else {
            Self::between(!write.is_new(), true)
        }
    }

    pub(super) fn between(existed: bool, exists: bool) -> Self {
        match (existed, exists) {
            (false, _) => Self::Created,
            (true, true) => Self::Updated,
            (true, false) => Self::Deleted,
        }
    }

    pub(super) const fn as_str(self) -> &'static str {
        match self {
            Self::Created => "created",
            Self::Updated => "updated",
            Self::Deleted => "deleted",
            Self::Restored => "restored",
        }
    }
}

impl Diff {
    pub(super) fn between(before: &Values, after: &Values) -> Self {
        let mut diff = Self::default();
        diff.compare(None, before, after);
        diff
    }

    pub(super) fn of_write(current: Option<&Product>, write: &Write) -> Self {
        let Some(current) = current.filter(|_| !write.is_restored) else {
            let variants = write.variants.iter().map(|new| &new.fields);
            return Self {
                fingerprint: Some(fingerprint(&write.fields, variants)),
                ..Self::default()
            };
        };
        let mut diff = Self::default();
        if write.changes_fields {
            diff.compare(
                None,
                &product_values(&current.fields),
                &product_values(&write.fields),
            );
        }
        diff.remove_variants(&write.removed);
        for new in &write.variants {
            let variant = Some((new.id, new.fields.sku.as_str()));
            match &new.before {
                // This is by far the most frequent change, so it avoids converting both variants to
                // JSON.
                Some(before) if differs_only_in_price(before, &new.fields) => {
                    let prices = [before, &new.fields].map(|fields| json!(fields.regular_price));
                    diff.push(variant, "regular_price", &prices[0], &prices[1]);
                }
                Some(before) => diff.compare(variant, &flatten(before), &flatten(&new.fields)),
                None => diff.push(variant, VARIANT, &Value::Null, &json!(new.fields)),
            }
        }
        diff
    }

    /// Leaves out the translations, which stay in the deleted product's row. They return when it is
    /// restored.
    pub(crate) fn of_deletion(product: &Product) -> Self {
        let mut diff = Self::between(&flatten(&product.fields), &Values::new());
        diff.currency = Some(product.currency().to_owned());
        diff.origins
            .insert(product.id, product.fields.origin.clone());
        diff.remove_variants(&product.variants);
        diff
    }

    /// Compares a product's images with its new ones. `links` has the variants that get other
    /// `image_ids`, grouped by those.
    pub(crate) fn of_images(
        product: &Product,
        images: &[StoredImage],
        links: &BTreeMap<Vec<Uuid>, Vec<Uuid>>,
    ) -> Self {
        let mut images: Vec<_> = images.iter().collect();
        images.sort_by_key(|image| (image.position, image.id));
        let before = Value::from(listed_images(product));
        let after: Value = images
            .iter()
            .map(|image| listed_image(image.id, image.alt.as_deref()))
            .collect();
        let mut diff = Self::default();
        diff.push(None, IMAGES, &before, &after);
        for (image_ids, variants) in links {
            for old in variants.iter().filter_map(|id| product.variant(*id)) {
                let new = VariantFields {
                    image_ids: image_ids.clone(),
                    ..old.fields.clone()
                };
                diff.compare(
                    Some((old.id, new.sku.as_str())),
                    &flatten(&old.fields),
                    &flatten(&new),
                );
            }
        }
        diff
    }

    pub(super) fn is_empty(&self) -> bool {
        self.fields.is_empty() && self.fingerprint.is_none()
    }

    pub(super) fn origin(&self, id: Uuid) -> Origin {
        self.origins.get(&id).cloned().unwrap_or_default()
    }

    fn remove_variants(&mut self, variants: &[Variant]) {
        for Variant { id, fields, .. } in variants {
            self.push(
                Some((*id, fields.sku.as_str())),
                VARIANT,
                &json!(fields),
                &Value::Null,
            );
            self.origins.insert(*id, fields.origin.clone());
        }
    }

    fn compare(&mut self, variant: Option<(Uuid, &str)>, before: &Values, after: &Values) {
        let names: BTreeSet<&String> = before.keys().chain(after.keys()).collect();
        for name in names {
            self.push(variant, name, value_of(before, name), value_of(after, name));
        }
    }

    fn push(&mut self, variant: Option<(Uuid, &str)>, field: &str, before: &Value, after: &Value) {
        if before != after {
            self.fields.push(FieldDiff {
                field: field.to_owned(),
                variant_id: variant.map(|(id, _)| id),
                sku: variant.map(|(_, sku)| sku.to_owned()),
                before: before.clone(),
                after: after.clone(),
            });
        }
    }
}

pub(super) fn value_of<'a>(values: &'a Values, name: &str) -> &'a Value {
    values.get(name).unwrap_or(&Value::Null)
}

pub(super) fn flatten(fields: &impl Serialize) -> Values {
    let mut values = Values::new();
    let Value::Object(fields) = json!(fields) else {
        return values;
    };
    for (name, value) in fields {
        match value {
            Value::Null => {}
            Value::Object(entries) if NESTED.contains(&name.as_str()) => {
                for (key, value) in entries {
                    values.insert(format!("{name}.{key}"), value);
                }
            }
            Value::Object(entries) if name == MARKETS => {
                for (key, entry) in entries {
                    for (field, value) in flatten(&entry) {
                        // A variant without an entry is enabled too, so its first own price does
                        // not change that.
                        if field != "enabled" || value == Value::Bool(false) {
                            values.insert(format!("{MARKETS}.{key}.{field}"), value);
                        }
                    }
                }
            }
            value => {
                values.insert(name, value);
            }
        }
    }
    values
}

/// Reverses [`flatten`].
pub(super) fn unflatten<T: DeserializeOwned>(values: Values) -> Result<T, CatalogError> {
    let mut fields = json!({});
    for (name, value) in values {
        match name.split_once('.') {
            Some((map, key)) if NESTED.contains(&map) => fields[map][key] = value,
            Some((MARKETS, path)) => {
                let (key, field) = path.rsplit_once('.').unwrap_or((path, ""));
                fields[MARKETS][key][field] = value;
            }
            _ => fields[name.as_str()] = value,
        }
    }
    Ok(stanchion_kernel::json::from_value(&fields)?)
}

/// Returns a product's own fields with their translations.
pub(super) fn product_values(fields: &ProductFields) -> Values {
    let mut values = flatten(fields);
    values.extend(translations::flatten(&fields.translations));
    values
}

/// Returns the fields that clients set; none for a missing category.
pub(super) fn category_values(category: Option<&Category>) -> Values {
    let mut values = flatten(&category);
    values.remove("key");
    values.remove("created_at");
    if let Some(category) = category {
        values.extend(translations::flatten(&category.translations));
    }
    values
}

/// Hashes a product's values. It leaves out the slug and the links to images, which the server
/// fills in afterwards.
///
/// The hashes are stored, so a new field must change them only if it is set.
pub(super) fn fingerprint<'a>(
    fields: &ProductFields,
    variants: impl Iterator<Item = &'a VariantFields>,
) -> String {
    let ProductFields {
        name,
        description,
        description_html,
        seo_title,
        seo_description,
        status,
        categories,
        options,
        attributes,
        private_attributes,
        translations,
        slug: _,
        origin: _,
    } = fields;
    let texts = (
        name,
        description,
        description_html,
        seo_title,
        seo_description,
    );
    let others = (status, categories, options, attributes, private_attributes);
    let mut variants: Vec<_> = variants.collect();
    variants.sort_unstable_by(|one, other| one.sku.cmp(&other.sku));
    let markets: Vec<_> = variants
        .iter()
        .filter(|variant| !variant.markets.is_empty())
        .map(|&variant| (&variant.sku, &variant.markets))
        .collect();
    let variants: Vec<_> = variants
        .into_iter()
        .map(|variant| (variant.regular_price, details(variant)))
        .collect();
    let mut text = crate::sql::json(&(texts, others, variants));
    if !markets.is_empty() {
        text.push_str(&crate::sql::json(&markets));
    }
    if !translations.is_empty() {
        text.push_str(&crate::sql::json(translations));
    }
    blake3::hash(text.as_bytes()).to_hex()[..16].to_owned()
}

/// Compares two variants without the fields that an import keeps changing after it has added a
/// variant.
pub(super) fn is_same_variant<'a>(one: &'a VariantFields, other: &'a VariantFields) -> bool {
    one.regular_price == other.regular_price
        && one.markets == other.markets
        && details(one) == details(other)
}

fn differs_only_in_price<'a>(one: &'a VariantFields, other: &'a VariantFields) -> bool {
    one.image_ids == other.image_ids
        && one.markets == other.markets
        && details(one) == details(other)
}

/// Borrows a variant's values, apart from its regular price, its markets and its images. They are
/// part of the [`fingerprint`].
fn details(fields: &VariantFields) -> impl Serialize + PartialEq {
    let VariantFields {
        sku,
        options,
        position,
        enabled,
        description,
        sale,
        cost,
        barcode,
        weight_grams,
        track_stock,
        components,
        attributes,
        private_attributes,
        regular_price: _,
        markets: _,
        image_ids: _,
        origin: _,
    } = fields;
    (
        (sku, options, position, enabled, description, sale, cost),
        (barcode, weight_grams, track_stock, components),
        (attributes, private_attributes),
    )
}

/// Returns a product's images as the field [`IMAGES`] lists them.
pub(super) fn listed_images(product: &Product) -> Vec<Value> {
    product
        .images
        .iter()
        .map(|image| listed_image(image.id, image.alt.as_deref()))
        .collect()
}

pub(super) fn listed_image(id: Uuid, alt: Option<&str>) -> Value {
    json!({"id": id, "alt": alt})
}
