//! Memory for request bodies and for the values that handlers parse from them.
//!
//! A bound on the size is not enough: a thousand concurrent bodies of 1 MiB exceed the memory of a
//! server, and JSON of tiny objects needs a hundred times its size.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use crate::auth::Caller;
use crate::problem::{Problem, ProblemKind};

/// Memory that each request has without the budget, so that large bodies cannot keep out a sale or
/// a mitigation.
const FREE_BYTES: usize = 128 << 10;
/// Size of the budget in bodies of the maximum size, which counts as at least 1 MiB.
const BUDGET_BODIES: usize = 256;

/// Memory that the large bodies of all requests share. One caller can have half of it, and one
/// request a quarter.
#[derive(Clone)]
pub(crate) struct BodyBudget {
    by_caller: Arc<Mutex<HashMap<String, usize>>>,
    max_bytes: usize,
}

/// Memory of one request. It is released on drop.
#[derive(Default)]
pub(super) struct BodyPermit {
    needed: usize,
    /// The budget, the caller, and the bytes that are taken from it.
    held: Option<(BodyBudget, String, usize)>,
}

impl BodyBudget {
    pub(crate) fn new(max_body_bytes: usize) -> Self {
        Self {
            by_caller: Arc::default(),
            max_bytes: max_body_bytes.max(1 << 20).saturating_mul(BUDGET_BODIES),
        }
    }

    /// Adds the next chunk of a body to its permit. Bytes count as they arrive, so that a client
    /// cannot reserve memory by announcing them.
    ///
    /// # Errors
    /// `payload-too-large`, `overloaded`.
    pub(super) fn charge(
        &self,
        permit: &mut BodyPermit,
        caller: &Caller,
        chunk: &[u8],
    ) -> Result<(), Problem> {
        permit.needed += chunk.iter().map(|byte| memory(*byte)).sum::<usize>();
        if permit.needed <= FREE_BYTES {
            return Ok(());
        }
        if permit.needed > self.max_bytes / 4 {
            let why = "the body has too many JSON values: split it into several requests";
            return Err(Problem::new(ProblemKind::PAYLOAD_TOO_LARGE).detail(why));
        }
        let (_, key, held) = permit
            .held
            .get_or_insert_with(|| (self.clone(), caller.key(), 0));
        let more = permit.needed - *held;
        let mut by_caller = self.lock();
        let own = *by_caller.get(key).unwrap_or(&0);
        let all = by_caller.values().sum::<usize>();
        if own + more > self.max_bytes / 2 || all + more > self.max_bytes {
            let why = "the server has no memory left for large request bodies";
            return Err(Problem::new(ProblemKind::OVERLOADED).detail(why));
        }
        by_caller.insert(key.clone(), own + more);
        *held += more;
        Ok(())
    }

    fn lock(&self) -> MutexGuard<'_, HashMap<String, usize>> {
        self.by_caller
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
    }
}

impl Drop for BodyPermit {
    fn drop(&mut self) {
        if let Some((budget, caller, held)) = self.held.take() {
            let mut by_caller = budget.lock();
            let left = by_caller.remove(&caller).unwrap_or(0) - held;
            by_caller.extend((left > 0).then_some((caller, left)));
        }
    }
}

/// Returns the memory that a byte of JSON can need: a node of a B-tree, a new list, a further
/// value, or text with its copies.
fn memory(byte: u8) -> usize {
    match byte {
        b'{' => 640,
        b'[' => 128,
        b',' => 96,
        _ => 4,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_caller_leaves_memory_for_others_and_small_bodies_need_none() {
        let budget = BodyBudget::new(1 << 20);
        let send = |host: u8, objects: usize| {
            let mut permit = BodyPermit::default();
            let caller = Caller::anonymous([10, 0, 0, host].into());
            let charged = budget.charge(&mut permit, &caller, &vec![b'{'; objects]);
            charged.map(|()| permit).map_err(|problem| problem.kind())
        };
        assert_eq!(send(1, 105_000).err(), Some(ProblemKind::PAYLOAD_TOO_LARGE));
        let mut held = Vec::new();
        for host in [1, 2] {
            held.extend([send(host, 104_857).unwrap(), send(host, 104_857).unwrap()]);
            assert_eq!(send(host, 1_000).err(), Some(ProblemKind::OVERLOADED));
        }
        assert!(send(3, 1_000).is_err() && send(3, 200).is_ok());
        drop(held);
        assert!(budget.lock().is_empty() && send(3, 1_000).is_ok());
    }
}
