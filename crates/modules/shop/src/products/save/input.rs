//! The request to save a group, and its checks that need no database.

use std::collections::HashSet;

use serde::Deserialize;
use serde_json::{Map, Value, json};
use stanchion_catalog::{CatalogError, FieldError, MAX_VARIANTS, Product, is_slug};
use stanchion_kernel::Uuid;
use stanchion_stock::Count;
use utoipa::ToSchema;

use crate::products::groups::NOT_SHARED;
use crate::routes::ProductPatch;

/// Number of invalid fields after which no further variant is checked.
pub(super) const MAX_ERRORS: usize = 100;
/// Largest number of images that a request copies: one for each variant of the largest group.
const MAX_COPIES: usize = MAX_VARIANTS;

/// Changes to a product and its variants. Anything not mentioned stays as it is.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct GroupInput {
    /// JSON Merge Patch for all variants, including new ones and those that `variants` does not list. It cannot contain `sku`,
    /// `barcode`, `position` or `components`. A `slug` renames the group, and must be unused.
    #[serde(default)]
    #[schema(value_type = ProductPatch)]
    shared: Map<String, Value>,
    /// Variants to create, or to change beyond `shared`.
    #[serde(default)]
    #[schema(max_items = 2_048)]
    pub(super) variants: Vec<VariantInput>,
    /// Ids of variants to delete. Their stock is written off, which needs the scope `stock:write` if they have units. At
    /// least one variant must remain.
    #[serde(default)]
    #[schema(max_items = 2_048)]
    pub(super) remove: Vec<Uuid>,
}

/// A new variant, or changes of a stored one.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct VariantInput {
    /// Id of a variant of the group, or of a product without a slug that joins it. Without an id, the variant is created.
    pub(super) id: Option<Uuid>,
    /// The `version` that the product must have. Required for a product that joins the group.
    pub(super) version: Option<i64>,
    /// JSON Merge Patch for this variant, without `slug`. It takes precedence over `shared`.
    #[serde(default)]
    #[schema(value_type = ProductPatch)]
    product: Map<String, Value>,
    /// A count of its stock. It needs the scope `stock:write`.
    pub(super) stock: Option<VariantCount>,
    /// Ids of images to copy to this variant, from any product. A request can make up to 2,048 copies.
    #[serde(default)]
    #[schema(max_items = 2_048)]
    pub(super) copy_images: Vec<Uuid>,
}

/// The counted units of a variant at one location.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct VariantCount {
    /// Units on the shelf, including those in carts and in orders that have not shipped. Fewer than these cause a shortage.
    #[schema(minimum = 0)]
    on_hand: i64,
    /// The units on hand that you last read; 0 for a new variant. The save is refused if they have changed since.
    expected: i64,
    /// Code of the location. Required if the SKU has ever had units at a sellable location other than `default`.
    location: Option<String>,
}

impl VariantCount {
    pub(super) fn of(&self, sku: &str) -> Count {
        Count {
            sku: sku.to_owned(),
            location: self.location.clone(),
            on_hand: self.on_hand,
            expected: Some(self.expected),
            ..Count::default()
        }
    }
}

impl VariantInput {
    pub(super) fn sets(&self, field: &str) -> bool {
        self.product.contains_key(field)
    }
}

impl GroupInput {
    pub(crate) fn counts_stock(&self) -> bool {
        self.variants.iter().any(|variant| variant.stock.is_some())
    }

    /// Returns the slug that the group has afterwards.
    pub(crate) fn slug<'a>(&'a self, before: &'a str) -> &'a str {
        let renamed = self.shared.get("slug").and_then(Value::as_str);
        renamed.unwrap_or(before)
    }

    pub(super) fn check(&self) -> Result<(), CatalogError> {
        let copies: usize = self
            .variants
            .iter()
            .map(|variant| variant.copy_images.len())
            .sum();
        if self.variants.len() > MAX_VARIANTS {
            return Err(invalid("/variants", "must have at most 2,048 items"));
        } else if self.remove.len() > MAX_VARIANTS {
            return Err(invalid("/remove", "must have at most 2,048 items"));
        } else if copies > MAX_COPIES {
            return Err(invalid("/variants", "must copy at most 2,048 images"));
        }
        let mut errors = Vec::new();
        let mut reject = |pointer: String, message: &str| errors.push(error(pointer, message));
        for field in NOT_SHARED {
            if self.shared.contains_key(field) {
                reject(
                    format!("/shared/{field}"),
                    "cannot be shared: change each product instead",
                );
            }
        }
        if self
            .shared
            .get("slug")
            .is_some_and(|slug| !slug.as_str().is_some_and(is_slug))
        {
            let why = "must have 1 to 200 letters and digits, optionally separated by `-`, `_`, `.` or `~`";
            reject("/shared/slug".to_owned(), why);
        }
        let mut ids: HashSet<Uuid> = self.remove.iter().copied().collect();
        for (at, variant) in self.variants.iter().enumerate() {
            let pointer = |field| format!("/variants/{at}/{field}");
            if variant.sets("slug") {
                reject(pointer("product/slug"), "can only be set in `shared`");
            }
            match variant.id {
                Some(id) if !ids.insert(id) => {
                    reject(
                        pointer("id"),
                        "must appear only once across `variants` and `remove`",
                    );
                }
                None if variant.version.is_some() => reject(pointer("version"), "needs an `id`"),
                _ => {}
            }
        }
        all_valid(errors)
    }

    /// Checks that only variants of the group are removed, and that one remains.
    pub(super) fn check_against(&self, stored: &[Product]) -> Result<(), CatalogError> {
        let ids: HashSet<Uuid> = stored.iter().map(|product| product.id).collect();
        if let Some(at) = self.remove.iter().position(|id| !ids.contains(id)) {
            let pointer = format!("/remove/{at}");
            return Err(invalid(&pointer, "must be a variant of this group"));
        }
        if self.variants.is_empty() && ids.iter().all(|id| self.remove.contains(id)) {
            let why = "must not be empty, because a group needs at least one variant";
            return Err(invalid("/variants", why));
        }
        Ok(())
    }

    /// Returns the whole merge patch of a variant.
    pub(super) fn patch(&self, slug: &str, variant: Option<&VariantInput>) -> Value {
        let mut patch = self.shared.clone();
        patch.entry("slug").or_insert_with(|| slug.into());
        if let Some(variant) = variant {
            // The variant's sale is a new one, so it must not merge into the stored one that `shared` removes.
            if patch.get("sale").is_some_and(Value::is_null) && variant.sets("sale") {
                let empty = json!({"price": null, "starts_at": null, "ends_at": null});
                patch.insert("sale".to_owned(), empty);
            }
            overlay(&mut patch, &variant.product);
        }
        Value::Object(patch)
    }

    /// Makes an error of a product point to the place in the request that the value came from.
    pub(super) fn locate(
        &self,
        listed: Option<(usize, &VariantInput)>,
        FieldError { pointer, message }: FieldError,
    ) -> FieldError {
        let parent = match listed {
            Some((at, own)) if depth(&own.product, &pointer) >= depth(&self.shared, &pointer) => {
                format!("/variants/{at}/product")
            }
            _ => "/shared".to_owned(),
        };
        let pointer = parent + &pointer;
        FieldError { pointer, message }
    }
}

/// Combines two merge patches. Unlike applying one to the other, it keeps `null`.
fn overlay(below: &mut Map<String, Value>, above: &Map<String, Value>) {
    for (name, value) in above {
        match (below.get_mut(name), value) {
            (Some(Value::Object(below)), Value::Object(above)) => overlay(below, above),
            _ => drop(below.insert(name.clone(), value.clone())),
        }
    }
}

/// Counts the leading segments of a JSON Pointer that a patch contains.
fn depth(patch: &Map<String, Value>, pointer: &str) -> usize {
    let mut fields = Some(patch);
    let segments = pointer.split('/').skip(1).map_while(|segment| {
        let value = fields?.get(&segment.replace("~1", "/").replace("~0", "~"))?;
        fields = value.as_object();
        Some(())
    });
    segments.count()
}

fn error(pointer: String, message: &str) -> FieldError {
    let message = message.to_owned();
    FieldError { pointer, message }
}

pub(super) fn invalid(pointer: &str, message: &str) -> CatalogError {
    CatalogError::Invalid(vec![error(pointer.to_owned(), message)])
}

pub(super) fn all_valid(errors: Vec<FieldError>) -> Result<(), CatalogError> {
    if errors.is_empty() {
        Ok(())
    } else {
        Err(CatalogError::Invalid(errors))
    }
}
