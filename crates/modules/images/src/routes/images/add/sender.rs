use std::time::Duration;

use futures_util::stream::{self, StreamExt as _};
use stanchion_kernel::Uuid;
use stanchion_shop::form::FileBytes;
use stanchion_web::auth::Caller;
use stanchion_web::problem::{Problem, ProblemKind};

use crate::Images;
use crate::images::Upload;

/// Client of an upload, and the time for which the server has waited for its bytes.
pub(super) struct Sender<'a> {
    images: &'a Images,
    pub(super) key: String,
    waited: Duration,
    waits_since: Option<Duration>,
}

impl<'a> Sender<'a> {
    pub(super) fn new(images: &'a Images, caller: &Caller) -> Self {
        Self {
            images,
            key: caller.key(),
            waited: Duration::ZERO,
            waits_since: None,
        }
    }

    /// Receives and checks one image.
    pub(super) async fn receive(
        &mut self,
        product: Uuid,
        bytes: &mut FileBytes,
    ) -> Result<Upload, Problem> {
        let images = self.images;
        let key = self.key.clone();
        let timed = stream::poll_fn(|context| {
            let polled = bytes.poll_next_unpin(context);
            self.record(polled.is_pending());
            polled
        });
        images.receive(&key, product, timed.boxed()).await
    }

    /// Returns the problem for an upload that has taken `timeout`: 408 if the client has used most
    /// of it, otherwise 503.
    pub(super) fn timed_out(&mut self, timeout: Duration) -> Problem {
        self.record(false);
        if self.waited > timeout / 2 {
            return ProblemKind::REQUEST_TIMEOUT.into();
        }
        Problem::new(ProblemKind::DEADLINE_EXCEEDED)
            .detail("the server could not check and store the upload in time; send it again")
    }

    fn record(&mut self, is_waiting: bool) {
        let now = self.images.shop.host().clock.monotonic();
        self.waited += now.saturating_sub(self.waits_since.unwrap_or(now));
        self.waits_since = is_waiting.then_some(now);
    }
}
