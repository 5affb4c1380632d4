//! `bare_hyper ADDRESS BODY` returns one body to every request, without routing, middleware or
//! telemetry. It shows how much of a request's cost is in hyper, tokio and the kernel.

use std::io;

use hyper::Response;
use hyper::header::{CONTENT_TYPE, HeaderValue};
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::TokioIo;
use tokio::net::TcpListener;

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

#[tokio::main]
async fn main() -> io::Result<()> {
    let mut arguments = std::env::args().skip(1);
    let Some((address, body)) = arguments.next().zip(arguments.next()) else {
        return Err(io::Error::other("usage: bare_hyper ADDRESS BODY"));
    };
    let body: &str = body.leak();
    let respond = service_fn(move |_| async move {
        Response::builder()
            .header(CONTENT_TYPE, HeaderValue::from_static("application/json"))
            .body(body.to_owned())
    });
    let listener = TcpListener::bind(address).await?;
    loop {
        let (stream, _) = listener.accept().await?;
        stream.set_nodelay(true)?;
        tokio::spawn(http1::Builder::new().serve_connection(TokioIo::new(stream), respond));
    }
}
