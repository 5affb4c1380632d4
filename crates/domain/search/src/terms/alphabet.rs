//! The alphabetical order of each language. A German expects "Öl" among the words with O, and a
//! Swede after Z.

use unicode_normalization::UnicodeNormalization as _;

use super::words::fold;

/// Largest number of characters in a key. Cursors contain it.
const MAX_KEY: usize = 100;

/// Returns the letters that have a place of their own in a language, in a notation like that of the
/// Unicode CLDR: `n<ñ` puts `ñ` after all words with `n`, and `ä=æ` gives two letters the same
/// place. All other letters sort as if they had no accent.
fn rules(language: &str) -> &'static str {
    match language {
        "be" | "uk" => "г<ґ е<є и<і<ї у<ў",
        "bs" | "hr" | "sr" => "c<č<ć d<dž<đ l<lj n<nj s<š z<ž д<ђ и<ј л<љ н<њ т<ћ ч<џ",
        "cs" => "c<č h<ch r<ř s<š z<ž",
        "da" | "nb" | "nn" | "no" => "y=ü z<æ=ä<ø=ö<å=aa",
        "es" | "gl" => "n<ñ",
        "et" => "s<š<z<ž w<õ<ä<ö<ü",
        "fi" | "sv" => "y=ü z<å<ä=æ<ö=ø",
        "hu" => "c<cs d<dz<dzs g<gy l<ly n<ny o<ö=ő s<sz t<ty u<ü=ű z<zs",
        "is" => "a<á d<ð e<é i<í o<ó u<ú y<ý z<þ<æ=ä<ö=ø<å",
        "lt" => "c<č i=y s<š z<ž",
        "lv" => "a<ā c<č e<ē g<ģ i<y<ī k<ķ l<ļ n<ņ s<š u<ū z<ž",
        "pl" => "a<ą c<ć e<ę l<ł n<ń o<ó s<ś z<ź<ż",
        "ro" => "a<ă<â i<î s<ș=ş t<ț=ţ",
        "sk" => "a<ä c<č h<ch o<ô r<ř s<š z<ž",
        "sl" => "c<č<ć d<đ s<š z<ž",
        "tr" => "c<ç g<ğ h<ı o<ö s<ş u<ü",
        _ => "",
    }
}

/// A letter of the [`rules`].
struct Letter {
    text: &'static str,
    /// The first letter of its rule.
    base: &'static str,
    /// Number of places by which it follows `base`.
    distance: u8,
}

fn letters(language: &str) -> Vec<Letter> {
    let mut letters = Vec::new();
    for rule in rules(language).split_whitespace() {
        let base = rule.split(['<', '=']).next().unwrap_or(rule);
        for (distance, place) in (0..).zip(rule.split('<')) {
            letters.extend(place.split('=').map(|text| Letter {
                text,
                base,
                distance,
            }));
        }
    }
    letters
}

/// Returns a case-insensitive sort key for [`Product::name_key`](crate::Product::name_key) that
/// follows a language's alphabet. For example, "Öl" sorts before "Zon" in `de`, and after it in
/// `sv`.
pub fn alphabetical_key(language: &str, name: &str) -> String {
    let mut name: String = name.nfc().take(MAX_KEY).collect();
    if language == "tr" {
        name = name.replace('I', "ı").replace('İ', "i");
    }
    let name = name.to_lowercase();
    let letters = letters(language);
    let mut key = String::new();
    let mut rest = name.as_str();
    while let Some(first) = rest.chars().next() {
        let letter = letters
            .iter()
            .filter(|letter| rest.starts_with(letter.text))
            .max_by_key(|letter| letter.text.len());
        if let Some(letter) = letter {
            key.push_str(letter.base);
            if letter.distance > 0 {
                key.extend([char::MAX, char::from(b'0' + letter.distance)]);
            }
            rest = &rest[letter.text.len()..];
        } else {
            key.push(first);
            rest = &rest[first.len_utf8()..];
        }
    }
    fold(&key).chars().take(MAX_KEY).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_follow_the_alphabet_of_their_language() {
        for (language, names) in [
            ("de", "Apfel Ärmel Axt Maßband Mast Öl Zelt"),
            ("sv", "Axel Ost Zon Ål Ägg A\u{308}rm Öl"),
            ("da", "Abe Zebra Æble Øl Ål Aarhus"),
            ("fr", "eau Écharpe Encre Œuf Olive"),
            ("es", "Nácar Nuez Ñame Oca"),
            ("cs", "Cukr Čaj Hrnek Chléb Inkoust"),
            ("pl", "Lustro Ławka Zupa Źrebak Żaba"),
            ("hu", "Cukor Csésze Orr Őz Pad"),
            ("tr", "Halı Isıtıcı İğne ip Jant"),
            ("uk", "Гуска Ґудзик Диван Іграшка Їжа Йогурт Кава"),
        ] {
            let keys = names
                .split(' ')
                .map(|name| alphabetical_key(language, name));
            assert!(keys.is_sorted_by(|one, next| one < next), "{names}");
        }
    }
}
