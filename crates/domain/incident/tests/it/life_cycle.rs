use stanchion_incident::IncidentEventKind as Kind;
use stanchion_incident::IncidentStatus::*;
use stanchion_incident::*;

use stanchion_testkit::{assert_contains, assert_matches};

use crate::shop::*;

/// A server whose searches can be slow. They are 4 % of its requests, and 10 % of those to one
/// endpoint.
struct Server {
    window: Window,
    investigator: Investigator,
    second: i64,
    mitigations: Vec<ActiveMitigation>,
    commands: Vec<Command>,
    feature: &'static str,
}

fn slow_search(request: &mut Request) {
    if request.number < 4 {
        request.statement = 500;
    }
}

/// Slow searches, for which the server also sheds other requests.
fn overload(request: &mut Request) {
    slow_search(request);
    if request.number >= 38 {
        request.outcome = Outcome::Rejection;
    }
}

fn reject(count: i64) -> impl Fn(&mut Request) {
    move |request| {
        if request.number < count {
            request.outcome = Outcome::Rejection;
        }
    }
}

fn alert(service: &str, start: i64) -> Alert {
    Alert {
        name: "Slow".into(),
        service: Some(service.into()),
        start: start * SECOND,
    }
}

impl Server {
    /// Runs until the incident is detected.
    fn with_incident(auto: &[SuggestionKind], max_share: f64, feature: &'static str) -> Self {
        let mut server = Self::new(auto, max_share, feature);
        let fault = if auto.is_empty() {
            slow_search
        } else {
            overload
        };
        assert_eq!(server.run(26, fault), Some(Open));
        server
    }

    /// Runs 40 healthy seconds.
    fn new(auto: &[SuggestionKind], max_share: f64, feature: &'static str) -> Self {
        let config = InvestigatorConfig {
            auto: auto.into(),
            max_share,
            ..InvestigatorConfig::new("shop")
        };
        let mut server = Self {
            window: if auto.is_empty() {
                Window::new(WindowConfig::default())
            } else {
                Window::with_trusted_copy(WindowConfig::default())
            },
            investigator: investigator(config),
            second: 0,
            mitigations: Vec::new(),
            commands: Vec::new(),
            feature,
        };
        assert_eq!(server.run(40, healthy), None);
        server
    }

    fn run(&mut self, seconds: i64, change: impl Fn(&mut Request)) -> Option<IncidentStatus> {
        for _ in 0..seconds {
            let mut batch = second(self.second, |request| {
                request
                    .tags
                    .extend((request.number < 4).then(|| (Tag::Feature, self.feature.into())));
                change(request);
            });
            batch.spans.retain(|span| span.id >= 3);
            let trace = self.second as u128 + 1;
            let start = self.second * SECOND;
            batch.spans.push(Span {
                weight: 60.0,
                ..Span::request(trace, Operation::new("shop", "GET /"), start, 1)
            });
            self.window.add_own(batch);
            self.second += 1;
            if self.second % 2 == 0 {
                self.tick();
            }
        }
        self.statuses().pop()
    }

    fn statuses(&self) -> Vec<IncidentStatus> {
        self.investigator
            .incidents()
            .map(|incident| incident.status)
            .collect()
    }

    fn tick(&mut self) {
        let now = self.second * SECOND;
        let until = now + 300 * SECOND;
        self.mitigations.retain(|mitigation| mitigation.until > now);
        for command in self.investigator.tick(&self.window, now, &self.mitigations) {
            match command {
                Command::Start(id, _) => self.mitigations.push(ActiveMitigation {
                    name: "automatic".to_owned(),
                    since: now,
                    until,
                    is_idle: false,
                    incident: Some(id),
                }),
                Command::Renew(_) => self.mitigations[0].until = until,
                Command::End(_) => self.mitigations.clear(),
            }
            self.commands.push(command);
        }
    }

    /// Lets time pass without requests.
    fn idle(&mut self, seconds: i64) {
        for _ in 0..seconds / 10 {
            self.second += 10;
            self.tick();
        }
    }

    /// Lists the announcements of all incidents, and the reasons for which their mitigations ended.
    fn announced(&self) -> (Vec<Kind>, Vec<MitigationEnd>) {
        let events = self
            .investigator
            .incidents()
            .flat_map(|incident| &incident.timeline);
        let events: Vec<_> = events
            .filter(|event| event.announcement.is_some())
            .collect();
        let reasons = events.iter().filter_map(|event| event.end_reason).collect();
        (events.iter().map(|event| event.kind).collect(), reasons)
    }

    fn report(&self) -> String {
        report::plain(self.investigator.incidents().last().unwrap())
    }
}

#[test]
fn a_recovery_needs_a_healthy_period_without_the_mitigation() {
    let mut server = Server::with_incident(&[SuggestionKind::Disable], 0.2, "search");
    assert_eq!(server.run(60, reject(4)), Some(Mitigated));
    server.mitigations.clear();
    assert_eq!(server.run(32, overload), Some(Open));
    assert_matches!(
        server.commands[..],
        [Command::Start(..), Command::Start(..)]
    );
    assert_eq!(server.run(32, reject(4)), Some(Mitigated));
    server.mitigations.clear();
    assert_eq!(server.run(20, healthy), Some(Mitigated));
    assert_eq!(server.run(20, healthy), Some(Recovered));
    assert_eq!(server.investigator.incidents().count(), 1);
    assert_eq!(server.announced().1, [MitigationEnd::Operator; 2]);
    server.investigator.expect_new_fault();
    assert_eq!(server.run(30, slow_search), Some(Open));
    assert_eq!(server.investigator.incidents().count(), 2);
}

#[test]
fn a_mitigation_that_works_is_renewed_for_an_hour_and_announced_once() {
    let mut server = Server::with_incident(&[SuggestionKind::Disable], 0.2, "search");
    let since = server.mitigations[0].since / SECOND;
    assert_eq!(server.run(70, reject(4)), Some(Mitigated));
    server.idle(3_100);
    assert_eq!(
        (server.statuses(), server.mitigations.len()),
        (vec![Mitigated], 1)
    );
    assert_eq!(
        server.announced().0,
        [Kind::Detected, Kind::MitigationStarted]
    );
    server.idle(since + 3_610 - server.second);
    assert_eq!(server.mitigations, []);
    assert_eq!(server.run(60, healthy), Some(Recovered));
    let kinds = [
        Kind::Detected,
        Kind::MitigationStarted,
        Kind::MitigationEnded,
        Kind::Recovered,
    ];
    assert_eq!(
        server.announced(),
        (kinds.into(), vec![MitigationEnd::Expired])
    );
}

#[test]
fn a_limit_that_rejects_nothing_expires_so_that_the_incident_recovers() {
    let mut server = Server::with_incident(&[SuggestionKind::Disable], 0.2, "search");
    server.mitigations[0].is_idle = true;
    server.mitigations[0].until = (server.second + 40) * SECOND;
    assert_eq!(server.run(80, healthy), Some(Recovered));
    assert_matches!(server.commands[..], [Command::Start(..)]);
    assert_eq!(server.announced().1, [MitigationEnd::Expired]);
}

#[test]
fn a_fault_that_keeps_returning_is_one_incident() {
    let mut server = Server::with_incident(&[], 0.2, "search");
    for expected in [Recovered, Open, Open] {
        assert_eq!(server.run(50, healthy), Some(expected));
        assert_eq!(server.run(30, slow_search), Some(Open));
    }
    assert_eq!(server.run(160, healthy), Some(Recovered));
    let kinds = [
        Kind::Detected,
        Kind::Recovered,
        Kind::Relapse,
        Kind::Recovered,
    ];
    assert_eq!(server.announced().0, kinds);
}

#[test]
fn another_cause_after_a_recovery_is_another_incident() {
    let mut server = Server::with_incident(&[], 0.2, "search");
    assert_eq!(server.run(50, healthy), Some(Recovered));
    server.run(30, |request| request.code = 200);
    assert_eq!(server.statuses(), [Recovered, Open]);
}

#[test]
fn an_endpoint_that_the_same_cause_reaches_later_joins_the_incident() {
    let mut investigator = investigator(InvestigatorConfig::new("shop"));
    let mut window = Window::new(WindowConfig::default());
    for at in 0..130 {
        let onset = |request: &Request| if request.number < 20 { 40 } else { 100 };
        let mut batch = second(at, |request| {
            request.statement += 80 * i64::from(at >= onset(request));
        });
        batch.spans.retain(|span| span.id >= 3);
        let late = batch.spans.iter_mut().filter(|span| span.id == 3).skip(20);
        late.for_each(|span| span.operation.name = "GET /cart".into());
        window.add(batch);
        if at % 2 == 1 {
            investigator.tick(&window, (at + 1) * SECOND, &[]);
        }
    }
    assert_eq!(investigator.incidents().count(), 1);
    let timeline = &investigator.incidents().next().unwrap().timeline;
    let spread = timeline.iter().find(|event| event.kind == Kind::Spread);
    assert_contains(&spread.unwrap().text, "GET /cart");
}

#[test]
fn the_detector_continues_the_incident_of_an_alert_and_mitigates_it() {
    let mut server = Server::new(&[SuggestionKind::Disable], 0.2, "search");
    assert_eq!(server.run(22, overload), None);
    let (_, id) = server
        .investigator
        .alert(&server.window, 62 * SECOND, &alert("shop", 40));
    server.run(10, overload);
    assert_eq!(server.mitigations[0].incident, id);
    assert_eq!(
        server.announced().0,
        [Kind::Detected, Kind::MitigationStarted]
    );
}

#[test]
fn shedding_alone_is_no_recovery() {
    let mut server = Server::with_incident(&[], 0.2, "search");
    assert_eq!(server.run(60, reject(20)), Some(Open));
    assert_contains(&server.report(), "Not passed. Goodput: 80 %");
}

#[test]
fn a_recovery_need_not_reach_the_surge_that_preceded_the_onset() {
    let mut server = Server::new(&[], 0.2, "search");
    let surge = (40..50).map(|at: i64| {
        let endpoint = Operation::new("shop", "GET /");
        Span {
            weight: 60.0,
            ..Span::request(at as u128 + 9_000, endpoint, at * SECOND, 1)
        }
    });
    let mut batch = Batch::default();
    batch.spans.extend(surge);
    server.window.add_own(batch);
    assert_eq!(server.run(10, healthy), None);
    assert_eq!(server.run(26, slow_search), Some(Open));
    assert_eq!(server.run(60, healthy), Some(Recovered));
}

#[test]
fn a_backlog_is_no_recovery() {
    let mut server = Server::with_incident(&[], 0.2, "search");
    let backlog = (60..130).map(|at| point("shop", "waiting_jobs", at, 500.0));
    server.window.add(backlog.collect());
    assert_eq!(server.run(60, healthy), Some(Open));
    assert_eq!(server.run(20, healthy), Some(Recovered));
}

#[test]
fn an_automatic_mitigation_without_an_effect_ends_and_is_not_repeated() {
    let mut server = Server::with_incident(&[SuggestionKind::Disable], 0.2, "search");
    assert_eq!(server.run(140, slow_search), Some(Open));
    assert_matches!(server.commands[..], [Command::Start(..), Command::End(_)]);
    assert_eq!(server.announced().1, [MitigationEnd::NoEffect]);
}

#[test]
fn other_kinds_and_larger_shares_are_only_suggested() {
    for (kind, max_share) in [(SuggestionKind::Shed, 1.0), (SuggestionKind::Disable, 0.03)] {
        let server = Server::with_incident(&[kind], max_share, "search");
        assert_eq!(server.commands, []);
        let command = "stanchion mitigate start slow-statement --disable 'search' --ttl 300s";
        assert_contains(&server.report(), command);
    }
}

#[test]
fn a_slow_feature_stays_on_while_all_requests_succeed() {
    let mut server = Server::new(&[SuggestionKind::Disable], 0.2, "search");
    assert_eq!(server.run(60, slow_search), Some(Open));
    assert_eq!(server.commands, []);
    assert_contains(&server.report(), "requests are slow but still succeed");
}

#[test]
fn only_dispensable_features_are_turned_off() {
    for switch in ["read-only", "webhooks", "queue.mail"] {
        let server = Server::with_incident(&[SuggestionKind::Disable], 1.0, switch);
        assert_eq!(server.commands, []);
        assert!(!server.report().contains("stanchion mitigate"), "{switch}");
    }
}

#[test]
fn telemetry_cannot_inject_a_shell_command() {
    let server = Server::with_incident(&[], 0.2, "'; reboot '");
    assert!(!server.report().contains("stanchion mitigate"));
}

#[test]
fn an_incident_without_further_telemetry_stays_unverified() {
    let mut server = Server::with_incident(&[], 0.2, "search");
    server.second += 1_000;
    server.tick();
    assert_eq!(server.run(0, healthy), Some(Unverified));
}

#[test]
fn a_burn_rate_alerts_only_while_both_windows_exceed_the_threshold() {
    let server = Server::with_incident(&[], 0.2, "search");
    let [now, later] =
        [66, 600].map(|second| server.investigator.burn_rates(second * SECOND).remove(0));
    assert!(
        (now.long_rate - 26.0 * 4.0 / 6_600.0 / 0.001).abs() < 0.1,
        "{now:?}"
    );
    assert!(now.alerting && !later.alerting && later.long_rate == now.long_rate);
}

#[test]
fn a_simultaneous_shift_delays_the_recovery_only_in_a_related_service() {
    for (service, expected) in [("shop", &[Open][..]), ("mail", &[Recovered, Open])] {
        let mut server = Server::with_incident(&[], 0.2, "search");
        let operation = Operation::new(service, "GET /other");
        let span = |n: i64| {
            let took = if n < 500 { 900 } else { 90_000 };
            Span::request(n as u128 + 9_000, operation.clone(), n * SECOND / 10, took)
        };
        server.window.add((0..1_200).map(span).collect());
        server.run(50, healthy);
        assert_eq!(server.statuses(), expected);
    }
}

#[test]
fn an_alert_opens_one_incident_and_only_for_a_change() {
    use AlertOutcome::*;
    let mut investigator = investigator(InvestigatorConfig::new("shop"));
    let calm = window(healthy, |_, _| {});
    let slow = window(|request| request.statement = 15, |_, _| {});
    let quiet = window(healthy, |at, batch| batch.spans.retain(|_| at < ONSET - 1));
    for (window, service, start, expected) in [
        (&calm, "web", ONSET, NoFinding),
        (&quiet, "web", ONSET, NoFinding),
        (&slow, "mail", ONSET, UnknownService),
        (&slow, "web", -3_600, NoBaseline),
        (&slow, "web", ONSET, Opened),
        (&slow, "web", ONSET, Duplicate),
        (&slow, "shop", END, Duplicate),
    ] {
        let (outcome, _) = investigator.alert(window, END * SECOND, &alert(service, start));
        assert_eq!(outcome, expected, "{service} at {start}");
    }
    assert_eq!(investigator.incidents().count(), 1);
    let incident = investigator.incidents().next().unwrap();
    assert_cause(incident, CauseKind::SlowStatement, "shop");
}

#[test]
fn a_late_alert_finds_the_onset_of_each_kind_of_error() {
    for outcome in [Outcome::Failure, Outcome::HiddenError, Outcome::ClientError] {
        let mut investigator = investigator(InvestigatorConfig::new("shop"));
        let window = window(|request| request.outcome = outcome, |_, _| {});
        investigator.alert(&window, END * SECOND, &alert("web", END));
        let onsets = investigator
            .incidents()
            .map(|incident| incident.onset.as_micros());
        assert_eq!(onsets.collect::<Vec<_>>(), [ONSET * SECOND], "{outcome:?}");
    }
}

#[test]
fn a_small_fault_from_an_alert_must_end_before_the_recovery() {
    const OUTCOMES: [Outcome; 2] = [Outcome::Success, Outcome::Failure];
    let slower: fn(&mut Request) = |request| {
        request.code = 2;
        request.statement = 6;
    };
    let failing =
        |request: &mut Request| request.outcome = OUTCOMES[usize::from(request.number == 9)];
    for fault in [slower, failing] {
        let mut server = Server::new(&[], 0.2, "search");
        assert_eq!(server.run(30, fault), None);
        server
            .investigator
            .alert(&server.window, 70 * SECOND, &alert("shop", 40));
        assert_eq!(server.run(40, fault), Some(Open));
        assert_eq!(server.run(40, healthy), Some(Recovered));
    }
}

#[test]
fn a_stale_sender_neither_undoes_a_mitigation_nor_delays_if_it_is_small() {
    for (weight, expected) in [(1.0, Recovered), (1e6, Mitigated)] {
        let mut server = Server::with_incident(&[SuggestionKind::Disable], 0.2, "search");
        assert_eq!(server.run(40, reject(4)), Some(Mitigated));
        server.window.advance(server.second * SECOND);
        let mut stale = second(65, |request| request.weight = weight);
        stale.spans.truncate(3);
        stale.spans[2].id = 9;
        stale.spans[2].tags = vec![(Tag::Instance, "old".into())];
        server.window.add_own(stale);
        assert_eq!(server.run(30, reject(4)), Some(Mitigated));
        assert_matches!(server.commands[..], [Command::Start(..)]);
        server.mitigations.clear();
        server.window.advance(server.second * SECOND);
        assert_eq!(server.run(40, healthy), Some(expected));
    }
}

#[test]
fn the_recovery_does_not_wait_for_the_series_of_a_replaced_instance() {
    let mut server = Server::new(&[], 0.2, "search");
    let load = |at| {
        point(
            "shop",
            "cpu.utilization",
            at,
            if at < 40 { 0.1 } else { 1.0 },
        )
    };
    server.window.add((0..66).map(load).collect());
    assert_eq!(server.run(26, |request| request.code = 200), Some(Open));
    assert_contains(&server.report(), "Not passed. CPU utilization in shop");
    assert_eq!(server.run(100, healthy), Some(Recovered));
}

/// A spike at the end of the baseline lifts its mean above that of the incident. The check then
/// wanted the wait to stay high.
#[test]
fn a_spike_in_the_baseline_does_not_keep_an_incident_open() {
    let mut server = Server::new(&[], 0.2, "search");
    let waiting = |at| {
        let threads = match at {
            30..32 => 100.0,
            40..66 => 2.0,
            _ => 0.1,
        };
        point("shop", "threads_waiting_for_cpu", at, threads)
    };
    server.window.add((0..66).map(waiting).collect());
    assert_eq!(server.run(26, |request| request.code = 200), Some(Open));
    assert_contains(&server.report(), "Cause: CPU load");
    server.window.add((66..100).map(waiting).collect());
    assert_eq!(
        server.run(34, healthy),
        Some(Recovered),
        "{}",
        server.report()
    );
}

#[test]
fn other_services_cannot_use_all_open_incidents() {
    for (services, expected) in [(1, 3), (4, 8)] {
        let mut server = Server::new(&[], 0.2, "search");
        let mut batch = Batch::default();
        for n in 0..16 * 840 {
            // The onsets of one service are too far apart for one incident.
            let route = n / 4 % 4;
            let at = n / 16 * SECOND / 4;
            let name = Operation::new(&format!("s{}", n % services), &"/a".repeat(route as usize));
            let took = 900 + 90_000 * i64::from(at >= (40 + route * 44) * SECOND);
            batch
                .spans
                .push(Span::request(n as u128 + 9_000, name, at, took));
        }
        server.window.add(batch);
        for second in [40, 210] {
            server.second = second;
            server.tick();
        }
        assert_eq!(server.statuses().len(), expected);
        assert!(server.investigator.take_dropped() > 0);
        server.run(26, slow_search);
        assert_contains(&server.report(), "GET /orders in shop");
    }
}

#[test]
fn an_alert_finds_a_fault_that_began_before_it() {
    let mut investigator = investigator(InvestigatorConfig::new("shop"));
    let window = window(
        |_| {},
        |at, batch| {
            if at >= 30 {
                *batch = second(at, |request| request.statement = 15);
            }
        },
    );
    investigator.alert(&window, END * SECOND, &alert("web", 70));
    let incident = investigator.incidents().next().unwrap();
    assert_cause(incident, CauseKind::SlowStatement, "shop");
    assert_eq!(incident.onset.as_micros(), 30 * SECOND);
}
