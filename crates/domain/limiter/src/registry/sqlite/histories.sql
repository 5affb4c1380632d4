SELECT name, history FROM stanchion_limiter_histories
