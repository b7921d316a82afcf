# The menu. Every recipe is a few plain commands, so nothing needs `just`.

# What there is
list:
    @just --list

# Formatting and lints
check:
    cargo fmt --all --check
    cargo clippy --workspace --all-targets --all-features -- -D warnings

# All tests
test:
    cargo test --workspace --all-features

# One scenario: its story, and every verdict checked
run FILE *ARGS:
    cargo run --release -- run {{FILE}} {{ARGS}}

# Every scenario, every verdict
all:
    cargo run --release -- run scenarios

# The table of eras of a scenario
eras FILE:
    cargo run --release -- eras {{FILE}}

# Accept new stories; then read the diff
bless:
    TRIAL_BLESS=1 cargo test --workspace --all-features --test scenarios
    git diff --stat snapshots

# A scenario to begin with
new NAME:
    cargo run --release -- new {{NAME}}

# The schema of scenario files
schema:
    cargo run --release -- schema

# Benchmarks
bench:
    cargo bench

# The fastest `trial`, for searches of hours: target/trained/trial
trained:
    tools/trained-build

# Documentation
doc:
    cargo doc --no-deps --open

# The site: course, playground, matrix and manual as a folder of files, in target/site
site:
    npm ci --prefix sim/page --no-audit --no-fund
    node sim/page/site/build.js

# What CI runs
ci:
    .ci/run
