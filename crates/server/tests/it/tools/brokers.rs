//! The examples in `docs/examples/brokers`, and other applications that exchange messages and
//! events with the server.

#[cfg(all(feature = "amqp", feature = "kafka", feature = "s3", feature = "sqs"))]
mod messages;
mod webhooks;

use std::path::Path;

use stanchion_testkit::{Process, in_repository};

/// Returns Node.js with a copy of an example, because a module finds its packages only in the
/// directories above it.
fn node(directory: &Path, example: &str) -> Process {
    if !directory.join(example).exists() {
        let packages = std::env::var_os("STANCHION_NODE_MODULES");
        let packages = packages.expect("`cargo xtask test --slow` installs the packages");
        std::os::unix::fs::symlink(packages, directory.join("node_modules")).expect("a link");
        let original = in_repository("docs/examples/brokers").join(example);
        std::fs::copy(original, directory.join(example)).expect("a copy");
    }
    Process::new("node").cwd(directory).arg(example)
}
