//! `cargo xtask openapi`: updates docs/openapi.json and docs/http-api.md by running their snapshot tests in write mode.

use crate::shell;

pub(crate) fn run() -> anyhow::Result<()> {
    let mut test = shell::cargo("test --locked --package stanchion --test api");
    test.args([
        "--",
        "the_document_is_the_one_in_the_repository",
        "generated_reference",
    ]);
    shell::run(test.env("STANCHION_BLESS", "1"))
}
