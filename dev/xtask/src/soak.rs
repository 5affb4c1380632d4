//! `cargo xtask soak`: long versions of tests and benchmarks.

use crate::shell;

#[derive(Debug, clap::Args)]
pub(crate) struct Options {
    /// Run only the entries whose name contains this text
    only: Option<String>,
}

struct Run {
    name: &'static str,
    /// Arguments of cargo, separated by spaces.
    arguments: &'static str,
    /// Size of the run. Variables that the caller has set take precedence.
    environment: &'static [(&'static str, &'static str)],
}

const MANY_CASES: &[(&str, &str)] = &[("PROPTEST_CASES", "100000")];
const RUNS: &[Run] = &[
    Run {
        name: "kernel-properties",
        arguments: "test --release --locked --package stanchion-kernel",
        environment: MANY_CASES,
    },
    Run {
        name: "store-properties",
        arguments: "test --release --locked --package stanchion-store",
        environment: MANY_CASES,
    },
    Run {
        name: "catalog-properties",
        arguments: "test --release --locked --package stanchion-catalog",
        environment: MANY_CASES,
    },
    Run {
        name: "limiter-properties",
        arguments: "test --release --locked --package stanchion-limiter --all-features --test it properties",
        environment: MANY_CASES,
    },
    Run {
        name: "jobs-faults",
        arguments: "test --release --locked --package stanchion-jobs --all-features --test it faults:: -- --skip worker:: --include-ignored --nocapture --test-threads 1",
        environment: &[("STANCHION_JOBS_FAULT_JOBS", "20000")],
    },
    Run {
        name: "brokers",
        // `xtask test` installs the brokers. Its build is fast enough, because most of the time
        // passes in faults.
        arguments: "xtask test --all --package stanchion -- events::brokers::kafka events::brokers::rabbitmq events::brokers::sqs",
        environment: &[
            ("STANCHION_BROKER_MESSAGES", "20000"),
            ("NEXTEST_SUCCESS_OUTPUT", "final"),
        ],
    },
    Run {
        name: "sim",
        arguments: "test --release --locked --package stanchion-sim",
        environment: &[("STANCHION_SIM_SEEDS", "100000")],
    },
    Run {
        name: "audit",
        arguments: "test --release --locked --package stanchion --test it an_audit_finds -- --include-ignored --nocapture --test-threads 1",
        environment: &[("STANCHION_AUDIT_MOVEMENTS", "10000000")],
    },
    Run {
        name: "lab-limiter",
        arguments: "lab limiter --seconds 30",
        environment: &[],
    },
];

pub(crate) fn run(options: &Options) -> anyhow::Result<()> {
    let wanted = options.only.as_deref().unwrap_or_default();
    let runs: Vec<&Run> = RUNS
        .iter()
        .filter(|run| run.name.contains(wanted))
        .collect();
    let names: Vec<&str> = RUNS.iter().map(|run| run.name).collect();
    anyhow::ensure!(
        !runs.is_empty(),
        "unknown run {wanted}; available: {names:?}"
    );
    for run in runs {
        eprintln!("soak: {}", run.name);
        let unset = |(name, _): &(&str, &str)| std::env::var_os(name).is_none();
        let variables = run.environment.iter().copied().filter(unset);
        let mut cargo = shell::cargo(run.arguments);
        shell::run(cargo.env("STANCHION_LARGE_TESTS", "1").envs(variables))?;
    }
    Ok(())
}
