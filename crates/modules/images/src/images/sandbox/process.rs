use std::io::{self, Read as _, Write as _};

use rustix::process::{Resource, Rlimit, setrlimit};
use stanchion_jobs::fleet::die_with_parent;
use stanchion_media::{EncodedRendition, ErrorClass, Extent, MediaError, Pipeline};

use super::{ORIGINAL, Request, Response, seccomp};

const MAX_REQUEST_BYTES: u64 = 64 << 10;
const MAX_FILE_BYTES: u64 = 64 << 20;
const MAX_OPEN_FILES: u64 = 32;
/// CPU time between the warning signal and the kill signal.
const CPU_GRACE_SECONDS: u64 = 2;
/// Address space for the allocator and for stacks.
const OVERHEAD_BYTES: u64 = 128 << 20;
/// Address space for a small image.
const LEAST_BYTES: u64 = 200_000_000;

/// Renders the image of a request on standard input, and writes the response to standard output.
///
/// The process loses its access to files and the network, so it can only exit afterwards.
///
/// # Errors
/// The request cannot be read, or the limits cannot be set.
pub fn run() -> io::Result<()> {
    let failed = |what: &'static str| {
        move |error: io::Error| io::Error::new(error.kind(), format!("{what}: {error}"))
    };
    let mut request = Vec::new();
    let mut input = io::stdin().take(MAX_REQUEST_BYTES);
    input.read_to_end(&mut request)?;
    let request: Option<Request> = serde_json::from_slice(&request)
        .map_err(io::Error::from)
        .map_err(failed("cannot read the render request"))?;
    let Some(request) = request else {
        return seccomp::confine();
    };
    let used_bytes = limit_resources(&request)
        .map_err(failed("cannot limit the resources of the render process"))?;
    let rendered = render(&request, used_bytes);
    let response = match &rendered {
        Ok(files) => {
            let lengths = files.iter().map(|file| (file.rendition, file.bytes.len()));
            Response::Rendered(lengths.collect())
        }
        Err(error) if error.class() == ErrorClass::Internal => Response::Failed(error.to_string()),
        Err(error) => Response::Rejected(error.to_string()),
    };
    let mut out = io::stdout().lock();
    writeln!(out, "{}", serde_json::to_string(&response)?)?;
    for file in rendered.unwrap_or_default() {
        out.write_all(&file.bytes)?;
    }
    out.flush()
}

/// Returns the size of the address space before the image is read.
fn limit_resources(request: &Request) -> io::Result<u64> {
    die_with_parent(request.parent)?;
    set_limit(Resource::Core, 0, 0)?;
    set_limit(Resource::Fsize, MAX_FILE_BYTES, MAX_FILE_BYTES)?;
    set_limit(Resource::Nofile, MAX_OPEN_FILES, MAX_OPEN_FILES)?;
    // The soft limit ends the process with SIGXCPU, which the worker reports as a timeout. The hard
    // limit sends SIGKILL.
    let cpu = request.cpu_seconds;
    set_limit(Resource::Cpu, cpu, cpu.saturating_add(CPU_GRACE_SECONDS))?;
    let used_bytes = address_space()?;
    limit_memory(used_bytes, request.pipeline.limits.memory_bytes)?;
    Ok(used_bytes)
}

fn limit_memory(used_bytes: u64, image_bytes: u64) -> io::Result<()> {
    // macOS reserves hundreds of gigabytes of address space for each process, and rejects a lower
    // limit.
    if !cfg!(target_os = "linux") {
        return Ok(());
    }
    let bytes = used_bytes
        .saturating_add(image_bytes)
        .saturating_add(OVERHEAD_BYTES);
    set_limit(Resource::As, bytes, bytes)
}

fn set_limit(resource: Resource, soft: u64, hard: u64) -> io::Result<()> {
    let limit = Rlimit {
        current: Some(soft),
        maximum: Some(hard),
    };
    Ok(setrlimit(resource, limit)?)
}

/// Size of the address space of this process, in bytes.
#[cfg(target_os = "linux")]
fn address_space() -> io::Result<u64> {
    let sizes = std::fs::read_to_string("/proc/self/statm")?;
    let pages = sizes.split(' ').next().unwrap_or_default();
    let pages: u64 = pages.parse().map_err(io::Error::other)?;
    Ok(pages.saturating_mul(rustix::param::page_size() as u64))
}

/// Other systems have no limit on the address space.
#[cfg(not(target_os = "linux"))]
fn address_space() -> io::Result<u64> {
    Ok(0)
}

fn render(request: &Request, used_bytes: u64) -> Result<Vec<EncodedRendition>, MediaError> {
    let failed = |error: io::Error| MediaError::Failed {
        reason: error.to_string(),
    };
    let pipeline = &request.pipeline;
    let original = read(pipeline).map_err(failed)?;
    let probed = pipeline.probe(&original, Extent::Whole)?;
    // Address space includes memory that is reserved and never used.
    let allowed = (2 * probed.memory_bytes).max(LEAST_BYTES);
    limit_memory(used_bytes, allowed.min(pipeline.limits.memory_bytes)).map_err(failed)?;
    // Servers and workers warn at their start if the sandbox is unsupported.
    if let Err(error) = seccomp::confine()
        && error.kind() != io::ErrorKind::Unsupported
    {
        return Err(failed(error));
    }
    pipeline.render(&original, request.encoding)
}

/// Reads the original, or one byte more than the limit if it is too large. The probe then rejects
/// it.
fn read(pipeline: &Pipeline) -> io::Result<Vec<u8>> {
    let file = std::fs::File::open(ORIGINAL)?;
    let length = file.metadata()?.len();
    let byte_limit = pipeline.limits.bytes.saturating_add(1).min(length);
    let mut original = Vec::with_capacity(usize::try_from(byte_limit).unwrap_or_default());
    file.take(byte_limit).read_to_end(&mut original)?;
    Ok(original)
}
