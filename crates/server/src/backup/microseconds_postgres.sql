-- A time in microseconds. `infinity` has no number, and becomes the day as which servers read it.
CASE WHEN {column} IS NOT NULL THEN (extract(epoch FROM least(greatest({column}, '0001-01-01Z'), '9999-12-31Z')) * 1000000)::bigint END
