//! German adjectives that look like compound nouns.
//!
//! At the start of a name, an adjective has a capital letter like a noun. Yet a "Praktischer Korb"
//! is no `Tisch`, a "Grafisches Poster" is no `Fisch`, and a "Klappbarer Stuhl" is no `Bar`. Its
//! position cannot tell either: compare "Praktische Box" with "Esstische Eiche".

/// The suffixes of adjectives that are also nouns.
const SUFFIXES: [&str; 3] = ["tisch", "fisch", "bar"];

/// Their forms that a product's name has only in an adjective.
#[rustfmt::skip]
const INFLECTED: &[&str] = &[
    "tischem", "tischer", "tisches", "fischem", "fisches", "bare", "barem", "baren", "barer", "bares",
];

/// The ends of common adjectives, folded. Each is long enough to spare nouns such as `Sofatisch`,
/// `Teaktisch` and `Minibar`.
#[rustfmt::skip]
const STEMS: &[&str] = &[
    "adriatisch", "agyptisch", "akrobatisch", "akustisch", "alistisch", "alphabetisch", "alytisch", "antarktisch", "antastisch",
    "artistisch", "asiatisch", "athletisch", "atlantisch", "authentisch", "ballistisch", "biotisch", "britisch", "chaotisch", "daktisch",
    "ddhistisch", "diagnostisch", "dimmbar", "drastisch", "drehbar", "eklektisch", "elastisch", "elliptisch", "energetisch", "exotisch",
    "faltbar", "galaktisch", "gardistisch", "genetisch", "gespenstisch", "gigantisch", "grafisch", "gymnastisch", "hanseatisch",
    "haptisch", "hektisch", "hermetisch", "ilistisch", "imistisch", "izistisch", "kinetisch", "klappbar", "kosmetisch", "kratisch",
    "kritisch", "kroatisch", "kryptisch", "kubistisch", "ladbar", "logistisch", "magnetisch", "majestatisch", "matisch", "mystisch",
    "nautisch", "nehmbar", "onistisch", "oristisch", "patriotisch", "peutisch", "plastisch", "poetisch", "politisch", "praktisch",
    "quadratisch", "romantisch", "schliessbar", "schottisch", "septisch", "stadtisch", "stapelbar", "statisch", "stellbar", "taktisch",
    "teristisch", "thetisch", "tragbar", "uristisch", "waschbar", "wendbar", "wunderbar", "zeutisch", "ziehbar", "zifisch",
];

/// Whether a folded word is such an adjective.
pub(super) fn ends_like_noun(word: &str) -> bool {
    let stem = ["e", "en", "er"]
        .iter()
        .find_map(|inflection| word.strip_suffix(inflection));
    let stem = stem.unwrap_or(word);
    INFLECTED.iter().any(|end| word.ends_with(end))
        || (is_more_than_suffix(stem) && STEMS.iter().any(|end| stem.ends_with(end)))
}

/// Whether a stem can be the last part of such an adjective, as `verstellbar` is of
/// `höhenverstellbar`.
pub(super) fn is_more_than_suffix(stem: &str) -> bool {
    SUFFIXES
        .iter()
        .any(|suffix| stem.len() > suffix.len() && stem.ends_with(suffix))
}
