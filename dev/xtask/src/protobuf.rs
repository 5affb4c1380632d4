//! `cargo xtask protobuf`: generates the messages of the gRPC service from their definition.

use std::path::{Path, PathBuf};
use std::process::Command;

use sha2::{Digest as _, Sha256};

use crate::shell;

const PLUGIN: &str = "protoc-gen-prost";
const PLUGIN_VERSION: &str = "0.5.0";

/// Requires `protoc` with the standard types of Google: the Debian packages `protobuf-compiler` and
/// `libprotobuf-dev`.
pub(crate) fn run() -> anyhow::Result<()> {
    let tools = shell::root().join("target/tools");
    let mut install = shell::cargo(&format!(
        "install --locked --version {PLUGIN_VERSION} --root"
    ));
    shell::run(install.arg(&tools).arg(PLUGIN))?;

    let directory = directory();
    let output = tempfile::tempdir()?;
    let mut protoc = Command::new("protoc");
    protoc
        .arg(format!(
            "--plugin={}",
            tools.join("bin").join(PLUGIN).display()
        ))
        .arg(format!("--proto_path={}", directory.display()))
        .arg(format!("--prost_out={}", output.path().display()))
        .arg("--prost_opt=flat_output_dir")
        .arg("--include_imports")
        .arg(format!(
            "--descriptor_set_out={}",
            directory.join("messages.bin").display()
        ));
    shell::run(protoc.arg("messages.proto"))?;

    let generated = output.path().join("envoy.service.ratelimit.v3.rs");
    let generated = std::fs::read_to_string(generated)?;
    let messages = directory.join("messages.rs");
    let header = header(&directory)?;
    std::fs::write(&messages, format!("{header}\n\n{generated}"))?;
    shell::run(
        Command::new("rustfmt")
            .args(["--edition", "2024"])
            .arg(messages),
    )
}

fn directory() -> PathBuf {
    shell::root().join("crates/modules/limits-api/src/grpc")
}

/// First line of the generated file, with the hash of the definition.
fn header(directory: &Path) -> anyhow::Result<String> {
    let hash = Sha256::digest(std::fs::read(directory.join("messages.proto"))?);
    let hash: String = hash.iter().map(|byte| format!("{byte:02x}")).collect();
    Ok(format!(
        "//! Generated from `messages.proto` by `cargo xtask protobuf`. SHA-256: {hash}"
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_generated_messages_are_current() {
        let messages = std::fs::read_to_string(directory().join("messages.rs")).unwrap();
        let current = header(&directory()).unwrap();
        assert_eq!(
            messages.lines().next(),
            Some(&*current),
            "run cargo xtask protobuf"
        );
    }
}
