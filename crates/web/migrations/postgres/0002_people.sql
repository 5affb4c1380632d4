-- Staff accounts. A removed person keeps their row, so that their id still has a name.
CREATE TABLE stanchion_web.people (
    id uuid PRIMARY KEY,
    name text NOT NULL CHECK (length(name) BETWEEN 1 AND 100),
    -- In lower case.
    email text NOT NULL,
    role text NOT NULL,
    -- Set if the link came from the demo's temporary API key. Only the process with this tag then accepts the password.
    process_tag bytea,
    -- Argon2id in the PHC string format. NULL while a link is pending, and after a removal.
    password_hash text,
    created_at timestamptz NOT NULL,
    -- `person:ID` or `key:ID`. NULL for the command line.
    created_by text,
    -- Whoever last changed the role, in the same form.
    role_set_by text,
    -- Whoever last reset the password, and so could have chosen the new one.
    reset_by text,
    removed_at timestamptz
);
CREATE UNIQUE INDEX people_by_email ON stanchion_web.people (email) WHERE removed_at IS NULL;

-- Links that set a password once. Only a keyed hash of each token is stored.
CREATE TABLE stanchion_web.password_links (
    person_id uuid PRIMARY KEY REFERENCES stanchion_web.people (id),
    hash bytea NOT NULL UNIQUE CHECK (length(hash) = 32),
    -- A person or an API key. NULL for the command line.
    creator_id uuid,
    expires_at timestamptz NOT NULL
);
CREATE INDEX password_links_by_creator ON stanchion_web.password_links (creator_id);

-- Only a keyed hash of each cookie is stored.
CREATE TABLE stanchion_web.sessions (
    id uuid PRIMARY KEY,
    person_id uuid NOT NULL REFERENCES stanchion_web.people (id),
    hash bytea NOT NULL CHECK (length(hash) = 32),
    created_at timestamptz NOT NULL,
    expires_at timestamptz NOT NULL
);
CREATE INDEX sessions_by_person ON stanchion_web.sessions (person_id);

-- This is not a foreign key, because a restore fills the older table first.
ALTER TABLE stanchion_web.keys ADD COLUMN creator_person uuid;
