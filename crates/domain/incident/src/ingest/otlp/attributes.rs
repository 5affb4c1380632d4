//! The attributes of a span that the window keeps.

use super::messages::{AnyValue, KeyValue};
use crate::signals::has_word;
use crate::window::without_ids;
use crate::{Name, Tag};

/// Largest number of further attributes of a span, and of its resource.
const MAX_ATTRIBUTES: usize = 8;
/// Largest length of a key and of a value. Longer values are rarely shared by many requests.
const MAX_BYTES: usize = 48;

/// Starts of keys that repeat the operation or the outcome, or that differ for each request.
#[rustfmt::skip]
const IGNORED: &[&str] = &[
    "http.", "url.", "net.", "network.", "server.", "client.", "peer.", "rpc.", "db.", "error", "exception.", "code.", "thread.",
    "express.", "user_agent.", "messaging.message.", "messaging.kafka.", "otel.", "telemetry.", "process.", "os.", "host.", "container.id",
    "service.", "stanchion.", "feature_flag.key",
];
const KEPT: &[&str] = &["db.name", "db.namespace", "host.name"];
/// Starts of words in keys whose values can be credentials or personal data.
#[rustfmt::skip]
const PRIVATE: &[&str] = &[
    "pass", "pwd", "secret", "token", "key", "access", "auth", "cookie", "session", "credential", "signature", "jwt", "otp",
    "pin", "email", "phone", "card", "iban", "ssn", "enduser", "username", "address", "body", "param", "query", "header",
];
#[rustfmt::skip]
const SQL_VERBS: &[&str] = &[
    "select", "insert", "update", "delete", "with", "merge", "call", "begin", "commit", "rollback", "lock", "copy",
];

/// Lists the attributes without a [`Tag`] of their own that can separate slow requests from normal ones.
pub(super) fn comparable(attributes: &[KeyValue], tag: Tag) -> impl Iterator<Item = (Tag, Name)> {
    let tag = move |attribute: &KeyValue| {
        let key = attribute.key.as_str();
        let is_ignored = IGNORED.iter().any(|start| key.starts_with(start)) && !KEPT.contains(&key);
        let is_plain = key
            .bytes()
            .all(|c| c.is_ascii_alphanumeric() || b"._-".contains(&c));
        if is_ignored || !is_plain || key.len() > MAX_BYTES || is_private(key) {
            return None;
        }
        let value = scalar(attribute.value.as_ref()?)?;
        let is_short = (1..=MAX_BYTES).contains(&value.len());
        (is_short && !value.contains(['@', '='])).then(|| (tag, format!("{key}={value}").into()))
    };
    attributes.iter().filter_map(tag).take(MAX_ATTRIBUTES)
}

pub(super) fn value<'a>(attributes: &'a [KeyValue], key: &str) -> Option<&'a AnyValue> {
    attributes
        .iter()
        .find(|attribute| attribute.key == key)?
        .value
        .as_ref()
}

pub(super) fn text<'a>(attributes: &'a [KeyValue], key: &str) -> Option<&'a str> {
    value(attributes, key)?.string_value.as_deref()
}

pub(super) fn scalar(value: &AnyValue) -> Option<String> {
    value
        .string_value
        .clone()
        .or(value.int_value.map(|number| number.to_string()))
        .or(value.double_value.map(|number| number.to_string()))
        .or(value.bool_value.map(|flag| flag.to_string()))
}

fn is_private(key: &str) -> bool {
    let lower = key.to_ascii_lowercase();
    has_word(key, PRIVATE)
        || ["user.id", "user.name", "user.full_name"].contains(&key)
        || ["token", "secret", "password", "key"]
            .iter()
            .any(|word| lower.contains(word))
}

pub(super) fn first<'a>(attributes: &'a [KeyValue], keys: &[&str]) -> Option<&'a str> {
    keys.iter().find_map(|key| text(attributes, key))
}

/// Returns the name of a call without ids, and with the address of its peer.
pub(super) fn call(name: &str, attributes: &[KeyValue]) -> Name {
    let name = without_ids(&name.into());
    let ports = ["server.port", "net.peer.port"];
    let port = ports.iter().find_map(|key| scalar(value(attributes, key)?));
    let url = first(attributes, &["url.full", "http.url"]).and_then(|url| url.split_once("://"));
    let authority =
        url.and_then(|(_, rest)| rest.split(['/', '?', '#']).next()?.rsplit('@').next());
    let host = first(attributes, &["server.address", "net.peer.name"]);
    match (text(attributes, "peer.service"), host, port, authority) {
        (None, Some(host), Some(port), _) => format!("{name} {host}:{port}").into(),
        (Some(peer), ..) | (_, Some(peer), ..) | (.., Some(peer)) => {
            format!("{name} {peer}").into()
        }
        _ => name,
    }
}

/// Returns the text of a SQL statement without literals. Other commands keep only their name, because their arguments have no quotes.
pub(super) fn statement(name: &str, attributes: &[KeyValue]) -> Name {
    let system = first(attributes, &["db.system.name", "db.system"]).unwrap_or_default();
    let sql = first(attributes, &["db.query.text", "db.statement"])
        .map(|sql| without_literals(sql, system));
    let is_sql = |sql: &String| {
        let verb = sql.split(' ').next().unwrap_or_default();
        !["redis", "valkey", "memcached", "elasticsearch"].contains(&system)
            && SQL_VERBS
                .iter()
                .any(|known| verb.eq_ignore_ascii_case(known))
    };
    sql.filter(is_sql)
        .map_or_else(|| call(name, attributes), Name::from)
}

/// Replaces strings, numbers and lists of them by `?`, and removes comments.
fn without_literals(sql: &str, system: &str) -> String {
    let is_word = |c: char| c.is_alphanumeric() || c == '_';
    let mut text = String::new();
    let mut rest = sql;
    while let Some(next) = rest.chars().next().filter(|_| text.len() < 220) {
        let tail = &rest[next.len_utf8()..];
        let after = |end: &str| tail.split_once(end).map_or("", |(_, rest)| rest);
        let word = tail.trim_start_matches(is_word);
        let token;
        (token, rest) = match next {
            // Dialects disagree about the end of a string with a backslash.
            '\'' | '"' if tail.split(next).next().unwrap_or(tail).ends_with('\\') => ("?", ""),
            '\'' => ("?", after("'")),
            '"' if ["mysql", "mariadb", "sqlite"].contains(&system) => ("?", after("\"")),
            '$' if word.starts_with('$') => {
                let quote = &rest[..=rest.len() - word.len()];
                ("?", word[1..].split_once(quote).unwrap_or_default().1)
            }
            '$' | '0'..='9' => ("?", tail.trim_start_matches(|c| is_word(c) || c == '.')),
            '-' if tail.starts_with('-') => (" ", after("\n")),
            '#' if ["mysql", "mariadb"].contains(&system) => (" ", after("\n")),
            '/' if tail.starts_with('*') => (" ", after("*/")),
            _ if next.is_whitespace() => (" ", tail),
            _ if is_word(next) => (&rest[..rest.len() - word.len()], word),
            _ => (&rest[..next.len_utf8()], tail),
        };
        let list = text.trim_end_matches([',', ' ']).len();
        match token {
            "?" if text[..list].ends_with('?') => text.truncate(list),
            " " if text.is_empty() || text.ends_with(' ') => {}
            _ => text.push_str(token),
        }
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn statements_lose_their_literals_and_comments() {
        for (sql, kept) in [
            (
                "/* a */ SELECT  c1 FROM t2 WHERE a = 'o''k' -- b",
                "SELECT c1 FROM t2 WHERE a = ? ",
            ),
            (
                "SELECT \"a\" WHERE b IN (1, 2.5e3,$3) OR $x$ ' $x$",
                "SELECT \"a\" WHERE b IN (?) OR ?",
            ),
            (r"SELECT 'a\' secret'", "SELECT ?"),
            ("SELECT 'unfinished secret", "SELECT ?"),
        ] {
            assert_eq!(without_literals(sql, "postgresql"), kept);
        }
        assert_eq!(without_literals("SELECT \"secret\"", "mysql"), "SELECT ?");
        assert_eq!(
            without_literals("SELECT # it's\n'secret'", "mysql"),
            "SELECT ?"
        );
    }
}
