use std::io::ErrorKind;

use stanchion_media::{ErrorClass, MediaError};
use stanchion_shop::AppError;
use stanchion_store::objects::ObjectsError;

use super::{Problem, ProblemKind};

impl From<AppError> for Problem {
    fn from(error: AppError) -> Self {
        match error {
            AppError::UnknownSkus(skus) => Self::new(ProblemKind::UnknownSku).with("skus", skus),
            AppError::NotForSale(skus) => Self::new(ProblemKind::NotForSale).with("skus", skus),
            AppError::KeyReused => Self::new(ProblemKind::IdempotencyKeyReused),
            AppError::KeyInUse => Self::new(ProblemKind::IdempotencyInProgress),
            AppError::TooManyImages { max } => {
                Self::new(ProblemKind::TooManyImages).with("max_images", max)
            }
            AppError::OriginalDeleted => {
                Self::new(ProblemKind::Unavailable).detail(error.to_string())
            }
            AppError::Undecodable(reason) => Self::new(ProblemKind::BadImage).detail(reason),
            AppError::Media(error) => from_media(&error),
            AppError::File(error) | AppError::Objects(ObjectsError::File(error)) => {
                from_file(&error)
            }
            AppError::Objects(error) => from_objects(error),
            AppError::Catalog(error) => error.into(),
            AppError::Jobs(error) => error.into(),
            AppError::Stock(error) => error.into(),
            AppError::Store(error) => error.into(),
            other => {
                tracing::error!(error = %other, "an application error has no problem");
                Self::new(ProblemKind::Internal)
            }
        }
    }
}

fn from_media(error: &MediaError) -> Problem {
    let kind = match error.class() {
        ErrorClass::TooLarge => ProblemKind::PayloadTooLarge,
        ErrorClass::UnsupportedType => ProblemKind::UnsupportedMediaType,
        ErrorClass::Unprocessable => ProblemKind::BadImage,
        ErrorClass::Internal => {
            tracing::error!(%error, "cannot check an image");
            return ProblemKind::Internal.into();
        }
    };
    Problem::new(kind).detail(error.to_string())
}

fn from_file(error: &std::io::Error) -> Problem {
    tracing::warn!(%error, "cannot write an uploaded file");
    match error.kind() {
        ErrorKind::StorageFull | ErrorKind::QuotaExceeded => {
            Problem::new(ProblemKind::StorageFull).detail("the disk for images is full")
        }
        _ => Problem::new(ProblemKind::Unavailable).detail("the disk for images has an error"),
    }
}

fn from_objects(error: ObjectsError) -> Problem {
    match error {
        ObjectsError::NotFound => ProblemKind::NotFound.into(),
        ObjectsError::Range { bytes } => {
            Problem::new(ProblemKind::RangeNotSatisfiable).complete_bytes(bytes)
        }
        ObjectsError::Store(error) => error.into(),
        ObjectsError::Full(_) => {
            tracing::warn!(%error, "the object store failed a request");
            Problem::new(ProblemKind::StorageFull).detail("the disk for images is full")
        }
        error => {
            tracing::warn!(%error, "the object store failed a request");
            Problem::new(ProblemKind::Unavailable).detail("the object store is unavailable")
        }
    }
}
