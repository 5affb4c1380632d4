use super::{BUCKET, START, settings, status};
use crate::installed::find;
use crate::{Process, Running, eventually, free_port};

const INSTALL: &str = "pip install 'moto[server]==5.*', into a directory of PATH";

/// A private S3, emulated by moto in memory. It supports conditional writes. It ends when this
/// value is dropped or when the test process ends.
#[derive(Debug)]
pub struct S3 {
    _running: Running,
    port: u16,
}

impl S3 {
    /// Starts moto and creates an empty bucket.
    ///
    /// # Panics
    /// If moto is not installed (the message contains the install command) or is not ready within
    /// 60 s.
    pub async fn start() -> Self {
        let port = free_port();
        let running = Process::new(find("moto_server", INSTALL))
            .args(["-H", "127.0.0.1", "-p", &port.to_string()])
            .start();
        let bucket = format!(
            "PUT /{BUCKET} HTTP/1.1\r\nhost: 127.0.0.1:{port}\r\ncontent-length: 0\r\nconnection: close\r\n\r\n"
        );
        eventually("S3 has a bucket", START, || async {
            status(port, &bucket).await == Some(200)
        })
        .await;
        Self {
            _running: running,
            port,
        }
    }

    /// URL of the bucket, with a prefix.
    pub fn url(&self, prefix: &str) -> String {
        format!("s3://{BUCKET}/{prefix}")
    }

    /// Endpoint and credentials as environment variables.
    pub fn settings(&self) -> Vec<(String, String)> {
        settings([
            (
                "AWS_ENDPOINT_URL",
                format!("http://127.0.0.1:{}", self.port),
            ),
            ("AWS_ALLOW_HTTP", "true".to_owned()),
            ("AWS_REGION", "us-east-1".to_owned()),
            ("AWS_ACCESS_KEY_ID", "test".to_owned()),
            ("AWS_SECRET_ACCESS_KEY", "test".to_owned()),
        ])
    }
}
