use std::time::Duration;

use stanchion_testkit::{Process, Running, TempDir, eventually, hold};

use crate::is_alive;

const DEADLINE: Duration = Duration::from_secs(20);

fn shell(script: &str) -> Process {
    Process::new("sh").args(["-c", script])
}

#[tokio::test]
async fn output_errors_and_status_are_captured() {
    let directory = TempDir::new().unwrap();
    let process = shell("cat; pwd; echo $COLOR >&2; exit 3")
        .env("COLOR", "green")
        .cwd(directory.path())
        .input(b"given\n")
        .start();
    assert_eq!(process.wait(DEADLINE).await.code(), Some(3));
    let real = directory.path().canonicalize().unwrap();
    assert_eq!(process.stdout(), format!("given\n{}\n", real.display()));
    assert_eq!(process.stderr(), "green\n");
}

#[tokio::test]
async fn a_process_inherits_the_path_but_no_other_variables() {
    assert!(std::env::var_os("CARGO_MANIFEST_DIR").is_some());
    let process = shell(r#"echo "$PATH,$CARGO_MANIFEST_DIR""#).start();
    process.wait(DEADLINE).await;
    assert_eq!(process.stdout(), std::env::var("PATH").unwrap() + ",\n");
}

#[tokio::test]
async fn a_line_is_found_in_output_and_errors() {
    let process = shell("echo one >&2; printf 'two and more\\n'; exec tail -f /dev/null").start();
    assert_eq!(process.wait_for_line("two", DEADLINE).await, "two and more");
    assert_eq!(process.wait_for_line("one", DEADLINE).await, "one");
}

#[tokio::test]
#[should_panic(expected = "the only line")]
async fn a_process_that_ends_without_the_line_fails_the_test_with_its_output() {
    let process = shell("echo the only line").start();
    process
        .wait_for_line("another", Duration::from_secs(600))
        .await;
}

#[tokio::test]
async fn signals_reach_the_process() {
    // A shell cannot catch a signal that its parent ignored, and background processes ignore
    // SIGINT.
    let script = "trap 'echo asked; exit 0' TERM INT; echo ready; while :; do sleep 0.01; done";
    let polite = || Process::new("env").args(["--default-signal=INT", "sh", "-c", script]);
    for signal in [Running::terminate, Running::interrupt] {
        let process = polite().start();
        process.wait_for_line("ready", DEADLINE).await;
        signal(&process);
        assert!(process.wait(DEADLINE).await.success());
        assert_eq!(process.stdout(), "ready\nasked\n");
        // The process has ended. A second signal must not reach another process with the same id.
        signal(&process);
    }
}

#[tokio::test]
async fn a_paused_process_does_nothing_until_resumed() {
    let process = shell("while :; do echo alive; sleep 0.01; done").start();
    process.wait_for_line("alive", DEADLINE).await;
    process.pause().await;
    let before = process.stdout();
    hold(
        "a running process would write output",
        Duration::from_millis(200),
    )
    .await;
    assert_eq!(process.stdout(), before);

    process.resume();
    eventually("the process continues", DEADLINE, || async {
        process.stdout() != before
    })
    .await;
}

#[tokio::test]
async fn a_paused_process_ends_when_it_is_dropped() {
    let process = shell("exec tail -f /dev/null").start();
    let pid = process.pid();
    process.pause().await;
    drop(process);
    assert!(!is_alive(pid));
}

#[tokio::test]
async fn a_killed_process_cannot_handle_the_signal() {
    let process =
        shell("trap 'echo asked' TERM INT; echo ready; while :; do sleep 0.01; done").start();
    process.wait_for_line("ready", DEADLINE).await;
    process.sigkill();
    assert!(!is_alive(process.pid()));
    assert_eq!(process.stdout(), "ready\n");
}

#[tokio::test]
async fn a_process_ends_when_it_is_dropped() {
    let process = shell("exec tail -f /dev/null").start();
    let pid = process.pid();
    assert!(is_alive(pid));
    drop(process);
    assert!(!is_alive(pid));
}

#[tokio::test]
async fn a_process_ends_when_the_test_process_is_killed() {
    let holder = Process::new(env!("CARGO_BIN_EXE_process-holder")).start();
    let line = holder.wait_for_line("holding ", DEADLINE).await;
    let pid = line.trim_start_matches("holding ").parse().unwrap();
    assert!(is_alive(pid));
    holder.sigkill();
    eventually("the process is gone", DEADLINE, || async { !is_alive(pid) }).await;
}
