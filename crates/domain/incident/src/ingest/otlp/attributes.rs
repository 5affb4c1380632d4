//! The attributes of a span that the window keeps.

use std::hash::BuildHasher as _;

use foldhash::quality::FixedState;

use super::messages::{AnyValue, Event, KeyValue};
use crate::signals::has_word;
use crate::window::without_ids;
use crate::{Name, Tag};

/// Largest number of further attributes of a span, of all its events, and of its resource.
const MAX_ATTRIBUTES: usize = 16;
/// Largest lengths of a key and of a value. Longer values are rarely shared by many requests.
const MAX_KEY_BYTES: usize = 64;
const MAX_VALUE_BYTES: usize = 128;

/// Starts of keys that repeat the operation, the outcome or the instance, that never change, or
/// that can contain whole requests.
#[rustfmt::skip]
const IGNORED: &[&str] = &[
    "http.method", "http.request.method", "http.route", "http.status_text", "http.url", "http.target", "http.host", "http.client_ip",
    "url.full", "url.original", "url.fragment", "net.", "network.peer.port", "network.local.", "server.", "client.", "peer.", "rpc.s",
    "rpc.method", "db.system", "db.statement", "db.operation", "db.connection_string", "db.user", "error", "exception.", "code.",
    "thread.", "express.", "otel.", "telemetry.", "process.command", "process.executable", "process.owner", "process.pid", "os.",
    "host.id", "container.id", "service.", "stanchion.", "feature_flag.", "url.scheme", "http.scheme", "network.transport",
    "process.runtime.name", "process.runtime.description", "process.parent_pid", "process.environment_variable", "graphql.document",
];
/// Ends of keys that are harmless although they contain a private word, as in
/// `http.request.body.size`.
const HARMLESS: &[&str] = &[".size", "_size", "length", ".count", "_count"];
/// Ends of keys, without punctuation, whose values identify a person and are kept only as a hash. A
/// report removes it like any long number, and still shows that requests share one user.
#[rustfmt::skip]
const IDENTITIES: &[&str] = &[
    "user", "userid", "username", "sessionid", "buyer", "buyername", "customername", "recipient", "recipientname", "contact",
    "contactname", "firstname", "lastname", "fullname", "surname",
];
/// Keys with the result of a feature flag, in the current and in the earlier conventions.
#[rustfmt::skip]
const VARIANTS: &[&str] = &["feature_flag.result.variant", "feature_flag.variant", "feature_flag.result.value"];
/// Keys with the service that a call goes to, in the current and in the earlier conventions.
const PEER_SERVICES: &[&str] = &["server.service.name", "service.peer.name", "peer.service"];
/// Starts of words in keys whose values can be credentials or personal data.
#[rustfmt::skip]
const PRIVATE: &[&str] = &[
    "pass", "pwd", "secret", "token", "key", "access", "auth", "cookie", "session", "credential", "signature", "jwt", "otp",
    "pin", "email", "phone", "card", "iban", "ssn", "enduser", "username", "address", "body", "param", "query", "header",
    "street", "birth",
];
#[rustfmt::skip]
const SQL_VERBS: &[&str] = &[
    "select", "insert", "update", "delete", "with", "merge", "call", "begin", "commit", "rollback", "lock", "copy",
];

/// Lists the attributes without a [`Tag`] of their own that can separate slow requests from normal
/// ones.
pub(super) fn comparable(attributes: &[KeyValue]) -> impl Iterator<Item = (Tag, Name)> {
    let plain = attributes.iter().filter_map(|attribute| {
        let key = attribute.key.as_str();
        if IGNORED.iter().any(|start| key.starts_with(start)) {
            return None;
        }
        let value = scalar(attribute.value.as_ref()?)?;
        if is_identity(key) && value.parse::<bool>().is_err() {
            return tag(
                key,
                &format!("{:020}", FixedState::default().hash_one(value)),
            );
        }
        let is_size = HARMLESS.iter().any(|end| key.ends_with(end)) && value.parse::<u32>().is_ok();
        // A status of 200 says nothing, and an error status has its own tag.
        let is_outcome = key.ends_with("status_code") && !("201".."400").contains(&&*value);
        tag(key, &value).filter(|_| !is_outcome && (is_size || !is_private(key)))
    });
    let flag = text(attributes, Tag::Feature.attribute()).and_then(|flag| {
        let variant = VARIANTS.iter().find_map(|key| value(attributes, key))?;
        tag(&format!("feature_flag.{flag}"), &scalar(variant)?)
    });
    flag.into_iter().chain(plain).take(MAX_ATTRIBUTES)
}

/// Lists the attributes and the names of a span's events. An exception becomes the message of the
/// span instead.
pub(super) fn of_events(events: &[Event]) -> impl Iterator<Item = (Tag, Name)> {
    let events = events.iter().filter(|event| event.name != "exception");
    let names = events.clone().filter_map(|event| tag("event", &event.name));
    let attributes = events.flat_map(|event| comparable(&event.attributes));
    attributes.chain(names).take(MAX_ATTRIBUTES)
}

fn tag(key: &str, value: &str) -> Option<(Tag, Name)> {
    let is_plain = |c: u8| c.is_ascii_alphanumeric() || b"._-".contains(&c);
    let is_short = key.len() <= MAX_KEY_BYTES && (1..=MAX_VALUE_BYTES).contains(&value.len());
    (is_short && key.bytes().all(is_plain) && !value.contains(['@', '=']))
        .then(|| (Tag::Other, format!("{key}={value}").into()))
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

fn is_identity(key: &str) -> bool {
    let letters = key.replace(['.', '_', '-'], "").to_ascii_lowercase();
    IDENTITIES.iter().any(|end| letters.ends_with(end))
}

fn is_private(key: &str) -> bool {
    let lower = key.to_ascii_lowercase();
    has_word(key, PRIVATE)
        || ["token", "secret", "password", "key", "phone", "address"]
            .iter()
            .any(|word| lower.contains(word))
}

pub(super) fn first<'a>(attributes: &'a [KeyValue], keys: &[&str]) -> Option<&'a str> {
    keys.iter().find_map(|key| text(attributes, key))
}

/// Returns the host of a call, with its port if that is known.
pub(super) fn peer(attributes: &[KeyValue]) -> Option<Name> {
    let ports = ["server.port", "net.peer.port"];
    let port = ports.iter().find_map(|key| scalar(value(attributes, key)?));
    let url = first(attributes, &["url.full", "http.url"]).and_then(|url| url.split_once("://"));
    let authority =
        url.and_then(|(_, rest)| rest.split(['/', '?', '#']).next()?.rsplit('@').next());
    let host = first(attributes, &["server.address", "net.peer.name"]);
    match (host, port) {
        (Some(host), Some(port)) => Some(format!("{host}:{port}").into()),
        _ => host.or(authority).map(Name::from),
    }
}

/// Returns the name of a call without ids, and with the name of its dependency. Ports, IP addresses
/// and numbered hosts such as `pricing-0` are left out, because they would turn each instance into
/// an operation of its own.
pub(super) fn call(name: &str, attributes: &[KeyValue]) -> Name {
    let name = without_ids(&name.into());
    let peer = peer(attributes).unwrap_or_default();
    let host = peer.rsplit_once(':').map_or(&*peer, |(host, _)| host);
    let is_number = |part: &str| part.parse::<u32>().is_ok();
    match first(attributes, PEER_SERVICES) {
        None if host.contains(':') || host.split(['.', '-']).any(is_number) => name,
        None => format!("{name} {}", without_instance(host)).into(),
        Some(service) => format!("{name} {service}").into(),
    }
}

/// Replaces the part of a host name that tells replicas apart, so that `db1.shop` becomes
/// `db*.shop`, and `pricing-a` becomes `pricing-*`.
fn without_instance(host: &str) -> String {
    let (label, domain) = host.split_at(host.find('.').unwrap_or(host.len()));
    let stem = match label.rsplit_once('-') {
        Some((stem, end)) if end.len() == 1 || ["blue", "green"].contains(&end) => {
            &label[..=stem.len()]
        }
        _ => label.trim_end_matches(|c: char| c.is_ascii_digit()),
    };
    // A name such as `s3` has no instance.
    if stem == label || stem.len() < 2 {
        return host.to_owned();
    }
    format!("{stem}*{domain}")
}

/// Returns the text of a SQL statement without literals. Other commands keep only their name,
/// because their arguments have no quotes.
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
    fn the_replicas_of_a_dependency_are_one_operation() {
        for (hosts, operation) in [
            (["pricing-a:80", "pricing-b:81"], "GET pricing-*"),
            (["tax-blue.shop", "tax-green.shop"], "GET tax-*.shop"),
            (["db1.shop", "db12.shop"], "GET db*.shop"),
            (["pricing-0", "192.0.2.1:80"], "GET"),
            (["tax-api:80", "tax-api:81"], "GET tax-api"),
            (["s3.example", "s3.example:443"], "GET s3.example"),
        ] {
            for host in hosts {
                let address =
                    serde_json::json!({"key": "server.address", "value": {"stringValue": host}});
                let address = serde_json::from_str(&address.to_string()).unwrap();
                assert_eq!(&*call("GET", &[address]), operation);
            }
        }
    }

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
