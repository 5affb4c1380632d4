CREATE INDEX stanchion_web_keys_by_person ON stanchion_web_keys (creator_person) WHERE creator_person IS NOT NULL;
