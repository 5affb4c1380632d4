//! Removes credentials and personal data from error messages and log lines.
//!
//! Error messages often quote their input: a connection string, a header, the row that violates a
//! constraint. A report is read by more people than the logs, and is kept for longer. No filter can
//! recognize every secret, so this one looks for the usual forms.

use crate::Name;
use crate::signals::has_word;

/// Replacement for removed text.
pub(crate) const REMOVED: &str = "…";
/// Length of the start of a text that is examined, and length from which a [`Name`] drops the rest.
const MAX_BYTES: usize = 1_000;
const MAX_KEPT: usize = 200;
/// Starts of words that name a credential, as in `password=x` or `apiKey: x`.
#[rustfmt::skip]
const CREDENTIALS: &[&str] = &[
    "pass", "pwd", "secret", "token", "key", "apikey", "auth", "cookie", "session", "credential", "signature", "jwt",
];
/// Phrases that a credential follows after a space, as in a header, in SQL or on a command line.
#[rustfmt::skip]
const PHRASES: &[&str] = &[
    "bearer", "basic", "identified by", "password is", "token is", "secret is", "key is", "AUTH", "PASSWORD", "--password", "--token", "-p", "-u",
];
/// Length from which a mix of letters and digits can be a token, and number of digits of a card or
/// phone number.
const TOKEN_LENGTH: usize = 16;
const LONG_NUMBER: usize = 11;
/// Smallest number of digits of a phone number with a country code.
const PHONE_NUMBER: usize = 9;

/// Returns the text without the values of credentials, without quoted values that are no
/// identifiers, and without email addresses, tokens and long numbers. URLs keep only their host and
/// path.
pub(crate) fn without_secrets(text: &str) -> Name {
    let mut kept = String::new();
    let mut rest = &text[..text.floor_char_boundary(MAX_BYTES)];
    while let Some(next) = rest.chars().next().filter(|_| kept.len() < MAX_KEPT) {
        let is_credential = follows_credential(&kept);
        let tail = &rest[next.len_utf8()..];
        let starts_word = !kept.ends_with(char::is_alphanumeric);
        rest = match next {
            '"' | '\'' | '`' if starts_word => {
                let (inner, after) = tail.split_once(next).unwrap_or((tail, ""));
                let value = match next {
                    _ if is_credential => REMOVED.into(),
                    // Double quotes also enclose the fields of structured logs, which can be whole
                    // sentences.
                    '"' if kept.ends_with(['=', ':']) => without_secrets(inner),
                    _ if inner
                        .chars()
                        .all(|c| c.is_alphanumeric() || "_.-/".contains(c)) =>
                    {
                        word(inner).into()
                    }
                    _ => REMOVED.into(),
                };
                kept += &format!("{next}{value}{next}");
                after
            }
            // PostgreSQL prints rows as `Key (email)=(x)` and `row contains (x)`.
            '(' if kept.ends_with(")=") || kept.ends_with("contains ") => {
                kept += &format!("({REMOVED})");
                tail.rsplit_once(')').map_or("", |(_, after)| after)
            }
            '0'..='9' if starts_word && let Some(after) = after_spaced_number(rest) => {
                kept += REMOVED;
                after
            }
            '+' if starts_word
                && !is_credential
                && let Some(after) = after_phone_number(tail) =>
            {
                kept += REMOVED;
                after
            }
            _ if is_separator(next) && (!is_credential || next.is_whitespace() || next == '>') => {
                kept.push(next);
                tail
            }
            _ => {
                let token = rest.split(char::is_whitespace).next().unwrap_or(rest);
                let end = if is_credential || token.contains("://") || token.contains('?') {
                    token.len()
                } else {
                    token.find(is_separator).unwrap_or(token.len())
                };
                // The name of a credential ends at its colon.
                let colon = token[..end].find(':').map(|at| at + 1);
                let end = colon
                    .filter(|at| !is_credential && follows_credential(&token[..*at]))
                    .unwrap_or(end);
                let is_scheme = PHRASES[..2]
                    .iter()
                    .any(|phrase| phrase.eq_ignore_ascii_case(token));
                if !is_credential || is_scheme {
                    kept += &word(&token[..end]);
                } else if token.ends_with(';') {
                    // The pairs of a cookie can have any names.
                    return format!("{kept}{REMOVED}").into();
                } else {
                    kept += REMOVED;
                }
                &rest[end..]
            }
        };
    }
    kept.into()
}

fn is_separator(c: char) -> bool {
    c.is_whitespace() || "=,;()[]{}<>&\"".contains(c)
}

/// Returns the text after a card or phone number that is written in groups.
fn after_spaced_number(text: &str) -> Option<&str> {
    let after = text.trim_start_matches(|c: char| c.is_ascii_digit() || c == ' ');
    let number = text[..text.len() - after.len()].trim_end();
    let is_long = number.bytes().filter(u8::is_ascii_digit).count() >= LONG_NUMBER;
    (is_long && number.contains(' ')).then(|| &text[number.len()..])
}

/// Returns the text after a phone number that starts with its country code. A leading zero belongs
/// to a time zone.
fn after_phone_number(text: &str) -> Option<&str> {
    let after = text.trim_start_matches(|c: char| c.is_ascii_digit() || " -./()".contains(c));
    let number = text[..text.len() - after.len()].trim_end_matches(|c: char| !c.is_ascii_digit());
    let is_long = number.bytes().filter(u8::is_ascii_digit).count() >= PHONE_NUMBER;
    (is_long && !number.starts_with('0')).then(|| &text[number.len()..])
}

/// Whether the text ends with one of the [`PHRASES`], or with the name of a credential and `=`,
/// `:`, `=>` or the end of its tag.
fn follows_credential(text: &str) -> bool {
    let trimmed = text.trim_end();
    let name = trimmed.trim_end_matches(['=', ':', '>', '"', '\'', ' ']);
    let last = name
        .rsplit(is_separator)
        .next()
        .unwrap_or(name)
        .to_ascii_lowercase();
    let lower = trimmed.to_ascii_lowercase();
    // A phrase in capitals is a command, which also is an ordinary word.
    let ends_with = |phrase: &&str| {
        let before = lower.strip_suffix(phrase).or(trimmed.strip_suffix(phrase));
        before.is_some_and(|before| !before.ends_with(char::is_alphanumeric))
    };
    if !trimmed.ends_with(['=', ':', '>']) {
        return text.ends_with(' ') && PHRASES.iter().any(ends_with);
    }
    // A type such as `KeyError` is followed by its message, and a closing tag by other text.
    if last.ends_with("error") || last.ends_with("exception") || last.starts_with('/') {
        return false;
    }
    has_word(&last, CREDENTIALS)
        || CREDENTIALS
            .iter()
            .any(|credential| last.ends_with(credential))
}

/// Cleans one word or URL.
fn word(text: &str) -> String {
    if let Some((scheme, rest)) = text.split_once("://") {
        // A password can contain any character, so everything before the last `@` is removed.
        let address = rest.rsplit('@').next().unwrap_or(rest);
        // A line can be cut off before the `@`. The password then stands where the port should be.
        let port = address
            .split('/')
            .next()
            .and_then(|authority| authority.split_once(':'));
        return if port.is_some_and(|(_, port)| port.starts_with(char::is_alphabetic)) {
            format!("{}://{REMOVED}", word(scheme))
        } else {
            format!("{}://{}", word(scheme), word(address))
        };
    }
    // The client of MySQL takes its password as `-pSECRET`.
    if text.starts_with("-p") && text.len() > 2 {
        return format!("-p{REMOVED}");
    }
    let is_secret = |part: &str| {
        let digits = part.bytes().filter(u8::is_ascii_digit).count();
        let is_number = part
            .bytes()
            .all(|c| c.is_ascii_digit() || b"+-".contains(&c));
        let is_date = part.find('-') == Some(4) && part.rfind('-') == Some(7);
        part.contains('@')
            || part.contains("%40")
            || (is_number && digits >= LONG_NUMBER)
            || (part.len() >= TOKEN_LENGTH && digits >= 2 && !is_date && !is_dotted_name(part))
    };
    let (path, query) = text.split_once('?').unwrap_or((text, ""));
    let mut kept = String::new();
    if path.contains('@') && !path.contains('/') {
        return REMOVED.to_owned();
    }
    for segment in path.split_inclusive(['/', ':']) {
        let part = segment.trim_end_matches(['/', ':']);
        kept.extend([
            if is_secret(part) { REMOVED } else { part },
            &segment[part.len()..],
        ]);
    }
    if path.len() < text.len() {
        kept.extend(["?", if query.is_empty() { "" } else { REMOVED }]);
    }
    kept
}

/// Whether a word is a host name or a class, whose parts are short or have at most one digit.
fn is_dotted_name(word: &str) -> bool {
    let is_plain =
        |part: &str| part.len() < TOKEN_LENGTH || part.matches(char::is_numeric).count() < 2;
    word.contains('.') && word.split('.').all(is_plain)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn secrets_are_removed() {
        #[rustfmt::skip]
        let cases = [
            ("cannot reach postgres://shop:p@ss/w0rd@db:5432/shop?password=x now", "cannot reach postgres://db:5432/shop?… now"),
            ("cannot reach postgres://shop:hunt", "cannot reach postgres://…"),
            ("GET /pay?card=4111&x=1 failed", "GET /pay?… failed"),
            ("host=db password=hun,ter2 user=shop", "host=db password=… user=shop"),
            ("Authorization: Bearer abc was rejected", "Authorization: Bearer … was rejected"),
            (r#"{"apiKey": "abc def", "x-auth-token":"abc"}"#, r#"{"apiKey": "…", "x-auth-token":"…"}"#),
            ("CREATE USER a IDENTIFIED BY 'abc'; AUTH abc", "CREATE USER a IDENTIFIED BY '…'; AUTH …"),
            ("mysql -pabc, curl -u bob:abc, x --password abc", "mysql -p…, curl -u … x --password …"),
            (r#"the password is abc <password>abc</password> :password => "abc""#, r#"the password is … <password>… :password => "…""#),
            ("Cookie: a=abc; b=abc", "Cookie: …"),
            ("card 4111 1111 1111 1111 was declined", "card … was declined"),
            ("DB_PASSWORD:abc is wrong", "DB_PASSWORD:… is wrong"),
            ("Key (name)=(Ann (Lee)) already exists.", "Key (name)=(…) already exists."),
            ("call +49 171 5550123 or +1 (415) 555-0123.", "call … or …."),
            ("/users/ann%40example.com/cart", "/users/…/cart"),
            ("no user ann@example.com", "no user …"),
            ("Duplicate entry 'Ann Lee' for key 'users.name'", "Duplicate entry '…' for key 'users.name'"),
            ("card 4111-1111-1111-1111 of +4915112345678", "card … of …"),
            ("sk_live_4eC39HqLyjWDarjtT1zdp7dc is revoked", "… is revoked"),
            ("bad eyJhbGciOiJIUzI1NiJ9.eyJzdWIiOiIxMjM0NTY3ODkwIn0.SflKxwRJSMeKKF2QT4", "bad …"),
            ("POST https://hooks.example/T01/x8Yq2LmN7pQr4StUvWx1", "POST https://hooks.example/T01/…"),
        ];
        for (text, kept) in cases {
            assert_eq!(&*without_secrets(text), kept);
        }
    }

    #[test]
    fn what_an_engineer_needs_is_kept() {
        for text in [
            "connect ECONNREFUSED 127.0.0.1:5432",
            "psycopg2.errors.QueryCanceled: canceling statement due to statement timeout",
            r#"password authentication failed for user "shop""#,
            r#"relation "orders" doesn't exist"#,
            "TypeError: Cannot read properties of undefined (reading 'name')",
            "KeyError: 'price'",
            "expired at 08:43:04 +0100 2026-01-29, +250 ms",
            "no route to db-1.eu-west-1.example.com at 2026-01-29T08:43:04Z",
            r#"request failed (status=503, detail="The database is unavailable.")"#,
        ] {
            assert_eq!(&*without_secrets(text), text);
        }
    }

    proptest! {
        #[test]
        fn any_text_is_accepted(text in r#"(key|://|[ =:"'`()?@/é1a])*"#) {
            prop_assert!(without_secrets(&text).len() <= 200);
        }
    }
}
