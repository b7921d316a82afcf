# Selects the parts of `trial test FAILURE --system SYSTEM --format json` that a later version must repeat. How many ids
# are fed, and which of them a fault hits, depends on the programs' timing.
{seed, era, ok} + (.verdict.service | {
    feeds: [.feeds[].name],
    expectations: [.expectations[] | {expectation, result}],
    check,
    failures: [.failures[] | {kind, expectation, count}]
})
