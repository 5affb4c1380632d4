//! Rearranges the machine code of a linked binary with LLVM's BOLT, so that the code which runs
//! together is stored together.
//!
//! A request runs through hundreds of functions that are scattered over the whole binary, and uses
//! only a part of each. The CPU then spends much of its time waiting for instructions. BOLT makes a
//! copy that counts its branches, we send that copy a shop's requests, and BOLT packs the code that
//! they have used. `contributing/decisions/0066-binary-layout.md` has the measurements.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::Context as _;

use crate::shell;
use crate::test::Need::{self, Debian, Postgres};

/// The only platform on which we have tested the result.
pub(super) const TARGET: &str = "x86_64-unknown-linux-gnu";
/// Option of rustc that keeps the relocations in the binary. BOLT needs them to move functions.
pub(super) const KEEP_RELOCATIONS: &str = "-Clink-arg=-Wl,--emit-relocs";

const BOLT: &str = "llvm-bolt-22";
const MERGE: &str = "merge-fdata-22";
const NM: &str = "llvm-nm-22";
/// Older versions of GNU's `strip` and `objcopy` corrupt BOLT's output, so all changes of symbols
/// use LLVM's tool.
const OBJCOPY: &str = "llvm-objcopy-22";

/// The tools of this module and of the training.
pub(crate) const NEEDS: &[Need] = &[
    Debian(BOLT, "bolt-22"),
    Debian(OBJCOPY, "llvm-22"),
    Debian("curl", "curl"),
    Debian("wrk", "wrk"),
    Postgres,
];

/// Do not add `-hugify`, which can crash under the `MemoryDenyWriteExecute` of our systemd unit, or
/// `-use-gnu-stack`, which makes the stack executable.
const OPTIMIZATIONS: [&str; 6] = [
    "-reorder-blocks=ext-tsp",
    "-reorder-functions=cdsort",
    "-split-functions",
    "-split-all-cold",
    "-split-eh",
    "-icf=all",
];

/// Parts of symbols that BOLT must not see, each with its temporary replacement.
///
/// Rust writes the path `cache::warm` as `cache..warm`. BOLT takes that for a fragment of a
/// function `cache.`, and stops because there is none. The real fragments, such as
/// `sqlite3_step.cold` from the C compiler, have one dot and keep their names.
const DISGUISES: [(&str, &str); 2] = [("..warm", "..bolt_warm"), ("..cold", "..bolt_cold")];

pub(super) fn is_installed() -> bool {
    shell::succeeds(Command::new(BOLT).arg("--version"))
}

/// Returns the path of an optimized and stripped copy of `linked`, which must have its relocations.
/// All files are written to `directory`.
///
/// `workload` is called for each of `runs`, with a binary that it must start and let exit. That
/// binary records the profile.
pub(super) fn optimize<Run>(
    linked: &Path,
    directory: &Path,
    runs: &[Run],
    workload: impl Fn(&Path, &Run) -> anyhow::Result<()>,
) -> anyhow::Result<PathBuf> {
    if directory.exists() {
        fs::remove_dir_all(directory)?;
    }
    fs::create_dir_all(directory)?;
    let input = directory.join("input");
    fs::copy(linked, &input).with_context(|| format!("cannot copy {}", linked.display()))?;
    rename_symbols(&input, DISGUISES)?;

    let instrumented = directory.join("instrumented");
    let recorded = directory.join("recorded.fdata");
    let mut instrument = bolt(&input, &instrumented);
    instrument.args(["-instrument", "-instrumentation-file"]);
    shell::run(instrument.arg(&recorded))?;

    let profile = directory.join("merged.fdata");
    let mut merge = Command::new(MERGE);
    merge.arg("-o").arg(&profile);
    for (number, run) in runs.iter().enumerate() {
        workload(&instrumented, run)?;
        // Every process overwrites the file when it exits, so this is the profile of the server and
        // not that of a child.
        let kept = directory.join(format!("run-{number}.fdata"));
        fs::rename(&recorded, &kept).context("the instrumented binary has written no profile")?;
        merge.arg(kept);
    }
    shell::run(&mut merge)?;

    let output = directory.join("optimized");
    let mut rewrite = bolt(&input, &output);
    shell::run(rewrite.args(OPTIMIZATIONS).arg("-data").arg(profile))?;
    rename_symbols(&output, DISGUISES.map(|(name, disguise)| (disguise, name)))?;
    // The relocations refer to these labels, so they cannot be removed earlier. They have also kept
    // the assembler's local labels.
    let mut strip = Command::new(OBJCOPY);
    strip.args(super::STRIP_LABELS).arg("--strip-symbol=.L*");
    shell::run(strip.arg(&output))?;
    Ok(output)
}

fn bolt(input: &Path, output: &Path) -> Command {
    let mut command = Command::new(BOLT);
    command.arg(input).arg("-o").arg(output);
    command
}

/// Replaces the first text of each pair with the second one, in the names of all symbols.
fn rename_symbols(binary: &Path, replacements: [(&str, &str); 2]) -> anyhow::Result<()> {
    let symbols = shell::output(Command::new(NM).arg("--just-symbol-name").arg(binary))?;
    let mut lines = BTreeSet::new();
    for symbol in symbols.lines() {
        let mut renamed = symbol.to_owned();
        for (from, to) in replacements {
            renamed = renamed.replace(from, to);
        }
        if renamed != symbol {
            lines.insert(format!("{symbol} {renamed}\n"));
        }
    }
    let list = binary.with_extension("renamed");
    fs::write(&list, lines.into_iter().collect::<String>())?;
    let mut objcopy = Command::new(OBJCOPY);
    shell::run(objcopy.arg("--redefine-syms").arg(list).arg(binary))
}

#[cfg(all(test, target_os = "linux", target_arch = "x86_64"))]
mod tests {
    use super::*;

    #[test]
    #[ignore = "needs BOLT"]
    fn slow_an_optimized_binary_unwinds_and_keeps_the_names_of_its_functions() {
        let directory = tempfile::tempdir().unwrap();
        let linked = directory.path().join("sample");
        let mut rustc = Command::new("rustc");
        rustc.args(["--crate-name=sample", "--edition=2024", "-O"]);
        rustc.args(["-Cstrip=debuginfo", KEEP_RELOCATIONS, "-o"]);
        let source = shell::root().join("dev/xtask/dist/sample/main.rs");
        shell::run(rustc.arg(&linked).arg(source)).unwrap();

        let work = directory.path().join("bolt");
        let optimized = optimize(&linked, &work, &["1", "2"], |binary, number| {
            shell::run(Command::new(binary).arg(number))
        })
        .unwrap();

        let symbols = shell::output(Command::new(NM).arg(&optimized)).unwrap();
        assert!(symbols.contains("__hot_start"));
        assert!(!symbols.contains("GCC_except_table"));
        let mut sample = Command::new(&optimized);
        assert_eq!(shell::output(sample.arg("3")).unwrap(), "33\ndropped\n");

        let mut sample = Command::new(&optimized);
        let panicked = sample.arg("0").env("RUST_BACKTRACE", "1").output().unwrap();
        assert_eq!(panicked.status.code(), Some(101));
        assert_eq!(panicked.stdout, b"dropped\n");
        let backtrace = String::from_utf8(panicked.stderr).unwrap();
        for name in ["<sample::warm::Divider as", "<sample::cold::Divider as"] {
            assert!(backtrace.contains(name), "{backtrace}");
        }
    }
}
