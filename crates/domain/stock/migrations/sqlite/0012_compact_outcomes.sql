-- A table `WITHOUT ROWID` keeps only about 1,000 bytes of a row in its own pages, and gives the
-- rest a whole overflow page. An ordinary table keeps about 4,000 bytes, so we copy the outcomes of
-- keyed requests into one.
CREATE TABLE stanchion_stock_new_requests (
    caller TEXT NOT NULL,
    route TEXT NOT NULL,
    key TEXT NOT NULL CHECK (length(key) BETWEEN 1 AND 255),
    fingerprint BLOB NOT NULL CHECK (length(fingerprint) = 32),
    outcome TEXT NOT NULL,
    expires_at_us INTEGER NOT NULL,
    PRIMARY KEY (caller, route, key)
) STRICT;

INSERT INTO stanchion_stock_new_requests (caller, route, key, fingerprint, outcome, expires_at_us)
SELECT caller, route, key, fingerprint, outcome, expires_at_us FROM stanchion_stock_requests;
DROP TABLE stanchion_stock_requests;
-- Without this setting, an operator's view on the dropped table would make the renaming fail.
PRAGMA legacy_alter_table = ON;
ALTER TABLE stanchion_stock_new_requests RENAME TO stanchion_stock_requests;
PRAGMA legacy_alter_table = OFF;

CREATE INDEX stanchion_stock_requests_expiry ON stanchion_stock_requests (expires_at_us);
