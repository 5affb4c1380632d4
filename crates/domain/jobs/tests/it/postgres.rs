use crate::databases;

stanchion_jobs::conformance_cases!(conformance_tests #[ignore = "needs PostgreSQL"] databases::postgres;);
