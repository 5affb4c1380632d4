//! Names of endpoints.

use crate::{Name, Operation};

const SEPARATORS: [char; 5] = ['/', ' ', '.', ':', '='];

/// Removes the query string from a name, and replaces each part that is a number or has four digits
/// with `{id}`.
pub(crate) fn without_ids(name: &Name) -> Name {
    let path = name.split_once('?').map_or(&**name, |(path, _)| path);
    let mut result = String::new();
    for part in path.split_inclusive(SEPARATORS) {
        let word = part.trim_end_matches(SEPARATORS);
        let digits = word.bytes().filter(u8::is_ascii_digit).count();
        let is_id = digits >= word.len().clamp(1, 4);
        result.extend([if is_id { "{id}" } else { word }, &part[word.len()..]]);
    }
    if result == **name {
        name.clone()
    } else {
        result.into()
    }
}

/// Whether an operation matches `NAME` or `SERVICE:NAME`. A final `*` matches any rest.
pub(super) fn matches(pattern: &str, operation: &Operation) -> bool {
    let is_name = |pattern: &str| match pattern.strip_suffix('*') {
        Some(prefix) => operation.name.starts_with(prefix),
        None => *operation.name == *pattern,
    };
    let rest = pattern.strip_prefix(&*operation.service);
    is_name(pattern)
        || rest
            .and_then(|rest| rest.strip_prefix(':'))
            .is_some_and(is_name)
}
