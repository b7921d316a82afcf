# Common commands. Each recipe is a few plain commands, so `just` is optional.

# List the recipes
list:
    @just --list

# Check formatting and lints
check:
    cargo fmt --all --check
    cargo clippy --workspace --all-targets --all-features -- -D warnings

# Run all tests
test:
    cargo test --workspace --all-features

# Run all tests, and print the time of each
test-times *ARGS:
    cargo test-times {{ARGS}}

# Run the tests of one scenario, with the fastest build
scenario NAME:
    cargo scenario {{NAME}}

# Print the story of one scenario, and check its verdicts
run FILE *ARGS:
    cargo trial run {{FILE}} {{ARGS}}

# Check the verdicts of all scenarios
all:
    cargo run -- run scenarios

# Print the verdict of a scenario in each release
eras FILE:
    cargo trial eras {{FILE}}

# Regenerate the stories; read the diff afterwards
bless:
    TRIAL_BLESS=1 cargo test --workspace --all-features --test scenarios
    git diff --stat snapshots

# Write a new scenario from a template
new NAME:
    cargo trial new {{NAME}}

# Print the JSON schema of scenario files
schema:
    cargo trial schema

# Run the benchmarks
bench:
    cargo bench --package trial-benches

# Build a profile-guided `trial` for long searches, as target/trained/trial
trained:
    tools/trained-build

# Build the archives and packages of a release in dist/, for these platforms, for all, or `--quick` for this machine
dist *ARGS:
    tools/dist/build {{ARGS}}

# Open the API documentation
doc:
    cargo doc --no-deps --open

# Build the site (course, playground, matrix and manual) in target/site
site:
    npm ci --prefix sim/page --no-audit --no-fund
    node sim/page/site/build.js

# Run everything that CI runs
ci:
    .ci/run

# Check only formatting, lints and tests
quick:
    .ci/run --quick

# Run the checks that take minutes and rarely fail
long *CHECKS:
    .ci/long {{CHECKS}}
