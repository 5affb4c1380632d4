//! Hash of the meaning of a request. A client may serialize its body again for a retry.

use std::collections::BTreeMap;

use axum::http::HeaderMap;
use axum::http::header::IF_MATCH;
use blake3::Hasher;
use serde_json::from_str;
use serde_json::value::RawValue;

/// Nesting from which on values are hashed as text, because each level parses its content again.
const MAX_DEPTH: u32 = 16;

/// Hashes the path parameter, the `If-Match` header and the JSON body of a request.
pub fn fingerprint(target: Option<&str>, headers: &HeaderMap, body: &[u8]) -> [u8; 32] {
    let mut hasher = Hasher::new();
    add(&mut hasher, b'/', target.unwrap_or_default().as_bytes());
    for field in headers.get_all(IF_MATCH) {
        add(&mut hasher, b'=', field.as_bytes());
    }
    let body = String::from_utf8_lossy(body);
    let body = Some(body.trim()).filter(|body| !body.is_empty());
    add_json(&mut hasher, body.unwrap_or("{}"), 0);
    *hasher.finalize().as_bytes()
}

fn add(hasher: &mut Hasher, tag: u8, bytes: &[u8]) {
    hasher
        .update(&[tag])
        .update(&(bytes.len() as u64).to_le_bytes())
        .update(bytes);
}

/// Adds a value without its white space, escapes and order of fields. Numbers stay text, so that
/// all digits count.
fn add_json(hasher: &mut Hasher, json: &str, depth: u32) {
    let is = |first| depth < MAX_DEPTH && json.starts_with(first);
    if is('{')
        && let Ok(mut fields) = from_str::<BTreeMap<String, &RawValue>>(json)
    {
        // A field of the request that is `null` has its default. Deeper ones may be data.
        fields.retain(|_, value| depth > 0 || value.get() != "null");
        hasher.update(b"{");
        for (name, value) in fields {
            add(hasher, b':', name.as_bytes());
            add_json(hasher, value.get(), depth + 1);
        }
        hasher.update(b"}");
    } else if is('[')
        && let Ok(items) = from_str::<Vec<&RawValue>>(json)
    {
        hasher.update(b"[");
        for item in items {
            add_json(hasher, item.get(), depth + 1);
        }
        hasher.update(b"]");
    } else if is('"')
        && let Ok(text) = from_str::<String>(json)
    {
        add(hasher, b's', text.as_bytes());
    } else {
        add(hasher, b'#', json.as_bytes());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_meaning_of_a_body_counts() {
        let hash = |body: &str| fingerprint(None, &HeaderMap::new(), body.as_bytes());
        for (one, other, is_same) in [
            (
                r#"{"a":[1],"b":"x"}"#,
                r#" {"b": "\u0078", "a": [ 1 ]}"#,
                true,
            ),
            ("", r#"{"lines":null}"#, true),
            (r#"{"a":{}}"#, r#"{"a":{"b":null}}"#, false),
            ("[1,2]", "[2,1]", false),
            ("[[1],2]", "[[1,2]]", false),
            ("1", r#""1""#, false),
            ("100000000000000000001", "100000000000000000002", false),
        ] {
            assert_eq!(hash(one) == hash(other), is_same, "{one} {other}");
        }
    }
}
