use super::{Block, blocks};
use crate::Incident;
use crate::statistics::quantity;

/// Returns the report as Markdown.
pub fn markdown(incident: &Incident) -> String {
    render(incident, escape, escape_item, "\n\n")
}

/// Returns the report for a terminal. It is Markdown without escapes and with fewer empty lines.
pub fn plain(incident: &Incident) -> String {
    render(incident, str::to_owned, str::to_owned, "\n")
}

fn render(
    incident: &Incident,
    escape: fn(&str) -> String,
    escape_item: fn(&str) -> String,
    gap: &str,
) -> String {
    let mut text = String::new();
    let expand = |block| match block {
        Block::Quiet(blocks) => blocks,
        block => vec![block],
    };
    for block in blocks(incident).into_iter().flat_map(expand) {
        let separator = if matches!(block, Block::Heading(..)) {
            "\n\n"
        } else {
            gap
        };
        let lines = match block {
            Block::Heading(level, title) => {
                vec![format!("{} {}", "#".repeat(level), escape(&title))]
            }
            Block::Paragraph(paragraph) => vec![escape(&paragraph)],
            Block::List(items) => {
                let code = |query: Option<&str>| {
                    query
                        .map(|query| format!("{gap}      {query}"))
                        .unwrap_or_default()
                };
                items
                    .iter()
                    .map(|(item, query)| format!("* {}{}", escape_item(item), code(*query)))
                    .collect()
            }
            Block::Table(rows) => table(&rows, escape),
            Block::Command(command) => vec![format!("    {command}")],
            Block::Charts(_) | Block::Quiet(_) => Vec::new(),
            Block::Waterfall(exemplar) => {
                let spans = exemplar.spans.iter();
                spans
                    .map(|span| {
                        let error = span.error.iter().map(|error| format!("  [{error}]"));
                        format!(
                            "    {:>10}  {}{}{}",
                            quantity(span.duration_ms, "ms"),
                            "  ".repeat(span.depth as usize),
                            span.name,
                            error.collect::<String>()
                        )
                    })
                    .collect()
            }
        };
        if !lines.is_empty() {
            text.extend([separator, &lines.join("\n")]);
        }
    }
    format!("{}\n", text.trim_start())
}

fn table(rows: &[[String; 4]], escape: fn(&str) -> String) -> Vec<String> {
    let mut lines = vec!["|".to_owned(); rows.len() + 1];
    for column in 0..4 {
        let mut cells: Vec<_> = rows.iter().map(|row| escape(&row[column])).collect();
        // One long statement must not widen all rows.
        let width = cells.iter().map(String::len).fold(0, usize::max).min(60);
        cells.insert(1, "-".repeat(width));
        for (line, cell) in lines.iter_mut().zip(cells) {
            *line += &format!(" {cell:width$} |");
        }
    }
    lines
}

/// Escapes the characters that start HTML, links, code, emphasis and cells.
fn escape(text: &str) -> String {
    text.chars()
        .flat_map(|c| {
            "\\`*<[]|"
                .contains(c)
                .then_some('\\')
                .into_iter()
                .chain([c])
        })
        .collect()
}

/// Also escapes the marker of a block. After a nested list, an indented query would be a paragraph
/// with raw HTML.
fn escape_item(text: &str) -> String {
    let text = escape(text.trim_start());
    let rest = text.trim_start_matches(|c: char| c.is_ascii_digit());
    let digits = &text[..text.len() - rest.len()];
    let is_marker = match digits {
        "" => rest.starts_with(['#', '>', '-', '+', '~', '_']),
        _ => rest.starts_with(". ") || rest.starts_with(") "),
    };
    if is_marker {
        format!("{digits}\\{rest}")
    } else {
        text
    }
}
