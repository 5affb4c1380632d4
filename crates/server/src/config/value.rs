use std::net::SocketAddr;

use stanchion_kernel::settings::{Kind, Secret, check_password, redact};
use toml::Value;

/// Parses an environment variable or a flag by the kind of its key.
///
/// An invalid number, boolean or list becomes a string, which [`is_valid`] rejects.
pub(super) fn parse(text: &str, kind: &Kind) -> Value {
    let text = text.trim();
    let parsed = match kind {
        Kind::Boolean => text.parse().ok().map(Value::Boolean),
        Kind::Integer(_) => text.replace('_', "").parse().ok().map(Value::Integer),
        Kind::Integers(_) if !text.starts_with('[') => format!("[{text}]").parse().ok(),
        _ if is_list(kind) => {
            if text.starts_with('[') {
                text.parse().ok()
            } else {
                let items = text.split([',', '\n']).map(str::trim);
                let items = items.filter(|item| !item.is_empty());
                Some(Value::Array(items.map(Value::from).collect()))
            }
        }
        _ => None,
    };
    parsed.unwrap_or_else(|| Value::from(text))
}

fn is_list(kind: &Kind) -> bool {
    use Kind::{Choices, Hosts, Integers, Networks, Origins, Secrets, Strings, Tables, Urls};
    matches!(
        kind,
        Choices(_)
            | Hosts
            | Integers(_)
            | Networks
            | Origins
            | Secrets
            | Strings
            | Tables(_)
            | Urls(_)
    )
}

/// Whether a key of this kind accepts the value.
pub(super) fn is_valid(value: &Value, kind: &Kind) -> bool {
    match (kind, value) {
        (Kind::Boolean, Value::Boolean(_)) => true,
        (Kind::Integer(range), Value::Integer(number)) => {
            u64::try_from(*number).is_ok_and(|number| range.contains(&number))
        }
        (Kind::Integers(range), Value::Array(items)) => {
            let kind = Kind::Integer(range.clone());
            items.iter().all(|item| is_valid(item, &kind))
        }
        (Kind::Tables(_), Value::Array(items)) => items.iter().all(Value::is_table),
        (_, Value::Array(items)) if is_list(kind) => {
            let mut texts = items.iter().map(Value::as_str);
            texts.all(|text| text.is_some_and(|text| is_valid_text(text, kind)))
        }
        _ if is_list(kind) => false,
        (_, Value::String(text)) => is_valid_text(text, kind),
        _ => false,
    }
}

/// Whether a string, or an item of a list, is valid for a key of this kind.
fn is_valid_text(text: &str, kind: &Kind) -> bool {
    let is_plain = !text.trim().is_empty() && !text.contains('\0');
    is_plain
        && match kind {
            Kind::Text | Kind::Strings | Kind::Path => true,
            Kind::Address => text.parse::<SocketAddr>().is_ok(),
            Kind::Url(schemes) | Kind::Urls(schemes) => without_scheme(text, schemes).is_some(),
            Kind::PathOrUrl => !text.contains("://") || without_scheme(text, HTTP).is_some(),
            Kind::Secret | Kind::Secrets => text.len() >= 32,
            Kind::Choice(words) | Kind::Choices(words) => words.contains(&text),
            Kind::Networks => text.parse::<ipnet::IpNet>().is_ok(),
            Kind::Origins => text == "*" || without_scheme(text, HTTP).is_some_and(is_host),
            Kind::Hosts => text.rsplit_once(':').is_some_and(|(host, port)| {
                is_host(host) && port.parse::<u16>().is_ok_and(|port| port > 0)
            }),
            Kind::Boolean | Kind::Integer(_) | Kind::Integers(_) | Kind::Tables(_) => false,
        }
}

/// Returns the reason why a URL in a valid value would be misread.
pub(super) fn url_error(value: &Value, kind: &Kind) -> Option<&'static str> {
    match (value, kind) {
        (Value::Array(items), _) => items.iter().find_map(|item| url_error(item, kind)),
        (Value::String(url), Kind::Url(_)) if url.starts_with("file:") && url.contains('?') => {
            Some("a directory URL takes no parameters: remove `?` and everything after it")
        }
        (Value::String(url), Kind::Url(_) | Kind::Urls(_) | Kind::PathOrUrl) => {
            check_password(url).err()
        }
        _ => None,
    }
}

const HTTP: &[&str] = &["https://", "http://"];

/// The rest of a URL after one of the schemes, unless it is empty.
fn without_scheme<'a>(url: &'a str, schemes: &[&str]) -> Option<&'a str> {
    let rest = schemes.iter().find_map(|scheme| url.strip_prefix(scheme));
    rest.filter(|rest| !rest.is_empty())
}

fn is_host(text: &str) -> bool {
    !text.is_empty()
        && text
            .bytes()
            .all(|byte| byte.is_ascii_graphic() && !matches!(byte, b'/' | b'@'))
}

/// Whether a valid value contains a password or a secret.
pub(super) fn has_secret(value: &Value, kind: &Kind) -> bool {
    match value {
        Value::String(text) => {
            matches!(kind, Kind::Secret | Kind::Secrets) || redact(text) != *text
        }
        Value::Array(items) => items.iter().any(|item| has_secret(item, kind)),
        _ => false,
    }
}

/// The value for an error message, without secrets.
pub(super) fn redacted(value: &Value, kind: &Kind) -> String {
    let may_have_password = matches!(kind, Kind::Url(_) | Kind::Urls(_) | Kind::PathOrUrl);
    match value {
        _ if matches!(kind, Kind::Secret | Kind::Secrets) => Secret::HIDDEN.to_owned(),
        Value::String(text) if text.contains("://") => format!("{:?}", redact(text)),
        Value::String(text) if may_have_password || text.contains('@') => Secret::HIDDEN.to_owned(),
        Value::String(text) => format!("{text:?}"),
        // A comma in a password has split its URL.
        Value::Array(_) if may_have_password && value.to_string().contains('@') => {
            Secret::HIDDEN.to_owned()
        }
        Value::Array(items) => {
            let items: Vec<String> = items.iter().map(|item| redacted(item, kind)).collect();
            format!("[{}]", items.join(", "))
        }
        Value::Table(_) if may_have_password => Secret::HIDDEN.to_owned(),
        _ => redact(&value.to_string()).into_owned(),
    }
}
