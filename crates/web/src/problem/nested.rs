use serde::Serialize;
use serde_json::Value;

use super::Problem;

/// Error of one item, in the format of RFC 9457. It has no `instance`, because the items of a
/// request share its id.
#[derive(Serialize)]
pub struct NestedProblem(Value);

impl From<Problem> for NestedProblem {
    fn from(problem: Problem) -> Self {
        Self(serde_json::from_slice(&problem.to_json("")).unwrap_or_default())
    }
}
