//! The commands of `trial`, grouped by task.

/// Each task, with the name and a summary of its commands.
pub(super) const TASKS: &[(&str, &[(&str, &str)])] = &[
    (
        "Start here",
        &[
            ("run", "Print the story of a scenario, and check its verdicts"),
            ("play", "Break a running cluster by hand, in your browser"),
            ("new", "Create a scenario with your cluster and an incident"),
            ("view", "Write a run as a web page, a trace or a diagram"),
            ("replay", "Repeat a failing trial or a recorded session"),
            ("course", "List the built-in stories, or find one for a question"),
        ],
    ),
    (
        "Test your programs",
        &[
            ("init", "Describe your project for `test`, from its Compose files"),
            ("test", "Test a service or a test suite under random faults"),
            ("serve", "Serve a simulated cluster to real Kafka clients"),
        ],
    ),
    (
        "Ask about your cluster",
        &[
            ("report", "Report what incidents and an upgrade cost your clients"),
            ("sweep", "Compare several values of a setting"),
            ("perf", "Estimate the throughput, and name the bottleneck"),
            ("eras", "Compare releases of Kafka"),
        ],
    ),
    (
        "Understand a run",
        &[
            ("why", "Explain what led to a failure, and what would prevent it"),
            ("shrink", "Find a small scenario with the same failure"),
            ("follow", "Trace one record through a run"),
            ("disk", "List the files on the brokers' disks"),
        ],
    ),
    (
        "Find bugs of Kafka",
        &[
            ("explore", "Search with random clusters, workloads and faults"),
            ("sum", "Combine the parts of a search"),
            ("museum", "Show the catalogue of bugs that trials find"),
        ],
    ),
    (
        "Check Trial against real Kafka",
        &[
            ("confirm", "Play a scenario on real brokers, and compare the results"),
            ("compare", "Compare Trial with recordings of real clusters"),
        ],
    ),
    (
        "Get help",
        &[
            ("help", "Show help for a command, or list steps and settings"),
            ("schema", "Print the JSON Schema of scenario files or system files"),
            ("completions", "Print a completion script for a shell"),
        ],
    ),
];

pub(super) fn commands() -> impl Iterator<Item = &'static str> {
    TASKS.iter().flat_map(|(_, commands)| commands.iter().map(|(command, _)| *command))
}
