-- Staff accounts. A removed person keeps their row, so that their id still has a name.
CREATE TABLE stanchion_web_people (
    id BLOB PRIMARY KEY CHECK (length(id) = 16),
    name TEXT NOT NULL CHECK (length(name) BETWEEN 1 AND 100),
    -- In lower case.
    email TEXT NOT NULL,
    role TEXT NOT NULL,
    -- Set if the link came from the demo's temporary API key. Only the process with this tag then accepts the password.
    process_tag BLOB,
    -- Argon2id in the PHC string format. NULL while a link is pending, and after a removal.
    password_hash TEXT,
    created_at_us INTEGER NOT NULL,
    -- `person:ID` or `key:ID`. NULL for the command line.
    created_by TEXT,
    -- Whoever last changed the role, in the same form.
    role_set_by TEXT,
    -- Whoever last reset the password, and so could have chosen the new one.
    reset_by TEXT,
    removed_at_us INTEGER
) STRICT, WITHOUT ROWID;
CREATE UNIQUE INDEX stanchion_web_people_by_email ON stanchion_web_people (email) WHERE removed_at_us IS NULL;

-- Links that set a password once. Only a keyed hash of each token is stored.
CREATE TABLE stanchion_web_password_links (
    person_id BLOB PRIMARY KEY REFERENCES stanchion_web_people (id),
    hash BLOB NOT NULL UNIQUE CHECK (length(hash) = 32),
    -- A person or an API key. NULL for the command line.
    creator_id BLOB,
    expires_at_us INTEGER NOT NULL
) STRICT, WITHOUT ROWID;
CREATE INDEX stanchion_web_password_links_by_creator ON stanchion_web_password_links (creator_id);

-- Only a keyed hash of each cookie is stored.
CREATE TABLE stanchion_web_sessions (
    id BLOB PRIMARY KEY CHECK (length(id) = 16),
    person_id BLOB NOT NULL REFERENCES stanchion_web_people (id),
    hash BLOB NOT NULL CHECK (length(hash) = 32),
    created_at_us INTEGER NOT NULL,
    expires_at_us INTEGER NOT NULL
) STRICT, WITHOUT ROWID;
CREATE INDEX stanchion_web_sessions_by_person ON stanchion_web_sessions (person_id);

-- This is not a foreign key, because a restore fills the older table first.
ALTER TABLE stanchion_web_keys ADD COLUMN creator_person BLOB;
