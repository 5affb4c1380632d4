CREATE UNIQUE INDEX stanchion_web_people_by_account ON stanchion_web_people (oidc_issuer, oidc_subject) WHERE removed_at_us IS NULL;
