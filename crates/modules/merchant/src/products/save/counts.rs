//! The quantities in a request that saves a product.

use std::collections::HashMap;
use std::time::Duration;

use serde::Deserialize;
use stanchion_catalog::{
    CatalogError, FieldError, ProductEdit, ProductInput, VariantInput, normalize_sku,
};
use stanchion_kernel::{Uuid, json};
use stanchion_shop::{Shop, ShopError};
use stanchion_stock::{Count, Counted, DEFAULT_LOCATION, Refusal, StockError};
use stanchion_store::Tx;
use utoipa::ToSchema;

/// The counted units of a variant at one location. Setting them needs the scope `stock:write`.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct VariantCount {
    /// Units on the shelf, including those in carts and in orders that have not shipped. Fewer than
    /// these cause a shortage. An unchanged quantity does not rank as a count.
    #[schema(minimum = 0)]
    on_hand: i64,
    /// The units on hand that you last read; the default is 0, as for a new variant. The save is
    /// refused if they have changed since.
    #[serde(default)]
    expected: i64,
    /// Code of the location. Required if the SKU has ever had units at a sellable location other
    /// than `default`.
    location: Option<String>,
}

/// The counts of a request.
#[derive(Default)]
pub(in crate::products) struct Counts {
    counts: Vec<Count>,
    /// JSON Pointer of each count in the request.
    pointers: Vec<String>,
    /// The stored variants whose quantity changes, each with the location.
    pub(in crate::products) changed: Vec<(Uuid, String)>,
}

impl Counts {
    /// Reads the counts of an edit. They are for the SKUs that its variants have afterwards.
    pub(in crate::products) fn of(
        edit: &ProductEdit,
        input: &ProductInput,
    ) -> Result<Self, CatalogError> {
        let variants = input.variants.iter();
        let variants: HashMap<&str, &VariantInput> = variants
            .filter_map(|variant| Some((variant.pointer.as_deref()?, variant)))
            .collect();
        let mut all = Self::default();
        let mut errors = Vec::new();
        for (variant, stock) in edit.stocks() {
            let pointer = format!("{variant}/stock");
            let count: VariantCount = match json::from_value(stock).map_err(CatalogError::from) {
                Ok(count) => count,
                Err(CatalogError::Invalid(found)) => {
                    errors.extend(found.into_iter().map(|error| error.within(&pointer)));
                    continue;
                }
                Err(_) => {
                    errors.push(FieldError::new(pointer, "must be an object"));
                    continue;
                }
            };
            // The stock would take it for 0, but this response has no place for a warning.
            if count.on_hand < 0 {
                errors.push(FieldError::new("/on_hand", "must not be negative").within(&pointer));
            }
            let variant = variants.get(variant);
            if let Some(id) = variant.and_then(|variant| variant.id)
                && count.on_hand != count.expected
            {
                let location = count.location.as_deref().unwrap_or(DEFAULT_LOCATION);
                all.changed.push((id, location.to_owned()));
            }
            let sku = variant.map(|variant| variant.fields.sku.clone());
            all.counts.push(Count {
                sku: normalize_sku(sku.unwrap_or_default()),
                location: count.location,
                on_hand: count.on_hand,
                expected: Some(count.expected),
                only_if_different: true,
                ..Count::default()
            });
            all.pointers.push(pointer);
        }
        FieldError::none_in(errors).map(|()| all)
    }

    pub(in crate::products) fn is_empty(&self) -> bool {
        self.counts.is_empty()
    }

    /// Applies all counts, or fails with an error that names each one that was refused.
    pub(in crate::products) async fn apply(
        &self,
        shop: &Shop,
        tx: &mut Tx,
    ) -> Result<(), ShopError> {
        if self.is_empty() {
            return Ok(());
        }
        let results = shop.count(tx, &self.counts, "count").await?;
        let mut errors = Vec::new();
        let mut changed = Vec::new();
        for ((pointer, count), result) in self.pointers.iter().zip(&self.counts).zip(results) {
            match result {
                Counted::Changed(_) | Counted::Unchanged(_) | Counted::Superseded => {}
                Counted::Conflict(row) => {
                    let location = count.location.as_deref().unwrap_or(DEFAULT_LOCATION);
                    changed.push((count.sku.clone(), row.on_hand_at(location)));
                }
                Counted::Refused(Refusal::AmbiguousCount { .. }) => {
                    let why = "is required, because the SKU has had units outside `default`";
                    errors.push(FieldError::new("/location", why).within(pointer));
                }
                Counted::Refused(refusal) => return Err(StockError::Refused(refusal).into()),
                Counted::Invalid(why) => errors.push(FieldError::new(pointer, why.to_string())),
                Counted::Locked => {
                    let retry_after = Duration::from_secs(1);
                    return Err(StockError::Busy { retry_after }.into());
                }
            }
        }
        FieldError::none_in(errors)?;
        if changed.is_empty() {
            Ok(())
        } else {
            Err(ShopError::StockChanged(changed))
        }
    }
}
