-- Fingerprint of the secret that the hashes of API keys need. The first command that uses the database writes it.
CREATE TABLE stanchion_server.secret (
    id integer PRIMARY KEY CHECK (id = 1),
    fingerprint bytea NOT NULL CHECK (length(fingerprint) = 32)
);

-- Time of the snapshot of the newest complete backup.
CREATE TABLE stanchion_server.last_backup (
    id integer PRIMARY KEY CHECK (id = 1),
    created_at_us bigint NOT NULL
);

-- The SQL function `stanchion_jobs.enqueue` refuses the server's own queues and kinds. A test compares these lists with `job_kinds()`.
CREATE OR REPLACE FUNCTION stanchion_jobs.is_reserved(queue text, kind text) RETURNS boolean LANGUAGE sql STABLE AS $$
    SELECT queue IN ('images', 'renditions', 'stanchion.events')
        OR kind IN ('image.download', 'image.import', 'image.render', 'message.invalid')
$$;
