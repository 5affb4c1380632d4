use std::sync::Arc;

use axum::extract::State;
use axum::http::HeaderMap;
use axum::response::{IntoResponse as _, Response};
use stanchion_catalog::{Edit, Product, ProductInput, Sale};
use stanchion_web::auth::Caller;
use stanchion_web::describe::IfMatch;
use stanchion_web::extract::{Id, MergePatch};
use stanchion_web::problem::Problem;
use utoipa::openapi::schema::{Object, ObjectBuilder, OneOfBuilder, SchemaType, Type};
use utoipa::openapi::{Ref, RefOr, Schema};
use utoipa::{PartialSchema, ToSchema};

use super::representation::{document, precondition};
use crate::problems::ChangeProblems;
use crate::{Shop, WriteOff};

/// Schema of a merge patch. It follows [`ProductInput`], so that it gets each new field.
pub(crate) struct ProductPatch;

impl PartialSchema for ProductPatch {
    fn schema() -> RefOr<Schema> {
        let attributes = || {
            let value = Object::with_type(SchemaType::AnyValue);
            ObjectBuilder::new()
                .description(Some("Attributes to set; `null` removes one."))
                .additional_properties(Some(RefOr::<Schema>::from(value)))
        };
        let sale = OneOfBuilder::new()
            .item(Object::with_type(Type::Null))
            .item(Ref::from_schema_name("SalePatch"));
        patch_of::<ProductInput>()
            .property("sale", sale)
            .property("attributes", attributes())
            .property("private_attributes", attributes())
            .into()
    }
}

impl ToSchema for ProductPatch {
    fn schemas(schemas: &mut Vec<(String, RefOr<Schema>)>) {
        schemas.push(("SalePatch".to_owned(), patch_of::<Sale>().into()));
    }
}

/// Returns the schema of a struct without required fields.
fn patch_of<T: PartialSchema>() -> ObjectBuilder {
    let RefOr::T(Schema::Object(mut object)) = T::schema() else {
        return ObjectBuilder::new();
    };
    object.required.clear();
    ObjectBuilder::from(object)
        .description(Some("Fields to change. Missing fields keep their values."))
}

/// Update some fields of a product
///
/// The body is a JSON Merge Patch (RFC 7396): `null` removes a field, other values replace it. With a new `sku` the stock and the
/// unshipped orders move to this SKU, unless carts hold units.
#[utoipa::path(patch, path = "/v1/products/{id}", tag = "catalog",
    request_body(content((ProductPatch = "application/merge-patch+json"), (ProductPatch = "application/json")),
        description = "Fields to change"),
    params(
        ("id" = stanchion_kernel::Uuid, Path, description = "Id of the product"),
        IfMatch,
    ),
    responses(
        (status = 200, description = "Updated product", body = Product,
            headers(("ETag" = String, description = "New version of the product"))),
        ChangeProblems,
    ))]
pub(crate) async fn update_product(
    State(shop): State<Arc<Shop>>,
    Id(id): Id,
    caller: Caller,
    headers: HeaderMap,
    MergePatch(patch): MergePatch,
) -> Result<Response, Problem> {
    let precondition = precondition(&shop, &headers)?;
    let edit = Edit::Patch(patch);
    let product = shop
        .products
        .update(id, &precondition, edit, WriteOff::of(&caller))
        .await?;
    Ok(document(&shop, &product)?.into_response())
}
