//! Automatic limits on a new API key, which can belong to a crawler or to a redeployed storefront.

use stanchion_incident::IncidentStatus::*;
use stanchion_incident::*;
use stanchion_testkit::assert_contains;

use crate::shop::{investigator, point};

const SEARCH: &str = "GET /v1/search";
const READ: &str = "GET /v1/products/{product}";
const TTL: Micros = 30 * SECOND;

/// Requests that are sent every second.
#[derive(Clone, Copy)]
struct Stream {
    route: &'static str,
    key: &'static str,
    spans: u32,
    weight: f32,
    millis: i64,
    outcome: Outcome,
}

fn searches(key: &'static str, spans: u32) -> Stream {
    Stream {
        route: SEARCH,
        key,
        spans,
        weight: 1.0,
        millis: 5,
        outcome: Outcome::Success,
    }
}

fn reads(key: &'static str, spans: u32) -> Stream {
    Stream {
        route: READ,
        ..searches(key, spans)
    }
}

fn flood() -> Stream {
    Stream {
        millis: 300,
        ..searches("new", 30)
    }
}

fn shed(stream: Stream) -> Stream {
    Stream {
        outcome: Outcome::Rejection,
        ..stream
    }
}

/// A server that enforces the limits of its investigator.
struct Server {
    window: Window,
    investigator: Investigator,
    now: Micros,
    started: Vec<Suggestion>,
    active: Option<ActiveMitigation>,
}

impl Server {
    /// Runs a healthy minute.
    fn new(usual: &[Stream]) -> Self {
        let class = |name: &str, route: &str| TrafficClass {
            name: name.to_owned(),
            routes: vec![route.to_owned()],
        };
        let mut server = Self {
            window: Window::with_trusted_copy(WindowConfig::default()),
            investigator: investigator(InvestigatorConfig {
                auto: vec![SuggestionKind::Limit],
                classes: vec![class("reads", READ), class("searches", SEARCH)],
                ..InvestigatorConfig::new("shop")
            }),
            now: 0,
            started: Vec::new(),
            active: None,
        };
        server.run(60, usual);
        server
    }

    /// Adds a flood to the usual traffic until it is limited.
    fn with_limit(usual: &[Stream]) -> Self {
        let mut server = Self::new(usual);
        server.run(30, &[usual, &[flood()]].concat());
        assert!(server.active.is_some(), "{}", server.report());
        server
    }

    fn run(&mut self, seconds: i64, streams: &[Stream]) {
        for _ in 0..seconds {
            self.serve(streams);
            self.now += SECOND;
            if self.now % (2 * SECOND) == 0 {
                self.tick();
            }
        }
    }

    fn serve(&mut self, streams: &[Stream]) {
        let limit = self.started.last().filter(|_| self.active.is_some());
        let mut tokens = limit.map_or(u32::MAX, |limit| limit.per_second);
        let mut batch = Batch::from_iter([point("shop", "threads", self.now / SECOND, 8.0)]);
        for stream in streams {
            for _ in 0..stream.spans {
                let start = self.now + batch.spans.len() as i64 + 1;
                let route = Operation::new("shop", stream.route);
                let millis = limit.map_or(stream.millis, |_| 5);
                let mut span = Span {
                    id: start as u64,
                    tags: vec![(Tag::Client, stream.key.into())],
                    weight: stream.weight,
                    outcome: stream.outcome,
                    ..Span::request(start as u128, route, start, millis * 1_000)
                };
                match stream.key {
                    "new" if tokens == 0 => span.outcome = Outcome::Rejection,
                    "new" => tokens -= 1,
                    _ => {}
                }
                batch.spans.push(span);
            }
        }
        self.window.add_own(batch);
    }

    fn tick(&mut self) {
        self.active.take_if(|active| active.until <= self.now);
        let active = self.active.as_slice();
        for command in self.investigator.tick(&self.window, self.now, active) {
            match command {
                Command::Start(id, suggestion) => {
                    self.started.push(suggestion);
                    self.start(Some(id));
                }
                Command::Renew(_) => self.active.as_mut().unwrap().until = self.now + TTL,
                Command::End(..) => self.active = None,
            }
        }
    }

    fn start(&mut self, incident: Option<stanchion_kernel::Uuid>) {
        self.active = Some(ActiveMitigation {
            name: ActiveMitigation::AUTOMATIC.to_owned(),
            since: self.now,
            until: self.now + TTL,
            is_idle: false,
            incident,
        });
    }

    fn incident(&self) -> &Incident {
        self.investigator.incidents().next().unwrap()
    }

    fn report(&self) -> String {
        report::plain(self.incident())
    }

    fn announced_end(&self) -> &str {
        let mut timeline = self.incident().timeline.iter();
        let end = timeline.find(|event| event.end_reason.is_some() && event.announcement.is_some());
        end.map_or("", |event| &event.text)
    }
}

#[test]
fn a_new_key_is_new_load_only_as_far_as_its_class_has_grown() {
    let mut server = Server::new(&[searches("old", 10)]);
    server.run(30, &[searches("new", 10), flood()]);
    assert_eq!(server.started, []);
    let suggestion = server.incident().suggestion.as_ref().unwrap();
    assert!((15..=16).contains(&suggestion.per_second), "{suggestion:?}");
    assert!(suggestion.affected_share > 0.99, "{suggestion:?}");
}

#[test]
fn a_flood_does_not_inherit_the_shoppers_that_it_crowds_out() {
    let sampled = Stream {
        spans: 4,
        weight: 500.0,
        ..flood()
    };
    let half = searches("old", 20);
    for streams in [&[sampled][..], &[flood(), shed(flood()), half, shed(half)]] {
        let mut server = Server::new(&[searches("old", 40)]);
        server.run(30, streams);
        assert_eq!(server.started.len(), 1, "{}", server.report());
        assert_eq!(server.started[0].per_second, 1);
    }
}

#[test]
fn a_limit_that_rejects_the_shoppers_ends_and_is_not_repeated() {
    let shoppers = searches("old", 10);
    let mut server = Server::with_limit(&[shoppers]);
    server.run(32, &[searches("new", 10)]);
    assert_eq!(server.active, None);
    assert_contains(server.announced_end(), "searches fell from 10 to 1 per");
    server.run(90, &[shoppers]);
    assert_eq!(server.incident().status, Recovered);
    server.run(60, &[shoppers, flood()]);
    assert_eq!(server.incident().status, Open);
    assert_eq!(server.started.len(), 1);
}

#[test]
fn a_quiet_class_is_protected_after_many_renewals() {
    let shoppers = searches("old", 10);
    let mut server = Server::with_limit(&[shoppers, reads("old", 1)]);
    server.run(90, &[shoppers, flood(), reads("old", 1)]);
    let moved = [shoppers, flood(), reads("new", 1)];
    server.run(40, &moved);
    assert_eq!(server.announced_end(), "");
    server.run(60, &moved);
    assert_contains(server.announced_end(), "reads fell from 1 to 0 per");
}

#[test]
fn a_limit_outlasts_a_short_dip_and_traffic_that_falls_by_itself() {
    let mut server = Server::with_limit(&[searches("old", 10), reads("old", 10)]);
    server.run(10, &[flood()]);
    server.run(90, &[searches("old", 8), reads("old", 2), flood()]);
    assert_eq!(server.announced_end(), "");
}

#[test]
fn a_limit_is_not_blamed_for_requests_that_were_already_rejected() {
    let shoppers = searches("old", 10);
    let mut server = Server::new(&[shoppers, reads("old", 10)]);
    let half = reads("old", 5);
    server.run(100, &[shoppers, flood(), half, shed(half)]);
    assert!(server.active.is_some());
    assert_eq!(server.announced_end(), "");
}

#[test]
fn a_server_does_not_repeat_a_mitigation_that_another_has_ended() {
    let streams = [searches("old", 10), flood()];
    let mut server = Server::new(&streams[..1]);
    server.run(16, &streams);
    server.start(None);
    server.run(16, &streams);
    server.active = None;
    server.run(60, &streams);
    assert_eq!(server.started, []);
    assert_contains(&server.report(), "was ended early");
}
