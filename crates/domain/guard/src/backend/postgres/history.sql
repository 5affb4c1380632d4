SELECT entry FROM stanchion_guard.entries WHERE id < $1 ORDER BY id DESC LIMIT $2
