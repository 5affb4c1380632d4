//! The problems of an operation.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use utoipa::openapi::{Content, Ref, RefOr, Response, ResponseBuilder};

use crate::problem::{MEDIA_TYPE, ProblemKind};

/// Responses of an operation by their status.
pub type Responses = BTreeMap<String, RefOr<Response>>;

/// Declares sets of problem types for `responses(…)` of `#[utoipa::path]`. Those of the middleware
/// are added to every operation.
#[macro_export]
macro_rules! problem_sets {
    ($visibility:vis struct; $($(#[doc = $doc:literal])+ $name:ident = [$($kind:expr),+ $(,)?];)+) => {$(
        $(#[doc = $doc])+
        $visibility struct $name;

        impl ::utoipa::IntoResponses for $name {
            fn responses() -> $crate::describe::Responses {
                let mut responses = $crate::describe::Responses::new();
                $($crate::describe::add_problem(&mut responses, $kind);)+
                responses
            }
        }
    )+};
}

problem_sets! {
    pub struct;
    /// Problems of a JSON body.
    ContentProblems = [
        ProblemKind::INVALID_JSON, ProblemKind::PAYLOAD_TOO_LARGE, ProblemKind::UNSUPPORTED_MEDIA_TYPE, ProblemKind::VALIDATION,
    ];
}

/// Adds a problem to the responses of an operation. Problems with the same status share one
/// response.
pub fn add_problem(responses: &mut Responses, kind: ProblemKind) {
    let text = format!("{} (`{}`)", kind.title(), kind.name());
    match responses.entry(kind.status().as_u16().to_string()) {
        Entry::Occupied(mut entry) => {
            if let RefOr::T(response) = entry.get_mut()
                && !response.description.contains(kind.name())
            {
                response.description.push_str("; ");
                response.description.push_str(&text);
            }
        }
        Entry::Vacant(entry) => {
            let content = Content::new(Some(RefOr::Ref(Ref::from_schema_name("Problem"))));
            let response = ResponseBuilder::new()
                .description(text)
                .content(MEDIA_TYPE, content);
            entry.insert(RefOr::T(response.build()));
        }
    }
}
