-- Time at which the message of a job was published to a broker. Only a metric uses it, so the history does not keep it.
ALTER TABLE stanchion_jobs.jobs ADD COLUMN published_at timestamptz;
