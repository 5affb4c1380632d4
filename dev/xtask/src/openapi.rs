//! `cargo xtask openapi`: updates docs/openapi.json by running its snapshot test in write mode.

use crate::shell;

pub(crate) fn run() -> anyhow::Result<()> {
    let mut test = shell::cargo("test --locked --package stanchion --test api");
    test.arg("documents::the_document_is_the_one_in_the_repository");
    shell::run(test.env("STANCHION_BLESS", "1"))
}
