use stanchion_kernel::Clock;

/// Returns a time zone in which it is between noon and 1 p.m., so that a test of a daily quota does
/// not run into midnight.
#[must_use]
pub fn time_zone_at_noon() -> String {
    time_zone_at(12)
}

/// Returns a time zone in which the current hour of the day is this one, from 0 to 23.
#[must_use]
pub fn time_zone_at(hour: i64) -> String {
    let utc_hour = Clock::system().now().as_micros() / 3_600_000_000 % 24;
    // The sign in these names is reversed: `Etc/GMT+5` is five hours behind UTC.
    format!("Etc/GMT{:+}", (utc_hour - hour + 12).rem_euclid(24) - 12)
}
