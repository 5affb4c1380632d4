use stanchion_incident::CauseKind::*;
use stanchion_incident::*;
use stanchion_testkit::assert_contains;

use crate::shop::*;

type Fault = fn(&mut Request);

fn slow_code(request: &mut Request) {
    request.code = 80;
}

fn slow_network(request: &mut Request) {
    request.network = 80;
}

fn fail(request: &mut Request) {
    request.outcome = Outcome::Failure;
}

#[test]
fn each_fault_is_charged_to_the_callee() {
    let faults: [(Fault, _); 6] = [
        (slow, SlowStatement),
        (slow_network, Slowdown),
        (slow_code, Slowdown),
        (|request| request.statements = 20, RepeatedCalls),
        (fail, Errors),
        (|request| request.lines.truncate(1), RelatedChange),
    ];
    for (fault, kind) in faults {
        assert_cause(&incident(fault, |_, _| {}), kind, "shop");
    }
}

#[test]
fn healthy_telemetry_has_no_shift_and_no_cause() {
    let window = window(healthy, |_, _| {});
    assert_eq!(Detector::default().shifts(&window, &(0..END * SECOND)), []);
    assert!(report::plain(&explain(&window)).contains("Cause: none found"));
}

#[test]
fn a_shift_of_few_requests_is_detected_with_its_onset() {
    let fault =
        |request: &mut Request| request.statement = if request.number % 10 == 0 { 80 } else { 3 };
    let window = window(fault, |_, _| {});
    let shifts = Detector::default().shifts(&window, &(0..END * SECOND));
    assert_eq!(shifts[0].incident.start, ONSET * SECOND);
}

#[test]
fn a_short_spike_is_no_shift_also_after_outliers() {
    for (outliers, spike_ms) in [(0, 200), (3, 60)] {
        let spike = |at, batch: &mut Batch| match at {
            32 | 33 | 36 | 37 => {
                *batch = second(at, |request| {
                    request.code = if request.number < outliers { 300 } else { 1 };
                });
            }
            40..52 => *batch = second(at, |request| request.code = spike_ms),
            _ => {}
        };
        let window = window(healthy, spike);
        for end in 0..END {
            let shifts = Detector::default().shifts(&window, &(0..end * SECOND));
            assert_eq!(shifts, [], "{outliers} outliers per second");
        }
    }
}

#[test]
fn a_resource_explains_only_the_time_that_it_can_produce() {
    let code: Fault = slow_code;
    let statement: Fault = slow;
    let gap: Fault = slow_network;
    #[rustfmt::skip]
    let cases = [
        (code, "shop", "process.cpu.utilization", 0.95, CpuLoad),
        (code, "shop", "process_cpu_seconds_total", 0.95, CpuLoad),
        (code, "shop", "process.cpu.utilization", 0.1, Slowdown),
        (code, "other", "process.cpu.utilization", 0.95, Slowdown),
        (code, "shop", "v8js.gc.duration", 0.4, GarbageCollection),
        (code, "shop", "v8js.gc.duration", 0.01, Slowdown),
        (code, "shop", "db.client.connection.pending_requests", 5.0, PoolExhaustion),
        (code, "shop", "cpython.gc.collected_objects", 1e6, Slowdown),
        (code, "shop", "cpu", 1e6, Slowdown),
        (code, "shop", "nodejs.eventloop.utilization", 1.0, Slowdown),
        (code, "shop", "memory.utilization", 0.9, MemoryPressure),
        (statement, "shop", "jvm.gc.duration", 0.4, SlowStatement),
        (gap, "shop", "nodejs.eventloop.delay.p99", 0.2, Slowdown),
        (gap, "web", "nodejs.eventloop.delay.p99", 0.2, Slowdown),
    ];
    for (fault, service, name, level, kind) in cases {
        let value = |at| if at < ONSET { 0.001 } else { level };
        let blamed = if service == "other" { "shop" } else { service };
        assert_cause(&incident(fault, metric(service, name, value)), kind, blamed);
    }
}

#[test]
fn the_queue_behind_a_slow_statement_is_no_sign_of_a_busy_process() {
    for (code, statement, kind) in [(1, 150, SlowStatement), (80, 150, CpuLoad), (1, 3, CpuLoad)] {
        let fault = |request: &mut Request| {
            request.queue = 900;
            request.code = code;
            request.statement = statement;
        };
        let cpu = levels(&[("process.cpu.utilization", 0.1, 0.95)]);
        assert_cause(&incident(fault, cpu), kind, "shop");
    }
}

/// The waits are those of a tour on an overloaded machine, which blamed the write lock for a slow
/// list of products.
#[test]
fn a_lock_or_a_pool_is_the_cause_only_of_requests_that_use_it() {
    let statement: Fault = |request| request.statement = 278;
    let without_database: Fault = |request| {
        request.code = 278;
        request.statements = 0;
    };
    let write_lock = ("write_lock_wait_seconds", 0.07, 0.282);
    let stock = ("locked_skus", 0.0, 4.0);
    let postgres = ("lock_waiters", 0.0, 4.0);
    let pool = ("pool_wait_seconds", 0.001, 0.282);
    for (fault, route, wait, expected) in [
        (statement, "GET /orders", write_lock, (SlowStatement, true)),
        (statement, "POST /orders", write_lock, (LockPileUp, true)),
        (statement, "GET /orders", stock, (SlowStatement, true)),
        (statement, "GET /orders", postgres, (LockPileUp, false)),
        (statement, "POST /orders", postgres, (LockPileUp, true)),
        (without_database, "GET /orders", postgres, (Slowdown, false)),
        (without_database, "GET /orders", pool, (Slowdown, false)),
    ] {
        let edit = |at, batch: &mut Batch| {
            levels(&[wait])(at, batch);
            spans(
                |span| span.id == 3,
                |span| span.operation.name = route.into(),
            )(at, batch);
        };
        let incident = incident(fault, edit);
        let text = report::plain(&incident);
        assert_eq!(finding(&incident), Some(expected), "{route}: {text}");
        let is_listed = incident
            .coincidences
            .iter()
            .any(|line| line.ends_with(" after."));
        assert_eq!(is_listed, expected.0 != LockPileUp, "{route}: {text}");
    }
}

/// The levels are those of drills beside busy CPUs. A backlog was taken for a lock pile-up, and a
/// slow statement for a CPU load.
#[test]
fn a_wait_proves_little_while_other_processes_use_the_cpus() {
    let lock = ("write_lock_wait_seconds", 0.055, 0.617);
    let waiting = |before, after| ("threads_waiting_for_cpu", before, after);
    let used = |share| ("cpu_used_share", share, share);
    for (metrics, expected) in [
        ([lock, waiting(0.1, 0.1), used(0.08)], (LockPileUp, true)),
        ([lock, waiting(5.0, 6.0), used(0.08)], (LockPileUp, false)),
        ([lock, waiting(0.99, 6.8), used(0.08)], (CpuLoad, false)),
        ([lock, waiting(0.99, 6.8), used(0.9)], (CpuLoad, true)),
    ] {
        let edit = |at, batch: &mut Batch| {
            levels(&metrics)(at, batch);
            spans(
                |span| span.id == 3,
                |span| span.operation.name = "POST /orders".into(),
            )(at, batch);
        };
        let incident = incident(slow_code, edit);
        assert_eq!(finding(&incident), Some(expected), "{metrics:?}");
        let is_explained = report::plain(&incident).contains("keep the CPUs busy");
        assert_eq!(is_explained, !expected.1, "{metrics:?}");
    }
}

#[test]
fn a_writer_that_holds_the_lock_does_not_hide_a_slow_read() {
    let both = |at, batch: &mut Batch| {
        let metrics = [
            ("switch_enabled", 1.0, 1.0),
            ("write_lock_wait_seconds", 0.001, 0.282),
        ];
        levels(&metrics)(at, batch);
        let mut writes = second(at + 1_000, |request| {
            request.statement = if at < ONSET { 3 } else { 600 }
        });
        for span in &mut writes.spans {
            span.start -= 1_000 * SECOND;
            span.operation.name = span
                .operation
                .name
                .replace("GET", "POST")
                .replace("find", "save")
                .into();
        }
        batch.spans.extend(writes.spans);
    };
    let window = window(slow, both);
    assert_eq!(finding(&explain(&window)), Some((SlowStatement, true)));
    let of_writes = explain_endpoint(&window, "POST /page");
    assert_eq!(finding(&of_writes), Some((LockPileUp, false)));
}

#[test]
fn failed_calls_and_the_pauses_between_them_belong_to_the_callee() {
    for (pause, kind) in [(400_000, Errors), (0, FailedCalls)] {
        let retry = |at, batch: &mut Batch| {
            if at < ONSET {
                return;
            }
            let last = if pause == 0 { 2 } else { 3 };
            batch.spans.retain(|span| span.id <= last);
            let mut retries = Vec::new();
            for span in batch.spans.iter_mut().filter(|_| pause > 0) {
                if span.id == 1 {
                    span.duration += pause;
                } else if span.id == 2 && span.trace % 2 == 0 {
                    let mut retry = span.clone();
                    retry.id = 9;
                    retry.start = span.start + pause;
                    retry.outcome = Outcome::Success;
                    retries.push(retry);
                }
            }
            batch.spans.extend(retries);
        };
        assert_cause(&incident(fail, retry), kind, "shop");
    }
}

#[test]
fn faults_in_two_services_are_two_causes() {
    let late = |span: &Span| span.id == 1 && span.start >= ONSET * SECOND;
    let incident = incident(slow, spans(late, |span| span.duration += 60_000));
    let causes: Vec<_> = incident
        .causes
        .iter()
        .map(|cause| (cause.kind, &*cause.service))
        .collect();
    assert_eq!(causes, [(SlowStatement, "shop"), (Slowdown, "web")]);
}

#[test]
fn the_same_delay_of_all_statements_proves_nothing_about_one() {
    let rename = spans(
        |span| span.id == 4,
        |span| span.operation.name = (span.trace % 3).to_string().into(),
    );
    let incident = incident(slow, rename);
    assert_eq!(finding(&incident), Some((SlowStatement, false)));
}

#[test]
fn a_surge_of_one_group_explains_a_slow_statement_and_a_deployment_does_not() {
    let groups = [
        (Tag::Client, 200.0, GreedyClient),
        (Tag::Sku, 200.0, HotSku),
        (Tag::Feature, 200.0, ExpensiveFeature),
        (Tag::Version, 1.0, SlowStatement),
    ];
    for (tag, weight, kind) in groups {
        let fault = |request: &mut Request| {
            request.statement = 80;
            if request.number < 4 {
                request.weight = weight;
                request.tags = vec![(tag, "new".into())];
            }
        };
        let of_stanchion = metric("shop", "switch_enabled", |_| 1.0);
        assert_cause(&incident(fault, of_stanchion), kind, "shop");
        let foreign = report::verdict(&incident(fault, |_, _| {}));
        assert!(!foreign.contains("new"), "{foreign}");
    }
}

/// Beside an unrelated writer, a drill's backend went from 9 to 34 of 125 requests per second, and
/// was taken for a greedy client.
#[test]
fn a_client_that_waits_for_a_lock_is_not_proven_greedy() {
    for (lock_wait, is_confident) in [(0.003, true), (0.098, false)] {
        let fault = |request: &mut Request| {
            if request.number < 4 {
                request.statement = 95;
                request.weight = 3.0;
                request.tags = vec![(Tag::Client, "backend".into())];
            }
        };
        let metrics = [
            ("switch_enabled", 1.0, 1.0),
            ("write_lock_wait_seconds", 0.003, lock_wait),
        ];
        let incident = incident(fault, levels(&metrics));
        assert_eq!(finding(&incident), Some((GreedyClient, is_confident)));
    }
}

#[test]
fn a_small_rise_across_a_threshold_explains_nothing() {
    for (after, kind) in [(0.6, Slowdown), (6.0, CpuLoad)] {
        let waiting = |at| (at % 3) as f64 / 20.0 + if at < ONSET { 0.35 } else { after };
        let cpu = metric("shop", "threads_waiting_for_cpu", waiting);
        let incident = incident(slow_code, cpu);
        assert_cause(&incident, kind, "shop");
    }
}

#[test]
fn a_small_loss_of_availability_is_significant() {
    let percent = |at| if at < ONSET { 100.0 } else { 98.0 };
    let incident = incident(healthy, |at, batch| {
        batch.spans.clear();
        metric("shop", "availability", percent)(at, batch);
    });
    assert_cause(&incident, Errors, "shop");
}

#[test]
fn evidence_names_the_service_and_one_of_several_instances() {
    let add = |at, batch: &mut Batch| {
        for (instance, value) in [("a", 0.1), ("b", if at < ONSET { 0.1 } else { 0.9 })] {
            for metric in ["process.cpu.utilization", "process.cpu"] {
                let mut cpu = point("shop", metric, at, value);
                cpu.key.instance = instance.into();
                batch.points.push(cpu);
            }
        }
        batch
            .points
            .push(point("shop", "hikaricp.connections.pending", at, 1.0));
    };
    let text = report::plain(&incident(slow_code, add));
    assert_contains(&text, "CPU load in shop: CPU time ");
    assert_contains(
        &text,
        "CPU utilization in shop on b: 10 % before, 90 % after.",
    );
    assert_contains(&text, "Wait for a connection in shop: ");
    assert_contains(&text, "Requests to ");
}

#[test]
fn a_database_outage_is_not_blamed_on_the_clients_whose_keys_cannot_be_checked() {
    let fault = |request: &mut Request| {
        request.statement = 80;
        request.outcome = Outcome::Failure;
        request.tags = vec![(Tag::Client, "127.0.0.1".into())];
    };
    let unreachable = metric("shop", "database_unreachable", |at| f64::from(at >= ONSET));
    let incident = incident(fault, unreachable);
    assert_cause(&incident, DatabaseDown, "shop");
    assert!(!report::plain(&incident).contains("with client.address"));
}

/// Returns an edit that adds metrics of `shop`, each with its levels before and after the onset.
fn levels(metrics: &[(&str, f64, f64)]) -> impl Fn(i64, &mut Batch) {
    move |at, batch| {
        for (name, old, new) in metrics {
            let value = if at < ONSET { *old } else { *new };
            batch.points.push(point("shop", name, at, value));
        }
    }
}

/// Returns the kind of the cause, and whether it has evidence of its own.
fn finding(incident: &Incident) -> Option<(CauseKind, bool)> {
    let cause = incident.cause.as_ref()?;
    Some((cause.kind, cause.confidence_level == ConfidenceLevel::High))
}

#[test]
fn ids_in_span_names_do_not_multiply_the_parts() {
    for (kind, text) in [
        (SpanKind::Internal, "Added time in shop: render {id} "),
        (SpanKind::Statement, "Cause: none found"),
    ] {
        let name = |span: &Span| format!("render {}?token=a", span.start).into();
        let rename = |span: &mut Span| {
            span.kind = kind;
            span.operation.name = name(span);
        };
        let incident = incident(slow, spans(|span| span.id == 4, rename));
        assert_contains(&report::plain(&incident), text);
    }
}

#[test]
fn without_traces_a_resource_needs_a_symptom() {
    for (other, expected) in [
        (("latency", 0.1, 0.5), Some((CpuLoad, ConfidenceLevel::Low))),
        (("latency", 0.1, 0.1), None),
        (
            ("error_budget", 0.1, 0.5),
            Some((CpuLoad, ConfidenceLevel::Low)),
        ),
    ] {
        let edit = |at, batch: &mut Batch| {
            batch.spans.clear();
            levels(&[("process.cpu.utilization", 0.1, 0.7), other])(at, batch);
        };
        let incident = incident(healthy, edit);
        assert_eq!(
            incident
                .cause
                .map(|cause| (cause.kind, cause.confidence_level)),
            expected
        );
        assert_eq!(incident.services[0], "shop");
    }
}

#[test]
fn cpu_time_counts_against_the_cores_that_the_process_can_use() {
    let limit = ("k8s.container.cpu_limit", 0.25, 0.25);
    for (old, new, other, expected) in [
        (0.05, 0.25, limit, (CpuLoad, true)),
        (0.25, 0.25, limit, (Slowdown, false)),
        (0.1, 0.8, ("unknown", 1.0, 1.0), (CpuLoad, false)),
        (0.1, 0.8, ("v8js.gc.duration", 0.0, 0.0), (CpuLoad, true)),
    ] {
        let metrics = [("container.cpu.usage", old, new), other];
        let incident = incident(slow_code, levels(&metrics));
        assert_eq!(finding(&incident), Some(expected), "{metrics:?}");
    }
}

#[test]
fn the_cpu_of_the_host_does_not_explain_a_symptom() {
    let idle = |at, batch: &mut Batch| {
        levels(&[("system.cpu.utilization", 0.999, 0.0)])(at, batch);
        batch.points[1].key.labels = "idle".into();
    };
    assert_cause(&incident(slow_code, idle), Slowdown, "shop");
}

#[test]
fn a_call_to_another_service_is_no_retry() {
    let calls = |at, batch: &mut Batch| {
        let pause = if at < ONSET { 20_000 } else { 200_000 };
        let mut others = Vec::new();
        for span in &mut batch.spans {
            if span.id == 1 {
                span.duration += pause;
            } else if span.id == 2 {
                let mut other = span.clone();
                other.id = 9;
                other.start = span.start + pause;
                other.operation.name = "bank".into();
                others.push(other);
                span.outcome = Outcome::Failure;
            }
        }
        batch.spans.extend(others);
    };
    assert_cause(&incident(healthy, calls), Slowdown, "web");
}

#[test]
fn a_finished_job_is_no_outage() {
    let job = |at, batch: &mut Batch| {
        batch.spans.clear();
        let last = point("job", "threads", at, 1.0);
        batch.points.extend((at < ONSET).then_some(last));
    };
    assert_eq!(finding(&incident(healthy, job)), None);
}
