use std::ops::{Deref, DerefMut};

use sqlx::pool::PoolConnection;
use sqlx::postgres::PgConnection;
use sqlx::{Error, Postgres as Pg, Transaction};
use tokio::sync::oneshot;

/// A connection for single statements, each of which is its own transaction.
///
/// Behind a pooler it is a transaction, because the pooler can otherwise use another server between the messages of one statement. The
/// last statement takes effect with [`Connection::finish`].
#[derive(Debug)]
pub struct Connection {
    inner: Option<Inner>,
    returned: Option<oneshot::Sender<Inner>>,
}

#[derive(Debug)]
pub(super) enum Inner {
    Direct(PoolConnection<Pg>),
    Pooled(Transaction<'static, Pg>),
}

impl Connection {
    pub(super) fn new(inner: Inner) -> Self {
        Self {
            inner: Some(inner),
            returned: None,
        }
    }

    /// Returns the connection to the receiver when it is dropped.
    pub(super) fn lend(mut self) -> (Self, oneshot::Receiver<Inner>) {
        let (sender, receiver) = oneshot::channel();
        self.returned = Some(sender);
        (self, receiver)
    }

    /// Ends a successful statement. Returns the connection if it can be used again.
    pub async fn finish(mut self) -> Result<Option<Self>, Error> {
        match self.inner.take() {
            Some(inner) => inner.finish().await,
            None => Ok(None),
        }
    }
}

impl Inner {
    pub(super) async fn finish(self) -> Result<Option<Connection>, Error> {
        match self {
            Self::Direct(_) => Ok(Some(Connection::new(self))),
            Self::Pooled(transaction) => transaction.commit().await.map(|()| None),
        }
    }
}

impl Drop for Connection {
    fn drop(&mut self) {
        if let (Some(inner), Some(returned)) = (self.inner.take(), self.returned.take()) {
            // Without a receiver, the pool gets the connection back.
            let _no_receiver = returned.send(inner);
        }
    }
}

impl Deref for Connection {
    type Target = PgConnection;

    fn deref(&self) -> &PgConnection {
        match self.inner.as_ref().expect("set until the end") {
            Inner::Direct(connection) => connection,
            Inner::Pooled(transaction) => transaction,
        }
    }
}

impl DerefMut for Connection {
    fn deref_mut(&mut self) -> &mut PgConnection {
        match self.inner.as_mut().expect("set until the end") {
            Inner::Direct(connection) => connection,
            Inner::Pooled(transaction) => transaction,
        }
    }
}
