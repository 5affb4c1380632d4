//! `cargo xtask openapi`: updates docs/openapi.json by running its snapshot test in write mode, and
//! then the generated files of the clients.

use std::process::Command;

use crate::metadata::Metadata;
use crate::shell;
use crate::test::{GENERATORS, add_to};

pub(crate) fn run() -> anyhow::Result<()> {
    let mut test = shell::cargo("test --locked --package stanchion --test api");
    test.args(["--", "the_document_is_the_one_in_the_repository"]);
    shell::run(test.env("STANCHION_BLESS", "1"))?;
    let tools = Metadata::load()?.target_directory.join("tools");
    for need in GENERATORS {
        need.provide(&tools)?;
    }
    let mut generate = Command::new(tools.join("bin/python"));
    generate.arg(shell::root().join("clients/generate.py"));
    shell::run(add_to(&mut generate, &tools))
}
