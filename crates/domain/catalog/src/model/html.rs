//! Formatted descriptions.

use std::cell::RefCell;
use std::sync::LazyLock;

use html5gum::emitters::callback::CallbackEvent::{EndTag, OpenStartTag};
use html5gum::emitters::callback::{CallbackEmitter, CallbackEvent};
use html5gum::{Span, Tokenizer};

/// Largest number of tags. The time to parse nested elements grows with the square of their number.
pub const MAX_TAGS: usize = 10_000;
/// Largest number of times that HTML is sanitized until it no longer changes.
const MAX_PASSES: usize = 4;
const BLOCKS: &str = "p div br li ul ol dt dd tr table h1 h2 h3 h4 h5 h6 hr blockquote section pre";
/// Elements whose content is not text for readers.
const HIDDEN: [&str; 4] = ["script", "style", "title", "iframe"];

static SANITIZER: LazyLock<ammonia::Builder<'static>> = LazyLock::new(|| {
    let mut builder = ammonia::Builder::default();
    builder.add_clean_content_tags(HIDDEN);
    builder.url_schemes(["http", "https", "mailto", "tel"].into());
    builder
});

thread_local! {
    /// The last input and its result. The variants of a product follow each other, and have the
    /// same description.
    static LAST: RefCell<(String, String)> = RefCell::default();
}

/// Keeps only markup that cannot run a script, load a frame or style the page. Sanitizing the
/// result again does not change it. Returns `None` for more than [`MAX_TAGS`] tags.
pub fn sanitize(html: &str) -> Option<String> {
    LAST.with_borrow_mut(|(input, output)| {
        if html != input && html != output {
            let mut clean = html.replace(|c: char| c.is_control() && !matches!(c, '\n' | '\t'), "");
            // Removing an element can leave a nesting that the parser repairs only in the next
            // pass.
            for _ in 0..MAX_PASSES {
                if clean.matches('<').count() > MAX_TAGS {
                    return None;
                }
                let next = SANITIZER.clean(&clean).to_string();
                let next = next
                    .trim()
                    .replace(|c: char| c.is_control() && !matches!(c, '\n' | '\t'), "");
                if std::mem::replace(&mut clean, next) == clean {
                    break;
                }
            }
            // A cell of a shop file can have megabytes of inline images.
            *input = if html.len() <= 2 * clean.len() + 100_000 {
                html.to_owned()
            } else {
                clean.clone()
            };
            *output = clean;
        }
        Some(output.clone())
    })
}

/// Whether HTML has a paragraph, a list, a table or another block.
pub fn has_block(html: &str) -> bool {
    let tags = html
        .split('<')
        .skip(1)
        .map(|tag| tag.trim_start_matches('/'));
    let mut names = tags.filter_map(|tag| tag.split(|c: char| !c.is_ascii_alphanumeric()).next());
    names.any(|name| {
        name != "br"
            && BLOCKS
                .split(' ')
                .any(|block| block.eq_ignore_ascii_case(name))
    })
}

/// Converts plain text to HTML with a paragraph for each line.
pub(crate) fn from_text(text: &str) -> String {
    let escaped = text
        .replace('&', "&amp;")
        .replace('<', "&lt;")
        .replace('>', "&gt;");
    escaped
        .lines()
        .filter(|line| !line.trim().is_empty())
        .flat_map(|line| ["<p>", line, "</p>"])
        .collect()
}

/// Converts HTML to text with a line for each block. With `keeps_lines`, its line breaks end a line
/// too.
pub fn to_text(html: &str, keeps_lines: bool) -> String {
    let mut text = String::new();
    let mut is_hidden = false;
    let line_break = if keeps_lines { "\n" } else { " " };
    let mut emitter = CallbackEmitter::new(|event: CallbackEvent<'_>, _: Span<()>| {
        let is = |names: &str, name: &[u8]| names.split(' ').any(|known| known.as_bytes() == name);
        match event {
            OpenStartTag { name } if HIDDEN.iter().any(|tag| tag.as_bytes() == name) => {
                is_hidden = true;
            }
            EndTag { .. } if is_hidden => is_hidden = false,
            EndTag { name } if is("td th", name) => text.push(' '),
            OpenStartTag { name } | EndTag { name } if is(BLOCKS, name) => text.push('\n'),
            CallbackEvent::String { value } if !is_hidden => {
                text += &String::from_utf8_lossy(value).replace('\n', line_break);
            }
            _ => {}
        }
        None::<()>
    });
    emitter.naively_switch_states(true);
    Tokenizer::new_with_emitter(html, emitter).for_each(drop);
    let mut lines = String::new();
    for line in text.lines() {
        let words = line.split(|c: char| c.is_whitespace() || c.is_control());
        for (at, word) in words.filter(|word| !word.is_empty()).enumerate() {
            let gap = if at > 0 { " " } else { "\n" };
            lines.extend([if lines.is_empty() { "" } else { gap }, word]);
        }
    }
    lines
}

#[cfg(test)]
mod tests {
    use stanchion_testkit::small_or_large;

    use super::*;

    #[test]
    fn formatting_stays_and_everything_active_goes() {
        let table = r#"<table><tbody><tr><td colspan="2"><b>Wool</b></td></tr></tbody></table><ul><li>Warm</li></ul>"#;
        for (html, expected) in [
            (table, table),
            (
                "<p onclick=a() style=b class=c>Hi<script>a()</script><style>p{}</style>",
                "<p>Hi</p>",
            ),
            (
                "<a href='java\0script:a()'>x</a>",
                r#"<a rel="noopener noreferrer">x</a>"#,
            ),
            (
                "<img src=/a.png onerror=a()><iframe src=b>c</iframe><form><input>",
                r#"<img src="/a.png">"#,
            ),
            (
                "<p><button><p>one</p></button></p>&#1;",
                "<p></p><p>one</p><p></p>",
            ),
        ] {
            assert_eq!(sanitize(html).as_deref(), Some(expected));
            assert_eq!(SANITIZER.clean(expected).to_string(), expected);
        }
        // The end tags that the parser adds count too. Paragraphs do not nest, so they are parsed
        // much faster.
        let unclosed = small_or_large("<p>", "<div>");
        assert_eq!(sanitize(&unclosed.repeat(MAX_TAGS)), None);
    }
}
