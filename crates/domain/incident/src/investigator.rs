//! Life cycle of incidents as a state machine without I/O.

mod case;

use stanchion_kernel::{Ids, Uuid};

use crate::slo::SloHistory;
use crate::window::{SLOT, floor};
use crate::{
    BurnRate, Detector, Incident, Micros, Name, SECOND, Slo, Suggestion, SuggestionKind, Window,
};
use case::Case;

/// Time for which the newest telemetry is ignored, because it is incomplete.
const DELAY: Micros = 4 * SECOND;
/// Largest numbers of open incidents, and of all incidents in memory.
const MAX_OPEN: usize = 8;
const MAX_CASES: usize = 32;

/// Settings of an [`Investigator`].
#[derive(Clone, Debug)]
pub struct InvestigatorConfig {
    /// Name of the service to which mitigations and the objective apply.
    pub service: Name,
    /// Detection of shifts.
    pub detector: Detector,
    /// Service level objective.
    pub slo: Slo,
    /// Kinds of mitigations that start without an operator.
    pub auto: Vec<SuggestionKind>,
    /// Largest share of the requests that an automatic mitigation may affect, from 0 to 1.
    pub max_share: f64,
    /// Time to live of mitigations.
    pub ttl_seconds: u32,
}

impl InvestigatorConfig {
    /// Creates settings that only suggest mitigations of five minutes.
    #[must_use]
    pub fn new(service: &str) -> Self {
        Self {
            service: service.into(),
            detector: Detector::default(),
            slo: Slo::default(),
            auto: Vec::new(),
            max_share: 0.2,
            ttl_seconds: 300,
        }
    }
}

/// A mitigation in effect.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ActiveMitigation {
    /// Name.
    pub name: String,
    /// Start.
    pub since: Micros,
    /// Incident for which this investigator started it; `None` for all other mitigations.
    pub incident: Option<Uuid>,
}

/// Action that the caller of [`Investigator::tick`] performs.
#[derive(Clone, Debug, PartialEq)]
pub enum Command {
    /// Start a mitigation for an incident.
    Start(Uuid, Suggestion),
    /// End the mitigation of an incident, because it has no effect.
    End(Uuid),
}

/// Detects, explains, mitigates and verifies incidents.
#[derive(Debug)]
pub struct Investigator {
    config: InvestigatorConfig,
    ids: Ids,
    cases: Vec<Case>,
    history: SloHistory,
    /// Start of the last verified recovery. Earlier telemetry is no baseline.
    normal_since: Micros,
}

impl Investigator {
    /// Creates an investigator without incidents.
    #[must_use]
    pub fn new(config: InvestigatorConfig, ids: Ids) -> Self {
        Self {
            config,
            ids,
            cases: Vec::new(),
            history: SloHistory::default(),
            normal_since: Micros::MIN,
        }
    }

    /// Looks for new incidents, and updates the open ones. Call it every two seconds.
    pub fn tick(
        &mut self,
        window: &Window,
        now: Micros,
        mitigations: &[ActiveMitigation],
    ) -> Vec<Command> {
        let (config, end) = (&self.config, floor(now - DELAY, SLOT));
        self.history
            .update(config.slo, window, &config.service, now);
        // The clock can move backwards.
        self.normal_since = self.normal_since.min(end);
        for question in config.detector.shifts(window, &(self.normal_since..end)) {
            let mut open: Vec<_> = self
                .cases
                .iter_mut()
                .filter(|case| case.is_open())
                .collect();
            if !open
                .iter_mut()
                .any(|case| case.absorb(config.detector, window, &question))
                && open.len() < MAX_OPEN
            {
                self.cases
                    .extend(Case::open(self.ids.next(), config, window, question, now));
            }
        }
        let mut commands = Vec::new();
        for case in self.cases.iter_mut().filter(|case| case.is_open()) {
            commands.extend(case.update(config, window, end..now, mitigations));
            if case.incident.status == crate::IncidentStatus::Recovered {
                self.normal_since = end - crate::verify::VERIFICATION;
            }
        }
        if self.cases.len() > MAX_CASES
            && let Some(oldest) = self.cases.iter().position(|case| !case.is_open())
        {
            self.cases.remove(oldest);
        }
        commands
    }

    /// Adds an event to the timeline of an incident, for example the failure of a command.
    pub fn note(&mut self, incident: Uuid, now: Micros, text: String) {
        if let Some(case) = self
            .cases
            .iter_mut()
            .find(|case| case.incident.id == incident)
        {
            case.note(now, text);
        }
    }

    /// Lists about 32 recent incidents, oldest first.
    pub fn incidents(&self) -> impl Iterator<Item = &Incident> {
        self.cases.iter().map(|case| &case.incident)
    }

    /// Returns the burn rates for one hour, six hours and three days.
    #[must_use]
    pub fn burn_rates(&self, now: Micros) -> Vec<BurnRate> {
        self.history.burn_rates(self.config.slo, now)
    }
}
