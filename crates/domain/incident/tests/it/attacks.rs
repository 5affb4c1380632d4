//! Attempts to turn automatic mitigations against the shop.

use stanchion_incident::SuggestionKind::*;
use stanchion_incident::*;
use stanchion_kernel::Entropy;
use stanchion_testkit::assert_contains;

use crate::shop::{investigator, point};

const SALE: &str = "POST /v1/reservations";
const READ: &str = "GET /v1/products/{product}";
const LIST: &str = "GET /v1/products";
const JOBS: &str = "POST /v1/jobs/bulk";
const BACKEND: &str = "0195a2c4-0000-7000-8000-000000000001";
const ONSET: i64 = 60;
const ATTACKERS: &str =
    "keyless:192.0.2.0,192.0.2.1,192.0.2.2,192.0.2.3,192.0.2.4,192.0.2.5,192.0.2.6,192.0.2.7";

/// The requests of one second.
struct Traffic<'a> {
    second: i64,
    entropy: &'a Entropy,
    spans: Vec<Span>,
}

impl Traffic<'_> {
    fn send(&mut self, route: &str, millis: i64, client: &str) -> &mut Span {
        let trace = u128::from_le_bytes(self.entropy.bytes());
        let start = self.second * SECOND + self.entropy.below(500_000) as i64;
        let took = millis * (800 + self.entropy.below(400) as i64);
        self.spans.push(Span {
            id: u64::from_le_bytes(self.entropy.bytes()),
            tags: vec![(Tag::Client, client.into())],
            ..Span::request(trace, Operation::new("shop", route), start, took)
        });
        self.spans.last_mut().expect("the new span")
    }

    fn search(&mut self, millis: i64, client: &str) -> &mut Span {
        let span = self.send(LIST, millis, client);
        span.tags.push((Tag::Feature, "search".into()));
        span
    }

    /// Sends 2 sales, 50 reads, 59 lists and a search. Each shopper sends one request.
    fn usual(&mut self) {
        for n in 0..110 {
            let shopper = format!("10.0.{}.{n}", self.second);
            match n {
                0 => self.search(5, &shopper),
                1..60 => self.send(LIST, 3, &shopper),
                _ => self.send(READ, 1, &shopper),
            };
        }
        self.send(SALE, 5, BACKEND);
        self.send(SALE, 5, BACKEND);
    }
}

/// Adds ten reservations of one SKU, which make all sales slow.
fn hot_sku(traffic: &mut Traffic<'_>) {
    if traffic.second >= ONSET {
        let sales = traffic
            .spans
            .iter_mut()
            .filter(|span| &*span.operation.name == SALE);
        sales.for_each(|sale| sale.duration *= 60);
        for _ in 0..10 {
            let sale = traffic.send(SALE, 300, BACKEND);
            sale.tags.push((Tag::Sku, "LAMP".into()));
        }
    }
}

/// Adds a slow search of each of eight clients.
fn eight_clients(traffic: &mut Traffic<'_>) {
    for n in (0..8)
        .filter(|_| traffic.second >= ONSET)
        .collect::<Vec<_>>()
    {
        traffic.search(300, &format!("192.0.2.{n}"));
    }
}

struct Shop {
    window: Window,
    investigator: Investigator,
    entropy: Entropy,
    second: i64,
    started: Vec<Suggestion>,
}

impl Shop {
    fn new(max_share: f64, detector: Detector) -> Self {
        let classes = [
            ("sales", SALE),
            ("reads", READ),
            ("lists", LIST),
            ("bulk", JOBS),
        ];
        let class = |(name, route): (&str, &str)| TrafficClass {
            name: name.to_owned(),
            routes: vec![route.to_owned()],
        };
        Self {
            window: Window::with_trusted_copy(WindowConfig::default()),
            investigator: investigator(InvestigatorConfig {
                auto: vec![Shed, Limit, Disable, Pause, Degrade],
                max_share,
                detector,
                classes: classes.map(class).into(),
                ..InvestigatorConfig::new("shop")
            }),
            entropy: Entropy::seeded(7),
            second: 0,
            started: Vec::new(),
        }
    }

    /// Runs until a second. `own` changes the usual requests, and `foreign` creates the spans of
    /// another sender.
    fn run(
        &mut self,
        end: i64,
        own: impl Fn(&mut Traffic<'_>),
        foreign: impl Fn(&mut Traffic<'_>),
    ) {
        for second in self.second..end {
            let [mut measured, mut received] = [(); 2].map(|()| Traffic {
                second,
                entropy: &self.entropy,
                spans: Vec::new(),
            });
            measured.usual();
            own(&mut measured);
            foreign(&mut received);
            let mut batch = Batch::from_iter(measured.spans);
            batch.points.push(point("shop", "threads", second, 8.0));
            self.window.add(Batch::from_iter(received.spans));
            self.window.add_own(batch);
            if second % 2 == 1 {
                let now = (second + 1) * SECOND;
                for command in self.investigator.tick(&self.window, now, &[]) {
                    if let Command::Start(_, suggestion) = command {
                        self.started.push(suggestion);
                    }
                }
            }
        }
        self.second = end;
    }

    /// Returns a shop with the default settings, 30 seconds after the onset.
    fn after(own: impl Fn(&mut Traffic<'_>), foreign: impl Fn(&mut Traffic<'_>)) -> Self {
        let mut shop = Self::new(0.2, Detector::default());
        shop.run(ONSET + 30, own, foreign);
        shop
    }

    fn targets(&self) -> Vec<&str> {
        self.started
            .iter()
            .map(|suggestion| &*suggestion.target)
            .collect()
    }

    fn report(&self) -> String {
        report::plain(self.investigator.incidents().last().expect("an incident"))
    }
}

fn none(_: &mut Traffic<'_>) {}

#[test]
fn forged_spans_start_no_mitigation() {
    let [mut forged, mut real] = [(); 2].map(|()| Shop::new(1.0, Detector::default()));
    real.run(ONSET + 30, hot_sku, none);
    assert_eq!(real.targets(), [format!("route:{SALE}")]);
    forged.run(ONSET + 30, none, hot_sku);
    assert_eq!(forged.started, []);
}

#[test]
fn an_alert_starts_no_mitigation() {
    let min_shift = 60 * SECOND;
    let mut shop = Shop::new(1.0, Detector { min_shift });
    shop.run(ONSET + 30, hot_sku, none);
    let alert = Alert {
        name: "Slow".into(),
        service: None,
        start: ONSET * SECOND,
    };
    shop.investigator
        .alert(&shop.window, shop.second * SECOND, &alert);
    shop.run(ONSET + 40, hot_sku, none);
    assert_eq!(shop.started, []);
    assert_contains(&shop.report(), "needs an operator, because an alert");
}

#[test]
fn the_cap_applies_to_each_class() {
    // The limit would reject 8 % of all requests, and 75 % of the sales.
    let shop = Shop::after(hot_sku, none);
    assert_eq!(shop.started, []);
    assert_contains(&shop.report(), "too many requests of one class");
}

#[test]
fn the_callers_that_cause_a_load_are_limited_instead_of_the_feature() {
    let shop = Shop::after(eight_clients, none);
    assert_eq!(shop.targets(), [ATTACKERS], "{}", shop.report());
    assert_eq!(shop.started[0].per_second, 1);
}

#[test]
fn callers_cannot_hide_in_a_trace_of_their_choice() {
    let in_one_trace = |traffic: &mut Traffic<'_>| {
        let usual = traffic.spans.len();
        eight_clients(traffic);
        // Cheap requests fill the trace, so that it has no room for the searches.
        for _ in 0..if traffic.second == 0 { 1_100 } else { 0 } {
            traffic.send(READ, 1, "192.0.2.99");
        }
        for span in &mut traffic.spans[usual..] {
            span.trace = 1;
            span.parent = 1;
        }
    };
    assert_eq!(Shop::after(in_one_trace, none).targets(), [ATTACKERS]);
}

#[test]
fn an_incident_of_another_service_does_not_prevent_a_mitigation() {
    // The gateway has its spans in the same traces, and its shift comes first.
    let join = |traffic: &mut Traffic<'_>| {
        let millis = if traffic.second < ONSET - 6 { 5 } else { 400 };
        for n in 0..10 {
            let trace = (traffic.second * 10 + n + 1) as u128;
            let page = traffic.send("GET /page", millis, "10.1.1.1");
            page.trace = trace;
            page.id = 1;
            page.operation.service = "web".into();
        }
    };
    let own = |traffic: &mut Traffic<'_>| {
        eight_clients(traffic);
        let read = &mut traffic.spans[100];
        read.trace = (traffic.second * 10 + 1) as u128;
        read.parent = 1;
    };
    assert_eq!(Shop::after(own, join).targets(), [ATTACKERS]);
}

#[test]
fn a_route_that_the_backend_floods_is_limited_instead_of_its_key() {
    // As in the drill `queue-backlog`, the wait of the jobs grows only some time after the flood
    // has begun.
    let flood = |traffic: &mut Traffic<'_>| {
        for _ in 0..if traffic.second >= ONSET - 8 { 4 } else { 0 } {
            traffic.send(JOBS, 5, BACKEND);
        }
        let waited = 100 + (traffic.second - ONSET).clamp(0, 1) * 5_000;
        for _ in 0..5 {
            let job = traffic.send("mail", waited, "");
            job.kind = SpanKind::JobWait;
            job.start -= job.duration;
        }
    };
    let mut shop = Shop::new(0.2, Detector::default());
    let jobs = |at: i64| {
        point(
            "shop",
            "waiting_jobs",
            at,
            (at - ONSET).max(0) as f64 * 30.0,
        )
    };
    shop.window.add_own((0..ONSET + 30).map(jobs).collect());
    shop.run(ONSET + 30, flood, none);
    assert_eq!(
        shop.targets(),
        [format!("route:{JOBS}")],
        "{}",
        shop.report()
    );
}
