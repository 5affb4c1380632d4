//! Revocation of API keys and of their descendants, the keys that they have created.
//!
//! A thief can create further keys with a stolen one, so those must be revoked too. But in a
//! rotation, the old key may have created its successor, which must stay valid. Only the caller
//! knows which case it is.

use stanchion_kernel::Uuid;
use stanchion_store::{StoreError, Tx};

use super::{KeyRecord, Keys, MAX_DESCENDANTS, rows};
use crate::audit::{self, Action, Entry};
use crate::caller::Caller;

/// Result of [`Keys::revoke_as_chosen`]. Its lists have at most 1,000 keys.
#[derive(Debug)]
pub enum Revocation {
    /// The revocation was carried out.
    Done {
        /// Number of keys that were not revoked before.
        revoked: usize,
        /// The descendants that stay valid.
        valid_descendants: Vec<KeyRecord>,
    },
    /// Nothing was revoked, because the caller has not chosen what becomes of these valid
    /// descendants.
    NeedsChoice(Vec<KeyRecord>),
}

impl Keys {
    /// Revokes a key on request. `with_descendants` is the caller's choice, which may be `None`
    /// only if the key has no valid descendants. `by` is `None` for the command line.
    pub async fn revoke_as_chosen(
        &self,
        id: Uuid,
        with_descendants: Option<bool>,
        by: Option<&Caller>,
    ) -> Result<Revocation, StoreError> {
        if with_descendants == Some(true) {
            return Ok(Revocation::Done {
                revoked: self.revoke_with_descendants(id, by).await?,
                valid_descendants: Vec::new(),
            });
        }
        let mut tx = self.store.begin().await?;
        // Revoking comes first, because it keeps new keys from being created until the commit.
        let revoked = rows::revoke(&mut tx, id, false, 1).await?;
        let valid_descendants = rows::descendants_in(&mut tx, id, MAX_DESCENDANTS).await?;
        if with_descendants.is_none() && !revoked.is_empty() && !valid_descendants.is_empty() {
            tx.rollback().await?;
            return Ok(Revocation::NeedsChoice(valid_descendants));
        }
        Ok(Revocation::Done {
            revoked: self.finish_revocation(tx, id, revoked, by).await?,
            valid_descendants,
        })
    }

    /// Revokes a key. Its descendants stay valid. Returns `false` if it does not exist or is
    /// already revoked.
    pub async fn revoke(&self, id: Uuid, by: Option<&Caller>) -> Result<bool, StoreError> {
        Ok(self.revoke_some(id, false, by).await? > 0)
    }

    /// Revokes a key and all keys that it has created, directly or through other keys. Returns the
    /// number of keys that were not revoked before. After an error, another call continues.
    pub async fn revoke_with_descendants(
        &self,
        id: Uuid,
        by: Option<&Caller>,
    ) -> Result<usize, StoreError> {
        let mut total = 0;
        loop {
            let revoked = self.revoke_some(id, true, by).await?;
            total += revoked;
            if revoked < MAX_DESCENDANTS as usize {
                return Ok(total);
            }
        }
    }

    /// Revokes up to [`MAX_DESCENDANTS`] keys in one transaction, oldest first.
    async fn revoke_some(
        &self,
        id: Uuid,
        with_descendants: bool,
        by: Option<&Caller>,
    ) -> Result<usize, StoreError> {
        let mut tx = self.store.begin().await?;
        let revoked = rows::revoke(&mut tx, id, with_descendants, MAX_DESCENDANTS).await?;
        self.finish_revocation(tx, id, revoked, by).await
    }

    /// Adds the revoked keys to the audit log, commits, and returns their number. `id` is the key
    /// that the caller has named.
    async fn finish_revocation(
        &self,
        mut tx: Tx,
        id: Uuid,
        revoked: Vec<(Uuid, String)>,
        by: Option<&Caller>,
    ) -> Result<usize, StoreError> {
        if revoked.is_empty() {
            tx.rollback().await?;
            return Ok(0);
        }
        for (key, name) in &revoked {
            let entry = Entry::new(by, Action::KeyRevoked)
                .target(key, name)
                .detail("descendant_of", (*key != id).then(|| format!("key:{id}")));
            audit::record(&mut tx, entry).await?;
        }
        let revoked: Vec<Uuid> = revoked.into_iter().map(|(key, _)| key).collect();
        self.commit_revocation(tx, &revoked).await?;
        Ok(revoked.len())
    }
}
