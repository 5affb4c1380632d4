//! The proxy rule for `object_store`, which creates its clients itself.

use object_store::ClientOptions;
use object_store::client::{
    HttpClient, HttpConnector, HttpError, HttpRequest, HttpResponse, HttpService, ReqwestConnector,
};

/// A connector for `with_http_connector` of the S3 and Azure builders.
///
/// It decides for each request, because one store talks to several hosts: the bucket may be behind
/// the proxy, while the credentials come from a link-local address.
#[derive(Debug)]
pub struct Connector;

impl HttpConnector for Connector {
    fn connect(&self, options: &ClientOptions) -> object_store::Result<HttpClient> {
        crate::install_cryptography();
        // The options cannot turn the proxy variables off, but a proxy of their own replaces them.
        // This one applies to no host.
        let without_proxy = options
            .clone()
            .with_proxy_url("http://unused.invalid")
            .with_proxy_excludes("*,0.0.0.0/0,::/0");
        let connector = ReqwestConnector::default();
        Ok(HttpClient::new(Clients {
            local: connector.connect(&without_proxy)?,
            remote: connector.connect(options)?,
        }))
    }
}

#[derive(Debug)]
struct Clients {
    local: HttpClient,
    remote: HttpClient,
}

#[async_trait::async_trait]
impl HttpService for Clients {
    async fn call(&self, request: HttpRequest) -> Result<HttpResponse, HttpError> {
        if request.uri().host().is_some_and(crate::is_local) {
            self.local.execute(request).await
        } else {
            self.remote.execute(request).await
        }
    }
}
