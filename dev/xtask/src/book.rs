//! `cargo xtask book`: builds the handbook with mdBook, adds `llms.txt`, and checks the links and
//! anchors of its HTML.

use std::fs;
use std::path::Path;

use anyhow::ensure;

use crate::metadata::Metadata;
use crate::shell;
use crate::test::conda_tool;

/// Version in conda-forge. Building mdBook takes minutes.
const MDBOOK: &str = "0.5.*";
/// Pages that mdBook adds. The first has links to the root of a site, and the second repeats all
/// chapters.
const SKIPPED: [&str; 2] = ["404.html", "print.html"];
/// Start of `llms.txt`, up to the first page.
const LLMS_HEADER: &str = "\
# Stanchion

> A product catalog and inventory backend for online shops.

## Get started
";

pub(crate) fn run() -> anyhow::Result<()> {
    let target = Metadata::load()?.target_directory;
    let book = target.join("book");
    let mut mdbook = conda_tool("mdbook", MDBOOK, &target.join("tools"))?;
    mdbook.arg("build").arg(shell::root().join("docs"));
    shell::run(mdbook.arg("--dest-dir").arg(&book))?;
    let summary = fs::read_to_string(shell::root().join("docs/SUMMARY.md"))?;
    fs::write(book.join("llms.txt"), llms_txt(&summary))?;
    let broken = broken_links(&book.canonicalize()?, &book)?;
    ensure!(broken.is_empty(), "broken links:\n{}", broken.join("\n"));
    Ok(())
}

/// Converts the table of contents to an index for language models, in the format of
/// <https://llmstxt.org>.
fn llms_txt(summary: &str) -> String {
    let mut text = LLMS_HEADER.to_owned();
    for line in summary.lines().skip(1) {
        let line = line
            .trim_start_matches([' ', '-'])
            .replace(".md)", ".html)");
        let prefix = match line.chars().next() {
            Some('#') => "#",
            Some('[') => "- ",
            _ => "",
        };
        text.extend([prefix, line.as_str(), "\n"]);
    }
    text
}

/// Returns the links of all pages below `directory` that lead to no file or anchor of the `book`.
/// External links are not checked.
fn broken_links(book: &Path, directory: &Path) -> anyhow::Result<Vec<String>> {
    let mut broken = Vec::new();
    for entry in fs::read_dir(directory)? {
        let page = entry?.path();
        let is_skipped = SKIPPED.iter().any(|name| page.ends_with(name));
        if page.is_dir() {
            broken.extend(broken_links(book, &page)?);
        } else if page.extension() == Some("html".as_ref()) && !is_skipped {
            let html = fs::read_to_string(&page)?;
            let starts = [" href=\"", " src=\""].map(|start| html.split(start).skip(1));
            let rests = starts.into_iter().flatten();
            let links = rests.filter_map(|rest| rest.split('"').next());
            let missing = links.filter(|link| !link.contains("://") && !exists(book, &page, link));
            broken.extend(missing.map(|link| format!("{}: {link}", page.display())));
        }
    }
    Ok(broken)
}

fn exists(book: &Path, page: &Path, link: &str) -> bool {
    let (name, anchor) = link.split_once('#').unwrap_or((link, ""));
    let file = match name {
        "" => page.to_owned(),
        _ => page.with_file_name(name),
    };
    let is_inside = |file: std::path::PathBuf| file.starts_with(book) && file.is_file();
    let has_anchor = |html: String| html.contains(&format!(" id=\"{anchor}\""));
    file.canonicalize().is_ok_and(is_inside)
        && (anchor.is_empty() || fs::read_to_string(&file).is_ok_and(has_anchor))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn llms_txt_lists_every_page_under_its_part() {
        let summary = "# Summary\n\n[A](a.md)\n\n# Part\n\n- [B](b.md)\n  - [C](c/d.md)\n";
        let pages = "\n- [A](a.html)\n\n## Part\n\n- [B](b.html)\n- [C](c/d.html)\n";
        assert_eq!(llms_txt(summary), format!("{LLMS_HEADER}{pages}"));
    }

    #[test]
    fn a_link_needs_its_file_and_its_anchor_inside_the_book() {
        let directory = tempfile::tempdir().unwrap();
        let book = directory.path().canonicalize().unwrap().join("book");
        fs::create_dir_all(book.join("part")).unwrap();
        fs::write(book.join("../outside.html"), "").unwrap();
        fs::write(book.join("a.html"), "<h1 id=\"top\">").unwrap();
        let broken = |link: &str| {
            fs::write(book.join("part/b.html"), format!("<a href=\"{link}\">")).unwrap();
            broken_links(&book, &book).unwrap().len()
        };
        for link in ["../a.html", "../a.html#top", "https://example.com"] {
            assert_eq!(broken(link), 0, "{link}");
        }
        for link in ["a.html", "../a.html#to", "#top", "../../outside.html"] {
            assert_eq!(broken(link), 1, "{link}");
        }
    }
}
