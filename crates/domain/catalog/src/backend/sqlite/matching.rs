//! Search expressions for FTS5. Words and tags contain no special characters, so that quotes are enough.

use crate::model::Status;
use crate::query::CheckedQuery;
use crate::terms::{Condition, Field, attribute_tag, category_tag, status_tag};

/// Expression for a query, or for one relevance tier of it.
pub(super) fn expression(query: &CheckedQuery, tier: Option<u8>) -> String {
    let mut conditions: Vec<String> = Vec::new();
    if let Some(search) = &query.search {
        conditions.push(render(&search.condition(tier)));
    }
    conditions.extend(
        query
            .category
            .as_ref()
            .map(|name| any_tag([category_tag(name)])),
    );
    if query.statuses.len() < Status::ALL.len() {
        conditions.push(any_tag(query.statuses.iter().copied().map(status_tag)));
    }
    for (name, meanings) in &query.attributes {
        conditions.push(any_tag(
            meanings.iter().map(|value| attribute_tag(name, value)),
        ));
    }
    conditions.join(" AND ")
}

fn render(condition: &Condition) -> String {
    let list = |conditions: &[Condition], operator: &str| {
        let texts: Vec<String> = conditions.iter().map(render).collect();
        format!("({})", texts.join(operator))
    };
    let term = |field: &Field, text: &str| match field {
        Field::Name => format!("name : \"{text}\""),
        Field::Text => format!("{{name body}} : \"{text}\""),
        Field::Tags => format!("tags : \"{text}\""),
    };
    match condition {
        Condition::Term(field, text) => term(field, text),
        Condition::Prefix(field, text) => term(field, text) + "*",
        Condition::All(conditions) => list(conditions, " AND "),
        Condition::Any(conditions) => list(conditions, " OR "),
        Condition::Except(conditions) => list(conditions, " NOT "),
    }
}

fn any_tag(tags: impl IntoIterator<Item = String>) -> String {
    let tags: Vec<String> = tags.into_iter().map(|tag| format!("\"{tag}\"")).collect();
    format!("({{tags}} : ({}))", tags.join(" OR "))
}
