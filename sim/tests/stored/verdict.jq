# Selects the parts of `trial replay SESSION --format json` that a later version must repeat. Hashes and wording may change.
{cluster, clusters, era, ending} + (.verdict | {
    ok,
    failed_steps,
    violations: [.violations[] | {property, topic, partition, offset}],
    records: (.records | {acknowledged, kept, lost_count}),
    application: (.application | {acknowledged, processed, lost, repeated})
}) + (.verdict.service | if . then {
    service: {exits, expectations: [.expectations[] | {expectation, result, records, arrived, not_judged}], failures: [.failures[] | {kind, expectation, ids, count}]}
} else {} end)
