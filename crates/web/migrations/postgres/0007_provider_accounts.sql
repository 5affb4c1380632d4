ALTER TABLE stanchion_web.people
    -- The person's account at the identity provider. A removed person keeps it, so that their group cannot bring them back.
    ADD COLUMN oidc_issuer text,
    ADD COLUMN oidc_subject text,
    -- Subject of the account that was last unlinked, for the same purpose.
    ADD COLUMN former_oidc_subject text,
    -- The provider's group that has granted the role. NULL for an invited person.
    ADD COLUMN role_group text;

-- Time at which the provider last asked for the person's credentials. NULL if that was at `created_at`.
ALTER TABLE stanchion_web.sessions ADD COLUMN authenticated_at timestamptz;

-- Whether the link also starts a session without a password. Only the command line creates such links.
ALTER TABLE stanchion_web.password_links ADD COLUMN signs_in boolean NOT NULL DEFAULT false;
