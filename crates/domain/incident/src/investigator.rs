//! Life cycle of incidents as a state machine without I/O.

mod alert;
mod case;

use std::collections::BTreeMap;

use stanchion_kernel::{Ids, Uuid};

use crate::detect::{ranked, silence};
use crate::slo::SloHistory;
use crate::verify::VERIFICATION;
use crate::{
    BurnRate, Detector, Incident, IncidentEventKind, Micros, Name, Question, SECOND, Slo,
    Suggestion, SuggestionKind, TrafficClass, Window,
};
pub use alert::{Alert, AlertOutcome};
use case::Case;

/// Interval at which the detector examines telemetry that has arrived all at once.
const CATCH_UP: Micros = 10 * SECOND;
/// Largest number of open incidents of the own service, and of all other services together.
const MAX_OPEN: usize = 8;
/// Largest numbers of open incidents of one other service, and of all incidents in memory.
const MAX_OPEN_EACH: usize = 3;
const MAX_CASES: usize = 32;

/// Settings of an [`Investigator`].
#[derive(Clone, Debug)]
pub struct InvestigatorConfig {
    /// Name of the service to which mitigations apply.
    pub service: Name,
    /// Detection of shifts.
    pub detector: Detector,
    /// Service level objective of each service.
    pub slo: Slo,
    /// Kinds of mitigations that start without an operator. They need a window from
    /// [`Window::with_trusted_copy`].
    pub auto: Vec<SuggestionKind>,
    /// Largest share of each class of traffic that an automatic mitigation may affect, from 0 to 1.
    pub max_share: f64,
    /// Time to live of mitigations.
    pub ttl_seconds: u32,
    /// Classes of traffic, the most important first.
    pub classes: Vec<TrafficClass>,
}

impl InvestigatorConfig {
    /// Creates settings that only suggest mitigations of five minutes.
    pub fn new(service: &str) -> Self {
        Self {
            service: service.into(),
            detector: Detector::default(),
            slo: Slo::default(),
            auto: Vec::new(),
            max_share: 0.2,
            ttl_seconds: 300,
            classes: Vec::new(),
        }
    }

    /// Whether the shifts of a service are detected and investigated in the trusted copy of the
    /// window.
    fn trusts(&self, window: &Window, service: &Name) -> bool {
        window.trusted.is_some() && *service == self.service
    }
}

/// A mitigation in effect.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ActiveMitigation {
    /// Name.
    pub name: String,
    /// Start. A renewal by this server does not change it.
    pub since: Micros,
    /// Time at which it expires.
    pub until: Micros,
    /// Whether it is a limit that hardly rejects requests, so that its end would change little.
    pub is_idle: bool,
    /// Incident for which this investigator started it; `None` for all other mitigations.
    pub incident: Option<Uuid>,
}

impl ActiveMitigation {
    /// Name of all automatic mitigations.
    pub const AUTOMATIC: &str = "automatic";

    /// Whether both are the same mitigation. A renewal by another server looks like a later start.
    fn is(&self, other: &Self) -> bool {
        (&self.name, self.incident) == (&other.name, other.incident)
            && (self.since == other.since || self.name == Self::AUTOMATIC)
    }
}

/// Action that the caller of [`Investigator::tick`] performs.
#[derive(Clone, Debug, PartialEq)]
pub enum Command {
    /// Start a mitigation for an incident.
    Start(Uuid, Suggestion),
    /// Give the mitigation of an incident a new time to live.
    Renew(Uuid),
    /// End the mitigation of an incident, because it has no effect or does harm.
    End(Uuid),
}

/// Detects, explains, mitigates and verifies incidents.
#[derive(Debug)]
pub struct Investigator {
    config: InvestigatorConfig,
    ids: Ids,
    cases: Vec<Case>,
    /// The own service, and all services with endpoints in the window.
    services: BTreeMap<Name, Watch>,
    dropped: u64,
}

/// State of the detection for one service.
#[derive(Debug, Default)]
struct Watch {
    history: SloHistory,
    /// End of the requests that the detector has examined.
    examined: Option<Micros>,
    /// Start of the last verified recovery. Earlier telemetry is no baseline.
    normal_since: Micros,
}

impl Investigator {
    /// Creates an investigator without incidents.
    pub fn new(config: InvestigatorConfig, ids: Ids) -> Self {
        Self {
            config,
            ids,
            cases: Vec::new(),
            services: BTreeMap::new(),
            dropped: 0,
        }
    }

    /// Replaces [`InvestigatorConfig::classes`], because a server registers its routes later.
    pub fn set_classes(&mut self, classes: Vec<TrafficClass>) {
        self.config.classes = classes;
    }

    /// Looks for new incidents, and updates the open ones. Call it every two seconds.
    pub fn tick(
        &mut self,
        window: &Window,
        now: Micros,
        mitigations: &[ActiveMitigation],
    ) -> Vec<Command> {
        let shifts = self.detect(window, now);
        for question in shifts {
            let config = &self.config;
            let service = question.endpoint.as_ref().map(|endpoint| &endpoint.service);
            let is_trusted = service.is_some_and(|service| config.trusts(window, service));
            // An incident that another sender has opened must not keep this shift from its
            // mitigation.
            let mut open = self
                .cases
                .iter_mut()
                .filter(|case| case.is_open() && (case.is_trusted || !is_trusted));
            if open
                .any(|case| case.absorb(config.detector, window.select(case.is_trusted), &question))
            {
                continue;
            }
            if service.is_some_and(|service| self.has_room(service)) {
                let case = Case::open(self.ids.next(), config, window, is_trusted, question, now);
                if let Some(case) = case {
                    self.admit(window, case, now);
                }
            } else {
                self.dropped += 1;
            }
        }
        let config = &self.config;
        let mut commands = Vec::new();
        for case in self.cases.iter_mut().filter(|case| case.is_open()) {
            let evidence = window.select(case.is_trusted);
            let end = case.watermark(evidence, now);
            commands.extend(case.update(config, evidence, end..now, mitigations));
            if case.incident.status == crate::IncidentStatus::Recovered {
                for (service, watch) in &mut self.services {
                    if case.services.contains(service)
                        && case.is_trusted == config.trusts(window, service)
                    {
                        watch.normal_since = end - VERIFICATION;
                    }
                }
            }
        }
        if self.cases.len() > MAX_CASES
            && let Some(oldest) = self.cases.iter().position(|case| !case.is_open())
        {
            self.cases.remove(oldest);
        }
        commands
    }

    /// Adds a new case, or merges it into the incident of the same problem. Returns the incident,
    /// and whether it was not open before.
    fn admit(&mut self, window: &Window, new: Case, now: Micros) -> (Uuid, bool) {
        let Some(known) = self
            .cases
            .iter_mut()
            .rfind(|case| case.is_continued_by(&new))
        else {
            let id = new.incident.id;
            self.cases.push(new);
            return (id, true);
        };
        let was_open = known.is_open();
        known.merge(self.config.detector, window, new, now);
        (known.incident.id, !was_open)
    }

    /// Makes the next fault a new incident even if it looks like a relapse, as a repeated drill
    /// does.
    pub fn expect_new_fault(&mut self) {
        self.cases.iter_mut().for_each(Case::rule_out_relapse);
    }

    /// Whether a service can have another open incident. Other services cannot take the room of the
    /// own one.
    fn has_room(&self, service: &Name) -> bool {
        let open = self.cases.iter().filter(|case| case.is_open());
        let services = open.map(|case| &case.endpoint.service);
        let same = services.clone().filter(|other| *other == service).count();
        let foreign = services
            .filter(|other| **other != self.config.service)
            .count();
        if *service == self.config.service {
            same < MAX_OPEN
        } else {
            same < MAX_OPEN_EACH && foreign < MAX_OPEN
        }
    }

    /// Returns how often since the last call a detected shift had no room for an incident.
    pub fn take_dropped(&mut self) -> u64 {
        std::mem::take(&mut self.dropped)
    }

    /// Examines each service up to its own watermark, and updates its burn rates.
    fn detect(&mut self, window: &Window, now: Micros) -> Vec<Question> {
        let config = &self.config;
        let mut shifts = Vec::new();
        let mut services = window.services();
        services.insert(&config.service);
        self.services.retain(|name, _| services.contains(name));
        for service in services {
            let window = window.select(config.trusts(window, service));
            let watch = self.services.entry(service.clone()).or_default();
            // The clock can move backwards.
            watch.normal_since = watch.normal_since.min(now);
            let start = watch.normal_since;
            let end = window.watermark(service, now);
            let from = watch.examined.unwrap_or(end).min(end);
            let skipped = (from..end).step_by(CATCH_UP as usize).skip(1);
            for end in skipped.chain([end]) {
                shifts.extend(config.detector.shifts_in(window, service, &(start..end)));
            }
            // The errors of a caller come first, because they show the effect on users.
            shifts.extend(silence(window, service, &(start..end)).map(|shift| (0.0, shift)));
            watch.examined = window.last_request(service, &(0..end));
            watch
                .history
                .update(config.slo, window, service, &(from..now));
        }
        ranked(shifts)
    }

    /// Adds an event to the timeline of an incident, for example the failure of a command.
    pub fn note(&mut self, incident: Uuid, now: Micros, kind: IncidentEventKind, text: String) {
        if let Some(case) = self
            .cases
            .iter_mut()
            .find(|case| case.incident.id == incident)
        {
            case.note(now, kind, text);
        }
    }

    /// Lists about 32 recent incidents, oldest first.
    pub fn incidents(&self) -> impl Iterator<Item = &Incident> {
        self.cases.iter().map(|case| &case.incident)
    }

    /// Returns the burn rates for one hour, six hours and three days of each service. The own
    /// service is first.
    pub fn burn_rates(&self, now: Micros) -> Vec<BurnRate> {
        let mut services: Vec<_> = self.services.iter().collect();
        services.sort_by_key(|(service, _)| **service != self.config.service);
        let services = services.into_iter();
        services
            .flat_map(|(service, watch)| watch.history.burn_rates(self.config.slo, service, now))
            .collect()
    }
}
