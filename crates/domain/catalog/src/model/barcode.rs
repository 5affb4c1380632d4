//! Barcodes of trade items.

/// Checks a GTIN-8, -12, -13 or -14 with its check digit.
///
/// # Errors
/// The message for the client.
pub fn check(barcode: &str) -> Result<(), String> {
    let is_gtin =
        matches!(barcode.len(), 8 | 12..=14) && barcode.bytes().all(|byte| byte.is_ascii_digit());
    if !is_gtin {
        return Err("must be a GTIN with 8, 12, 13 or 14 digits".to_owned());
    }
    let (digits, last) = barcode.split_at(barcode.len() - 1);
    // The digits before the check digit have the weights 3, 1, 3 and so on, from right to left.
    let weights = [3, 1].into_iter().cycle();
    let digits = digits.bytes().rev().map(|byte| u32::from(byte - b'0'));
    let sum: u32 = digits
        .zip(weights)
        .map(|(digit, weight)| digit * weight)
        .sum();
    let expected = ((10 - sum % 10) % 10).to_string();
    if last != expected {
        return Err(format!(
            "has the check digit {last}, but it should be {expected}"
        ));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::check;

    #[test]
    fn a_gtin_of_each_length_is_valid() {
        for barcode in [
            "96385074",
            "036000291452",
            "4006381333931",
            "10012345000017",
        ] {
            assert_eq!(check(barcode), Ok(()), "{barcode}");
        }
    }

    #[test]
    fn a_wrong_check_digit_is_reported_with_the_correct_one() {
        let expected = "has the check digit 2, but it should be 1".to_owned();
        assert_eq!(check("4006381333932"), Err(expected));
        // Two exchanged digits.
        assert!(check("4006383133931").is_err());
    }

    #[test]
    fn other_lengths_and_characters_are_rejected() {
        for barcode in [
            "",
            "9638507",
            "4006381333",
            "400638133393100",
            "4006381 33393",
            "400638133393X",
            "４００６",
        ] {
            let expected = "must be a GTIN with 8, 12, 13 or 14 digits".to_owned();
            assert_eq!(check(barcode), Err(expected), "{barcode}");
        }
    }
}
