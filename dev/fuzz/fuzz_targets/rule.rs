#![no_main]
//! A category's rule is parsed or rejected. No condition is silently left out, which would list
//! other products than the merchant chose.

use libfuzzer_sys::fuzz_target;
use stanchion_catalog::CategoryRule;

fuzz_target!(|lists: [Vec<String>; 3]| {
    let lengths = lists.each_ref().map(Vec::len);
    let [all, any, none] = lists;
    let rule = CategoryRule { all, any, none };
    match rule.parse() {
        Ok(parsed) => assert_eq!(parsed.each_ref().map(Vec::len), lengths),
        Err(errors) => assert!(!errors.is_empty()),
    }
});
