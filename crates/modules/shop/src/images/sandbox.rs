//! Process with resource limits that decodes one image.
//!
//! A decoder can abort, hang or use too much memory. The worker therefore starts its own binary again with the argument
//! `render`. The binary calls [`run`] for this argument, before it starts threads or reads its configuration.

mod process;

use std::path::Path;
use std::process::{ExitStatus, Stdio};

use serde::{Deserialize, Serialize};
use stanchion_jobs::Failure;
use stanchion_media::{ContentHash, Encoding, Key, Pipeline, RenderTask, Rendition};
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWriteExt as _};
use tokio::process::Command;

use super::ImageSettings;

pub use process::run;

/// Name of the file with the original, in the working directory of the process.
pub(super) const ORIGINAL: &str = "original";
/// Largest number of bytes that are kept of each output of the process.
const MAX_OUTPUT: u64 = 64 << 10;
/// The running binary, also after its file was replaced.
const OWN_BINARY: &str = "/proc/self/exe";

/// Input of the process, as JSON.
#[derive(Debug, Serialize, Deserialize)]
struct Request {
    pipeline: Pipeline,
    encoding: Encoding,
    /// Limit of CPU time.
    cpu_seconds: u64,
    /// Process id of the worker. The process is killed when the worker ends.
    parent: u32,
}

/// Output of the process, as JSON.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Response {
    /// The renditions are in the working directory.
    Rendered(Vec<RenderedFile>),
    /// The image cannot be rendered.
    Rejected(String),
    /// Another attempt may succeed.
    Failed(String),
}

/// File with a rendition.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct RenderedFile {
    pub(super) rendition: Rendition,
    pub(super) bytes: u64,
    hash: ContentHash,
    pub(super) name: String,
}

impl RenderedFile {
    pub(super) fn key(&self) -> Key {
        Key::Rendition(self.hash, self.rendition.encoding)
    }
}

#[derive(Debug, thiserror::Error)]
#[error("{0}")]
struct Rejected(String);

/// Renders the file [`ORIGINAL`] in `directory` into other files of the same directory.
pub(super) async fn render(
    settings: &ImageSettings,
    task: &RenderTask,
    directory: &Path,
) -> Result<Vec<RenderedFile>, Failure> {
    let timeout = settings.render_timeout;
    let request = Request {
        pipeline: Pipeline {
            recipe: task.recipe.clone(),
            ..settings.pipeline.clone()
        },
        encoding: task.encoding,
        cpu_seconds: timeout.as_secs() + u64::from(timeout.subsec_nanos() > 0),
        parent: std::process::id(),
    };
    let Ok(ended) = tokio::time::timeout(timeout, start(&request, directory)).await else {
        let message = format!("rendering took longer than {timeout:?}");
        return Err(Failure::TimedOut(message));
    };
    let (status, stdout, stderr) = ended?;
    if !status.success() {
        return Err(failure(status, &stderr));
    }
    let unreadable = |error| {
        Failure::Crash(format!(
            "the render process sent an invalid response: {error}"
        ))
    };
    match serde_json::from_slice(&stdout).map_err(unreadable)? {
        Response::Rendered(files) => Ok(files),
        Response::Rejected(reason) => Err(Failure::permanent(Rejected(reason))),
        Response::Failed(reason) => Err(Failure::Error(reason.into())),
    }
}

/// Runs the process to its end. Returns its status, standard output and standard error.
async fn start(
    request: &Request,
    directory: &Path,
) -> std::io::Result<(ExitStatus, Vec<u8>, Vec<u8>)> {
    let binary = if Path::new(OWN_BINARY).exists() {
        OWN_BINARY.into()
    } else {
        std::env::current_exe()?
    };
    let mut child = Command::new(binary)
        .arg("render")
        .current_dir(directory)
        .env_clear()
        // The memory limit counts reserved address space, so the allocator must reserve little and return memory at once.
        .env("MIMALLOC_ARENA_RESERVE", "32MiB")
        .env("MIMALLOC_PURGE_DELAY", "0")
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .kill_on_drop(true)
        .spawn()?;
    let request = serde_json::to_vec(request)?;
    if let Some(mut stdin) = child.stdin.take() {
        let _status_shows_a_crash = stdin.write_all(&request).await;
    }
    let stdout = child.stdout.take();
    let stderr = child.stderr.take();
    let (stdout, stderr) = tokio::join!(read(stdout), read(stderr));
    Ok((child.wait().await?, stdout, stderr))
}

/// Reads to the end and keeps the first [`MAX_OUTPUT`] bytes.
async fn read(pipe: Option<impl AsyncRead + Unpin>) -> Vec<u8> {
    let mut kept = Vec::new();
    if let Some(mut pipe) = pipe {
        let _status_shows_a_crash = (&mut pipe).take(MAX_OUTPUT).read_to_end(&mut kept).await;
        let _status_shows_a_crash = tokio::io::copy(&mut pipe, &mut tokio::io::sink()).await;
    }
    kept
}

/// The failure of a process that ended without a response.
fn failure(status: ExitStatus, stderr: &[u8]) -> Failure {
    use std::os::unix::process::ExitStatusExt as _;

    const SIGXCPU: i32 = 24;
    let stderr = String::from_utf8_lossy(stderr);
    let last_line = stderr.lines().rev().find(|line| !line.trim().is_empty());
    let message = match last_line {
        Some(line) => format!("the render process ended with {status}: {line}"),
        None => format!("the render process ended with {status}"),
    };
    if stderr.contains("memory allocation of") {
        Failure::OutOfMemory(message)
    } else if status.signal() == Some(SIGXCPU) {
        Failure::TimedOut(message)
    } else {
        Failure::Crash(message)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::os::unix::process::ExitStatusExt as _;

    #[test]
    fn the_signal_and_the_last_line_decide_the_failure() {
        let ended = |raw, stderr: &str| failure(ExitStatus::from_raw(raw), stderr.as_bytes());
        let abort = 6;
        let kill = 9;
        let cpu = 24;
        let panicked = 101 << 8;
        let memory = "memory allocation of 400000000 bytes failed\n";
        assert!(
            matches!(ended(abort, memory), Failure::OutOfMemory(why) if why.contains("400000000"))
        );
        assert!(matches!(ended(abort, "double free"), Failure::Crash(_)));
        assert!(matches!(ended(kill, ""), Failure::Crash(why) if why.contains("signal: 9")));
        assert!(matches!(ended(cpu, ""), Failure::TimedOut(_)));
        assert!(
            matches!(ended(panicked, "thread 'main' panicked\n"), Failure::Crash(why) if why.contains("panicked"))
        );
    }
}
