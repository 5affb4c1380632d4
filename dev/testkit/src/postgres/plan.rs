//! Query plans of PostgreSQL.

const PLAN: &str = include_str!("plan.sql");

/// Kind of plan of a prepared statement.
///
/// The first executions on a connection have custom plans. PostgreSQL then changes to the generic
/// plan if its estimated cost is not higher.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Plan {
    /// Plan for all values.
    Generic,
    /// Plan for known values.
    Custom {
        /// Number of elements in each array.
        elements: usize,
    },
}

impl Plan {
    /// Returns SQL that selects the plan of `sql`.
    pub(super) fn explain(self, sql: &str) -> String {
        let (mode, elements) = match self {
            Self::Generic => ("force_generic_plan", "NULL".to_owned()),
            Self::Custom { elements } => ("force_custom_plan", elements.to_string()),
        };
        format!(
            "SET plan_cache_mode = {mode}; {PLAN}; SELECT pg_temp.plan_of($statement${sql}$statement$, {elements})"
        )
    }
}

/// Finds the first step of a plan that reads one of the tables or indexes `of` completely.
pub fn full_scan<'p>(plan: &'p str, of: &[&str]) -> Option<&'p str> {
    let lines: Vec<&str> = plan.lines().collect();
    let steps = lines.iter().enumerate();
    let mut scans = steps.filter(|(at, step)| {
        let is_of = |name: &&str| {
            let is_bounded = lines
                .get(at + 1)
                .is_some_and(|next| next.contains("Index Cond"));
            let is_index = step.contains(&format!("using {name} on "))
                || step.contains(&format!("Index Scan on {name} "));
            step.contains(&format!("Seq Scan on {name} ")) || (is_index && !is_bounded)
        };
        of.iter().any(is_of)
    });
    scans.next().map(|(_, step)| *step)
}
