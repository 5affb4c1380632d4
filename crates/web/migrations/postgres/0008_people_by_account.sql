-- no-transaction
CREATE UNIQUE INDEX CONCURRENTLY IF NOT EXISTS people_by_account ON stanchion_web.people (oidc_issuer, oidc_subject) WHERE removed_at IS NULL;
