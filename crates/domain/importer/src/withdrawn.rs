//! The note that a product or a variant is off sale only because a complete file lacked it.
//!
//! Edits outside of imports keep all notes. If a merchant publishes a withdrawn product and later
//! archives it on purpose, the note is still there. It therefore holds the version of the last edit
//! by an import, and any other edit makes it void.

use stanchion_catalog::{Origin, Product, Status, Variant, Write};

/// Name of the note.
pub(crate) const NOTE: &str = "withdrawn";

/// Whether a later file may put the product back on sale.
pub(crate) fn applies_to_product(product: &Product) -> bool {
    is_valid(&product.fields.origin, product.edited.version)
}

/// Whether a later file may put the variant back on sale.
pub(crate) fn applies_to_variant(variant: &Variant) -> bool {
    is_valid(&variant.fields.origin, variant.edited.version)
}

fn is_valid(origin: &Origin, edited: i64) -> bool {
    origin
        .get(NOTE)
        .is_some_and(|note| note.parse() == Ok(edited))
}

/// Gives the version of an import's write to the new and the valid notes of what it edits, and
/// removes the others.
pub(crate) fn renew(current: &Product, write: &mut Write) {
    let version = write.version;
    let renew = |origin: &mut Origin, is_off_sale: bool, stored: &Origin, edited: i64| {
        if let Some(note) = origin.remove(NOTE)
            && is_off_sale
            && (stored.get(NOTE) != Some(&note) || is_valid(stored, edited))
        {
            origin.insert(NOTE.to_owned(), version.to_string());
        }
    };
    if write.is_edited {
        let is_archived = write.fields.status == Status::Archived;
        let (stored, edited) = (&current.fields.origin, current.edited.version);
        renew(&mut write.fields.origin, is_archived, stored, edited);
    }
    for new in &mut write.variants {
        if new.fields.origin.contains_key(NOTE)
            && let Some(old) = current.variant(new.id)
        {
            let (stored, edited) = (&old.fields.origin, old.edited.version);
            renew(&mut new.fields.origin, !new.fields.enabled, stored, edited);
        }
    }
}
