SELECT name, history FROM stanchion_limiter.histories
