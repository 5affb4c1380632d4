//! Splits Rust source into code, comments and string literals.

use std::ops::Range;

/// Parts of a source text. Code and comments keep their lines and columns.
#[derive(Debug, Default)]
pub(super) struct Parts {
    /// The text with comments and the content of literals replaced by spaces.
    pub(super) code: String,
    /// The text with everything except comments replaced by spaces.
    pub(super) comments: String,
}

#[derive(Clone, Copy, Eq, PartialEq)]
enum Kind {
    Code,
    Comment,
    Text,
    Character,
}

/// Splits a source text. An unterminated comment or literal extends to the end of the text.
pub(super) fn divide(text: &str) -> Parts {
    let mut parts = Parts::default();
    let mut rest = text;
    let mut before = ' ';
    while let Some(first) = rest.chars().next() {
        let (kind, length) = next(rest, before);
        let (chunk, after) = rest.split_at(length);
        let blank = blanked(chunk);
        parts.code += if kind == Kind::Code { chunk } else { &blank };
        parts.comments += if kind == Kind::Comment { chunk } else { &blank };
        before = if kind == Kind::Code { first } else { ' ' };
        rest = after;
    }
    parts
}

/// Returns the kind and the length in bytes of the next token of the text.
fn next(rest: &str, before: char) -> (Kind, usize) {
    let starts_word = !before.is_alphanumeric() && before != '_';
    if rest.starts_with("//") {
        return (Kind::Comment, rest.find('\n').unwrap_or(rest.len()));
    }
    if rest.starts_with("/*") {
        return (Kind::Comment, block_comment(rest));
    }
    if starts_word && let Some(length) = raw_string(rest) {
        return (Kind::Text, length);
    }
    if rest.starts_with('"') {
        return (Kind::Text, quoted(rest, '"'));
    }
    if let Some(length) = character(rest) {
        return (Kind::Character, length);
    }
    (Kind::Code, rest.chars().next().map_or(0, char::len_utf8))
}

fn block_comment(rest: &str) -> usize {
    let mut depth = 0;
    let mut at = 0;
    while at < rest.len() {
        if rest[at..].starts_with("/*") {
            depth += 1;
            at += 2;
        } else if rest[at..].starts_with("*/") {
            depth -= 1;
            at += 2;
            if depth == 0 {
                return at;
            }
        } else {
            at += rest[at..].chars().next().map_or(1, char::len_utf8);
        }
    }
    rest.len()
}

/// Returns the length of a raw string such as `r"…"`, `r#"…"#`, `br"…"` or `cr"…"`.
fn raw_string(rest: &str) -> Option<usize> {
    let prefix = ["br", "cr", "r"]
        .into_iter()
        .find(|prefix| rest.starts_with(prefix))?;
    let after = &rest[prefix.len()..];
    let hashes = after.len() - after.trim_start_matches('#').len();
    let body = after[hashes..].strip_prefix('"')?;
    let end = format!("\"{}", "#".repeat(hashes));
    let start = prefix.len() + hashes + 1;
    Some(
        body.find(&end)
            .map_or(rest.len(), |at| start + at + end.len()),
    )
}

fn quoted(rest: &str, quote: char) -> usize {
    let mut escaped = false;
    for (at, symbol) in rest.char_indices().skip(1) {
        match symbol {
            _ if escaped => escaped = false,
            '\\' => escaped = true,
            _ if symbol == quote => return at + 1,
            _ => {}
        }
    }
    rest.len()
}

/// Returns the length of a character literal. A lifetime has no closing quote after its first
/// letter.
fn character(rest: &str) -> Option<usize> {
    let inner = rest.strip_prefix('\'')?;
    let first = inner.chars().next()?;
    if first == '\\' {
        return Some(quoted(rest, '\''));
    }
    let after = &inner[first.len_utf8()..];
    after.starts_with('\'').then_some(first.len_utf8() + 2)
}

fn blanked(chunk: &str) -> String {
    let blank = |symbol: char| {
        if symbol == '\n' {
            "\n".to_owned()
        } else {
            " ".repeat(symbol.len_utf8())
        }
    };
    chunk.chars().map(blank).collect()
}

/// Returns the byte range of the first block `{…}` at or after `from`.
fn braces(code: &str, from: usize) -> Option<Range<usize>> {
    let start = from + code[from..].find(['{', ';'])?;
    let mut depth = 0_usize;
    for (at, symbol) in code[start..].char_indices() {
        match symbol {
            ';' if depth == 0 => return None,
            '{' => depth += 1,
            '}' => {
                depth = depth.checked_sub(1)?;
                if depth == 0 {
                    return Some(start..start + at + 1);
                }
            }
            _ => {}
        }
    }
    None
}

/// Returns the lines, from 1, of `#[cfg(test)]` modules.
pub(super) fn test_lines(code: &str) -> Vec<Range<usize>> {
    code.match_indices("#[cfg(test)]")
        .filter_map(|(at, _)| braces(code, at))
        .map(|range| line_of(code, range.start)..line_of(code, range.end) + 1)
        .collect()
}

/// Returns the line, from 1, of a byte offset.
pub(super) fn line_of(text: &str, at: usize) -> usize {
    1 + text[..at].matches('\n').count()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn code_comments_and_literals_are_told_apart() {
        let text = "let a = \"// no\"; // yes \"no\"\n/* b /* c */ d */ let e = r#\"f \" g\"#;";
        let parts = divide(text);
        assert_eq!(
            parts.code.split_whitespace().collect::<String>(),
            "leta=;lete=;"
        );
        assert_eq!(parts.comments.trim(), "// yes \"no\"\n/* b /* c */ d */");
        assert_eq!(parts.code.len(), text.len());
        assert_eq!(parts.comments.len(), text.len());
    }

    #[test]
    fn lifetimes_characters_and_raw_names_end_where_they_end() {
        let text = r#"fn f<'a>(x: &'a str) -> char { r#type; if x == "\"" { '"' } else { '\'' } }"#;
        let parts = divide(text);
        assert!(parts.code.contains("fn f<'a>(x: &'a str)"));
        assert_eq!(parts.code.matches('}').count(), 3);
    }

    #[test]
    fn a_literal_without_an_end_goes_on_to_the_end() {
        assert_eq!(divide("let a = \"é").code.trim_end(), "let a =");
        assert_eq!(divide("/* é").comments, "/* é");
    }

    #[test]
    fn test_modules_are_found_by_their_braces() {
        let code = "fn a() {}\n#[cfg(test)]\nmod tests {\n    fn b() {}\n}\nfn c() {}\n";
        assert!(test_lines(code) == vec![Range { start: 3, end: 6 }]);
        assert_eq!(test_lines("#[cfg(test)]\nmod tests;\nfn c() {}\n"), []);
    }
}
