-- A quarantined input stays suspected, but its crashes are reset to one.
UPDATE stanchion_jobs_suspects SET crashes = min(crashes, 1), last_at_us = ?2
WHERE input = (SELECT input FROM stanchion_jobs_history WHERE id = ?1 AND reason = 'poison')
