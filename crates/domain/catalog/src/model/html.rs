//! Formatted descriptions.

mod attributes;
mod cost;
mod sanitize;

use html5gum::emitters::callback::CallbackEvent::{EndTag, OpenStartTag};
use html5gum::emitters::callback::{CallbackEmitter, CallbackEvent};
use html5gum::{Span, Tokenizer};

pub use self::sanitize::sanitize;

const BLOCKS: &str = "p div br li ul ol dt dd tr table h1 h2 h3 h4 h5 h6 hr blockquote section pre";
/// Elements whose content is not text for readers.
const HIDDEN: [&str; 4] = ["script", "style", "title", "iframe"];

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
