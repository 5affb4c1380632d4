//! The terms of the field: a limit on words for which engineers have a more usual one, in prose and in identifiers.
//!
//! Some uses are right, such as a member of a cluster, so the rule limits their frequency instead of forbidding them.

use super::File;
use crate::violation::Violation;

/// Most uses for each 10,000 lines.
const LIMIT: usize = 30;
const ENDINGS: &[&str] = &[".rs", ".sql", ".lua", ".md", ".js", ".html"];
const SKIPPED: &[&str] = &["CHANGELOG.md", "dev/xtask/src/tidy/terms.rs"];
/// Counted words, each with its replacement.
const TERMS: &[(&str, &str)] = &[
    ("answer", "response or result"),
    ("catalogue", "catalog"),
    ("colour", "color"),
    ("envelope", "middleware"),
    ("folder", "directory"),
    ("member", "field"),
    ("picture", "image"),
    ("piece", "unit or chunk"),
    ("processor", "CPU"),
    ("program", "binary, server or tool"),
    ("whole number", "integer"),
];

pub(super) fn check(files: &[File]) -> Vec<Violation> {
    let counted = files.iter().filter(|file| is_counted(file));
    let text: String = counted.map(|file| lowercase_words(&file.text)).collect();
    let lines = text.lines().count();
    let mut total = 0;
    let mut advice = String::new();
    for (word, usual) in TERMS {
        let uses = count(&text, word);
        total += uses;
        if uses > 0 {
            advice += &format!("\n{uses:>6} {word}: write {usual}");
        }
    }
    if total * 10_000 <= LIMIT * lines {
        return Vec::new();
    }
    let what =
        format!("{total} unusual terms in {lines} lines (at most {LIMIT} for 10,000){advice}");
    vec![Violation::new("the repository", what)]
}

fn is_counted(file: &File) -> bool {
    ENDINGS.iter().any(|ending| file.has_ending(ending)) && !SKIPPED.contains(&file.path.as_str())
}

/// Converts to lowercase, with a space between the words of a name in camel case.
fn lowercase_words(text: &str) -> String {
    let mut words = String::with_capacity(text.len());
    let mut after_lowercase = false;
    for symbol in text.chars() {
        if after_lowercase && symbol.is_ascii_uppercase() {
            words.push(' ');
        }
        words.push(symbol.to_ascii_lowercase());
        after_lowercase = symbol.is_ascii_lowercase();
    }
    words
}

/// Counts a word and its plural, but not longer words that contain it.
fn count(text: &str, word: &str) -> usize {
    let is_letter = |symbol: char| symbol.is_ascii_lowercase();
    let is_whole = |(start, _): &(usize, &str)| {
        let rest = &text[start + word.len()..];
        let rest = rest.strip_prefix('s').unwrap_or(rest);
        !text[..*start].ends_with(is_letter) && !rest.starts_with(is_letter)
    };
    text.match_indices(word).filter(is_whole).count()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tidy::{file, shown};

    #[test]
    fn words_count_in_prose_and_in_identifiers() {
        for (text, expected) in [
            ("A member. Members!", 2),
            ("MAX_MEMBERS, JsonMember, member_name", 3),
            ("remember the membership", 0),
        ] {
            assert_eq!(count(&lowercase_words(text), "member"), expected, "{text}");
        }
    }

    #[test]
    fn one_use_beyond_the_limit_is_a_violation() {
        let text = "A picture.\n".repeat(LIMIT) + &"\n".repeat(10_000 - LIMIT - 1);
        let with = |path, line| shown(&check(&[file("a.md", &text), file(path, line)]));
        assert_eq!(with("a.rs", "// An image.\n"), [""; 0]);
        let found = with("a.rs", "// A folder.\n");
        assert!(found[0].contains("31 unusual terms in 10000 lines"));
        assert!(found[0].contains("1 folder: write directory"));
    }

    #[test]
    fn data_files_and_the_list_of_words_do_not_count() {
        let files = ["a.json", "dev/xtask/src/tidy/terms.rs"].map(|path| file(path, "answer\n"));
        assert!(check(&files).is_empty());
    }
}
