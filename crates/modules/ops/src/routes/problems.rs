use axum::extract::Path;
use axum::http::header::{CACHE_CONTROL, CONTENT_TYPE};
use axum::response::IntoResponse;
use stanchion_web::problem::{Problem, ProblemKind};

const HANDBOOK: &str = include_str!("../../../../../docs/problems.md");

/// Returns the section of the handbook that explains a problem.
pub(crate) async fn page(Path(name): Path<String>) -> Result<impl IntoResponse, Problem> {
    let section = section(&name).ok_or_else(|| Problem::new(ProblemKind::NOT_FOUND))?;
    let headers = [
        (CONTENT_TYPE, "text/markdown; charset=utf-8"),
        (CACHE_CONTROL, "public, max-age=3600"),
    ];
    Ok((headers, section))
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
