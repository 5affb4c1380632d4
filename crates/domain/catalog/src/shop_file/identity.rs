//! The cells that tell which variant a row describes. The import compares them with the stored products.

use std::collections::BTreeMap;

use super::Format;

/// Values of the options of a variant, by name.
pub(crate) type OptionValues = BTreeMap<String, String>;

/// The identity of a row, as far as its file shows it.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Identity {
    pub format: Format,
    pub role: Role,
    /// The SKU cell, even if it is not usable.
    pub own_sku: String,
    pub claim: Claim,
    /// SKUs for a row that cannot have its own. The second is for the case that another product has the first.
    pub derived: [String; 2],
    /// Whether the row has an `ID` of WooCommerce.
    pub has_id: bool,
    /// The identifying columns that the file has.
    pub columns: KeyColumns,
    pub slug: Slug,
    /// Position among the rows of the product, from 1.
    pub position: i64,
    /// The option columns of the file, also the empty ones.
    pub slots: Vec<Slot>,
    /// Whether an earlier row of the product has the same option values.
    pub is_duplicate: bool,
}

/// What a file shows about the place of a row in its product.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Role {
    /// A variant whose product is in the file.
    Variant,
    /// A variant whose product is missing.
    Orphan,
    /// A product whose variants are missing.
    Parent,
    /// The file lacks the column that tells: `Title` in Shopify, or `Type` in WooCommerce.
    Unknown,
}

/// The right of a row to its SKU.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Claim {
    /// The SKU is empty, damaged or too long.
    None,
    /// No other row has the SKU.
    Sole,
    /// Several rows have the SKU. Contains the number of the first.
    Shared(u64),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "they are independent flags")]
pub(crate) struct KeyColumns {
    pub sku: bool,
    /// Whether the slug comes from its proper column: the handle in Shopify, or a name in WooCommerce.
    pub slug: bool,
    /// Whether the file gives the order of the variants.
    pub position: bool,
    /// Whether the file has a field that the variants of a product share.
    pub product: bool,
}

/// The slug of a product, which no other product of the file has.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Slug {
    pub text: String,
    /// Whether it also replaces the slug of a stored product.
    pub is_stated: bool,
    /// WooCommerce: the slug of the first product with this name.
    pub plain: Option<String>,
    /// WooCommerce: the slug for the case that another product has the plain one.
    pub second: Option<String>,
}

/// The columns of one option.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Slot {
    /// Number in the header, from 1.
    pub number: usize,
    pub name: String,
    pub value: String,
    /// Whether the file has the name, or says that there is none. Otherwise `name` is made up.
    pub is_named: bool,
}

impl Identity {
    pub(crate) fn is_shopify(&self) -> bool {
        self.format == Format::Shopify
    }

    /// Lists the slots with a value.
    pub(crate) fn filled(&self) -> impl Iterator<Item = &Slot> {
        self.slots.iter().filter(|slot| !slot.value.is_empty())
    }

    pub(crate) fn options(&self) -> OptionValues {
        let options = self.filled().filter(|_| !self.is_duplicate);
        options
            .map(|slot| (slot.name.clone(), slot.value.clone()))
            .collect()
    }

    /// Whether the columns can describe all options of a variant that has these now, so that they may replace them.
    pub(crate) fn covers(&self, names: &[String]) -> bool {
        let has_column = |(name, number): (&String, usize)| {
            self.slots.iter().any(|slot| {
                // A name without a value is another attribute, for which a variation accepts any value.
                let replaces = slot.is_named && slot.name.is_empty() == slot.value.is_empty();
                slot.name == *name || (slot.number == number && replaces)
            })
        };
        let has_name = |slot: &Slot| slot.is_named || names.contains(&slot.name);
        names.iter().zip(1..).all(has_column) && self.filled().all(has_name)
    }

    /// Whether the row can be the variant with these options, although the file lacks some of their columns.
    pub(crate) fn fits(&self, options: &OptionValues) -> bool {
        self.filled().all(|slot| match options.get(&slot.name) {
            Some(value) => *value == slot.value,
            None => options.values().any(|value| *value == slot.value),
        })
    }
}

/// Whether options were added, removed or renamed, and the other values have stayed.
pub(crate) fn have_same_values(a: &OptionValues, b: &OptionValues) -> bool {
    let within = |a: &OptionValues, b: &OptionValues| {
        a.values().all(|value| b.values().any(|own| own == value))
    };
    !a.keys().eq(b.keys()) && (within(a, b) || within(b, a))
}
