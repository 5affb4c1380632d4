use std::borrow::Cow;
use std::fmt;

use serde::{Deserialize, Serialize, Serializer};

use super::Secret;

const HIDDEN: &str = Secret::HIDDEN;

/// Query parameters that are shown. Every other one may contain a secret.
const SHOWN_PARAMETERS: &[&str] = &[
    "application_name",
    "ca_file",
    "dbname",
    "exchange",
    "group",
    "host",
    "port",
    "queue",
    "sasl",
    "sslmode",
    "sslrootcert",
    "tls",
    "user",
];

/// URL of a server. Its password is hidden whenever it is printed.
#[derive(Clone, Deserialize, PartialEq, Eq)]
#[serde(transparent)]
pub struct ServerUrl(String);

impl ServerUrl {
    /// Wraps a URL.
    pub fn new(url: impl Into<String>) -> Self {
        Self(url.into())
    }

    /// The URL with its password.
    pub fn reveal(&self) -> &str {
        &self.0
    }
}

impl fmt::Display for ServerUrl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&redact(&self.0))
    }
}

impl fmt::Debug for ServerUrl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?}", redact(&self.0))
    }
}

impl Serialize for ServerUrl {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

/// Checks that no delimiter ends the password of a URL early. A client would take its parts for the
/// host and the port, send them to a name server, and show them in its errors.
///
/// # Errors
/// The reason, without any part of the URL.
pub fn check_password(url: &str) -> Result<(), &'static str> {
    let (scheme, rest) = url.split_once("://").unwrap_or_default();
    // The URLs of libpq have no fragment.
    let ends = |c| c == '/' || c == '?' || (c == '#' && !scheme.starts_with("postgres"));
    match rest.split_once(ends) {
        Some((authority, after)) if authority.contains(':') && after.contains('@') => Err(
            "write `/`, `?` and `#` in a password as %2F, %3F and %23, and `@` after the host as %40",
        ),
        _ => Ok(()),
    }
}

/// Hides the passwords of all URLs in a string. Call it for every string that is shown.
///
/// In a malformed URL, every part is hidden that may belong to the password.
///
/// ```
/// use stanchion_kernel::settings::redact;
///
/// let error = "cannot open postgres://shop:hunter2@db.internal/shop: timeout";
/// assert_eq!(redact(error), "cannot open postgres://shop:***@db.internal/shop: timeout");
/// assert_eq!(redact("postgres://shop:hunter2"), "postgres://shop:***");
/// ```
pub fn redact(text: &str) -> Cow<'_, str> {
    if !text.contains("://") && !text.contains('@') {
        return Cow::Borrowed(text);
    }
    let (scheme, rest) = text.split_once("://").unwrap_or_default();
    let is_url = !scheme.is_empty() && scheme.bytes().all(is_scheme) && !rest.contains("://");
    if is_url {
        // The password of a single URL can contain spaces.
        return Cow::Owned(redact_word(text));
    }
    let words = text.split_inclusive(char::is_whitespace);
    Cow::Owned(words.map(redact_word).collect())
}

fn is_scheme(byte: u8) -> bool {
    byte.is_ascii_alphanumeric() || matches!(byte, b'+' | b'-' | b'.')
}

fn redact_word(word: &str) -> String {
    // Delimiters of the surrounding text.
    let end = word.trim_end_matches(|c: char| c.is_whitespace() || "\"'`,;)]}>".contains(c));
    let (word, delimiters) = word.split_at(end.len());
    format!("{}{delimiters}", redact_url(word))
}

fn redact_url(word: &str) -> String {
    let after_scheme = word.find("://").map_or(0, |at| at + 3);
    let (scheme, rest) = word.split_at(after_scheme);
    let Some((userinfo, host)) = rest.rsplit_once('@') else {
        if scheme.is_empty() {
            return word.to_owned();
        }
        let hosts: Vec<String> = rest.split("://").map(redact_host).collect();
        return format!("{scheme}{}", hosts.join("://"));
    };
    if !scheme.is_empty() && userinfo.contains(['?', '#']) {
        // The last `@` may be a part of a query parameter.
        return format!("{scheme}{HIDDEN}");
    }
    let is_web = scheme.ends_with("http://") || scheme.ends_with("https://");
    let user = match userinfo.split_once(':') {
        // The user of a web address is often an access token.
        _ if is_web => HIDDEN.to_owned(),
        Some((user, _)) => format!("{user}:{HIDDEN}"),
        None => userinfo.to_owned(),
    };
    format!("{scheme}{user}@{}", redact_host(host))
}

/// Redacts the part of a URL after the user. Text after `:` that is not a port is the password of a
/// URL without a host.
fn redact_host(text: &str) -> String {
    let end = text.find(['/', '?', '#']).unwrap_or(text.len());
    let (hosts, path) = text.split_at(end);
    if !hosts.split(',').all(has_valid_port) {
        let name = hosts.split(':').next().unwrap_or_default();
        return format!("{name}:{HIDDEN}");
    }
    match path.split_once('?') {
        Some((path, query)) => format!("{hosts}{path}?{}", redact_query(query)),
        None => text.to_owned(),
    }
}

fn has_valid_port(host: &str) -> bool {
    // An IPv6 address is in brackets.
    let after_address = host.strip_prefix('[').and_then(|host| host.split_once(']'));
    let host = after_address.map_or(host, |(_, port)| port);
    host.split_once(':').is_none_or(|(_, port)| {
        // Delimiters of a list.
        let port = port.trim_end_matches(['"', '\'', ':', '.']);
        port.is_empty() || port.parse::<u16>().is_ok()
    })
}

fn redact_query(query: &str) -> String {
    let parts = query.split('&').map(|part| {
        let name = part.split('=').next().unwrap_or_default();
        if SHOWN_PARAMETERS.contains(&name) {
            part.to_owned()
        } else {
            format!("{name}={HIDDEN}")
        }
    });
    parts.collect::<Vec<_>>().join("&")
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::redact;

    #[test]
    fn passwords_are_hidden_in_all_parts_of_a_url() {
        for (url, shown) in [
            ("postgres://u:p@h/d", "postgres://u:***@h/d"),
            ("postgres://u:p@ss/w@h/d", "postgres://u:***@h/d"),
            ("postgres://u:p s@h/d", "postgres://u:***@h/d"),
            ("postgres://u:secret", "postgres://u:***"),
            ("postgres://u:secret/d", "postgres://u:***"),
            ("postgres://u:5ecret:5432/d", "postgres://u:***"),
            (
                "postgres://h/d?user=u&password=p",
                "postgres://h/d?user=u&password=***",
            ),
            ("postgres://h/d?password=p@ss", "postgres://***"),
            ("https://token@h/jwks", "https://***@h/jwks"),
            ("https://h/jwks?api_key=p", "https://h/jwks?api_key=***"),
            ("redis://:p@h:6379", "redis://:***@h:6379"),
            ("u:p@h", "u:***@h"),
        ] {
            assert_eq!(redact(url), shown, "{url}");
            assert_eq!(redact(shown), shown, "a second call changes nothing");
            let text = format!("a = \"{url}\", b");
            assert!(!redact(&text).contains(":p@"), "{text}");
        }
    }

    #[test]
    fn strings_without_a_password_are_unchanged() {
        for text in [
            "postgres://u@h/d",
            "postgres://h1:5432,h2:5432/d?sslmode=require",
            "http://[::1]:8080/v1/products: connection refused",
            "no response from http://127.0.0.1:8080: timeout",
            "[\"redis://h1:6379\", \"redis://h2:6379\"]",
            "url = \"postgres://h/d?password=***\"\n",
            "sqlite:a/b.db",
            "mail to ops@shop.example",
            "",
        ] {
            assert_eq!(redact(text), text);
        }
    }

    #[test]
    fn every_url_of_a_list_is_redacted() {
        for list in [
            "redis://a:secret@h1,redis://b:secret@h2",
            "redis://h1:6379,redis://b:secret",
            "[\"redis://a:secret@h1\", \"redis://b:secret\"]",
        ] {
            assert!(!redact(list).contains("secret"), "{}", redact(list));
        }
    }

    proptest! {
        #[test]
        fn no_password_is_shown(password in "[a-z][!-~]{5,19}") {
            for (before, after) in [
                ("postgres://user:", "@db.internal:5432/shop"),
                ("postgres://user:", ""),
                ("redis://:", "@h"),
                ("https://", "@h/jwks"),
                ("postgres://h/d?user=u&password=", ""),
                ("cannot open postgres://user:", "@h/d: timeout"),
            ] {
                let text = format!("{before}{password}{after}");
                let shown = redact(&text);
                prop_assert!(!shown.contains(&password), "{text}: {shown}");
            }
        }
    }
}
