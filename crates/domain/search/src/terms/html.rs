//! Text of HTML. Plain text with `<` and `&` stays as it is.

use std::borrow::Cow;

/// Elements that can occur inside a word.
const INLINE: [&str; 8] = ["b", "i", "u", "em", "strong", "sub", "sup", "wbr"];

/// Removes tags, comments, scripts and styles, in linear time.
pub(super) fn without_markup(html: &str) -> Cow<'_, str> {
    if !html.contains('<') {
        return html.into();
    }
    let lower = html.to_ascii_lowercase();
    let mut text = String::new();
    let mut rest = lower.as_str();
    while let Some((before, tag)) = rest.split_once('<') {
        text.push_str(before);
        rest = tag;
        let name = tag_name(tag);
        if !name.is_some_and(|name| INLINE.contains(&name)) {
            text.push(' ');
        }
        if let Some(name) = name {
            let Some(after) = skip(name, tag) else {
                break;
            };
            rest = after;
        }
    }
    (text + rest).into()
}

/// Reads the name after `<`; `None` if no tag starts here. Comments and declarations have an empty
/// name.
fn tag_name(tag: &str) -> Option<&str> {
    if tag.starts_with(['!', '?']) {
        return Some("");
    }
    let tag = tag.strip_prefix('/').unwrap_or(tag);
    let end = tag.find(|c: char| !c.is_ascii_alphanumeric() && c != '-' && c != ':')?;
    let (name, rest) = tag.split_at(end);
    let is_tag = name.starts_with(|c: char| c.is_ascii_alphabetic())
        && rest.starts_with(|c: char| c.is_ascii_whitespace() || c == '>' || c == '/');
    is_tag.then_some(name)
}

/// Returns the text after a tag, a comment, a script or a style; `None` if it has no end.
fn skip<'a>(name: &str, mut tag: &'a str) -> Option<&'a str> {
    if tag.starts_with("!--") {
        return Some(tag.split_once("-->")?.1);
    }
    if matches!(name, "script" | "style") && !tag.starts_with('/') {
        tag = tag.split_once(&format!("</{name}"))?.1;
    }
    loop {
        let (before, after) = tag.split_at(tag.find(['>', '='])? + 1);
        if before.ends_with('>') {
            return Some(after);
        }
        tag = after.trim_start();
        if let Some(quote @ ('"' | '\'')) = tag.chars().next() {
            tag = tag[1..].split_once(quote)?.1;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn only_markup_is_removed() {
        for (html, expected) in [
            ("<DIV title='a > b'>one<br/>two</DIV>", "one two"),
            ("<b>w</b>ool<!-- <p>old</p> -->", "wool"),
            (
                "<style>p > a {}</style>one<script>a<b</script>two",
                "one two",
            ),
            ("weight <5 kg, length > 2 m", "weight 5 kg, length > 2 m"),
            ("if a<c then", "if a c then"),
        ] {
            let text = without_markup(html);
            assert_eq!(
                text.split_whitespace().collect::<Vec<_>>().join(" "),
                expected
            );
        }
    }

    proptest! {
        #[test]
        fn the_text_is_never_longer(html in "(<|>|/|=|'|!--|-->|style|b|é| ){0,30}") {
            prop_assert!(without_markup(&html).len() <= html.len());
        }
    }
}
