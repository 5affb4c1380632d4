use tokio_util::sync::CancellationToken;

/// Flag for a server that is about to stop. Readiness then fails, so that load balancers stop
/// sending requests.
#[derive(Clone, Debug, Default)]
pub struct Draining(CancellationToken);

impl Draining {
    /// Marks the server as stopping.
    pub fn begin(&self) {
        self.0.cancel();
    }

    /// Returns whether the server is stopping.
    pub fn has_begun(&self) -> bool {
        self.0.is_cancelled()
    }

    /// Returns the token that [`Draining::begin`] cancels.
    pub fn token(&self) -> &CancellationToken {
        &self.0
    }
}
