//! The start of a response, without the secrets of its request.
//!
//! Error pages often repeat the request, as in `Cannot POST /hooks/SECRET`, and more people can
//! read the excerpt than know the secret.

use std::cmp::Reverse;

use stanchion_kernel::settings::Secret;

/// Number of characters in an excerpt.
const KEPT_CHARS: usize = 500;
/// Length from which a part of a secret is hidden too. Shorter ones are mostly ordinary words, such
/// as `hooks`.
const MIN_PART_BYTES: usize = 8;

/// Returns the start of a text, without the secrets and their longer parts. A receiver may quote
/// only the token of a header, or escape the punctuation in it.
pub(super) fn excerpt(mut text: &str, secrets: &[&str]) -> String {
    let mut hidden = Vec::new();
    for secret in secrets.iter().filter(|secret| secret.len() > 1) {
        let fields = secret.split(['/', '&', '=', ' ']);
        let words = secret.split(|c: char| !c.is_ascii_alphanumeric());
        let decoded = secret.split('%').skip(1).filter_map(|rest| rest.get(2..));
        let parts = fields.chain(words).chain(decoded);
        hidden.extend(parts.filter(|part| part.len() >= MIN_PART_BYTES));
        hidden.push(secret);
    }
    hidden.sort_by_key(|secret| Reverse(secret.len()));
    let mut kept = Vec::new();
    while kept.len() < KEPT_CHARS
        && let Some(next) = text.chars().next()
    {
        if let Some(rest) = hidden.iter().find_map(|secret| text.strip_prefix(secret)) {
            kept.extend(Secret::HIDDEN.chars());
            text = rest;
        } else {
            kept.push(next);
            text = &text[next.len_utf8()..];
        }
    }
    kept.into_iter().take(KEPT_CHARS).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_secret_is_hidden_even_if_it_is_split_or_escaped() {
        let secrets = [
            "/",
            "/hooks/k3yk3yk3y",
            "v=1&token=ab-cd-ef-gh",
            "aaaa1111%2Bbbbb2222",
        ];
        for (response, expected) in [
            ("Cannot POST /hooks/k3yk3yk3y", "Cannot POST ***"),
            (r"\/hooks\/k3yk3yk3y", r"\/hooks\/***"),
            ("ungültig: ab-cd-ef-gh", "ungültig: ***"),
            ("aaaa1111+bbbb2222", "***+***"),
        ] {
            assert_eq!(excerpt(response, &secrets), expected);
        }
        let padding = "ä".repeat(KEPT_CHARS - 2);
        let cut = excerpt(&format!("{padding}k3yk3yk3y"), &secrets);
        assert_eq!(cut, padding + "**");
    }
}
