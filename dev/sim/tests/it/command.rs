//! The command `cargo sim`, and its output at the start of each design chapter.

use std::fs;
use std::time::Duration;

use stanchion_testkit::{Process, Running, in_repository};

const DEADLINE: Duration = Duration::from_mins(4);

fn start(arguments: &str) -> Running {
    Process::new(env!("CARGO_BIN_EXE_stanchion-sim"))
        .args(arguments.split(' '))
        .start()
}

fn output(arguments: &str) -> String {
    let process = start(arguments);
    let status = process.wait_blocking(DEADLINE);
    assert!(status.success(), "{arguments}: {}", process.stderr());
    process.stdout()
}

fn read(path: &str) -> String {
    fs::read_to_string(in_repository(path)).expect("the document exists")
}

fn chapter_of(subject: &str) -> String {
    let name = subject.replace("limiter", "rate-limiter");
    format!("docs/design/{name}.md")
}

fn prompt(subject: &str) -> String {
    format!("$ cargo sim {subject}\n")
}

/// Returns the output that a subject's chapter shows.
fn documented(subject: &str) -> String {
    let chapter = read(&chapter_of(subject));
    let (_, rest) = chapter
        .split_once(&prompt(subject))
        .expect("the chapter has the command");
    let (output, _) = rest.split_once("```").expect("the block ends");
    output.to_owned()
}

/// Asserts that a chapter shows the output of the default seed, and that another seed gives other
/// figures.
fn assert_documented(subject: &str) {
    let path = chapter_of(subject);
    let current = output(subject);
    if std::env::var_os("STANCHION_BLESS").is_some() {
        let old = prompt(subject) + &documented(subject);
        let chapter = read(&path).replace(&old, &(prompt(subject) + &current));
        fs::write(in_repository(&path), chapter).expect("the chapter is writable");
    }
    assert!(
        documented(subject) == current,
        "run this test with STANCHION_BLESS=1 to update {path} with:\n{current}"
    );
    assert_ne!(output(&format!("{subject} --seed 2")), current);
}

#[test]
fn the_chapter_on_rate_limiting_shows_the_current_output() {
    assert_documented("limiter");
}

#[test]
fn the_chapter_on_jobs_shows_the_current_output() {
    assert_documented("jobs");
}

#[test]
fn the_chapter_on_caching_shows_the_current_output() {
    assert_documented("cache");
}

#[test]
fn the_chapter_on_locking_shows_the_current_output() {
    assert_documented("locking");
}

/// Returns the numbers in the first row with this name, in our output or in a Markdown table.
fn row(text: &str, name: &str) -> Vec<f64> {
    let is_row = |rest: &&str| rest.starts_with("  ") || rest.starts_with(" |");
    let cells = text
        .lines()
        .find_map(|line| {
            line.trim_start_matches("| ")
                .strip_prefix(name)
                .filter(is_row)
        })
        .unwrap_or_else(|| panic!("no row {name} in:\n{text}"));
    let words = cells.split_whitespace();
    words.filter_map(|word| word.parse().ok()).collect()
}

/// Asserts that a column grows from each of these rows to the next.
#[track_caller]
fn assert_ascending(text: &str, column: usize, names: &[&str]) {
    let values: Vec<f64> = names.iter().map(|name| row(text, name)[column]).collect();
    assert!(values.is_sorted_by(|a, b| a < b), "{names:?}: {values:?}");
}

fn section(report: &str, heading: &str) -> String {
    let report = read(&format!("dev/lab/reports/{report}.md"));
    let (_, rest) = report
        .split_once(heading)
        .expect("the report has this heading");
    rest.to_owned()
}

#[test]
fn the_limiters_come_out_in_the_order_of_the_lab() {
    let ours = documented("limiter");
    let lab = section("limiter", "### twice the rate");
    // Tokens beyond the limit.
    for (our_name, its_name) in [
        ("one Redis", "central | 4"),
        ("Redis Cluster", "cluster | 4"),
        ("leases", "leases | 4"),
    ] {
        assert_ascending(&ours, 0, &[our_name, "gossip"]);
        assert_ascending(&lab, 8, &[its_name, "gossip | 4"]);
    }
    // Wrong denials, which lower the utilization.
    assert_ascending(&ours, 1, &["one Redis", "Redis Cluster", "leases"]);
    assert_ascending(&lab, 5, &["leases | 4", "cluster | 4", "central | 4"]);
    // p50, p99, and calls to Redis.
    assert_ascending(&ours, 2, &["leases", "one Redis"]);
    assert_ascending(&lab, 1, &["leases | 4", "central | 4"]);
    assert_ascending(&ours, 3, &["gossip", "one Redis", "leases"]);
    assert_ascending(&lab, 2, &["gossip | 4", "leases | 4", "central | 4"]);
    assert_ascending(&lab, 2, &["gossip | 8", "central | 8", "leases | 8"]);
    assert_ascending(&ours, 4, &["gossip", "leases", "one Redis"]);
    assert_ascending(&lab, 4, &["gossip | 4", "leases | 4", "central | 4"]);

    // Tokens beyond the limit, and the longest pause.
    let lab = section("limiter", "## Faults");
    assert_ascending(&ours, 0, &["fenced Redis", "unfenced Redis"]);
    assert_ascending(&lab, 0, &["central | fenced", "central | unfenced"]);
    assert_ascending(&ours, 2, &["unfenced Redis", "fenced Redis"]);
    assert_ascending(&lab, 2, &["central | unfenced", "central | fenced"]);
}

#[test]
fn leases_deny_a_greedy_client_within_a_few_round_trips_to_a_distant_redis() {
    for round_trip_ms in [10, 50] {
        let table = output(&format!("limiter --round-trip-ms {round_trip_ms}"));
        let p99_ms = row(&table, "leases")[3];
        assert!(p99_ms <= f64::from(3 * round_trip_ms), "{table}");
    }
}

#[test]
fn the_locking_strategies_come_out_in_the_order_of_the_lab() {
    let ours = documented("locking");
    let lab = section("stock", "### PostgreSQL, one hot SKU");
    // Sales per second.
    assert_ascending(&ours, 2, &["optimistic", "pessimistic", "batched"]);
    assert_ascending(
        &lab,
        0,
        &["optimistic | 64", "pessimistic | 64", "batched | 64"],
    );
    // p99.
    assert_ascending(&ours, 5, &["batched", "pessimistic", "optimistic"]);
    assert_ascending(
        &lab,
        2,
        &["batched | 64", "pessimistic | 64", "optimistic | 64"],
    );
}

#[test]
fn only_the_row_without_locking_oversells() {
    let output = output("locking --buyers 16 --round-trip-ms 1 --seed 2");
    assert!(row(&output, "no locking")[1] > 0.0, "{output}");
    for name in ["optimistic", "pessimistic", "batched"] {
        assert!(row(&output, name)[0] <= 500.0, "{output}");
    }
}

#[test]
fn fencing_keeps_the_limit_with_a_long_round_trip_and_many_servers() {
    let output = output("limiter --servers 8 --round-trip-ms 100 --seed 2");
    for name in ["one Redis", "Redis Cluster", "leases", "fenced Redis"] {
        assert!(row(&output, name)[0] == 0.0, "{output}");
    }
    assert!(row(&output, "one Redis")[2] == 100.0, "{output}");
}

#[test]
fn a_scenario_without_contention_says_so() {
    assert!(output("locking --buyers 1").contains("A single buyer"));
    let jobs = output("jobs --burst 1");
    assert!(jobs.contains("Too few jobs failed"), "{jobs}");
    assert!(jobs.contains("The autoscaler added no worker"), "{jobs}");
}

#[test]
fn a_bad_value_is_refused_with_the_allowed_range() {
    for (arguments, range) in [
        ("limiter --servers 1", "2..=8"),
        ("cache --round-trip-ms 0", "1..=100"),
        ("jobs --workers 17", "1..=16"),
        ("locking --buyers 0", "1..=256"),
    ] {
        let process = start(arguments);
        assert_eq!(process.wait_blocking(DEADLINE).code(), Some(2));
        assert!(process.stderr().contains(range), "{}", process.stderr());
    }
}
