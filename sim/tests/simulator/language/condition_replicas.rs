//! Tests of `simulator::language::grammar::condition::replicas`.

use simulator::runner::conditions::replicas::same_log;

#[test]
fn a_log_is_compared_record_by_record() {
    let cells = |cells: &[&str]| cells.iter().map(|cell| (*cell).to_owned()).collect::<Vec<_>>();
    assert!(same_log(&cells(&["m1@0", "m2"]), &cells(&["m1@0", "m2@3"])));
    assert!(same_log(&cells(&["m1@0"]), &cells(&["m1"])));
    assert!(!same_log(&cells(&["m1@0"]), &cells(&["m1@1"])));
    assert!(!same_log(&cells(&["m1@0"]), &cells(&["m2@0"])));
    assert!(!same_log(&cells(&["m1@0"]), &cells(&[])));
}
