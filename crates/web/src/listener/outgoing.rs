use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use axum::body::{Body, Bytes};
use http_body::{Body as HttpBody, Frame, SizeHint};

use super::activity::{Activity, Busy};
use super::connections::{Connections, Unread};
use crate::response_body::Parts;

/// Response body that is sent in small parts and reports to the [`Activity`] of its connection.
pub(super) struct Outgoing {
    body: Parts,
    connections: Arc<Connections>,
    activity: Arc<Activity>,
    /// Present while the client waits for the next frame of the body.
    busy: Option<Busy>,
    /// Memory of the current frame. At the start, memory of a body that is complete.
    unread: Option<Arc<Unread>>,
}

impl Outgoing {
    pub(super) fn new(body: Body, connections: Arc<Connections>, activity: Arc<Activity>) -> Self {
        let complete = body.size_hint().exact().filter(|bytes| *bytes > 0);
        let complete = complete.and_then(|bytes| usize::try_from(bytes).ok());
        Self {
            unread: complete.map(|bytes| Arc::new(Unread::new(&connections, &activity, bytes))),
            body: Parts::new(body),
            connections,
            activity,
            busy: None,
        }
    }
}

impl HttpBody for Outgoing {
    type Data = Bytes;
    type Error = axum::Error;

    fn poll_frame(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, axum::Error>>> {
        let this = self.get_mut();
        let Poll::Ready(frame) = Pin::new(&mut this.body).poll_frame(context) else {
            this.busy.get_or_insert_with(|| Busy::new(&this.activity));
            return Poll::Pending;
        };
        this.busy = None;
        let bytes = match frame {
            Some(Ok(frame)) => match frame.into_data() {
                Ok(bytes) => bytes,
                Err(trailers) => return Poll::Ready(Some(Ok(trailers))),
            },
            end => return Poll::Ready(end),
        };
        let connections = &this.connections;
        let activity = &this.activity;
        let rest = this.body.rest();
        let unread = this.unread.get_or_insert_with(|| {
            Arc::new(Unread::new(connections, activity, bytes.len() + rest))
        });
        let part = Part {
            bytes,
            activity: Arc::clone(activity),
            _unread: Arc::clone(unread),
        };
        if rest == 0 {
            this.unread = None;
        }
        Poll::Ready(Some(Ok(Frame::data(Bytes::from_owner(part)))))
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}

/// Part of a response. The HTTP library drops it when it has written the part.
struct Part {
    bytes: Bytes,
    activity: Arc<Activity>,
    _unread: Arc<Unread>,
}

impl AsRef<[u8]> for Part {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}

impl Drop for Part {
    fn drop(&mut self) {
        self.activity.progressed();
    }
}
