use axum::extract::Path;
use axum::http::HeaderMap;
use axum::http::header::{ACCEPT, CACHE_CONTROL, CONTENT_SECURITY_POLICY, CONTENT_TYPE, VARY};
use axum::response::IntoResponse;
use pulldown_cmark::{Event, Options, Parser, Tag, TagEnd};
use stanchion_web::problem::{Problem, ProblemKind};

const HANDBOOK: &str = include_str!("../../../../../docs/problems.md");
const STYLE: &str = include_str!("problems.css");
const POLICY: &str = "default-src 'none'; style-src 'unsafe-inline'; frame-ancestors 'none'";

/// Returns the section of the handbook that explains a problem: as HTML for browsers, and as
/// Markdown for other clients.
pub(crate) async fn page(
    Path(name): Path<String>,
    headers: HeaderMap,
) -> Result<impl IntoResponse, Problem> {
    let section = section(&name).ok_or_else(|| Problem::new(ProblemKind::NOT_FOUND))?;
    let accept = headers.get(ACCEPT).and_then(|accept| accept.to_str().ok());
    let (media_type, body) = if accept.is_some_and(|accept| accept.contains("text/html")) {
        ("text/html; charset=utf-8", html(section))
    } else {
        ("text/markdown; charset=utf-8", section.to_owned())
    };
    let headers = [
        (CONTENT_TYPE, media_type),
        (CACHE_CONTROL, "public, max-age=3600"),
        (VARY, "accept"),
        (CONTENT_SECURITY_POLICY, POLICY),
    ];
    Ok((headers, body))
}

/// Renders a section as a page. Links become text, because the server does not have the other
/// chapters.
fn html(section: &str) -> String {
    let title = section
        .lines()
        .next()
        .unwrap_or_default()
        .trim_start_matches("## ");
    let mut page = format!(
        "<!doctype html>\n<html lang=\"en\">\n<meta charset=\"utf-8\">\n<meta name=\"viewport\" content=\"width=device-width\">\n\
         <title>{title} · Stanchion</title>\n<style>{STYLE}</style>\n<main>\n"
    );
    // Without its first character, the heading has the top level.
    let events = Parser::new_ext(&section[1..], Options::ENABLE_TABLES);
    let is_link = |event: &Event<'_>| {
        matches!(
            event,
            Event::Start(Tag::Link { .. }) | Event::End(TagEnd::Link)
        )
    };
    pulldown_cmark::html::push_html(&mut page, events.filter(|event| !is_link(event)));
    page + "<p><a href=\"/docs\">API reference</a></p>\n</main>\n</html>\n"
}

/// Section with the name of the problem as its heading.
fn section(name: &str) -> Option<&'static str> {
    let heading = format!("\n## {name}\n");
    let start = HANDBOOK.find(&heading)? + 1;
    let length = HANDBOOK[start + 1..]
        .find("\n## ")
        .map_or(HANDBOOK.len() - start, |end| end + 2);
    Some(&HANDBOOK[start..start + length])
}
