-- The verified address of the account when it was last used. It is only shown, and means nothing without `oidc_subject`.
ALTER TABLE stanchion_web_people ADD COLUMN oidc_email TEXT;
