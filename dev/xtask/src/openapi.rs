//! `cargo xtask openapi`: updates docs/openapi.json by running its snapshot test in write mode.

use crate::shell;

pub(crate) fn run() -> anyhow::Result<()> {
    let mut command = shell::cargo();
    command
        .args(["test", "--locked", "--package", "stanchion"])
        .args([
            "--test",
            "api",
            "documents::the_document_is_the_one_in_the_repository",
        ])
        .env("STANCHION_BLESS", "1");
    shell::run(&mut command)
}
