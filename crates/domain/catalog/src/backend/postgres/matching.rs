//! Search expressions for `tsquery`.
//!
//! Words and tags contain no special characters, so that quotes are enough. The index contains each word with the
//! prefix `w`, and the words of name, SKU and barcode a second time with the prefix `n`.

use crate::query::CheckedQuery;
use crate::row::Prepared;
use crate::terms::{Condition, Field, attribute_tag, category_tag};

/// Expression for a query, or for one relevance tier of it. `None` if the query has neither words nor attributes.
pub(super) fn expression(query: &CheckedQuery, tier: Option<u8>) -> Option<String> {
    let mut conditions: Vec<String> = Vec::new();
    if let Some(search) = &query.search {
        conditions.push(render(&search.condition(tier)));
    }
    for (name, meanings) in &query.attributes {
        let tags: Vec<String> = meanings
            .iter()
            .map(|value| format!("'{}'", attribute_tag(name, value)))
            .collect();
        conditions.push(format!("({})", tags.join(" | ")));
    }
    if conditions.is_empty() {
        return None;
    }
    // The inverted index contains categories, too. With this condition the planner does not read a whole category.
    let category = query.category.as_ref();
    conditions.extend(category.map(|name| format!("'{}'", category_tag(name))));
    Some(conditions.join(" & "))
}

fn render(condition: &Condition) -> String {
    let list = |conditions: &[Condition], operator: &str| {
        let texts: Vec<String> = conditions.iter().map(render).collect();
        format!("({})", texts.join(operator))
    };
    let term = |field: &Field, text: &str| match field {
        Field::Name => format!("'n{text}'"),
        Field::Text => format!("'w{text}'"),
        Field::Tags => format!("'{text}'"),
    };
    match condition {
        Condition::Term(field, text) => term(field, text),
        Condition::Prefix(field, text) => term(field, text) + ":*",
        Condition::All(conditions) => list(conditions, " & "),
        Condition::Any(conditions) => list(conditions, " | "),
        Condition::Except(conditions) => list(conditions, " & !"),
    }
}

/// Text form of the `tsvector` of a product.
pub(super) fn lexemes(new: &Prepared) -> String {
    let mut text = String::new();
    let mut push = |space: &str, word: &str| {
        text.push_str(space);
        text.push_str(word);
        text.push(' ');
    };
    for word in &new.terms.name {
        push("n", word);
        push("w", word);
    }
    new.terms.body.iter().for_each(|word| push("w", word));
    new.terms.tags.iter().for_each(|tag| push("", tag));
    push("", &category_tag(&new.product.category));
    text
}
