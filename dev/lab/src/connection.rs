use anyhow::{Context as _, ensure};
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::TcpStream;

/// An HTTP/1.1 connection that stays open between requests.
pub(crate) struct Connection {
    stream: BufReader<TcpStream>,
    /// Body of the last response.
    body: Vec<u8>,
}

impl Connection {
    /// Connects to a host and port.
    pub(crate) async fn open(address: &str) -> anyhow::Result<Self> {
        let stream = TcpStream::connect(address).await?;
        stream.set_nodelay(true)?;
        Ok(Self {
            stream: BufReader::new(stream),
            body: Vec::new(),
        })
    }

    /// Sends a request and returns the body of the response.
    ///
    /// Fails if the status is not 2xx, or if the length of the body is unknown.
    pub(crate) async fn send(&mut self, request: &[u8]) -> anyhow::Result<&[u8]> {
        let status = self.status(request).await?;
        ensure!(
            matches!(status, 200..300),
            "{status} {}",
            String::from_utf8_lossy(&self.body)
        );
        Ok(&self.body)
    }

    /// Sends a request and returns the status of the response.
    pub(crate) async fn status(&mut self, request: &[u8]) -> anyhow::Result<u16> {
        self.stream.get_mut().write_all(request).await?;
        let mut line = String::new();
        self.stream.read_line(&mut line).await?;
        let status = line.split(' ').nth(1).context("no response")?.parse()?;
        let mut length = None;
        while line != "\r\n" {
            line.clear();
            ensure!(
                self.stream.read_line(&mut line).await? > 0,
                "the server has closed the connection"
            );
            if let Some((name, value)) = line.split_once(':')
                && name.eq_ignore_ascii_case("content-length")
            {
                length = Some(value.trim().parse()?);
            }
        }
        if status == 204 {
            length = Some(0);
        }
        self.body
            .resize(length.context("no length of the body")?, 0);
        self.stream.read_exact(&mut self.body).await?;
        Ok(status)
    }
}

/// Writes a request with an API key.
pub(crate) fn request(method: &str, path: &str, key: &str, body: &str) -> Vec<u8> {
    let length = body.len();
    let precondition = match method {
        "PATCH" | "DELETE" => "if-match: *\r\n",
        _ => "",
    };
    let text = format!(
        "{method} {path} HTTP/1.1\r\nhost: lab\r\nauthorization: Bearer {key}\r\n{precondition}\
         content-type: application/json\r\ncontent-length: {length}\r\n\r\n{body}"
    );
    text.into_bytes()
}
