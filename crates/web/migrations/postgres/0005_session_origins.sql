-- These help a person to recognize their sessions. Both are NULL if release 0.2 has started the session.
ALTER TABLE stanchion_web.sessions
    ADD COLUMN address text,
    ADD COLUMN user_agent text;
