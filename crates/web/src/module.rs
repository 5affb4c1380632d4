//! The interface between the server and a feature.

use std::sync::Arc;

use async_trait::async_trait;

use crate::host::Host;
use crate::problem::ProblemKind;
use crate::route::Route;

/// A feature of the service, with its routes and its background tasks. Its handlers get it as
/// `State<Arc<Self>>`.
#[async_trait]
pub trait Module: Send + Sync + 'static {
    /// Returns the routes. They need no instance, because the OpenAPI document is also created
    /// without a database.
    fn routes() -> Vec<Route<Arc<Self>>>
    where
        Self: Sized;

    /// Returns the problem types that this module adds to [`ProblemKind::ALL`].
    #[must_use]
    fn problems() -> &'static [ProblemKind]
    where
        Self: Sized,
    {
        &[]
    }

    /// Returns the parts of the process that all modules share.
    fn host(&self) -> &Host;

    /// Starts the background tasks of a server, before it accepts requests.
    ///
    /// # Errors
    /// A reason why the server must not start.
    async fn start(&self) -> anyhow::Result<()> {
        Ok(())
    }

    /// Saves state and returns leases, after the last request and the last background task have
    /// ended.
    async fn stop(&self) {}
}
