use proptest::prelude::*;

use super::*;

fn at(text: &str) -> Timestamp {
    text.parse().unwrap()
}

fn ticks(expression: &str, after: &str, count: usize) -> Vec<String> {
    let cron = Cron::parse(expression).unwrap();
    let first = cron.next_after(at(after));
    let ticks = std::iter::successors(first, |tick| cron.next_after(*tick));
    let whole = |tick: Timestamp| tick.to_string().replace(":00.000000Z", "");
    ticks.take(count).map(whole).collect()
}

#[test]
fn matches_follow_the_rules_of_cron() {
    for (expression, after, expected) in [
        (
            "*/15 * * * *",
            "2026-01-01T00:07:31.5Z",
            "2026-01-01T00:15 2026-01-01T00:30",
        ),
        (
            "0 0 * * *",
            "2026-01-01T00:00:00Z",
            "2026-01-02T00:00 2026-01-03T00:00",
        ),
        (
            "0 0 29 2 *",
            "2026-01-01T00:00:00Z",
            "2028-02-29T00:00 2032-02-29T00:00",
        ),
        (
            "30 6 * * MON-FRI",
            "2026-01-02T07:00:00Z",
            "2026-01-05T06:30 2026-01-06T06:30",
        ),
        // Either of the two day fields has to match.
        (
            "0 12 13 * FRI",
            "2026-02-01T00:00:00Z",
            "2026-02-06T12:00 2026-02-13T12:00",
        ),
        // Both have to match if one of them starts with `*`.
        (
            "17 3 1-7 * */7",
            "2026-01-01T00:00:00Z",
            "2026-01-04T03:17 2026-02-01T03:17",
        ),
        (
            "0 0 */2 * MON",
            "2026-01-01T00:00:00Z",
            "2026-01-05T00:00 2026-01-19T00:00",
        ),
        (
            "0 0 * * 7",
            "2026-01-01T00:00:00Z",
            "2026-01-04T00:00 2026-01-11T00:00",
        ),
        (
            "59 23 L * *",
            "2026-02-01T00:00:00Z",
            "2026-02-28T23:59 2026-03-31T23:59",
        ),
        (
            "@hourly",
            "2026-12-31T23:30:00Z",
            "2027-01-01T00:00 2027-01-01T01:00",
        ),
        (
            "5,10-12 1 1 JAN *",
            "2026-06-01T00:00:00Z",
            "2027-01-01T01:05 2027-01-01T01:10",
        ),
    ] {
        assert_eq!(
            ticks(expression, after, 2).join(" "),
            expected,
            "{expression}"
        );
    }
}

#[test]
fn invalid_expressions_are_rejected() {
    let long = format!("{} * * * *", "1,".repeat(100));
    for text in [
        "",
        " ",
        "* * * *",
        "* * * * * *",
        "0 * * * * * 2027",
        "60 * * * *",
        "* 24 * * *",
        "* * 0 * *",
        "* * * 13 *",
        "* * * * 8",
        "a * * * *",
        "*/0 * * * *",
        "5-1 * * * *",
        "* * 30 2 *",
        "@never",
        "é * * * *",
        &long,
    ] {
        assert!(matches!(Cron::parse(text), Err(Invalid::Cron(_))), "{text}");
    }
    // The fifth Monday of February is rare, but it exists.
    Cron::parse("0 0 * 2 1#5").unwrap();
    // Berlin skips this hour in each year.
    let skipped = Cron::parse("* 2 * 3 0L").unwrap();
    assert!(skipped.in_time_zone("Europe/Berlin").is_err());
}

#[test]
fn a_step_is_at_most_the_number_of_values_of_its_field() {
    assert_eq!(
        Cron::parse("*/60 */24 */31 */12 */7").unwrap().warning(),
        None
    );
    for (text, field) in [
        ("*/61 * * * *", "minute"),
        ("5,10-50/90 * * * *", "minute"),
        ("0 */25 * * *", "hour"),
        ("0 0 */32 * *", "day-of-month"),
        ("0 0 1 JAN-DEC/13 *", "month"),
        ("0 0 * * */8", "day-of-week"),
    ] {
        let warning = Cron::parse_lenient(text).unwrap().warning().unwrap();
        assert!(warning.contains(&format!("the {field} field")), "{warning}");
        assert!(matches!(Cron::parse(text), Err(Invalid::Cron(why)) if why == warning));
    }
    let hourly = Cron::parse_lenient("*/90 * * * *").unwrap();
    let next = hourly.next_after(at("2026-01-01T00:00:00Z"));
    assert_eq!(next, Some(at("2026-01-01T01:00:00Z")));
}

#[test]
fn a_star_narrows_the_days_only_beside_another_restricted_day_field() {
    // The last one has no day left.
    for text in [
        "17 3 1-7 * */7",
        "0 0 */2 * MON",
        "0 0 */1 * 1-5",
        "0 0 30 2 */2",
    ] {
        assert!(star_narrows_days(text), "{text}");
    }
    for text in [
        "0 0 */2 * *",
        "0 0 */2 * ?",
        "*/5 * * * MON",
        "0 12 13 * FRI",
        "0 0 */1 * 0-6",
        "0 0 */2 * +MON",
        "0 0 */0 * MON",
        "@weekly",
    ] {
        assert!(!star_narrows_days(text), "{text}");
    }
}

#[test]
fn the_last_missed_match_is_due_and_none_is_due_twice() {
    let cron = Cron::parse("0 * * * *").unwrap();
    let fired = at("2026-01-01T10:00:00Z");
    assert_eq!(cron.due(fired, at("2026-01-01T10:59:59.999999Z")), None);
    let eleven = at("2026-01-01T11:00:00Z");
    assert_eq!(cron.due(fired, eleven), Some(eleven));
    assert_eq!(
        cron.due(fired, at("2026-01-01T14:20:00Z")),
        Some(at("2026-01-01T14:00:00Z"))
    );
    assert_eq!(cron.due(eleven, eleven), None);
    assert_eq!(cron.due(eleven, fired), None, "the clock was set back");
}

#[test]
fn daylight_saving_time_neither_drops_nor_repeats_a_fixed_time() {
    // In Berlin, 02:00 to 03:00 is missing on 29 March 2026, and occurs twice on 25 October. The
    // ticks are in UTC.
    for (text, from, expected) in [
        ("30 2 * * *", "2026-03-28T23:00:00Z", "01:00"),
        ("30 2 * * *", "2026-10-24T23:00:00Z", "00:30"),
        (
            "30 * * * *",
            "2026-03-28T23:00:00Z",
            "23:30 00:30 01:30 02:30",
        ),
        (
            "30 * * * *",
            "2026-10-24T23:00:00Z",
            "23:30 00:30 01:30 02:30",
        ),
        ("30 1,2 * * *", "2026-03-28T23:00:00Z", "00:30"),
        ("30 1,2 * * *", "2026-10-24T23:00:00Z", "23:30 00:30 01:30"),
    ] {
        let cron = Cron::parse(text).unwrap().in_time_zone("Europe/Berlin");
        let cron = cron.unwrap();
        let mut fired = at(from);
        let mut ticks = Vec::new();
        for minute in 0..4 * 60 {
            let now = Timestamp::from_micros(at(from).as_micros() + minute * 60_000_000);
            if let Some(tick) = cron.due(fired, now) {
                assert_eq!((tick, cron.next_after(fired)), (now, Some(now)), "{text}");
                ticks.push(tick.to_string()[11..16].to_owned());
                fired = tick;
            }
        }
        assert_eq!(ticks.join(" "), expected, "{text} from {from}");
    }
}

proptest! {
    #[test]
    fn every_match_is_due_until_the_next(
        minute in 0..60_u8, hour in 0..24_u8, step in 1..=24_u8, seconds in 0..4_000_000_000_i64, micros in 0..1_000_000_i64,
    ) {
        for text in [format!("{minute} {hour} * * *"), format!("{minute} */{step} * * 1,3"), format!("*/{step} * */2 * *")] {
            let cron = Cron::parse(&text).unwrap();
            let moment = Timestamp::from_micros(seconds * 1_000_000 + micros);
            let tick = cron.next_after(moment).unwrap();
            prop_assert!(tick > moment);
            let before = Timestamp::from_micros(tick.as_micros() - 1);
            prop_assert_eq!(cron.due(moment, before), None);
            prop_assert_eq!(cron.due(moment, tick), Some(tick));
            prop_assert_eq!(cron.due(tick, Timestamp::from_micros(cron.next_after(tick).unwrap().as_micros() - 1)), None);
        }
    }

    #[test]
    fn no_text_makes_the_parser_panic(text in "[0-9*/,#LW?+@A-Za-z -]{0,40}|.{0,40}", seconds in 0..4_000_000_000_i64) {
        if let Ok(cron) = Cron::parse(&text) {
            let _tick = cron.next_after(Timestamp::from_micros(seconds * 1_000_000));
            let _due = cron.due(Timestamp::default(), Timestamp::from_micros(seconds * 1_000_000));
        }
    }
}
