//! Tests of `simulator::language::limits`.

#[test]
fn the_table_lists_every_limit_with_readable_numbers() {
    let table = simulator::language::limits::table();
    for row in [
        "| size of a scenario file, in bytes | 1,000,000 | hand-written scenario files are far smaller than this limit |",
        "| number of brokers | 300 | real Kafka clusters rarely have more brokers than this limit |",
        "| length of a duration in a scenario | 30d | a duration above this limit was probably written with the wrong unit |",
    ] {
        assert!(table.contains(row), "{table}");
    }
}
