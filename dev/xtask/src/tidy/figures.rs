//! The figures that the README and the handbook's benchmarks quote are in the lab's reports.
//!
//! A new run replaces a report, and leaves its quotations behind. Each number in a paragraph or a
//! table row must therefore occur in a report that it names, perhaps with more decimals. The rule
//! does not know what a number means, so a small one can match by chance.

use super::File;
use crate::violation::Violation;

const DOCUMENTS: [&str; 2] = ["README.md", "docs/benchmarks.md"];
const REPORTS: &str = "dev/lab/reports/";

pub(super) fn check(files: &[File]) -> Vec<Violation> {
    let documents = files
        .iter()
        .filter(|file| DOCUMENTS.contains(&file.path.as_str()));
    let mut violations = Vec::new();
    for document in documents {
        for (passage, reports) in quotations(&document.text) {
            let measured = measurements(&reports, files);
            for figure in numbers(passage) {
                if !measured.iter().any(|value| rounds_to(*value, &figure)) {
                    let what = format!("{figure} is not in {}", reports.join(" or "));
                    violations.push(Violation::new(&document.path, what));
                }
            }
        }
    }
    violations
}

/// Returns the paragraphs and table rows that have reports. A row also has those of the paragraph
/// before its table.
fn quotations(text: &str) -> Vec<(&str, Vec<&str>)> {
    let mut passages = Vec::new();
    let mut previous = "";
    for block in text.split("\n\n") {
        if block.starts_with('|') {
            for row in block.lines() {
                passages.push((row, [reports_in(previous), reports_in(row)].concat()));
            }
        } else {
            passages.push((block, reports_in(block)));
        }
        previous = block;
    }
    passages.retain(|(_, reports)| !reports.is_empty());
    passages
}

/// Returns the reports that a passage links to, or names as code.
fn reports_in(passage: &str) -> Vec<&str> {
    let links = passage.split(REPORTS).skip(1);
    let linked = links.filter_map(|rest| rest.split([')', '#']).next());
    let code = passage.split('`').skip(1).step_by(2);
    linked
        .chain(code)
        .filter(|name| name.ends_with(".md"))
        .collect()
}

/// Returns all numbers in these reports.
fn measurements(reports: &[&str], files: &[File]) -> Vec<f64> {
    files
        .iter()
        .filter(|file| {
            file.path
                .strip_prefix(REPORTS)
                .is_some_and(|name| reports.contains(&name))
        })
        .flat_map(|report| numbers(&report.text))
        .filter_map(|number| number.parse().ok())
        .collect()
}

/// Returns the numbers of a text without their thousands separators. A version such as 0.3.0 is not
/// a number.
fn numbers(text: &str) -> impl Iterator<Item = String> {
    text.split(|symbol| !matches!(symbol, '0'..='9' | '.' | ','))
        .map(|word| word.trim_matches(['.', ',']).replace(',', ""))
        .filter(|word| word.parse::<f64>().is_ok())
}

fn rounds_to(value: f64, figure: &str) -> bool {
    let decimals = figure.split_once('.').map_or(0, |(_, digits)| digits.len());
    // Formatting alone would round 32.5 to the even 32, where a writer says 33.
    let scale = 10_f64.powi(decimals as i32);
    let rounded = (value * scale).round() / scale;
    format!("{rounded:.decimals$}") == figure
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tidy::{file, shown};

    fn violations(text: &str) -> Vec<String> {
        shown(&check(&[
            file("README.md", text),
            file(
                "dev/lab/reports/shop.md",
                "| a cart | 3381/s, 32.5 ms | 1.92 × plain SQL |",
            ),
            file("dev/lab/reports/jobs.md", "| empty jobs | 14390/s |"),
        ]))
    }

    #[test]
    fn a_quoted_figure_may_be_rounded() {
        for text in [
            "Release 0.3.0 takes 33 ms, at 3,381/s (`shop.md`).",
            "| [a cart](dev/lab/reports/shop.md) | 1.9 × |\n| jobs | 14,390/s | `jobs.md` |",
            "See `shop.md`.\n\nThe build takes 8 minutes.",
        ] {
            assert!(violations(text).is_empty(), "{text}");
        }
    }

    #[test]
    fn a_figure_needs_its_own_report() {
        for (text, expected) in [
            (
                "It is 1.90 times as fast\n(`shop.md`).",
                "1.90 is not in shop.md",
            ),
            (
                "| [a cart](dev/lab/reports/shop.md) | 14,390/s |\n| `jobs.md` |",
                "14390 is not in shop.md",
            ),
            (
                "From `shop.md`:\n\n| a cart | 3,380/s |",
                "3380 is not in shop.md",
            ),
            (
                "It reaches 3,381/s (`carts.md`).",
                "3381 is not in carts.md",
            ),
        ] {
            assert_eq!(violations(text), [format!("README.md: {expected}")]);
        }
    }
}
