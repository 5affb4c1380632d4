# Settings for `cargo xtask breaking`. They follow docs/upgrades.md.
fail-on: WARN
flatten-allof: true
# These routes are not stable yet.
unmatch-path: ^/v1/(alerts|drill|incidents|overview)
# Clients must expect new enum values. They may rely on optional fields, existing enum values and the names of operations.
severity-levels: oasdiff-levels.txt
