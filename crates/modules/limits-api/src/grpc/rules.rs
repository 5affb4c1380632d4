//! Rules that map descriptors to limits and buckets. No I/O.

use std::borrow::Cow;
use std::collections::HashMap;
use std::fmt::Write as _;
use std::net::IpAddr;

use serde::{Deserialize, Serialize};
use stanchion_limiter::client::{IPV6_PREFIX, network};
use stanchion_limiter::{LimitName, MAX_KEY};

use super::messages::rate_limit_descriptor::Entry;

/// Maximum number of rules.
pub const MAX_RULES: usize = 1024;

/// Maximum number of entries in a rule.
pub const MAX_RULE_ENTRIES: usize = 16;

/// Maps matching descriptors to a limit.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
pub struct Rule {
    /// Domain of the requests.
    pub domain: String,
    /// Pattern for all entries of a descriptor, in the same order. 1 to [`MAX_RULE_ENTRIES`]
    /// entries.
    pub entries: Vec<RuleEntry>,
    /// Name of the limit. It does not have to exist yet, but matching requests fail until it does.
    pub limit: String,
    /// Keys of the entries whose values select the bucket. `None` selects all entries, and an empty
    /// list shares one bucket.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub by: Option<Vec<String>>,
    /// Whether costs have already arisen, as with `apply_on_stream_done`. They are then always
    /// taken, below zero if necessary.
    #[serde(default)]
    pub postpaid: bool,
}

/// Pattern for an entry of a descriptor.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
pub struct RuleEntry {
    /// Key of the entry.
    pub key: String,
    /// Value of the entry; `None` matches any value.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub value: Option<String>,
}

/// Validated rules.
#[derive(Clone, Debug, Default)]
pub struct Rules {
    /// Rules by domain, the most specific ones first.
    domains: HashMap<String, Vec<Matcher>>,
    ipv6_prefix: u8,
}

#[derive(Clone, Debug)]
struct Matcher {
    entries: Vec<RuleEntry>,
    /// For each entry, whether its value selects the bucket.
    chooses: Vec<bool>,
    limit: LimitName,
    is_postpaid: bool,
}

/// Error in the configured rules, with the number of the rule.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum InvalidRules {
    /// Too many rules.
    #[error("the maximum number of rules is {MAX_RULES}")]
    Many,
    /// Empty domain.
    #[error("rule {0}: the domain is empty")]
    Domain(usize),
    /// No entries, too many entries, or an entry without a key.
    #[error("rule {0}: a rule must have 1 to {MAX_RULE_ENTRIES} entries with a key")]
    Entries(usize),
    /// Invalid name of a limit.
    #[error("rule {0}: invalid limit name {1:?}")]
    Limit(usize, String),
    /// Key in `by` that no entry has.
    #[error("rule {0}: `by` contains {1:?}, but no entry has this key")]
    By(usize, String),
    /// Two rules that match the same descriptors.
    #[error("rule {0} matches the same descriptors as an earlier rule")]
    Twice(usize),
}

impl Rules {
    /// Validates rules. Errors number them from 1.
    ///
    /// # Errors
    /// [`InvalidRules`] for the first invalid rule.
    pub fn new(rules: Vec<Rule>) -> Result<Self, InvalidRules> {
        if rules.len() > MAX_RULES {
            return Err(InvalidRules::Many);
        }
        let mut domains: HashMap<String, Vec<Matcher>> = HashMap::new();
        for (rule, number) in rules.into_iter().zip(1..) {
            if rule.domain.is_empty() {
                return Err(InvalidRules::Domain(number));
            }
            let domain = rule.domain.clone();
            let matcher = Matcher::new(rule, number)?;
            let before = domains.entry(domain).or_default();
            if before.iter().any(|other| other.entries == matcher.entries) {
                return Err(InvalidRules::Twice(number));
            }
            before.push(matcher);
        }
        for matchers in domains.values_mut() {
            matchers.sort_by_cached_key(Matcher::openness);
        }
        Ok(Self {
            domains,
            ipv6_prefix: IPV6_PREFIX,
        })
    }

    /// Sets the number of leading bits that identify the client in an IPv6 `remote_address`;
    /// default 64.
    #[must_use]
    pub fn with_ipv6_prefix(self, ipv6_prefix: u8) -> Self {
        Self {
            ipv6_prefix,
            ..self
        }
    }

    /// Finds the limit and the bucket key of a descriptor, and whether it is postpaid; `None` if no
    /// rule matches.
    ///
    /// A rule with a value takes precedence over a rule that matches any value. The first entry
    /// with a difference decides.
    pub fn find(&self, domain: &str, entries: &[Entry]) -> Option<(&LimitName, String, bool)> {
        let matchers = self.domains.get(domain)?;
        let matcher = matchers.iter().find(|matcher| matcher.is_for(entries))?;
        let chosen = entries.iter().zip(&matcher.chooses);
        let chosen = chosen.filter_map(|(entry, chooses)| chooses.then_some(entry));
        let key = bucket_key(domain, self.ipv6_prefix, chosen);
        Some((&matcher.limit, key, matcher.is_postpaid))
    }

    /// Whether a rule for this limit can give a descriptor this bucket key.
    pub(crate) fn can_produce(&self, limit: &LimitName, key: &str) -> bool {
        let hash = key.strip_prefix(HASHED).map(blake3::Hash::from_hex);
        let is_hash = hash.is_some_and(|hash| hash.is_ok());
        self.domains.iter().any(|(domain, matchers)| {
            let mut matchers = matchers.iter().filter(|matcher| matcher.limit == *limit);
            matchers.any(|matcher| {
                is_hash
                    || matcher.entries_of(key).is_some_and(|entries| {
                        bucket_key(domain, self.ipv6_prefix, entries.iter()) == key
                    })
            })
        })
    }
}

impl Matcher {
    fn new(rule: Rule, number: usize) -> Result<Self, InvalidRules> {
        let entries = rule.entries;
        let has_keys = entries.iter().all(|entry| !entry.key.is_empty());
        if !(1..=MAX_RULE_ENTRIES).contains(&entries.len()) || !has_keys {
            return Err(InvalidRules::Entries(number));
        }
        let Ok(limit) = rule.limit.parse() else {
            return Err(InvalidRules::Limit(number, rule.limit));
        };
        let chooses = match rule.by {
            None => vec![true; entries.len()],
            Some(by) => {
                let is_key = |name: &String| entries.iter().any(|entry| entry.key == *name);
                if let Some(stray) = by.iter().find(|name| !is_key(name)) {
                    return Err(InvalidRules::By(number, stray.clone()));
                }
                entries
                    .iter()
                    .map(|entry| by.contains(&entry.key))
                    .collect()
            }
        };
        Ok(Self {
            entries,
            chooses,
            limit,
            is_postpaid: rule.postpaid,
        })
    }

    /// Sort key: rules with values come first.
    fn openness(&self) -> Vec<bool> {
        self.entries
            .iter()
            .map(|entry| entry.value.is_none())
            .collect()
    }

    /// Returns the entries that select the bucket, with the values of a bucket key wherever the
    /// rule has none; `None` if the key has too few parts.
    fn entries_of(&self, mut key: &str) -> Option<Vec<Entry>> {
        let mut next_part = || {
            let (length, rest) = key.split_once(':')?;
            let (part, rest) = rest.split_at_checked(length.parse().ok()?)?;
            key = rest;
            Some(part.to_owned())
        };
        let _domain = next_part()?;
        let mut entries = Vec::new();
        for (entry, _) in self
            .entries
            .iter()
            .zip(&self.chooses)
            .filter(|(_, chooses)| **chooses)
        {
            let _entry_key = next_part()?;
            let value = next_part()?;
            entries.push(Entry {
                key: entry.key.clone(),
                value: entry.value.clone().unwrap_or(value),
            });
        }
        Some(entries)
    }

    fn is_for(&self, entries: &[Entry]) -> bool {
        let is_for = |(ours, theirs): (&RuleEntry, &Entry)| {
            ours.key == theirs.key
                && ours
                    .value
                    .as_ref()
                    .is_none_or(|value| *value == theirs.value)
        };
        self.entries.len() == entries.len() && self.entries.iter().zip(entries).all(is_for)
    }
}

/// Builds the key of a bucket. Each text is preceded by its length, so that different descriptors
/// never share a key. A key that is too long is replaced by its hash. A hash cannot equal another
/// key, because those start with a digit.
fn bucket_key<'a>(
    domain: &str,
    ipv6_prefix: u8,
    entries: impl Iterator<Item = &'a Entry>,
) -> String {
    let mut key = String::new();
    let mut add = |text: &str| {
        let length = text.len();
        write!(key, "{length}:{text}").expect("writing to a string cannot fail");
    };
    add(domain);
    for entry in entries {
        add(&entry.key);
        add(&client(entry, ipv6_prefix));
    }
    if key.len() <= MAX_KEY {
        return key;
    }
    format!("{HASHED}{}", blake3::hash(key.as_bytes()).to_hex())
}

/// Start of a bucket key that was replaced by its hash.
const HASHED: &str = "blake3:";

/// Key of the entry in which Envoy sends the address of a client.
const ADDRESS: &str = "remote_address";

/// Value of an entry. All addresses of an IPv6 network have the same one, because one client
/// usually controls them.
fn client(entry: &Entry, ipv6_prefix: u8) -> Cow<'_, str> {
    match entry.value.parse::<IpAddr>() {
        Ok(address) if entry.key == ADDRESS => network(address, ipv6_prefix).into(),
        _ => entry.value.as_str().into(),
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn entries(pairs: &[(&str, &str)]) -> Vec<Entry> {
        let entry = |(key, value): &(&str, &str)| Entry {
            key: (*key).to_owned(),
            value: (*value).to_owned(),
        };
        pairs.iter().map(entry).collect()
    }

    /// `*` matches any value.
    fn rule(pairs: &[(&str, &str)], limit: &str) -> Rule {
        let entry = |(key, value): &(&str, &str)| RuleEntry {
            key: (*key).to_owned(),
            value: (*value != "*").then(|| (*value).to_owned()),
        };
        Rule {
            domain: "shop".to_owned(),
            entries: pairs.iter().map(entry).collect(),
            limit: limit.to_owned(),
            by: None,
            postpaid: false,
        }
    }

    fn limit(rules: &Rules, pairs: &[(&str, &str)]) -> Option<String> {
        let found = rules.find("shop", &entries(pairs));
        found.map(|(limit, ..)| limit.to_string())
    }

    #[test]
    fn a_rule_matches_all_entries_in_their_order() {
        let rules = Rules::new(vec![rule(&[("path", "/a"), ("address", "*")], "l")]).unwrap();
        assert!(limit(&rules, &[("path", "/a"), ("address", "")]).is_some());
        for other in [
            &[("address", "x"), ("path", "/a")][..],
            &[("path", "/a")],
            &[("path", "/b"), ("address", "x")],
            &[("path", "/a"), ("address", "x"), ("more", "y")],
        ] {
            assert_eq!(limit(&rules, other), None, "{other:?}");
        }
        let same = entries(&[("path", "/a"), ("address", "x")]);
        assert!(rules.find("other", &same).is_none());
    }

    #[test]
    fn the_rule_with_the_first_specific_value_takes_precedence() {
        let rules = vec![
            rule(&[("a", "*"), ("b", "*")], "any"),
            rule(&[("a", "*"), ("b", "2")], "second"),
            rule(&[("a", "1"), ("b", "*")], "first"),
        ];
        for rules in [rules.clone(), rules.into_iter().rev().collect()] {
            let rules = Rules::new(rules).unwrap();
            let found = |a, b| limit(&rules, &[("a", a), ("b", b)]).unwrap();
            assert_eq!(found("1", "2"), "first");
            assert_eq!(found("0", "2"), "second");
            assert_eq!(found("0", "0"), "any");
        }
    }

    #[test]
    fn the_values_of_the_selected_keys_determine_the_bucket() {
        let by = |by: &[&str]| Rule {
            by: Some(by.iter().map(|key| (*key).to_owned()).collect()),
            ..rule(&[("path", "*"), ("address", "*")], "l")
        };
        let key = |rule: Rule, path, address| {
            let rules = Rules::new(vec![rule]).unwrap();
            let entries = entries(&[("path", path), ("address", address)]);
            rules.find("shop", &entries).unwrap().1
        };
        let all = rule(&[("path", "*"), ("address", "*")], "l");
        assert_ne!(key(all.clone(), "/a", "x"), key(all, "/b", "x"));
        let address = || by(&["address"]);
        assert_eq!(key(address(), "/a", "x"), key(address(), "/b", "x"));
        assert_ne!(key(address(), "/a", "x"), key(address(), "/a", "y"));
        assert_eq!(key(by(&[]), "/a", "x"), key(by(&[]), "/b", "y"));
    }

    #[test]
    fn the_addresses_of_an_ipv6_network_share_a_bucket() {
        let rules = Rules::new(vec![rule(&[(ADDRESS, "*")], "l")]).unwrap();
        let key = |address| {
            rules
                .find("shop", &entries(&[(ADDRESS, address)]))
                .unwrap()
                .1
        };
        assert_eq!(key("2001:db8:1:2::1"), key("2001:db8:1:2:ffff::9"));
        assert_ne!(key("2001:db8:1:2::1"), key("2001:db8:1:3::1"));
        assert_eq!(key("::ffff:203.0.113.7"), key("203.0.113.7"));
        assert_eq!(key("64:ff9b::203.0.113.7"), key("203.0.113.7"));
        assert_ne!(key("203.0.113.7"), key("203.0.113.8"));
    }

    #[test]
    fn the_length_of_an_ipv6_prefix_can_be_set() {
        let rules = Rules::new(vec![rule(&[(ADDRESS, "*")], "l")])
            .unwrap()
            .with_ipv6_prefix(48);
        let key = |address| rules.find("shop", &entries(&[(ADDRESS, address)]));
        assert_eq!(key("2001:db8:1:2::1"), key("2001:db8:1:ffff::1"));
        assert_ne!(key("2001:db8:1:2::1"), key("2001:db8:2:2::1"));
    }

    #[test]
    fn only_the_bucket_keys_of_a_limits_rules_are_recognized() {
        let rules = Rules::new(vec![rule(&[("path", "/a"), (ADDRESS, "*")], "l")]).unwrap();
        let can_produce = |limit: &str, key: &str| rules.can_produce(&limit.parse().unwrap(), key);
        let key = |address: &str| {
            let entries = entries(&[("path", "/a"), (ADDRESS, address)]);
            rules.find("shop", &entries).unwrap().1
        };
        for address in ["203.0.113.7", "2001:db8::1", "", &"x".repeat(300)] {
            assert!(can_produce("l", &key(address)), "{address}");
            assert!(!can_produce("other", &key(address)), "{address}");
            assert!(!can_produce("l", &(key(address) + " ")), "{address}");
        }
        for (right, wrong) in [
            ("shop", "shoe"),
            ("/a", "/b"),
            ("11:", "12:"),
            ("203.0.113.7", "2001:db8::1"),
        ] {
            let key = key("203.0.113.7").replace(right, wrong);
            assert!(!can_produce("l", &key), "{key}");
        }
    }

    #[test]
    fn errors_contain_the_number_of_the_rule() {
        let good = || rule(&[("a", "*")], "l");
        let second = |rule: Rule| Rules::new(vec![good(), rule]).unwrap_err();
        let other = || rule(&[("b", "*")], "l");
        let of = |domain: &str| Rule {
            domain: domain.to_owned(),
            ..other()
        };
        assert_eq!(second(of("")), InvalidRules::Domain(2));
        assert_eq!(second(rule(&[], "l")), InvalidRules::Entries(2));
        assert_eq!(second(rule(&[("", "*")], "l")), InvalidRules::Entries(2));
        let many = [("a", "*"); MAX_RULE_ENTRIES + 1];
        assert_eq!(second(rule(&many, "l")), InvalidRules::Entries(2));
        let limit = InvalidRules::Limit(2, "No".to_owned());
        assert_eq!(second(rule(&[("b", "*")], "No")), limit);
        let by = Rule {
            by: Some(vec!["c".to_owned()]),
            ..other()
        };
        assert_eq!(second(by), InvalidRules::By(2, "c".to_owned()));
        assert_eq!(second(good()), InvalidRules::Twice(2));
        let many = vec![good(); MAX_RULES + 1];
        assert_eq!(Rules::new(many).unwrap_err(), InvalidRules::Many);
    }

    proptest! {
        /// The alphabet contains the characters that separate the parts of a key.
        #[test]
        fn different_descriptors_have_different_buckets(
            one in prop::collection::vec(("[a01:]{1,3}", "[a01:\0]{0,200}"), 0..4),
            other in prop::collection::vec(("[a01:]{1,3}", "[a01:\0]{0,200}"), 0..4),
        ) {
            let list = |pairs: &[(String, String)]| -> Vec<Entry> {
                let entry = |(key, value): &(String, String)| Entry { key: key.clone(), value: value.clone() };
                pairs.iter().map(entry).collect()
            };
            let one = list(&one);
            let other = list(&other);
            let a = bucket_key("d", 64, one.iter());
            let b = bucket_key("d", 64, other.iter());
            prop_assert_eq!(a == b, one == other);
            prop_assert!((1..=MAX_KEY).contains(&a.len()));
        }
    }

    #[test]
    fn values_that_contain_a_separator_do_not_collide() {
        let key = |pairs: &[(&str, &str)]| bucket_key("d", 64, entries(pairs).iter());
        // A value that contains the end of another key.
        let two = key(&[("a", "b"), ("c", "d")]);
        let forged = &two[two.find('b').unwrap()..];
        assert_ne!(key(&[("a", forged)]), two);
        assert_ne!(key(&[("a", "")]), key(&[("a", "\0")]));
        assert_ne!(
            bucket_key("d1:a", 64, entries(&[("x", "")]).iter()),
            key(&[("a", "1:x0:")])
        );
        let long = "x".repeat(10_000);
        let hashed = key(&[("a", &long)]);
        assert_ne!(hashed, key(&[("a", &hashed)]));
        assert_ne!(hashed, key(&[("a", &format!("{long}x"))]));
    }
}
