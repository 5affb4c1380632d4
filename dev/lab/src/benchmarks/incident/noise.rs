//! False alarms in a simulated week.

use std::f64::consts::TAU;

use stanchion_incident::{Batch, Detector, Operation, SECOND, Span, Window, WindowConfig};
use stanchion_kernel::Entropy;

use crate::report::Report;

const WEEK: i64 = 7 * 86_400;
const DEPLOYMENT_INTERVAL: i64 = 4 * 3_600;
/// Start of the real shift, between two deployments.
const SHIFT: i64 = WEEK + 600;

pub(super) fn measure(report: &mut Report) {
    let entropy = Entropy::seeded(1);
    let uniform = || (entropy.below(1 << 40) + 1) as f64 / (1_u64 << 40) as f64;
    let normal = || (-2.0 * uniform().ln()).sqrt() * (TAU * uniform()).cos();
    let mut window = Window::new(WindowConfig {
        max_bytes: 2 << 20,
        ..WindowConfig::default()
    });
    let (mut version, mut drift, mut alarms, operation) =
        (1.0, 0.0, Vec::new(), Operation::default());
    for second in (0..SHIFT + 120).step_by(2) {
        if second % DEPLOYMENT_INTERVAL == 0 {
            version = 0.925 + 0.15 * uniform();
        }
        drift = 0.95 * drift + 0.03 * normal();
        let day = (TAU * second as f64 / 86_400.0).sin();
        let slowdown = if second % DEPLOYMENT_INTERVAL < 12 || second >= SHIFT {
            3.0
        } else {
            1.0
        };
        let median = 30_000.0 * version * slowdown * (1.0 + 0.3 * day) * f64::exp(drift);
        let request = |_| {
            let took = (median * (0.5 * normal()).exp() * if uniform() < 0.01 { 10.0 } else { 1.0 })
                as i64;
            Span::request(
                u128::from_le_bytes(entropy.bytes()),
                operation.clone(),
                second * SECOND - took,
                took,
            )
        };
        let expected = 22.0 + 18.0 * day;
        let spans = (0..(expected + expected.sqrt() * normal()) as u32)
            .map(request)
            .collect();
        window.advance(second * SECOND);
        window.add(Batch {
            spans,
            ..Batch::default()
        });
        let is_new = alarms.last().is_none_or(|last| second - last > 300);
        if is_new
            && !Detector::default()
                .shifts(&window, &(0..(second + 2) * SECOND))
                .is_empty()
        {
            alarms.push(second);
        }
    }
    add_row(report, &alarms);
}

fn add_row(report: &mut Report, alarms: &[i64]) {
    let wrong = alarms.partition_point(|second| *second < SHIFT);
    let real = alarms
        .get(wrong)
        .map(|second| format!("a real shift was detected after {} s", second + 2 - SHIFT));
    let is_met = wrong <= 1 && real.is_some();
    report.row(
        "false alarms in a simulated week (training)",
        wrong.to_string(),
        real.unwrap_or("a real shift was missed".to_owned()),
        "≤ 1",
        Some(is_met),
    );
}
