//! The order in which people expect sizes and numbers: S, M, L, and 500 g before 1 kg.

use super::words::{Word, split};
use super::{numbers, units};

/// Units of the same quantity, each with its size.
const SCALES: [&[(&str, f64)]; 6] = [
    &[("mg", 0.001), ("g", 1.0), ("kg", 1_000.0)],
    &[("mm", 1.0), ("cm", 10.0), ("m", 1_000.0)],
    &[("ml", 1.0), ("cl", 10.0), ("l", 1_000.0)],
    &[("in", 1.0), ("ft", 12.0)],
    &[("oz", 1.0), ("lb", 16.0)],
    &[("mb", 1.0), ("gb", 1_000.0), ("tb", 1_000_000.0)],
];

/// The place of a size or a number. Its values are never NaN.
#[derive(Debug, PartialEq, PartialOrd)]
pub(crate) enum NaturalKey {
    /// Each size of a value such as `S/M`, counted from M.
    Sizes(Vec<i32>),
    /// The text in front, such as `eu`, the unit, and the numbers.
    Numbers(String, &'static str, Vec<f64>),
}

impl NaturalKey {
    /// Returns `None` for a value that is neither a size nor a number.
    pub(crate) fn of(value: &str) -> Option<Self> {
        if let Some(number) = value.parse().ok().filter(|number: &f64| number.is_finite()) {
            return Some(Self::Numbers(String::new(), "", vec![number]));
        }
        let sizes = value.split('/').map(size).collect::<Option<_>>();
        sizes.map(Self::Sizes).or_else(|| quantity(&split(value)))
    }
}

/// Reads `M`, `XXS`, `3XL` or `Extra Large`.
fn size(text: &str) -> Option<i32> {
    let letters = text
        .to_lowercase()
        .replace([' ', '-'], "")
        .replace("extra", "x");
    let without = |endings: [&str; 2]| {
        endings
            .iter()
            .find_map(|ending| letters.strip_suffix(ending))
    };
    let (sign, extra) = match &*letters {
        "m" | "medium" => return Some(0),
        _ => without(["small", "s"])
            .map(|rest| (-1, rest))
            .or(without(["large", "l"]).map(|rest| (1, rest)))?,
    };
    let count = match extra.trim_end_matches('x') {
        "" => u8::try_from(extra.len()).ok()?,
        // `2 l` is a volume.
        number if number == extra => return None,
        number => number.parse().ok()?,
    };
    Some(sign * (1 + i32::from(count)))
}

fn quantity(words: &[Word]) -> Option<NaturalKey> {
    let runs: Vec<_> = words.iter().flat_map(Word::runs).collect();
    let start = runs
        .iter()
        .position(|run| numbers::is_number(run))
        .filter(|at| *at < 2)?;
    let unit = runs[start..]
        .iter()
        .find(|run| !numbers::is_number(run) && **run != "x");
    let unit = unit.map(|name| units::unit(name).unwrap_or(name));
    let scaled = SCALES.iter().find_map(|scale| {
        let (_, size) = scale.iter().find(|(name, _)| Some(*name) == unit)?;
        Some((scale[0].0, *size))
    });
    let (unit, size) = scaled.unwrap_or(("", 1.0));
    let values = runs
        .iter()
        .filter_map(|run| Some(numbers::value(run)? * size));
    Some(NaturalKey::Numbers(
        runs[..start].concat(),
        unit,
        values.collect(),
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sizes_and_numbers_have_their_usual_order() {
        for values in [
            "3XS|XXS|X-Small|s|S/M|Medium|L|Extra Large|2XL|XXXL|28|30",
            "-5|0.125|1/2|1.125|1 1/2|2,5|10",
            "250g|500 g|1 kg|2.5kg",
            "330 ml|1 L|2l",
            "EU 9|EU 42|US 8",
            "9x12|30x30|30 x 32|32x30",
        ] {
            let keys: Vec<_> = values
                .split('|')
                .map(|value| NaturalKey::of(value).unwrap())
                .collect();
            assert!(keys.is_sorted_by(|a, b| a < b), "{values}: {keys:?}");
        }
        for other in ["Red", "Pearl", "Moss", "NaN", "", "Made in 1990"] {
            assert_eq!(NaturalKey::of(other), None, "{other}");
        }
    }
}
