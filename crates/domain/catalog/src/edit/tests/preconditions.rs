use std::time::Duration;

use serde_json::{Value, json};

use super::{patched, read, shirt, write_if};
use crate::{CatalogError, EditKind, Precondition, Product, ProductEdit, Revision};

fn has_read(product: &Product) -> Precondition {
    Precondition::Read(vec![product.revision])
}

#[track_caller]
fn accepts_edit(product: &Product, precondition: &Precondition, edit: &ProductEdit) -> bool {
    match write_if(product, precondition, edit) {
        Ok(_) => true,
        Err(CatalogError::Changed { version }) => {
            assert_eq!(version, product.revision.version);
            false
        }
        Err(other) => panic!("{other:?}"),
    }
}

#[track_caller]
fn accepts(product: &Product, precondition: &Precondition, patch: Value) -> bool {
    let edit = ProductEdit::parse(patch, EditKind::Patch).unwrap();
    accepts_edit(product, precondition, &edit)
}

#[test]
fn a_new_price_conflicts_only_with_changes_of_its_variant() {
    let old = shirt();
    let form = has_read(&old);
    let now = patched(&old, json!({"sku": "M", "regular_price": 1}));
    let [small, medium] = [0, 1].map(|at| now.variants[at].id);
    for (patch, expected) in [
        (json!({"description": "Soft"}), true),
        (json!({"sku": "S", "regular_price": 2}), true),
        (json!({"sku": "M", "regular_price": 1}), false),
        (json!({"sku": "M", "stock": {"on_hand": 1}}), true),
        (json!({"remove_variants": [small]}), true),
        (json!({"sku": "M", "cost": 2}), false),
        (json!({"remove_variants": [medium]}), false),
    ] {
        assert_eq!(accepts(&now, &form, patch.clone()), expected, "{patch}");
    }
    assert!(form.check_unchanged(&old).is_ok() && form.check_unchanged(&now).is_err());
}

#[test]
fn a_new_name_conflicts_with_edits_of_the_product_but_not_of_a_variant() {
    let old = shirt();
    let form = has_read(&old);
    let now = patched(&old, json!({"name": "Tee"}));
    assert!(!accepts(&now, &form, json!({"description": "Soft"})));
    let id = now.variants[0].id;
    let edit = ProductEdit::of_variant(id, json!({"cost": 1}), EditKind::Patch).unwrap();
    assert!(accepts_edit(&now, &form, &edit));
    assert!(accepts_edit(&now, &form, &ProductEdit::removing(id)));
}

#[test]
fn a_stale_copy_cannot_undo_a_change_of_a_variant() {
    let old = shirt();
    let now = patched(&old, json!({"sku": "M", "regular_price": 1}));
    let stale = ProductEdit::parse(read(&old), EditKind::Put).unwrap();
    for precondition in [Precondition::Any, has_read(&old), has_read(&now)] {
        assert!(!accepts_edit(&now, &precondition, &stale));
    }
    let fresh = json!({"variants": [{"sku": "M", "version": 2, "cost": 1}]});
    assert!(accepts(&now, &has_read(&old), fresh));
}

#[test]
fn a_variant_that_was_added_since_is_not_overwritten() {
    let old = shirt();
    let add = |price: i64| json!({"variants": [{"sku": "XL", "regular_price": price}]});
    let now = patched(&old, add(1));
    assert!(!accepts(&now, &has_read(&old), add(2)));
}

#[test]
fn a_revision_that_was_lost_in_a_restore_guards_nothing() {
    let restored = shirt();
    let lost = has_read(&patched(&restored, json!({"name": "Lost"})));
    assert!(!accepts(&restored, &lost, json!({"description": "Soft"})));

    // The version occurs again, but later.
    let mut rewritten = patched(&restored, json!({"name": "Other"}));
    let later = rewritten.revision.updated_at;
    rewritten.revision = Revision {
        version: 2,
        updated_at: later.saturating_add(Duration::from_secs(1)),
    };
    rewritten.edited = rewritten.revision;
    assert!(!accepts(&rewritten, &lost, json!({"description": "Soft"})));
}

#[test]
fn a_stale_edit_cannot_bring_back_a_sku() {
    let old = shirt();
    let [medium, large] = [1, 2].map(|at| old.variants[at].id);
    for change in [
        json!({"remove_variants": [medium, large]}),
        json!({"variants": [{"id": medium, "sku": "MEDIUM"}]}),
    ] {
        let now = patched(&old, change);
        let nested = json!({"variants": [{"sku": "M", "regular_price": 1}]});
        assert!(!accepts(&now, &has_read(&old), json!({"sku": "M"})));
        assert!(!accepts(&now, &has_read(&old), nested.clone()));
        assert!(accepts(&now, &has_read(&now), nested));
    }
}
