//! Tests of the exceptions to the properties.

use super::*;
use simulator::checkers::findings::exception::Declared as Exception;

/// Each exception is a place where a bug can hide, so their number is limited.
const MOST_EXCEPTIONS: usize = 120;

#[test]
fn exceptions_are_few_and_each_has_its_own_name_and_description() {
    let mut count = 0;
    for property in PROPERTIES {
        let declared = property.exceptions.declared;
        let names: BTreeSet<String> = declared.iter().map(Exception::name).collect();
        let descriptions: BTreeSet<&str> = declared.iter().map(Exception::description).collect();
        assert_eq!([names.len(), descriptions.len()], [declared.len(); 2], "{}", property.name);
        for text in descriptions.into_iter().chain([property.scope]).filter(|text| !text.is_empty()) {
            assert!(!text.starts_with(char::is_lowercase) && text.ends_with('.'), "not a sentence: {text}");
        }
        count += if property.exceptions.is_shared { 0 } else { declared.len() };
    }
    assert!(count <= MOST_EXCEPTIONS, "{count} exceptions");
}

#[test]
fn an_exception_is_counted_only_for_a_breach_within_its_bounds() {
    for (second_log, is_in_isr, counted, violates) in
        [("a0 b0", false, 0, false), ("a0 x0", false, 1, false), ("a0 x0", true, 0, true)]
    {
        let mut small = Small::new(["a0 b0", second_log, "a0 b0"], 1, 2);
        let committed_log = small.committed_log();
        committed_log.unclean = Some(LeaderEpoch(1));
        committed_log.replicas[2].alive = false;
        committed_log.state.as_mut().unwrap().isr.retain(|member| is_in_isr || *member != BrokerId(2));
        assert_eq!(small.change(2, |change| change.cut = true).contains(&"log-matching"), violates);
        let applied = small.findings.exceptions.iter();
        assert_eq!(applied.filter(|id| PROPERTIES[id.property].name == "log-matching").count(), counted);
    }
}

#[test]
fn the_subject_of_a_violation_has_both_nodes_that_its_sentence_names() {
    let mut small = Small::new(["a0 b0", "a0 x0", "a0 b0"], 1, 2);
    let replicas = &mut small.committed_log().replicas;
    replicas[2].alive = false;
    let nodes = [replicas[1].node, replicas[0].node];
    small.change(2, |change| change.cut = true);
    let finding = small.findings.violations.iter().find(|found| found.property == "log-matching").unwrap();
    assert_eq!((finding.subject.node, &finding.subject.peers[..]), (Some(nodes[0]), &nodes[1..]));
    assert_eq!(finding.subject.offset(), Some(Offset(1)));
}
