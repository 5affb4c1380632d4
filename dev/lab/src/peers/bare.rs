use std::path::PathBuf;

use axum::Router;
use axum::http::header::CONTENT_TYPE;
use axum::routing::get;
use stanchion_testkit::{Process, Running, free_port};
use tokio::net::TcpListener;

use crate::server::wait_until_up;

#[derive(clap::Args)]
pub(crate) struct Options {
    /// Address of the server.
    #[arg(long)]
    listen: String,
    /// File with the body of all responses.
    #[arg(long)]
    body: PathBuf,
}

/// The minimal server in its own process.
pub(crate) struct Bare {
    pub(crate) base: String,
    running: Running,
}

impl Bare {
    /// Starts a server that returns `body` to all requests for products.
    pub(crate) async fn start(body: &str) -> anyhow::Result<Self> {
        let file = tempfile::NamedTempFile::new()?;
        std::fs::write(file.path(), body)?;
        let listen = format!("127.0.0.1:{}", free_port());
        let process = Process::new(std::env::current_exe()?);
        let process = process.args(["bare", "--listen", &listen, "--body"]);
        let running = process.arg(file.path()).start();
        wait_until_up(&listen, "/v1/products").await?;
        Ok(Self {
            base: format!("http://{listen}"),
            running,
        })
    }

    pub(crate) fn pid(&self) -> u32 {
        self.running.pid()
    }
}

/// Runs a minimal axum server with a constant response.
pub(crate) async fn serve(options: &Options) -> anyhow::Result<()> {
    let body: &'static [u8] = std::fs::read(&options.body)?.leak();
    let handler = get(move || async move { ([(CONTENT_TYPE, "application/json")], body) });
    let router = Router::new()
        .route("/v1/products", handler.clone())
        .route("/v1/products/{id}", handler);
    let listener = TcpListener::bind(&options.listen).await?;
    axum::serve(listener, router).await?;
    Ok(())
}
