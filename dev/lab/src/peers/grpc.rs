use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use anyhow::Context as _;
use axum::http::uri::PathAndQuery;
use prost::Message;
use tonic::client::Grpc;
use tonic::transport::{Channel, Endpoint};
use tonic::{Request, Status};
use tonic_prost::ProstCodec;

const CONNECTIONS: usize = 4;
const START: Duration = Duration::from_secs(30);

/// Client of a gRPC server with several connections, which it uses in turn.
pub(crate) struct Client {
    channels: Vec<Channel>,
    turn: AtomicUsize,
}

impl Client {
    /// Connects as soon as the server listens.
    pub(crate) async fn connect(listen: &str) -> anyhow::Result<Arc<Self>> {
        let endpoint = Endpoint::from_shared(format!("http://{listen}"))?;
        let up = async {
            loop {
                if let Ok(channel) = endpoint.connect().await {
                    return channel;
                }
                tokio::time::sleep(Duration::from_millis(5)).await;
            }
        };
        let mut channels = vec![
            tokio::time::timeout(START, up)
                .await
                .context("the gRPC server does not listen")?,
        ];
        while channels.len() < CONNECTIONS {
            channels.push(endpoint.connect().await?);
        }
        Ok(Arc::new(Self {
            channels,
            turn: AtomicUsize::new(0),
        }))
    }

    /// Returns the number of calls so far.
    pub(crate) fn calls(&self) -> usize {
        self.turn.load(Ordering::Relaxed)
    }

    pub(crate) async fn call<Q, A>(&self, path: &'static str, request: Q) -> Result<A, Status>
    where
        Q: Message + Send + Sync + 'static,
        A: Message + Default + Send + Sync + 'static,
    {
        let turn = self.turn.fetch_add(1, Ordering::Relaxed);
        let mut grpc = Grpc::new(self.channels[turn % self.channels.len()].clone());
        let unavailable = |error: tonic::transport::Error| Status::unavailable(error.to_string());
        grpc.ready().await.map_err(unavailable)?;
        let codec = ProstCodec::<Q, A>::default();
        let path = PathAndQuery::from_static(path);
        Ok(grpc
            .unary(Request::new(request), path, codec)
            .await?
            .into_inner())
    }
}
