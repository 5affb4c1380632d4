//! Process that decodes one image, with resource limits and without access to files or the network.
//!
//! A decoder can abort, hang or use too much memory. The worker therefore starts its own binary
//! again with the argument `render`. The binary calls [`run`] for this argument, before it starts
//! threads or reads its configuration.
//!
//! A crafted image may take over that process, so its response is untrusted too. It contains the
//! renditions' bytes, but no file name, which could be that of a secret, and no hash, which could
//! be that of another product's image.

mod process;
#[cfg(all(
    target_os = "linux",
    any(target_arch = "x86_64", target_arch = "aarch64")
))]
mod seccomp;
#[cfg(not(all(
    target_os = "linux",
    any(target_arch = "x86_64", target_arch = "aarch64")
)))]
mod seccomp {
    use std::io;

    pub(super) fn confine() -> io::Result<()> {
        let reason = "the sandbox needs Linux on x86-64 or ARM64";
        Err(io::Error::new(io::ErrorKind::Unsupported, reason))
    }
}

use std::path::Path;
use std::process::{ExitStatus, Stdio};
use std::time::Duration;

use anyhow::{Context as _, ensure};
use bytes::Bytes;
use serde::{Deserialize, Serialize};
use stanchion_jobs::Failure;
use stanchion_media::{ContentHash, Encoding, Key, Pipeline, RenderTask, Rendition};
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWriteExt as _};
use tokio::process::Command;

use super::ImageSettings;

pub use process::run;

/// Name of the file with the original, in the working directory of the process.
pub(super) const ORIGINAL: &str = "original";
/// Limit for the JSON of a response, and for standard error.
const MAX_TEXT_BYTES: usize = 64 << 10;
/// Limit for a response with all its renditions.
const MAX_RESPONSE_BYTES: usize = 64 << 20;
const CHECK_TIMEOUT: Duration = Duration::from_secs(10);
/// The running binary, also after its file was replaced.
const OWN_BINARY: &str = "/proc/self/exe";

/// Input of the process, as JSON. With `null` instead, the process only enters the sandbox.
#[derive(Debug, Serialize, Deserialize)]
struct Request {
    pipeline: Pipeline,
    encoding: Encoding,
    /// Limit of CPU time.
    cpu_seconds: u64,
    /// Process id of the worker. The process is killed when the worker ends.
    parent: u32,
}

/// First line of the output, as JSON.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Response {
    /// Each rendition with its length. Their bytes follow the line, in the same order.
    Rendered(Vec<(Rendition, usize)>),
    /// The image cannot be rendered.
    Rejected(String),
    /// Another attempt may succeed.
    Failed(String),
}

/// An encoded rendition.
#[derive(Debug)]
pub(super) struct RenderedFile {
    pub(super) rendition: Rendition,
    pub(super) bytes: Bytes,
}

impl RenderedFile {
    pub(super) fn key(&self) -> Key {
        Key::Rendition(ContentHash::of(&self.bytes), self.rendition.encoding)
    }
}

#[derive(Debug, thiserror::Error)]
#[error("{0}")]
struct Rejected(String);

/// Starts a process to find out whether this system lets it give up files and the network. If not,
/// images are rendered nevertheless.
pub async fn check() -> anyhow::Result<()> {
    let ended = tokio::time::timeout(CHECK_TIMEOUT, start(None, Path::new("/"))).await;
    let ended = ended.unwrap_or_else(|elapsed| Err(elapsed.into()));
    let (status, _, stderr) = ended.context("cannot check the image decoder's sandbox")?;
    ensure!(
        status.success(),
        "the image decoder has NO sandbox, so a crafted image could reach files and the network; \
         on Linux, allow the system call `seccomp` ({status}, {})",
        String::from_utf8_lossy(&stderr).trim()
    );
    Ok(())
}

/// Renders the file [`ORIGINAL`] in `directory`.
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
    let Ok(ended) = tokio::time::timeout(timeout, start(Some(&request), directory)).await else {
        let message = format!("rendering took longer than {timeout:?}");
        return Err(Failure::TimedOut(message));
    };
    let (status, stdout, stderr) = ended?;
    if !status.success() {
        return Err(failure(status, &stderr));
    }
    parse(stdout.into(), task.recipe.widths.len())
}

/// Splits the output of the process into its renditions.
fn parse(mut output: Bytes, max_renditions: usize) -> Result<Vec<RenderedFile>, Failure> {
    let invalid = |reason: &str| {
        Failure::Crash(format!(
            "the render process sent an invalid response: {reason}"
        ))
    };
    let end = output
        .iter()
        .take(MAX_TEXT_BYTES)
        .position(|&byte| byte == b'\n');
    let end = end.ok_or_else(|| invalid("its first line does not end"))?;
    let line = output.split_to(end + 1);
    match serde_json::from_slice(&line).map_err(|error| invalid(&error.to_string()))? {
        Response::Rendered(renditions) => {
            if renditions.len() > max_renditions {
                return Err(invalid("too many renditions"));
            }
            let mut files = Vec::new();
            for (rendition, length) in renditions {
                if length > output.len() {
                    return Err(invalid("a rendition is incomplete or too large"));
                }
                let bytes = output.split_to(length);
                files.push(RenderedFile { rendition, bytes });
            }
            Ok(files)
        }
        Response::Rejected(reason) => Err(Failure::permanent(Rejected(reason))),
        Response::Failed(reason) => Err(Failure::Error(reason.into())),
    }
}

/// Runs the process to its end. Returns its status, standard output and standard error.
async fn start(
    request: Option<&Request>,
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
        // The memory limit counts reserved address space, so the allocator must reserve little and
        // return memory at once.
        .env("MIMALLOC_ARENA_RESERVE", "32MiB")
        .env("MIMALLOC_PURGE_DELAY", "0")
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .kill_on_drop(true)
        .spawn()?;
    let request = serde_json::to_vec(&request)?;
    if let Some(mut stdin) = child.stdin.take() {
        let _status_shows_a_crash = stdin.write_all(&request).await;
    }
    let stdout = child.stdout.take();
    let stderr = child.stderr.take();
    let (stdout, stderr) = tokio::join!(
        read(stdout, MAX_RESPONSE_BYTES),
        read(stderr, MAX_TEXT_BYTES)
    );
    Ok((child.wait().await?, stdout, stderr))
}

/// Reads to the end and keeps the first `max_bytes`.
async fn read(pipe: Option<impl AsyncRead + Unpin>, max_bytes: usize) -> Vec<u8> {
    let mut kept = Vec::new();
    if let Some(mut pipe) = pipe {
        let _status_shows_a_crash = (&mut pipe)
            .take(max_bytes as u64)
            .read_to_end(&mut kept)
            .await;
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
    fn a_response_cannot_claim_more_than_it_contains() {
        let parsed = |lengths: &[usize]| {
            let rendition = Rendition {
                encoding: Encoding::Jpeg,
                width: 1,
                height: 1,
            };
            let renditions = lengths.iter().map(|&length| (rendition, length)).collect();
            let line = serde_json::to_string(&Response::Rendered(renditions)).unwrap();
            parse(format!("{line}\na\nbcd").into(), 2)
        };
        let files = parsed(&[3, 2]).unwrap();
        assert_eq!(files[0].bytes, "a\nb");
        assert_eq!(files[1].bytes, "cd");
        for lengths in [&[3, 3][..], &[usize::MAX], &[1, 1, 1]] {
            assert!(matches!(parsed(lengths), Err(Failure::Crash(_))));
        }
        assert!(matches!(parse(Bytes::new(), 2), Err(Failure::Crash(_))));
    }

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
