//! Symbols and units, which people write in several ways.

use super::words::Word;

/// Spellings of each unit after a number, folded. The first one stands for all.
const UNITS: &[&[&str]] = &[
    &[
        "in", "inch", "inches", "zoll", "pulgada", "pulgadas", "pouce", "pouces",
    ],
    &["ft", "foot", "feet"],
    &["yd", "yds", "yard", "yards"],
    &["sq", "square"],
    &["cu", "cubic"],
    &[
        "mm",
        "millimeter",
        "millimeters",
        "millimetre",
        "millimetres",
        "milimetros",
    ],
    &[
        "cm",
        "centimeter",
        "centimeters",
        "centimetre",
        "centimetres",
        "zentimeter",
        "centimetros",
    ],
    &["m", "meter", "meters", "metre", "metres", "metro", "metros"],
    &["oz", "ounce", "ounces"],
    &["lb", "lbs", "pound", "pounds"],
    &["mg", "milligram", "milligrams"],
    &[
        "g", "gr", "gram", "grams", "gramm", "gramme", "grammes", "gramos",
    ],
    &[
        "kg",
        "kgs",
        "kilo",
        "kilos",
        "kilogram",
        "kilograms",
        "kilogramm",
    ],
    &[
        "ml",
        "milliliter",
        "milliliters",
        "millilitre",
        "millilitres",
        "mililitros",
    ],
    &[
        "l", "ltr", "liter", "liters", "litre", "litres", "litro", "litros",
    ],
    &["qt", "qts", "quart", "quarts"],
    &["gal", "gals", "gallon", "gallons"],
    &["v", "volt", "volts"],
    &["w", "watt", "watts"],
    &["a", "amp", "amps", "ampere", "amperes"],
    &["hp", "horsepower"],
    &["ga", "gauge"],
    &["gb", "gigabyte", "gigabytes"],
    &["tb", "terabyte", "terabytes"],
    &["h", "hr", "hrs", "hour", "hours"],
    &["pk", "pack", "packs"],
    &["ct", "count"],
    &["pc", "pcs", "piece", "pieces"],
    &["deg", "degree", "degrees", "grad"],
    &["percent", "pct", "prozent"],
];

/// Returns the words that a symbol stands for. It is empty for other characters.
pub(super) fn names_of_symbol(symbol: char) -> &'static [&'static str] {
    match symbol {
        '&' => &["and", "und", "et", "y"],
        '+' => &["plus", "and"],
        '*' => &["x", "by"],
        _ => &[],
    }
}

/// Finds the unit with this spelling.
pub(super) fn unit(spelling: &str) -> Option<&'static str> {
    UNITS
        .iter()
        .find(|unit| unit.contains(&spelling))
        .map(|unit| unit[0])
}

/// Finds numbers with their units in a word with these `parts`, as in `24in`, `24"` and `24 inch`.
pub(super) fn quantities<'a>(
    word: &'a Word,
    parts: &[&'a str],
    next: Option<&str>,
) -> Vec<(&'a str, &'static str)> {
    let is_number = |text: &str| text.ends_with(|c: char| c.is_ascii_digit());
    let pairs = parts.windows(2).filter(|pair| is_number(pair[0]));
    let mut found: Vec<_> = pairs
        .filter_map(|pair| Some((pair[0], unit(pair[1])?)))
        .collect();
    let last = parts.last().copied().unwrap_or(&word.text);
    if is_number(last) {
        let unit = match word.symbol {
            Some('"') => Some("in"),
            Some('\'') if next != Some("s") => Some("ft"),
            Some('°') => Some("deg"),
            Some('%') => Some("percent"),
            _ => next.and_then(unit),
        };
        found.extend(unit.map(|unit| (last, unit)));
    }
    found
}

/// Returns the form of a number with its unit, or of the unit alone. It differs from words such as
/// the preposition `in`.
pub(super) fn term(number: &str, unit: &str) -> String {
    format!("{number}={unit}")
}
