//! The order of file names in the inbox.

/// Returns a value that sorts object keys as a file manager does: `2.jpg` before `10.jpg`, without
/// regard to case.
///
/// The extension only breaks ties, so that `front.jpg` comes before `front-2.jpg`.
pub(super) fn natural_order(key: &str) -> impl Ord + use<> {
    let name = key.rsplit('/').next().unwrap_or(key).to_lowercase();
    let mut rest = name.rsplit_once('.').map_or(&*name, |(stem, _)| stem);
    let mut parts = Vec::new();
    while !rest.is_empty() {
        let number = rest.trim_start_matches(|c: char| !c.is_ascii_digit());
        let next = number.trim_start_matches(|c: char| c.is_ascii_digit());
        let text = &rest[..rest.len() - number.len()];
        // Digits are compared as text, because a number can have any length.
        let digits = number[..number.len() - next.len()].trim_start_matches('0');
        parts.push((text.to_owned(), digits.len(), digits.to_owned()));
        rest = next;
    }
    (parts, key.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_sorted_as_in_a_file_manager() {
        let sorted = "0.jpg|01.png|1.jpg|1_2.jpg|1_10.jpg|2.jpg|10.jpg|99999999999999999999999.jpg|back|front.jpg|Front (2).jpg|\
            front-2.jpg|IMG_9.JPG|img_0010.jpg|Übersicht.jpg";
        let sorted: Vec<_> = sorted
            .split('|')
            .map(|name| format!("A.1/{name}"))
            .collect();
        for pair in sorted.windows(2) {
            let is_before = natural_order(&pair[0]) < natural_order(&pair[1]);
            assert!(is_before, "{pair:?}");
        }
    }
}
