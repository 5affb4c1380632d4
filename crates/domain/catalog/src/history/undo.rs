//! Reverts recorded values, without I/O.
//!
//! Suppose that an action has changed a price from 660 to 10. If the price is still 10, it becomes
//! 660 again. If it is 660, someone has already corrected it, so a repeated undo does nothing. Any
//! other price is a later decision, which is kept and reported. So is a price of 10 that someone
//! has [set again](super::later).

use std::collections::HashMap;
use std::mem::take;

use serde_json::{Value, json};
use stanchion_kernel::Uuid;
use stanchion_kernel::json::from_value;

use super::diff::{
    CATEGORIES, Diff, IMAGES, VARIANT, Values, category_values, flatten, is_same_variant,
    product_values, unflatten, value_of,
};
use super::later::{Later, category_keys, toggled_categories};
use super::planned::Obstacle;
use super::reads::Recorded;
use super::{CategoryStep, ChangeKind, FieldDiff, Planned, SkipReason, Step, translations};
use crate::tree::is_automatic;
use crate::{CatalogError, Category, ProductFields, ProductInput, VariantFields, VariantInput};

/// Two forms of one text, which must not be reverted separately.
const DESCRIPTIONS: [&str; 2] = ["description", "description_html"];

/// Removes and reports the part of a product's change that no write can revert: images that it has
/// added or edited.
pub(super) fn skip_irreversible(diff: &mut Diff, planned: &mut Planned) {
    for images in diff.fields.extract_if(.., |diff| diff.field == IMAGES) {
        planned.skip_field(SkipReason::Irreversible, &images);
    }
}

/// Joins an action's consecutive changes of one field, which are given newest first. If an import
/// has changed a price from 660 to 600 and then to 10, a current price of 600 is a later decision,
/// and not a step of that import.
///
/// Creations and descriptions stay in their own changes, because they are reverted as a whole.
pub(super) fn join_repeated_fields(changes: &mut [Recorded]) {
    let mut previous_values: HashMap<(Option<Uuid>, String), &mut Value> = HashMap::new();
    for change in changes {
        let fields = &mut change.diff.fields;
        fields.retain_mut(|older| {
            match previous_values.get_mut(&(older.variant_id, older.field.clone())) {
                Some(before) if **before == older.after => {
                    **before = older.before.take();
                    false
                }
                _ => true,
            }
        });
        for diff in fields {
            if diff.field != VARIANT && !DESCRIPTIONS.contains(&diff.field.as_str()) {
                previous_values.insert((diff.variant_id, diff.field.clone()), &mut diff.before);
            }
        }
    }
}

/// Returns a deleted product as it was, apart from its translations.
pub(super) fn restore(id: Uuid, diff: &Diff) -> Result<ProductInput, CatalogError> {
    let mut values = Values::new();
    let mut variants = Vec::new();
    for field in &diff.fields {
        if let Some(variant) = field.variant_id {
            variants.push(removed_variant(variant, field, diff)?);
        } else {
            values.insert(field.field.clone(), field.before.clone());
        }
    }
    let fields = ProductFields {
        origin: diff.origin(id),
        ..unflatten(values)?
    };
    Ok(ProductInput {
        fields,
        variants,
        currency: None,
    })
}

/// Reverts one update of a product. A variant whose SKU has an `obstacle` is disabled instead of
/// removed.
pub(super) fn revert_product(
    input: &mut ProductInput,
    diff: &Diff,
    obstacle: impl Fn(&str) -> Option<Obstacle>,
    planned: &mut Planned,
) -> Result<(), CatalogError> {
    for fields in diff
        .fields
        .chunk_by(|one, next| one.variant_id == next.variant_id)
    {
        let first = &fields[0];
        let Some(id) = first.variant_id else {
            let (translated, values): (Values, Values) =
                revert(product_values(&input.fields), fields, planned)
                    .into_iter()
                    .partition(|(name, _)| name.starts_with(translations::PREFIX));
            input.fields = ProductFields {
                translations: translations::unflatten(&translated),
                origin: take(&mut input.fields.origin),
                ..unflatten(values)?
            };
            continue;
        };
        let variants = &mut input.variants;
        let is_whole = first.field == VARIANT;
        let was_added = is_whole && first.before.is_null();
        let was_removed = is_whole && first.after.is_null();
        match variants.iter().position(|variant| variant.id == Some(id)) {
            None if was_added => {}
            None if was_removed && planned.later.is_decided(Some(id), VARIANT) => {
                planned.skip_field(SkipReason::Changed, first);
            }
            None if was_removed => variants.push(removed_variant(id, first, diff)?),
            None => {
                for field in fields {
                    planned.skip_field(SkipReason::Missing, field);
                }
            }
            Some(_) if was_removed => {}
            Some(at) if was_added => {
                let mut added: VariantFields = from_value(&first.after)?;
                added.enabled &= !planned.later.is_from_undo(Some(id), "enabled");
                let found = if is_same_variant(&added, &variants[at].fields) {
                    obstacle(&added.sku)
                } else {
                    Some(SkipReason::Changed.into())
                };
                if let Some(obstacle) = found {
                    variants[at].fields.enabled = false;
                    planned.skip_deletion(&obstacle, Some(first));
                } else {
                    variants.remove(at);
                }
            }
            Some(at) => {
                let variant = &mut variants[at];
                let values = revert(flatten(&variant.fields), fields, planned);
                variant.fields = VariantFields {
                    origin: take(&mut variant.fields.origin),
                    ..unflatten(values)?
                };
            }
        }
    }
    Ok(())
}

/// Plans the undo of a category's change.
pub(super) fn revert_category(
    key: &str,
    current: Option<&Category>,
    change: &Recorded,
    planned: &mut Planned,
) {
    let values = category_values(current);
    let kind = change.subject.kind;
    if kind == ChangeKind::Updated && current.is_none() {
        return planned.skip(SkipReason::Missing);
    }
    // A product that names a deleted category creates it again, also if an undo restores that
    // product. Nobody has chosen those values.
    let is_replaceable = kind == ChangeKind::Deleted && current.is_some_and(is_automatic);
    let start = if is_replaceable {
        Values::new()
    } else {
        values.clone()
    };
    let wanted = revert(start, &change.diff.fields, planned);
    let is_blocked = match kind {
        ChangeKind::Created | ChangeKind::Restored => {
            !wanted.is_empty() || !planned.skips.is_empty()
        }
        ChangeKind::Deleted => current.is_some() && !is_replaceable && wanted != values,
        ChangeKind::Updated => false,
    };
    if is_blocked {
        planned.skip(SkipReason::Changed);
    } else if wanted != values {
        planned.step = Some(Step::Category(Box::new(CategoryStep {
            key: key.to_owned(),
            current: current.cloned(),
            wanted,
        })));
    }
}

fn revert(mut values: Values, fields: &[FieldDiff], planned: &mut Planned) -> Values {
    let is_description = |diff: &FieldDiff| DESCRIPTIONS.contains(&diff.field.as_str());
    let keeps_description = fields
        .iter()
        .any(|diff| is_description(diff) && has_changed(&values, diff, &planned.later));
    for diff in fields {
        if has_changed(&values, diff, &planned.later) || (keeps_description && is_description(diff))
        {
            match revert_categories(&values, diff, &planned.later) {
                Some(keys) => drop(values.insert(diff.field.clone(), keys)),
                None => planned.skip_field(SkipReason::Changed, diff),
            }
        } else if diff.before.is_null() {
            values.remove(&diff.field);
        } else {
            values.insert(diff.field.clone(), diff.before.clone());
        }
    }
    values
}

fn has_changed(values: &Values, diff: &FieldDiff, later: &Later) -> bool {
    let value = value_of(values, &diff.field);
    *value != diff.before
        && (*value != diff.after || later.is_decided(diff.variant_id, &diff.field))
}

/// Reverts a change of a product's categories although others have been added or removed since.
/// Returns `None` for any other field, and if a later change concerns the same categories or has
/// chosen another main one.
fn revert_categories(values: &Values, diff: &FieldDiff, later: &Later) -> Option<Value> {
    if diff.field != CATEGORIES {
        return None;
    }
    let before = category_keys(&diff.before);
    let after = category_keys(&diff.after);
    let mut keys = category_keys(value_of(values, CATEGORIES));
    let toggled = toggled_categories(diff);
    let is_kept =
        |key: &&str| later.is_category_decided(key) && keys.contains(key) != before.contains(key);
    let previous_main = before.first().filter(|main| after.first() != Some(main));
    let has_new_main = ![before.first(), after.first()].contains(&keys.first());
    if toggled.is_empty()
        || toggled.iter().any(is_kept)
        || (previous_main.is_some() && has_new_main)
    {
        return None;
    }
    keys.retain(|key| before.contains(key) || !toggled.contains(key));
    for (at, key) in before.iter().enumerate() {
        if toggled.contains(key) && !keys.contains(key) {
            keys.insert(at.min(keys.len()), key);
        }
    }
    if let Some(main) = previous_main {
        keys.sort_by_key(|key| key != main);
    }
    Some(json!(keys))
}

fn removed_variant(
    id: Uuid,
    removal: &FieldDiff,
    diff: &Diff,
) -> Result<VariantInput, CatalogError> {
    let fields = VariantFields {
        origin: diff.origin(id),
        ..from_value(&removal.before)?
    };
    Ok(VariantInput {
        id: Some(id),
        ..VariantInput::new(fields, "")
    })
}
