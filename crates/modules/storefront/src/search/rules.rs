//! The catalog's rules in the form that the index evaluates.

use stanchion_catalog::{self as catalog, CategoryRule, FieldError};
use stanchion_search::{Condition, FilterValue, NumberRange, Rule};

/// Parses a rule. Its categories can still be slugs.
pub(crate) fn parse_rule(rule: &CategoryRule) -> Result<Rule, Vec<FieldError>> {
    let [all, any, none] = rule
        .parse()?
        .map(|list| list.into_iter().map(to_indexed).collect());
    Ok(Rule { all, any, none })
}

fn to_indexed(condition: catalog::Condition) -> Condition {
    use catalog::Condition as Parsed;
    match condition {
        Parsed::Attribute(name, value) => Condition::Has(FilterValue::Attribute(name, value)),
        Parsed::AttributeMin(name, min) => Condition::Range(name, NumberRange::at_least(min)),
        Parsed::AttributeMax(name, max) => Condition::Range(name, NumberRange::at_most(max)),
        Parsed::Category(category) => Condition::Has(FilterValue::Category(category)),
        Parsed::HasImage(wanted) => Condition::HasImage(wanted),
        Parsed::InStock(wanted) => Condition::InStock(wanted),
        Parsed::OnSale(wanted) => Condition::OnSale(wanted),
        Parsed::PriceMin(min) => Condition::PriceMin(min),
        Parsed::PriceMax(max) => Condition::PriceMax(max),
    }
}
