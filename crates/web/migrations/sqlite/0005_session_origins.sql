-- These help a person to recognize their sessions. Both are NULL if release 0.2 has started the session.
ALTER TABLE stanchion_web_sessions ADD COLUMN address TEXT;
ALTER TABLE stanchion_web_sessions ADD COLUMN user_agent TEXT;
