use stanchion_incident::CauseKind::*;
use stanchion_incident::*;

use crate::shop::*;

#[test]
fn each_fault_is_charged_to_the_callee() {
    let faults: [(fn(&mut Request), _); 6] = [
        (|request| request.statement = 80, SlowStatement),
        (|request| request.network = 80, NetworkDelay),
        (|request| request.code = 80, SlowCode),
        (|request| request.statements = 20, RepeatedCalls),
        (|request| request.outcome = Outcome::Failure, Errors),
        (|request| request.lines.truncate(1), SkippedCode),
    ];
    for (fault, kind) in faults {
        assert_cause(&incident(fault, |_, _| {}), kind, "shop");
    }
}

#[test]
fn healthy_telemetry_has_no_shift_and_no_cause() {
    let window = window(|_| {}, |_, _| {});
    assert_eq!(Detector::default().shifts(&window, &(0..END * SECOND)), []);
    assert!(report::plain(&explain(&window)).contains("Cause: none of these"));
}

#[test]
fn a_shift_of_few_requests_is_detected_with_its_onset() {
    let window = window(
        |request| request.statement = if request.number % 10 == 0 { 80 } else { 3 },
        |_, _| {},
    );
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
        let window = window(|_| {}, spike);
        for end in 0..END {
            let shifts = Detector::default().shifts(&window, &(0..end * SECOND));
            assert_eq!(shifts, [], "{outliers} outliers per second");
        }
    }
}

#[test]
fn a_saturated_resource_explains_slow_code_in_any_unit_but_only_in_its_service() {
    for (service, unit, kind) in [
        ("shop", 1e-3, CpuLoad),
        ("shop", 1e6, CpuLoad),
        ("other", 1.0, SlowCode),
    ] {
        let load = |at| unit * (at % 3 + if at < ONSET { 5 } else { 95 }) as f64;
        let incident = incident(|request| request.code = 80, metric(service, "cpu", load));
        assert_cause(&incident, kind, "shop");
    }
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
                (request.weight, request.tags) = (weight, vec![(tag, "new".into())]);
            }
        };
        assert_cause(&incident(fault, |_, _| {}), kind, "shop");
    }
}

#[test]
fn a_small_rise_across_a_threshold_explains_nothing() {
    for (after, kind) in [(0.7, SlowStatement), (6.0, CpuLoad)] {
        let waiting = |at| (at % 3) as f64 / 20.0 + if at < ONSET { 0.35 } else { after };
        let cpu = metric("shop", "threads_waiting_for_cpu", waiting);
        let incident = incident(|request| request.statement = 80, cpu);
        assert_cause(&incident, kind, "shop");
    }
}

#[test]
fn a_small_loss_of_availability_is_significant() {
    let percent = |at| if at < ONSET { 100.0 } else { 98.0 };
    let incident = incident(|_| {}, metric("shop", "availability", percent));
    assert_eq!(incident.candidates[0].kind, Errors);
}

#[test]
fn evidence_names_the_service_and_one_of_several_instances() {
    let add = |at, batch: &mut Batch| {
        for (instance, value) in [("a", 0.1), ("b", if at < ONSET { 0.1 } else { 0.9 })] {
            let mut cpu = point("shop", "cpu", at, value);
            cpu.key.instance = instance.into();
            batch.points.push(cpu);
        }
        batch.points.push(point("shop", "pending", at, 1.0));
    };
    let text = report::plain(&incident(|request| request.code = 80, add));
    for evidence in ["cpu in shop on b: ", "pending in shop: ", "Requests to "] {
        assert!(text.contains(evidence), "{text}");
    }
}
