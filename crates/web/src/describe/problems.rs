//! Sets of problems that several operations share.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use utoipa::IntoResponses;
use utoipa::openapi::{Content, Ref, RefOr, Response, ResponseBuilder};

use crate::problem::MEDIA_TYPE;
use crate::problem::ProblemKind::{self, *};

type Responses = BTreeMap<String, RefOr<Response>>;

macro_rules! sets {
    ($($(#[doc = $doc:literal])+ $name:ident = [$($kind:ident),+];)+) => {$(
        $(#[doc = $doc])+
        pub(crate) struct $name;

        impl IntoResponses for $name {
            fn responses() -> Responses {
                let mut responses = Responses::new();
                for kind in [$($kind),+] {
                    add(&mut responses, kind);
                }
                responses
            }
        }
    )+};
}

sets! {
    /// Problems of a JSON body.
    ContentProblems = [InvalidJson, PayloadTooLarge, UnsupportedMediaType, Validation];
    /// Problems of reading the next page.
    PageProblems = [InvalidCursor];
    /// Problems of reading the change feed.
    ChangeFeedProblems = [InvalidCursor, CursorExpired];
    /// Problems of creating a product.
    CreateProblems = [InvalidJson, SkuTaken, IdempotencyInProgress, PayloadTooLarge, UnsupportedMediaType, Validation, IdempotencyKeyReused];
    /// Problems of updating a product.
    ChangeProblems = [InvalidJson, NotFound, SkuTaken, StockReserved, PreconditionFailed, PayloadTooLarge, UnsupportedMediaType, Validation, PreconditionRequired];
    /// Problems of deleting a product.
    DeleteProblems = [NotFound, StockReserved, PreconditionFailed, PreconditionRequired];
    /// Problems of counting a view of a product.
    ViewProblems = [NotFound];
    /// Problems of creating a reservation.
    ReserveProblems = [InvalidJson, InsufficientStock, NotForSale, StockContended, PayloadTooLarge, UnsupportedMediaType, Validation, UnknownSku, IdempotencyKeyReused];
    /// Problems of committing or releasing a reservation.
    SettleProblems = [InvalidJson, NotFound, ReservationSettled, PayloadTooLarge, UnsupportedMediaType, Validation, MoreThanReserved, IdempotencyKeyReused];
    /// Problems of changing a stock level.
    StockProblems = [InvalidJson, StockOutOfBounds, StockContended, PreconditionFailed, PayloadTooLarge, UnsupportedMediaType, Validation, IdempotencyKeyReused];
    /// Problems of creating or updating a rate limit.
    LimitProblems = [InvalidJson, NotFound, LimitIsFixed, TooManyLimits, PreconditionFailed, PayloadTooLarge, UnsupportedMediaType, Validation];
    /// Problems of starting a mitigation or setting a switch.
    MitigationProblems = [InvalidJson, NotFound, MitigationConflict, PayloadTooLarge, UnsupportedMediaType, Validation];
    /// Problems of checking rate limits.
    CheckProblems = [InvalidJson, NotFound, PayloadTooLarge, UnsupportedMediaType, Validation, CostAboveBurst];
    /// Problems of enqueuing a job.
    EnqueueProblems = [InvalidJson, IdempotencyInProgress, PayloadTooLarge, UnsupportedMediaType, Validation, IdempotencyKeyReused];
    /// Problems of changing a subscription.
    SubscriptionProblems = [NotFound];
    /// Problems of claiming jobs.
    ClaimProblems = [InvalidJson, NotFound, PayloadTooLarge, UnsupportedMediaType, Validation];
    /// Problems of requests that require the lease of a job.
    HeldProblems = [InvalidJson, NotFound, LeaseLost, PayloadTooLarge, UnsupportedMediaType, Validation];
    /// Problems of getting a job.
    JobProblems = [NotFound];
    /// Problems of cancelling a job.
    CancelProblems = [NotFound, JobEnded];
    /// Problems of requeuing a dead letter.
    RetryProblems = [InvalidJson, NotFound, NotADeadLetter, DuplicateJob, PayloadTooLarge, UnsupportedMediaType, Validation];
    /// Problems of uploading an image.
    ImageProblems = [NotFound, TooManyImages, PayloadTooLarge, UnsupportedMediaType, BadImage];
    /// Problems of getting or deleting an image.
    ImageNameProblems = [NotFound];
    /// Problems of downloading a rendition.
    MediaProblems = [NotFound, RangeNotSatisfiable];
    /// Problems of an import as a whole.
    ImportProblems = [UnsupportedMediaType];
}

/// Adds a problem to the responses of an operation. Problems with the same status share one response.
pub(super) fn add(responses: &mut Responses, kind: ProblemKind) {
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
