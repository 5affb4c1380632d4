//! Numbers and text as people and spreadsheets write them.

use std::collections::HashSet;

use stanchion_catalog::html;

use super::columns::meaning;

/// The number 1 in the results of [`number`].
pub(super) const ONE: i128 = 1_000_000;

/// Returns the last `.` or `,` of a number, unless it repeats, and whether it could also separate
/// thousands, as in `1,299`.
pub(super) fn last_mark(text: &str) -> Option<(char, bool)> {
    let text = text.trim_matches(|c: char| !c.is_ascii_digit());
    let (before, after) = text.split_at(text.rfind(['.', ','])?);
    let mark = after
        .chars()
        .next()
        .filter(|mark| !before.contains(*mark))?;
    let is_group = after.len() == 4 && before.len() <= 3 && !before.starts_with('0');
    Some((mark, is_group))
}

/// Parses a decimal number into millionths, ignoring a currency sign. In a case such as `1,299`,
/// only `marks` are decimal marks.
pub(super) fn number(text: &str, marks: &str) -> Option<i128> {
    let (prefix, digits) = text.split_at(text.find(|c: char| c.is_ascii_digit())?);
    let digits = digits.trim_end_matches(|c: char| !c.is_ascii_digit());
    let digits = digits.replace(|c: char| c.is_whitespace() || "'’".contains(c), "");
    let (whole, fraction) = match (prefix.strip_suffix(['.', ',']), last_mark(&digits)) {
        // The dot of `.5` is a decimal mark, and that of `Rs.5` is not.
        (Some(before), _) if !before.ends_with(char::is_alphabetic) => ("0", &*digits),
        (_, Some((mark, is_group))) if !is_group || marks.contains(mark) => {
            digits.split_once(mark)?
        }
        _ => (&*digits, ""),
    };
    let is_grouped = whole
        .rfind(['.', ','])
        .is_none_or(|at| at + 4 == whole.len());
    let whole = whole.replace(['.', ','], "");
    let is_valid =
        is_grouped && whole.len() <= 12 && fraction.bytes().all(|byte| byte.is_ascii_digit());
    let number: i128 = format!("{whole}{fraction:0<6.6}").parse().ok()?;
    let is_negative = prefix.contains(['-', '−']);
    is_valid.then_some(if is_negative { -number } else { number })
}

/// Divides and rounds half up.
pub(super) fn round(number: i128, unit: i128) -> i64 {
    i64::try_from((number + unit / 2).div_euclid(unit)).unwrap_or(i64::MAX)
}

/// Parses a boolean; `None` if the text is empty. Any unknown word, such as `deny`, means "no".
pub(super) fn flag(text: &str) -> Option<bool> {
    (!text.is_empty()).then(|| known_flag(text) == Some(true))
}

/// Parses a boolean; `None` unless the text is known to mean "yes" or "no".
pub(super) fn known_flag(text: &str) -> Option<bool> {
    match text {
        "1" | "1.0" => Some(true),
        "0" | "0.0" => Some(false),
        _ => meaning("value", text).map(|word| word == "yes"),
    }
}

/// Returns at most `max_length` characters, without a space at the end.
pub(super) fn clip(text: &str, max_length: usize) -> &str {
    let end = text
        .char_indices()
        .nth(max_length)
        .map_or(text.len(), |entry| entry.0);
    text[..end].trim_end()
}

/// Replaces each run of spaces and control characters by one space.
pub(super) fn one_line(text: &str) -> String {
    let words = text.split(|c: char| c.is_whitespace() || c.is_control());
    join(words.filter(|word| !word.is_empty()), " ")
}

/// Joins parts without collecting them. A cell can have millions, and a list of them would be many
/// times larger than the text.
pub(super) fn join(parts: impl Iterator<Item = impl AsRef<str>>, separator: &str) -> String {
    let mut text = String::new();
    for (place, part) in parts.enumerate() {
        text.push_str(if place == 0 { "" } else { separator });
        text.push_str(part.as_ref());
    }
    text
}

/// Splits a list, in which a backslash protects a comma.
pub(super) fn list(text: &str) -> Vec<String> {
    let text = clip(text, 100_000).replace("\\,", "\0");
    let items = text.split(',').map(|item| item.trim().replace('\0', ","));
    items.filter(|item| !item.is_empty()).collect()
}

/// The formatted form of a description.
pub(super) enum Markup {
    /// The description has no tag.
    Plain,
    Sanitized(String),
    /// The sanitizer has refused it.
    TooLarge,
}

/// Converts a cell with HTML to its text and its markup. `is_wordpress` keeps line breaks and
/// removes shortcodes.
pub(super) fn description(cell: &str, is_wordpress: bool) -> (String, Markup) {
    let cell = if is_wordpress {
        without_shortcodes(cell)
    } else {
        cell.to_owned()
    };
    let text = html::to_text(&cell, is_wordpress || !cell.contains("</"));
    let is_tag =
        |rest: &str| rest.starts_with(|c: char| c.is_ascii_alphabetic()) && rest.contains('>');
    if !cell.split('<').skip(1).any(is_tag) {
        return (text, Markup::Plain);
    }
    let formatted = html::sanitize(&if is_wordpress {
        paragraphs(&cell)
    } else {
        cell
    });
    // Empty lines separate the short description from the long one.
    let without_empty_lines =
        |html: String| join(html.lines().filter(|line| !line.trim().is_empty()), "\n");
    match formatted {
        Some(html) => (text, Markup::Sanitized(without_empty_lines(html))),
        None => (text, Markup::TooLarge),
    }
}

/// Lists the kinds of warnings for the content that [`description`] removes, or whose meaning it
/// changes.
pub(super) fn losses(cell: &str) -> impl Iterator<Item = &'static str> + use<> {
    const MEDIA: &str =
        "<iframe <video <audio <embed <object <form [video [audio [embed [gallery [vc_video";
    let cell = cell.to_ascii_lowercase();
    let has_media = MEDIA.split(' ').any(|start| cell.contains(start));
    let values = |property: &'static str| {
        let rests = cell.split(property).skip(1);
        rests.filter_map(|rest| Some(rest.trim_start().strip_prefix(':')?.trim_start()))
    };
    let is_zero = |value: &str| {
        value.starts_with('0')
            && !value
                .trim_start_matches(['0', '.'])
                .starts_with(char::is_numeric)
    };
    let mut tags = cell
        .split('<')
        .skip(1)
        .filter_map(|rest| rest.split_once('>'));
    let has_style = cell.contains("line-through")
        || values("display").any(|value| value.starts_with("none"))
        || values("visibility").any(|value| value.starts_with("hidden"))
        || values("opacity").chain(values("font-size")).any(is_zero)
        || tags.any(|(tag, _)| tag.split([' ', '=']).any(|word| word == "hidden"));
    let kinds = [
        has_media.then_some("removed_media"),
        has_style.then_some("removed_style"),
    ];
    kinds.into_iter().flatten()
}

/// Whether an SEO text has a variable of a WordPress plugin, such as `%%title%%`, `%sep%` or
/// `#post_title`.
pub(super) fn has_placeholder(text: &str) -> bool {
    let is_name =
        |name: &str| !name.is_empty() && name.chars().all(|c| c.is_ascii_lowercase() || c == '_');
    let mut enclosed = text
        .split_inclusive('%')
        .skip(1)
        .filter_map(|part| part.strip_suffix('%'));
    let mut tagged = text.split(' ').filter_map(|word| word.strip_prefix('#'));
    enclosed.any(is_name) || tagged.any(|name| is_name(name) && name.contains('_'))
}

/// Marks up the paragraphs and line breaks between the blocks of a text, as WordPress does when it
/// shows it.
pub(super) fn paragraphs(text: &str) -> String {
    let text = text.replace('\r', "");
    let blocks = text
        .split("\n\n")
        .map(str::trim)
        .filter(|block| !block.is_empty());
    let marked = blocks.map(|block| {
        if html::has_block(block) {
            block.to_owned()
        } else {
            format!("<p>{}</p>", block.replace('\n', "<br>"))
        }
    });
    join(marked, "\n")
}

/// Removes `[vc_row]`, `[gallery ids="1"]` and `[b]…[/b]`, but keeps text such as `[2 pack]` and
/// `[new]`.
fn without_shortcodes(text: &str) -> String {
    let ends = text
        .split("[/")
        .skip(1)
        .filter_map(|rest| rest.split_once(']'));
    let closed: HashSet<_> = ends.map(|halves| halves.0).take(10_000).collect();
    let parts = text.split_inclusive(']').map(|part| {
        let Some((before, tag)) = part
            .strip_suffix(']')
            .and_then(|rest| rest.rsplit_once('['))
        else {
            return part;
        };
        let name = tag.trim_start_matches('/').split(' ').next().unwrap_or(tag);
        let is_code = tag.contains(['_', '=']) || closed.contains(name);
        let is_name = name.starts_with(|c: char| c.is_ascii_lowercase());
        if is_code && is_name { before } else { part }
    });
    parts.collect()
}
