use stanchion_incident::{Detector, InvestigatorConfig, SECOND, Slo, SuggestionKind, WindowConfig};
use stanchion_kernel::settings::{Secret, ServerUrl};

const MINUTE: i64 = 60 * SECOND;

stanchion_kernel::section! {
    /// `[incident]`: detection, investigation and mitigation of latency shifts, errors and outages.
    [incident] IncidentSection {
        /// How long telemetry is kept.
        window_minutes: u32 = (WindowConfig::default().retention / MINUTE) as u32, Integer(5..=60);
        /// Approximate memory limit of the telemetry. With `auto`, a separate copy of the shop's
        /// own telemetry has the same limit.
        window_bytes: usize = WindowConfig::default().max_bytes, Integer(8 << 20..=4 << 30);
        /// Smallest p95 increase that counts as an incident. The p95 must also double.
        min_shift_ms: u32 = (Detector::default().min_shift / 1_000) as u32, Integer(1..=60_000);
        /// Endpoints that never start an incident and have no burn rate, such as `GET /events` or
        /// `gateway:GET /admin/*`. The service before the colon is optional, and a trailing `*`
        /// matches any suffix.
        exclude_endpoints: Vec<String> = Vec::new(), Strings;
        /// Maximum latency at which a request still meets the service level objective.
        slo_latency_ms: u32 = (Slo::default().latency / 1_000) as u32, Integer(1..=60_000);
        /// Allowed number of slow, failed and rejected requests per million. 1000 is an objective
        /// of 99.9 %.
        slo_budget_ppm: u32 = (Slo::default().budget * 1e6).round() as u32, Integer(1..=500_000);
        /// Kinds of mitigations that start without an operator. All others are only suggested.
        auto: Vec<SuggestionKind> = Vec::new(), Choices(&["shed", "limit", "disable", "pause", "degrade"]);
        /// Largest percentage of each class of traffic that an automatic mitigation may affect.
        auto_max_percent: u8 = (InvestigatorConfig::new("").max_share * 100.0).round() as u8, Integer(0..=100);
        /// Time to live of suggested and automatic mitigations, at most `guard.max_ttl_seconds`.
        ttl_seconds: u32 = InvestigatorConfig::new("").ttl_seconds, Integer(30..=3_600);
        /// URL at which people open the console, as in `https://shop.example`. Incident events link
        /// to it. If unset, they have no link.
        console_url: Option<ServerUrl> = None, Url(&["https://", "http://"]);
        /// OTLP/HTTP endpoint of another server or of a collector, as in `http://10.0.0.1:4318`. It
        /// receives the sampled requests, the runbook's metrics and the log messages. If unset,
        /// this server investigates its own telemetry.
        forward_to: Option<ServerUrl> = None, Url(&["https://", "http://"]);
        /// API key with the scope `telemetry:peer` for `forward_to`.
        forward_key: Option<Secret> = None, Secret;
    }
}

impl IncidentSection {
    pub(crate) fn window(&self) -> WindowConfig {
        WindowConfig {
            retention: i64::from(self.window_minutes) * MINUTE,
            max_bytes: self.window_bytes,
            excluded: self.exclude_endpoints.clone(),
        }
    }

    pub(crate) fn investigator(&self, service: &str) -> InvestigatorConfig {
        InvestigatorConfig {
            service: service.into(),
            detector: self.detector(),
            slo: self.slo(),
            auto: self.auto.clone(),
            max_share: f64::from(self.auto_max_percent) / 100.0,
            ttl_seconds: self.ttl_seconds,
            classes: Vec::new(),
        }
    }

    /// Returns the rule that detects a latency shift.
    pub fn detector(&self) -> Detector {
        Detector {
            min_shift: i64::from(self.min_shift_ms) * 1_000,
        }
    }

    /// Returns the service level objective.
    pub fn slo(&self) -> Slo {
        Slo {
            latency: i64::from(self.slo_latency_ms) * 1_000,
            budget: f64::from(self.slo_budget_ppm) / 1e6,
        }
    }
}
