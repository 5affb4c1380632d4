//! Lets a client send back the response of a newer release.
//!
//! During an upgrade, a client reads a product from a new server, changes its name, and saves it
//! through an old one. If the new release has added `badge` to the page, a strict parser responds
//! with 422, although the client has done nothing wrong. Ignoring every unknown field would instead
//! hide a typo such as `nmae`. So we ignore them only in a body that has the *markers* of a
//! response: fields such as `created_at`, which a body that was written by hand has no reason to
//! contain.
//!
//! The unknown fields are removed before the handler sees the body, so its parser stays strict.

mod ignored;
mod schemas;

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::extract::{Request, State};
use axum::middleware::Next;
use axum::response::{IntoResponse as _, Response};
use serde_json::{Map, Value};
use stanchion_kernel::json::{JsonError, push_field};
use utoipa::ToSchema;

use crate::problem::Problem;
use crate::{body, json};
use schemas::Schemas;

pub use ignored::IgnoredFields;

/// Fields that mark a view with converted prices or translated texts. Saving it would overwrite the
/// originals.
const VIEW_MARKERS: [&str; 2] = ["market", "locale"];
const IS_A_VIEW: &str =
    "marks a view for one market or locale, which cannot be saved: read the original instead";
/// Stands for all keys of a map of objects, such as `markets`.
const ANY_KEY: &str = "*";

/// The fields that this release knows in a response that clients send back.
#[derive(Clone, Debug, Default)]
pub struct ResponseShape {
    /// Fields by which the object is recognized. Without any, it counts as a response if the object
    /// around it does.
    markers: &'static [&'static str],
    /// Fields of the object, or of each object in the list. There are none if the value is passed
    /// on as it is: a scalar, a map of plain values, such as `attributes`, or an object that only
    /// requests have, such as `stock`.
    fields: BTreeMap<String, ResponseShape>,
}

impl ResponseShape {
    /// Collects the fields of the response `R` and of the request body `B`. A body with all
    /// `markers` counts as a response.
    pub fn new<R: ToSchema, B: ToSchema>(markers: &'static [&'static str]) -> Self {
        let mut shape = Schemas::of::<R>().shape();
        shape.add_request(Schemas::of::<B>().shape());
        shape.markers = markers;
        shape
    }

    /// Leaves these top-level fields to the handler, which checks or rejects them although neither
    /// schema has them.
    #[must_use]
    pub fn keeping(mut self, names: &[&str]) -> Self {
        for name in names {
            self.fields.entry((*name).to_owned()).or_default();
        }
        self
    }

    /// Recognizes the objects in a top-level field by their own markers. A client may put them into
    /// a body of its own, or add one of its own to a response.
    #[must_use]
    pub fn with_part(mut self, name: &str, markers: &'static [&'static str]) -> Self {
        self.fields.entry(name.to_owned()).or_default().markers = markers;
        self
    }

    /// Removes the unknown fields from a document that is recognized as a response, and leaves any
    /// other as it is.
    ///
    /// # Errors
    /// [`JsonError::Value`] if the document has `market` or `locale`.
    pub fn remove_unknown(&self, document: &mut Value) -> Result<IgnoredFields, JsonError> {
        let mut ignored = IgnoredFields::default();
        match self.visit(document, "", false, &mut ignored) {
            Ok(()) => Ok(ignored),
            Err(pointer) => Err(JsonError::Value {
                pointer,
                message: IS_A_VIEW.to_owned(),
            }),
        }
    }

    /// Adds the names of a request to the objects that the response has too.
    fn add_request(&mut self, request: Self) {
        if self.fields.is_empty() {
            return;
        }
        for (name, field) in request.fields {
            self.fields.entry(name).or_default().add_request(field);
        }
    }

    /// Visits the value at `path`. An error is the JSON Pointer of a view's marker within that
    /// value.
    fn visit(
        &self,
        value: &mut Value,
        path: &str,
        is_in_response: bool,
        ignored: &mut IgnoredFields,
    ) -> Result<(), String> {
        match value {
            Value::Object(object) => self.visit_object(object, path, is_in_response, ignored),
            Value::Array(items) => {
                let path = format!("{path}/*");
                for (index, item) in items.iter_mut().enumerate() {
                    self.visit(item, &path, is_in_response, ignored)
                        .map_err(|pointer| format!("/{index}{pointer}"))?;
                }
                Ok(())
            }
            _ => Ok(()),
        }
    }

    fn visit_object(
        &self,
        object: &mut Map<String, Value>,
        path: &str,
        is_in_response: bool,
        ignored: &mut IgnoredFields,
    ) -> Result<(), String> {
        if let Some(entry) = self.fields.get(ANY_KEY) {
            let path = format!("{path}/*");
            for (key, value) in object {
                entry
                    .visit(value, &path, is_in_response, ignored)
                    .map_err(|rest| {
                        let mut pointer = String::new();
                        push_field(&mut pointer, key);
                        pointer + &rest
                    })?;
            }
            return Ok(());
        }
        if let Some(name) = VIEW_MARKERS.iter().find(|name| object.contains_key(**name)) {
            return Err(format!("/{name}"));
        }
        let is_response = if self.markers.is_empty() {
            is_in_response
        } else {
            self.markers.iter().all(|name| object.contains_key(*name))
        };
        if is_response {
            object.retain(|name, _| {
                let is_known = self.fields.contains_key(name);
                if !is_known {
                    ignored.add(path, name);
                }
                is_known
            });
        }
        for (name, value) in object {
            if let Some(field) = self.fields.get(name)
                && !field.fields.is_empty()
            {
                let mut path = path.to_owned();
                push_field(&mut path, name);
                field
                    .visit(value, &path, is_response, ignored)
                    .map_err(|pointer| format!("/{name}{pointer}"))?;
            }
        }
        Ok(())
    }
}

/// Removes the unknown fields from the body of a request, and names them in its response. The
/// middleware has already read the body.
pub(crate) async fn handle(
    State(shape): State<Arc<ResponseShape>>,
    request: Request,
    next: Next,
) -> Result<Response, Problem> {
    let (parts, sent) = request.into_parts();
    let mut bytes = body::collect(sent).await?;
    let mut ignored = IgnoredFields::default();
    // The handler reports a body that is not JSON, after it has checked the media type.
    if let Ok(mut document) = json::parse::<Value>(&bytes) {
        ignored = shape.remove_unknown(&mut document)?;
        if !ignored.is_empty() {
            bytes = document.to_string().into();
        }
    }
    let response = next.run(Request::from_parts(parts, bytes.into())).await;
    if ignored.is_empty() {
        return Ok(response);
    }
    Ok(([(IgnoredFields::HEADER, ignored.to_string())], response).into_response())
}
