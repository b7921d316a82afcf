//! What is known about each flaw beyond its summary. `details.tsv` has one row for each, from which the manual's page
//! of known flaws is generated too.

use super::Known;

const TABLE: &str = include_str!("details.tsv");

impl Known {
    /// Returns sentences that say where the flaw is in Kafka's source, how to see it, and how to prevent it.
    ///
    /// Internal: not covered by the compatibility promise.
    #[doc(hidden)]
    pub fn details(&self) -> Vec<String> {
        let mut rows = TABLE.lines().map(|line| line.split('\t').collect::<Vec<_>>());
        let header = rows.next().expect("the table has a header");
        let row = rows.find(|row| row[0] == self.name).expect("every known flaw has a row");
        let cell = |name| row[header.iter().position(|own| *own == name).expect("the column exists")];
        let scenario = cell("scenarios").split(' ').next().expect("a split has a first part");
        vec![
            format!("Source: {}", cell("source")),
            format!("Prevention: {}", cell("prevention")),
            format!("Real brokers: {}", cell("real brokers")),
            format!("To see it: trial run {scenario}"),
        ]
    }
}
