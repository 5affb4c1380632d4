//! Emulators of cloud object stores on the loopback interface.

mod azure;
mod s3;

use std::net::Ipv4Addr;
use std::time::Duration;

use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;

pub use azure::Azure;
pub use s3::S3;

const START: Duration = Duration::from_secs(60);
/// Name of the S3 bucket and of the Azure container.
const BUCKET: &str = "stanchion";

/// Sends an HTTP request and returns the status of the response; `None` without a response.
pub(crate) async fn status(port: u16, request: &str) -> Option<u16> {
    let mut stream = TcpStream::connect((Ipv4Addr::LOCALHOST, port)).await.ok()?;
    stream.write_all(request.as_bytes()).await.ok()?;
    let mut response = Vec::new();
    stream.read_to_end(&mut response).await.ok()?;
    let response = String::from_utf8_lossy(&response);
    response.split(' ').nth(1)?.parse().ok()
}

fn settings<const N: usize>(settings: [(&str, String); N]) -> Vec<(String, String)> {
    settings
        .map(|(name, value)| (name.to_owned(), value))
        .into()
}
