use std::collections::HashMap;

use stanchion_store::StoreError;

use super::{Changed, Requeue, SkipReason};
use crate::error::{Invalid, corrupt};
use crate::model::{Args, InputHash, JobId, Kind};

/// A dead letter in the database.
#[derive(Clone, Debug)]
pub(crate) struct DeadLetter {
    pub(crate) id: JobId,
    pub(crate) kind: Kind,
    pub(crate) args: Args,
    pub(crate) input: InputHash,
    pub(crate) unique_key: Option<Vec<u8>>,
    /// Another job that has the unique key now.
    pub(crate) owner: Option<JobId>,
}

/// A dead letter to be requeued.
#[derive(Clone, Debug)]
pub(crate) struct RequeuedLetter {
    pub(crate) id: JobId,
    pub(crate) args: Args,
    pub(crate) input: InputHash,
}

/// Decides which dead letters are requeued.
pub(crate) fn plan(
    letters: Vec<DeadLetter>,
    requeue: &Requeue,
) -> Result<(Vec<RequeuedLetter>, Changed), StoreError> {
    let mut requeues = Vec::new();
    let mut requeued = Changed::default();
    let mut owners: HashMap<Vec<u8>, JobId> = HashMap::new();
    for letter in letters {
        let key = letter.unique_key.clone();
        let earlier = key.as_ref().and_then(|key| owners.get(key).copied());
        if let Some(owner) = letter.owner.or(earlier) {
            let reason = SkipReason::Duplicate(owner);
            requeued.left.push((letter.id, reason));
            continue;
        }
        match edit(&letter, requeue.edit.as_ref())? {
            Some(requeue) => {
                requeued.jobs.push(letter.id);
                owners.extend(key.map(|key| (key, letter.id)));
                requeues.push(requeue);
            }
            None => requeued.left.push((letter.id, SkipReason::ArgsTooLarge)),
        }
    }
    if requeue.dry_run {
        requeues.clear();
    }
    Ok((requeues, requeued))
}

/// Patches the arguments; `None` if they become too large. If the input is the hash of the
/// arguments, it changes with them.
fn edit(letter: &DeadLetter, patch: Option<&Args>) -> Result<Option<RequeuedLetter>, StoreError> {
    let args = match patch {
        None => letter.args.clone(),
        Some(patch) => match letter.args.patched(patch) {
            Ok(args) => args,
            Err(Invalid::ArgsTooLarge { .. }) => return Ok(None),
            Err(error) => return Err(corrupt(error)),
        },
    };
    let is_hash = letter.input == InputHash::of(&letter.kind, &letter.args);
    Ok(Some(RequeuedLetter {
        id: letter.id,
        input: if is_hash {
            InputHash::of(&letter.kind, &args)
        } else {
            letter.input
        },
        args,
    }))
}
