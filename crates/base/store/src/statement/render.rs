//! The steps from a statement's template to its text for one database.

use super::{Dialect, Rendered, Statement};

/// A placeholder with its texts for PostgreSQL and SQLite. `$n` stands for any parameter.
const LISTS: [[&str; 3]; 3] = [
    [
        "{in texts $n}",
        "{in SELECT json_array_elements_text($n::text::json)}",
        "{in SELECT value FROM json_each($n)}",
    ],
    [
        "{in ids $n}",
        "{in SELECT json_array_elements_text($n::text::json)::uuid}",
        "{in SELECT unhex(value, '-') FROM json_each($n)}",
    ],
    [
        "{numbers $n}",
        "(SELECT key::uuid AS id, value::bigint AS number FROM json_each_text($n::text::json))",
        "(SELECT unhex(key, '-') AS id, value AS number FROM json_each($n))",
    ],
];

/// Tokens that consist of several words or signs. One that starts with another comes first.
const PHRASES: [&str; 11] = [
    "::text::jsonb",
    "::text::json",
    "::jsonb",
    "::json",
    "::interval",
    "::",
    "now()",
    "clock_timestamp()",
    "timestamptz 'epoch'",
    "interval '1 microsecond'",
    "{in ",
];

/// Whether one of the template's lines depends on this flag.
pub(super) fn has_flag(template: &str, flag: &str) -> bool {
    template
        .lines()
        .flat_map(|line| split_conditions(line).1.split_whitespace())
        .any(|condition| condition.trim_start_matches('!') == flag)
}

pub(super) fn render(statement: &Statement, dialect: Dialect, flags: &[&str]) -> Rendered {
    let is_set =
        |flag: &str| flags.contains(&flag) || (flag == "postgres" && dialect == Dialect::Postgres);
    let lines: Vec<&str> = statement
        .template
        .lines()
        .filter_map(|line| kept(line, is_set))
        .filter(|line| dialect == Dialect::Postgres || !is_row_lock(line))
        .collect();
    let mut text = lines.join("\n");
    if text.contains('{') {
        for (placeholder, replacement) in (statement.placeholders)(dialect) {
            text = text.replace(placeholder, &replacement);
        }
        text = expand_lists(text, dialect);
    }
    translate(statement.name, &text, dialect)
}

/// Removes the condition of a line; `None` for comments and for lines whose condition is false.
fn kept(line: &str, is_set: impl Fn(&str) -> bool) -> Option<&str> {
    if line.trim_start().starts_with("--") {
        return None;
    }
    let (text, conditions) = split_conditions(line);
    let holds = conditions
        .split_whitespace()
        .all(|condition| match condition.strip_prefix('!') {
            Some(absent) => !is_set(absent),
            None => is_set(condition),
        });
    holds.then_some(text.trim_end())
}

fn split_conditions(line: &str) -> (&str, &str) {
    line.split_once("--?").unwrap_or((line, ""))
}

fn is_row_lock(line: &str) -> bool {
    let line = line.trim_start();
    line.starts_with("FOR ") || line == "SKIP LOCKED"
}

fn expand_lists(mut text: String, dialect: Dialect) -> String {
    for number in 1..=last_parameter(&text) {
        for list in LISTS {
            let [placeholder, postgres, sqlite] =
                list.map(|text| text.replace("$n", &format!("${number}")));
            text = match dialect {
                Dialect::Postgres => text.replace(&placeholder, &postgres),
                Dialect::Sqlite => text.replace(&placeholder, &sqlite),
            };
        }
    }
    text
}

fn translate(name: &'static str, text: &str, dialect: Dialect) -> Rendered {
    let mut sql = String::with_capacity(text.len());
    let mut parameters: Vec<&'static str> = Vec::new();
    let mut clock_parameter = None;
    // The text that closes each open brace.
    let mut closers = Vec::new();
    for token in tokens(text) {
        let parameter = parameter_name(token).map(|name| {
            let known = parameters.iter().position(|known| *known == name);
            known.unwrap_or_else(|| {
                parameters.push(name.to_owned().leak());
                parameters.len() - 1
            })
        });
        let translated = match (token, dialect) {
            ("{in ", Dialect::Postgres) => {
                closers.push("))");
                "= ANY (ARRAY(".to_owned()
            }
            ("{in ", Dialect::Sqlite) => {
                closers.push(")");
                "IN (".to_owned()
            }
            ("{", _) => {
                closers.push("}");
                token.to_owned()
            }
            ("}", _) => closers.pop().unwrap_or("}").to_owned(),
            ("now()" | "clock_timestamp()", Dialect::Sqlite) => {
                let number = clock_parameter.get_or_insert_with(|| last_parameter(text) + 1);
                format!("?{number}")
            }
            (_, Dialect::Sqlite) => sqlite_spelling(token),
            (_, Dialect::Postgres) => {
                parameter.map_or_else(|| token.to_owned(), |index| format!("${}", index + 1))
            }
        };
        sql.push_str(&translated);
    }
    Rendered {
        name,
        sql: sql.leak(),
        parameters: parameters.leak(),
        clock_parameter,
    }
}

fn sqlite_spelling(token: &str) -> String {
    if let Some(number) = parameter_number(token) {
        // SQLite would number `$2` by its first occurrence.
        format!("?{number}")
    } else if token.starts_with("stanchion_") {
        token.replace('.', "_")
    } else if token.starts_with(is_in_word) && token.ends_with("_at") {
        format!("{token}_us")
    } else {
        sqlite_equivalent(token).to_owned()
    }
}

fn sqlite_equivalent(token: &str) -> &str {
    match token {
        "::text::jsonb" | "::text::json" | "::jsonb" | "::json" | "::interval" => "",
        "timestamptz 'epoch'" => "0",
        "interval '1 microsecond'" => "1",
        "json_array_elements"
        | "json_array_elements_text"
        | "jsonb_array_elements"
        | "jsonb_array_elements_text" => "json_each",
        "greatest" => "max",
        "least" => "min",
        "at" => "at_us",
        "ctid" => "rowid",
        _ => token,
    }
}

fn last_parameter(text: &str) -> usize {
    tokens(text).filter_map(parameter_number).max().unwrap_or(0)
}

fn parameter_number(token: &str) -> Option<usize> {
    token.strip_prefix('$')?.parse().ok()
}

fn parameter_name(token: &str) -> Option<&str> {
    token
        .strip_prefix(':')
        .filter(|name| name.starts_with(char::is_alphabetic))
}

/// Splits a text into literals, comments, parameters, words and other characters. The name of a
/// schema or table includes its dot.
fn tokens(mut rest: &str) -> impl Iterator<Item = &str> {
    std::iter::from_fn(move || {
        let first = rest.chars().next()?;
        let phrase = PHRASES.into_iter().find(|phrase| rest.starts_with(phrase));
        let length = if let Some(phrase) = phrase {
            Some(phrase.len())
        } else if rest.starts_with("--") {
            rest.find('\n')
        } else if first == '\'' {
            rest[1..].find('\'').map(|inside| inside + 2)
        } else if is_in_word(first) || matches!(first, '$' | ':') {
            let end = rest[1..].find(|c| !is_in_word(c)).map(|others| others + 1);
            end.map(|end| end + usize::from(is_in_word(first) && rest[end..].starts_with('.')))
        } else {
            Some(first.len_utf8())
        };
        let (token, after) = rest.split_at(length.unwrap_or(rest.len()));
        rest = after;
        Some(token)
    })
}

fn is_in_word(c: char) -> bool {
    c.is_ascii_alphanumeric() || c == '_'
}
