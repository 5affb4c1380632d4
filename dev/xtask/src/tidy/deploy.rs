//! Static checks of the container files. The test machines have no container engine.

mod compose;
mod dockerfile;

use super::File;
use crate::violation::Violation;

pub(super) fn check(files: &[File]) -> Vec<Violation> {
    let mut violations = Vec::new();
    for file in files {
        let problems = match file.path.as_str() {
            "deploy/Dockerfile" => dockerfile::problems(&file.text),
            "deploy/compose.yml" => compose::problems(&file.text),
            _ => continue,
        };
        violations.extend(
            problems
                .into_iter()
                .map(|what| Violation::new(&file.path, what)),
        );
    }
    violations
}

/// Returns the reason why an image name is not pinned.
fn unpinned(image: &str) -> Option<String> {
    let tag = image
        .rsplit('/')
        .next()
        .and_then(|name| name.split_once(':'));
    match tag {
        None => Some(format!("{image} has no tag")),
        Some((_, "latest")) => Some(format!("{image} is whatever came last")),
        Some((_, tag))
            if !tag.contains(|symbol: char| symbol.is_ascii_digit() || symbol == '-') =>
        {
            Some(format!("{image} names no version"))
        }
        Some(_) => None,
    }
}
