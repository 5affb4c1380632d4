//! Validates a request and maps its descriptors to buckets. No I/O.

use std::sync::Arc;

use stanchion_limiter::{Limit, LimitName};
use tonic::Status;

use super::messages::RateLimitRequest;
use super::rules::Rules;

/// Bucket with the total cost of its descriptors.
#[derive(Debug)]
pub(super) struct Bucket {
    pub(super) limit: Arc<Limit>,
    pub(super) key: String,
    pub(super) cost: u64,
    pub(super) is_postpaid: bool,
}

/// Buckets of a request.
#[derive(Debug)]
pub(super) struct Buckets {
    /// Each bucket once.
    pub(super) list: Vec<Bucket>,
    /// Index of the bucket of each descriptor; `None` if no rule matches.
    pub(super) by_descriptor: Vec<Option<usize>>,
}

impl Bucket {
    /// Whether the cost is higher than the size of the bucket, so that the request can never be
    /// allowed.
    pub(super) fn exceeds_burst(&self) -> bool {
        !self.is_postpaid && self.cost > self.limit.burst()
    }
}

/// Rejects mistakes in the configuration of the proxy. Its clients cannot cause them.
pub(super) fn validate(request: &RateLimitRequest) -> Result<(), Status> {
    if request.domain.is_empty() {
        return Err(Status::invalid_argument("the domain is missing"));
    }
    if request
        .descriptors
        .iter()
        .any(|descriptor| descriptor.is_negative_hits)
    {
        return Err(Status::invalid_argument(
            "is_negative_hits is not supported",
        ));
    }
    Ok(())
}

/// Finds the buckets of a valid request.
///
/// # Errors
/// `FAILED_PRECONDITION` if a matching rule refers to a missing limit.
pub(super) fn buckets(
    request: &RateLimitRequest,
    rules: &Rules,
    limit: impl Fn(&LimitName, &str) -> Option<Arc<Limit>>,
) -> Result<Buckets, Status> {
    let default_cost = u64::from(request.hits_addend.max(1));
    let mut list: Vec<Bucket> = Vec::new();
    let mut by_descriptor = Vec::with_capacity(request.descriptors.len());
    for descriptor in &request.descriptors {
        let Some((name, key, is_postpaid)) = rules.find(&request.domain, &descriptor.entries)
        else {
            by_descriptor.push(None);
            continue;
        };
        let Some(limit) = limit(name, &key) else {
            let message = format!("a rule of this domain refers to the missing limit {name}");
            return Err(Status::failed_precondition(message));
        };
        let cost = descriptor.hits_addend.unwrap_or(default_cost);
        let is_same = |bucket: &Bucket| {
            bucket.limit.name() == name && bucket.key == key && bucket.is_postpaid == is_postpaid
        };
        let index = match list.iter().position(is_same) {
            Some(index) => {
                list[index].cost = list[index].cost.saturating_add(cost);
                index
            }
            None => {
                list.push(Bucket {
                    limit,
                    key,
                    cost,
                    is_postpaid,
                });
                list.len() - 1
            }
        };
        by_descriptor.push(Some(index));
    }
    Ok(Buckets {
        list,
        by_descriptor,
    })
}
