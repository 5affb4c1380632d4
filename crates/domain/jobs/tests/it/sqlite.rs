use crate::databases;

stanchion_jobs::conformance_cases!(conformance_tests #[cfg(test)] databases::sqlite;);
