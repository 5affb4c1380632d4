//! Compatibility of the previous release with the schema of this release.

use std::path::Path;
use std::process::Command;

use reqwest::Method;
use stanchion_testkit::{Process, TempDir, in_repository};

use crate::process::Arguments as _;
use crate::server::{Fetch as _, Server, serve};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs git"]
async fn slow_the_server_of_the_previous_tag_runs_on_the_new_schema() {
    let Some(tag) = previous_tag() else {
        eprintln!("no tag exists, so there is no previous release");
        return;
    };
    let directory = TempDir::new().expect("a directory");
    let binary = build(&tag, directory.path());
    let data = directory.path().join("run");
    std::fs::create_dir(&data).expect("a directory");
    let new = Server::start(serve(&data)).await;
    new.running.terminate();
    new.running.wait(crate::process::DEADLINE).await;
    let old = Server::start(Process::new(binary).serving().cwd(&data)).await;
    assert_eq!(old.status("/readyz").await, 200);
    let list = old.anonymous(Method::GET, "/v1/products").fetch().await;
    assert!(list.status().is_success());
}

fn git(arguments: &[&str]) -> Option<String> {
    let root = in_repository(".");
    let output = Command::new("git")
        .args(arguments)
        .current_dir(root)
        .output()
        .ok()?;
    let text = String::from_utf8(output.stdout).ok()?;
    output.status.success().then(|| text.trim().to_owned())
}

/// The newest tag before this commit.
fn previous_tag() -> Option<String> {
    git(&["describe", "--tags", "--abbrev=0", "--match", "v*", "HEAD^"])
}

/// Builds the server of a tag, unless the build directory has it from an earlier run.
fn build(tag: &str, directory: &Path) -> std::path::PathBuf {
    let commit = git(&["rev-parse", tag]).expect("the tag exists");
    let kept = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("stanchion-{commit}"));
    if kept.exists() {
        return kept;
    }
    let tree = directory.join("tree");
    let worktree = tree.to_string_lossy();
    git(&["worktree", "add", "--detach", &worktree, tag]).expect("a worktree of the tag");
    let built = Command::new(env!("CARGO"))
        .args([
            "build",
            "--locked",
            "--package",
            "stanchion",
            "--target-dir",
            "target",
        ])
        .current_dir(&tree)
        .status();
    assert!(built.expect("cargo").success(), "{tag} does not build");
    let copy = kept.with_extension("partial");
    std::fs::copy(tree.join("target/debug/stanchion"), &copy).expect("the binary");
    std::fs::rename(copy, &kept).expect("the build directory is writable");
    git(&["worktree", "remove", "--force", &worktree]);
    kept
}
