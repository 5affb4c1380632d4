//! Tells an outage of the object store, the inbox or the database from a failure of the image.

use std::error::Error;

use stanchion_catalog::CatalogError;
use stanchion_jobs::{Failure, JobsError};
use stanchion_shop::ShopError;
use stanchion_store::StoreError;
use stanchion_store::objects::ObjectsError;

use super::Images;

impl Images {
    /// Checks that the store responds, and is not the wrong store, such as the empty mount point of
    /// a volume that is gone.
    pub(super) async fn check_store(&self) -> Result<(), ObjectsError> {
        self.objects.ping().await?;
        match self.objects.claim().await {
            // Without the database, an empty directory cannot be told from the right store.
            Err(error @ (ObjectsError::OtherStore | ObjectsError::Store(_))) => Err(error),
            // Only deletions need the ownership.
            _ => Ok(()),
        }
    }
}

/// Turns an error that an outage has caused into [`Failure::Outage`], so that it uses none of the
/// job's attempts.
pub(super) fn detect(failure: Failure) -> Failure {
    match failure {
        Failure::Error(error) if is_outage(&*error) => Failure::Outage(error),
        failure => failure,
    }
}

/// Our errors wrap each other transparently, so [`Error::source`] would skip the inner ones.
fn is_outage(error: &(dyn Error + 'static)) -> bool {
    if let Some(error) = error.downcast_ref::<ShopError>() {
        return match error {
            ShopError::Objects(error) => is_outage(error),
            ShopError::Jobs(error) => is_outage(error),
            error => error.of_store().is_some_and(StoreError::is_transient),
        };
    }
    if let Some(error) = error.downcast_ref::<ObjectsError>() {
        return match error {
            ObjectsError::Unavailable(_)
            | ObjectsError::NoStore(_)
            | ObjectsError::OtherStore
            | ObjectsError::Full(_) => true,
            ObjectsError::Store(error) => error.is_transient(),
            _ => false,
        };
    }
    if let Some(CatalogError::Store(error)) = error.downcast_ref() {
        return error.is_transient();
    }
    if let Some(JobsError::Store(error)) = error.downcast_ref() {
        return error.is_transient();
    }
    error.downcast_ref().is_some_and(StoreError::is_transient)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn is_detected(failure: Failure) -> bool {
        matches!(detect(failure), Failure::Outage(_))
    }

    #[test]
    fn an_outage_of_the_database_is_found_in_every_error_that_wraps_it() {
        let wrappers: [fn(StoreError) -> Failure; 8] = [
            |error| error.into(),
            |error| CatalogError::Store(error).into(),
            |error| JobsError::Store(error).into(),
            |error| ObjectsError::Store(error).into(),
            |error| ShopError::Store(error).into(),
            |error| ShopError::Catalog(error.into()).into(),
            |error| ShopError::Jobs(error.into()).into(),
            |error| ShopError::Objects(error.into()).into(),
        ];
        for wrap in wrappers {
            assert!(is_detected(wrap(StoreError::Unavailable("refused".into()))));
            assert!(!is_detected(wrap(StoreError::Corrupt("no JSON".into()))));
        }
    }

    #[test]
    fn an_open_breaker_is_an_outage_but_a_slow_image_or_host_is_not() {
        let open = ObjectsError::Unavailable("the circuit breaker is open".into());
        assert!(is_detected(open.into()));
        assert!(!is_detected(Failure::TimedOut("too slow".into())));
        assert!(!is_detected(ShopError::Download("timed out".into()).into()));
    }
}
