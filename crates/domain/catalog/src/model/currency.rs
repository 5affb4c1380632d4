//! Currencies of ISO 4217.

use super::FieldError;
use crate::CatalogError;

pub(crate) const UNKNOWN: &str = "is not an active ISO 4217 code";

/// Active currency codes of ISO 4217, without funds, metals and test codes.
const CODES: [&str; 158] = [
    "AED", "AFN", "ALL", "AMD", "AOA", "ARS", "AUD", "AWG", "AZN", "BAM", "BBD", "BDT", "BGN",
    "BHD", "BIF", "BMD", "BND", "BOB", "BRL", "BSD", "BTN", "BWP", "BYN", "BZD", "CAD", "CDF",
    "CHF", "CLP", "CNY", "COP", "CRC", "CUP", "CVE", "CZK", "DJF", "DKK", "DOP", "DZD", "EGP",
    "ERN", "ETB", "EUR", "FJD", "FKP", "GBP", "GEL", "GHS", "GIP", "GMD", "GNF", "GTQ", "GYD",
    "HKD", "HNL", "HTG", "HUF", "IDR", "ILS", "INR", "IQD", "IRR", "ISK", "JMD", "JOD", "JPY",
    "KES", "KGS", "KHR", "KMF", "KPW", "KRW", "KWD", "KYD", "KZT", "LAK", "LBP", "LKR", "LRD",
    "LSL", "LYD", "MAD", "MDL", "MGA", "MKD", "MMK", "MNT", "MOP", "MRU", "MUR", "MVR", "MWK",
    "MXN", "MYR", "MZN", "NAD", "NGN", "NIO", "NOK", "NPR", "NZD", "OMR", "PAB", "PEN", "PGK",
    "PHP", "PKR", "PLN", "PYG", "QAR", "RON", "RSD", "RUB", "RWF", "SAR", "SBD", "SCR", "SDG",
    "SEK", "SGD", "SHP", "SLE", "SOS", "SRD", "SSP", "STN", "SVC", "SYP", "SZL", "THB", "TJS",
    "TMT", "TND", "TOP", "TRY", "TTD", "TWD", "TZS", "UAH", "UGX", "USD", "UYU", "UZS", "VED",
    "VES", "VND", "VUV", "WST", "XAF", "XCD", "XCG", "XOF", "XPF", "YER", "ZAR", "ZMW", "ZWG",
    "CHE", "CHW",
];

/// Whether `code` is an active currency code of ISO 4217.
pub fn is_known(code: &str) -> bool {
    CODES.contains(&code)
}

/// Returns the number of decimal places of a known currency.
pub fn decimals(code: &str) -> u32 {
    match code {
        "BHD" | "IQD" | "JOD" | "KWD" | "LYD" | "OMR" | "TND" => 3,
        "BIF" | "CLP" | "DJF" | "GNF" | "ISK" | "JPY" | "KMF" | "KRW" | "PYG" | "RWF" | "UGX"
        | "VND" | "VUV" | "XAF" | "XOF" | "XPF" => 0,
        _ => 2,
    }
}

/// Writes an amount in minor units, which is not negative, as a decimal number: 1900 is `19.00` in
/// EUR and `1900` in JPY.
pub fn decimal(amount: i64, code: &str) -> String {
    let decimals = decimals(code);
    let unit = 10_i64.pow(decimals);
    match decimals as usize {
        0 => amount.to_string(),
        width => format!("{}.{:0width$}", amount / unit, amount % unit),
    }
}

/// Checks the currency that a new product has `stated` against that of the `shop`. At least one of
/// them is needed.
///
/// # Errors
/// [`CatalogError::Invalid`] for the field `/currency`.
pub fn check(shop: Option<&str>, stated: Option<&str>) -> Result<(), CatalogError> {
    match (shop, stated) {
        (None, None) => Err(invalid(
            "is required, because the shop has no currency yet: state it once, as in `\"currency\": \"EUR\"`",
        )),
        (Some(shop), Some(stated)) if shop != stated => Err(invalid(&format!(
            "is {stated}, but the shop's currency is {shop}, and a shop has only one"
        ))),
        _ => Ok(()),
    }
}

pub(crate) fn check_known(code: &str) -> Result<(), CatalogError> {
    if is_known(code) {
        Ok(())
    } else {
        Err(invalid(UNKNOWN))
    }
}

fn invalid(message: &str) -> CatalogError {
    FieldError::new("/currency", message).into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_decimal_has_the_minor_units_of_iso_4217() {
        for (amount, code, expected) in [
            (5, "EUR", "0.05"),
            (500_000, "PKR", "5000.00"),
            (1_900, "JPY", "1900"),
            (1_050, "KWD", "1.050"),
        ] {
            assert_eq!(decimal(amount, code), expected);
        }
    }
}
