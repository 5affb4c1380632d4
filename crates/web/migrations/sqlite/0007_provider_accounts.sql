-- The person's account at the identity provider. A removed person keeps it, so that their group cannot bring them back.
ALTER TABLE stanchion_web_people ADD COLUMN oidc_issuer TEXT;
ALTER TABLE stanchion_web_people ADD COLUMN oidc_subject TEXT;
-- Subject of the account that was last unlinked, for the same purpose.
ALTER TABLE stanchion_web_people ADD COLUMN former_oidc_subject TEXT;
-- The provider's group that has granted the role. NULL for an invited person.
ALTER TABLE stanchion_web_people ADD COLUMN role_group TEXT;

-- Time at which the provider last asked for the person's credentials. NULL if that was at `created_at_us`.
ALTER TABLE stanchion_web_sessions ADD COLUMN authenticated_at_us INTEGER;

-- Whether the link also starts a session without a password. Only the command line creates such links.
ALTER TABLE stanchion_web_password_links ADD COLUMN signs_in INTEGER NOT NULL DEFAULT 0;
