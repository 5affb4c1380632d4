use std::collections::{BTreeSet, HashMap};
use std::fmt;
use std::pin::Pin;
use std::sync::Arc;

use crate::context::Context;
use crate::error::Invalid;
use crate::failure::Failure;
use crate::model::{Args, Kind, QueueName};
use crate::work::{Job, Weight};

/// Handler for the jobs of a kind. Implemented by every `Fn(J::Args, Context) -> impl Future`.
///
/// A job can run more than once, even on two workers at the same time after a lease has expired. To
/// make writes to the queue's own database happen exactly once, commit them in one transaction with
/// [`Context::complete`]. [`Context::hold`] checks before the first write that this attempt still
/// holds the job. For other effects, use [`Context::job_id`] as an idempotency key.
pub trait Handler<J: Job>: Send + Sync + 'static {
    /// Runs a job on the async runtime. Move long computations to a blocking thread.
    fn handle(
        &self,
        args: J::Args,
        context: Context,
    ) -> impl Future<Output = Result<(), Failure>> + Send;
}

impl<J, F, Fut> Handler<J> for F
where
    J: Job,
    F: Fn(J::Args, Context) -> Fut + Send + Sync + 'static,
    Fut: Future<Output = Result<(), Failure>> + Send,
{
    fn handle(
        &self,
        args: J::Args,
        context: Context,
    ) -> impl Future<Output = Result<(), Failure>> + Send {
        self(args, context)
    }
}

/// Future of a running handler.
pub(crate) type HandlerFuture = Pin<Box<dyn Future<Output = Result<(), Failure>> + Send>>;

/// A handler without its type: parses the arguments and starts an attempt.
type Start = dyn Fn(&Args, Context) -> Result<HandlerFuture, serde_json::Error> + Send + Sync;

/// Handlers of a worker by kind.
#[derive(Clone, Default)]
pub struct Handlers {
    by_kind: HashMap<Kind, Registered>,
}

#[derive(Clone)]
struct Registered {
    start: Arc<Start>,
    weight: Weight,
    queue: &'static str,
}

impl Handlers {
    /// Creates an empty set.
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// Adds the handler for the jobs of `J`, and replaces an earlier one.
    ///
    /// # Errors
    /// [`Invalid::Kind`].
    pub fn with<J: Job>(mut self, handler: impl Handler<J>) -> Result<Self, Invalid> {
        let handler = Arc::new(handler);
        let start =
            move |args: &Args, context: Context| -> Result<HandlerFuture, serde_json::Error> {
                let args: J::Args = args.read()?;
                let handler = Arc::clone(&handler);
                Ok(Box::pin(async move { handler.handle(args, context).await }))
            };
        let registered = Registered {
            start: Arc::new(start),
            weight: J::weight(),
            queue: J::queue(),
        };
        self.by_kind.insert(Kind::new(J::KIND)?, registered);
        Ok(self)
    }

    /// Returns the kinds that have a handler.
    pub fn kinds(&self) -> impl Iterator<Item = &Kind> {
        self.by_kind.keys()
    }

    /// Returns the queues of all kinds, each once.
    pub(crate) fn queues(&self) -> Result<Vec<QueueName>, Invalid> {
        let names: BTreeSet<_> = self.by_kind.values().map(|kind| kind.queue).collect();
        names.into_iter().map(QueueName::new).collect()
    }

    pub(crate) fn weights(&self) -> impl Iterator<Item = Weight> {
        self.by_kind.values().map(|registered| registered.weight)
    }

    pub(crate) fn weight(&self, kind: &Kind) -> Option<Weight> {
        Some(self.by_kind.get(kind)?.weight)
    }

    /// Starts an attempt; `None` if the kind has no handler.
    pub(crate) fn start(
        &self,
        kind: &Kind,
        args: &Args,
        context: Context,
    ) -> Option<Result<HandlerFuture, serde_json::Error>> {
        Some((self.by_kind.get(kind)?.start)(args, context))
    }
}

impl fmt::Debug for Handlers {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_set().entries(self.kinds()).finish()
    }
}
