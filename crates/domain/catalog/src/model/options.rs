//! Options, such as size and color, which tell the variants of a product apart.

use std::collections::{BTreeMap, HashSet};

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// A variant's value for each option, by the option's name.
pub type OptionValues = BTreeMap<String, String>;

/// An option with the values that a shopper can choose from.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct ProductOption {
    /// Name, as the variants spell it.
    #[schema(example = "Size")]
    pub name: String,
    /// Values in order.
    #[schema(example = json!(["S", "M", "L"]))]
    pub values: Vec<String>,
}

/// Lists exactly the names and values that the variants have: first those in `order`, and then the
/// others as they occur.
///
/// The variants decide what exists, and the product only how it is ordered. So a new size cannot be
/// missing from the options, and the options cannot reveal a variant that the reader does not get.
pub fn arrange_options<'a>(
    order: &[ProductOption],
    variants: impl IntoIterator<Item = &'a OptionValues>,
) -> Vec<ProductOption> {
    let used: Vec<(&String, &String)> = variants.into_iter().flatten().collect();
    let mut unlisted: HashSet<_> = used.iter().copied().collect();
    let mut options = Vec::new();
    let mut seen = HashSet::new();
    let names = order.iter().map(|option| &option.name);
    for name in names.chain(used.iter().map(|(name, _)| *name)) {
        if !seen.insert(name) {
            continue;
        }
        let stated = order.iter().filter(|option| option.name == *name);
        let stated = stated.flat_map(|option| &option.values);
        let occurring = used.iter().filter(|(other, _)| *other == name);
        let values: Vec<String> = stated
            .chain(occurring.map(|(_, value)| *value))
            .filter(|value| unlisted.remove(&(name, *value)))
            .cloned()
            .collect();
        if !values.is_empty() {
            let name = name.clone();
            options.push(ProductOption { name, values });
        }
    }
    options
}

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};

    use super::*;

    #[test]
    fn the_variants_decide_what_exists_and_the_product_decides_the_order() {
        let order = json!([{"name": "Fit", "values": ["Slim"]}, {"name": "Size", "values": ["S", "M", "L", "M"]}]);
        let order: Vec<ProductOption> = from_value(order).unwrap();
        let variants =
            json!([{"Size": "XL", "Color": "Red"}, {"Size": "M", "Color": "Blue"}, {"Size": "S"}]);
        let variants: Vec<OptionValues> = from_value(variants).unwrap();
        assert_eq!(
            json!(arrange_options(&order, &variants)),
            json!([{"name": "Size", "values": ["S", "M", "XL"]}, {"name": "Color", "values": ["Red", "Blue"]}])
        );
    }
}
