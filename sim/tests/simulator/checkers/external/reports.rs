//! Tests how the checkers compare the reports of a real application with the logs and the committed offsets.

use super::*;

#[test]
fn the_application_loses_the_unprocessed_records_below_its_committed_offset() {
    let mut wire = Wire::new();
    wire.write(&transactional("aborted"));
    wire.end_transaction(false, true);
    wire.append(&marker(ABORT), true);
    wire.write(&batch("a b c"));
    wire.report(r#"{"acknowledged": ["a", "b", "c"], "processed": ["a", "a"]}"#);
    wire.commit_offset(3);
    let account = wire.account();
    assert_eq!((texts(&account.repeated), texts(&account.pending)), (vec!["a"], vec!["b", "c"]));
    assert!(account.lost.is_empty() && wire.is_kept("at-least-once"));
    wire.commit_offset(4);
    wire.report(r#"{"acknowledged": ["never sent"]}"#);
    assert_eq!(
        (lost_ids(&wire.account()), wire.violated()),
        (vec!["never sent", "b"], vec!["at-least-once"])
    );
}

#[test]
fn a_lagging_group_leaves_a_loss_undecided_until_a_report_names_the_group() {
    for (group, lost, pending) in [("billing", vec!["b"], vec![]), ("other", vec![], vec!["b"])] {
        let mut wire = Wire::new();
        wire.write(&batch("a b"));
        wire.commit_offsets(&[("billing", 2), ("other", 1)]);
        wire.report(r#"{"processed": ["a"]}"#);
        assert_eq!((texts(&wire.account().undecided), wire.is_kept("at-least-once")), (vec!["b"], false));
        wire.report(&format!(r#"{{"group": "{group}"}}"#));
        let account = wire.account();
        assert_eq!(
            (lost_ids(&account), texts(&account.pending), account.undecided.len()),
            (lost, pending, 0)
        );
    }
}

#[test]
fn an_invalid_report_is_refused_and_changes_nothing() {
    let mut wire = Wire::new();
    for json in ["[]", r#"{"procesed": []}"#, r#"{"acknowledged": ["a"], "processed": [1]}"#, "{} {}"] {
        assert!(
            wire.checks.external.application.add_report(json).is_err_and(|error| error.contains("expected")),
            "{json}"
        );
    }
    assert!(wire.audit().application.is_none());
    assert!(
        Checks::default()
            .external
            .application
            .add_report("{}")
            .is_err_and(|error| error.contains("--record-id"))
    );
}

#[test]
fn each_group_is_compared_with_its_own_reports() {
    let mut wire = Wire::new();
    wire.write(&batch("a b"));
    wire.commit_offsets(&[("billing", 2), ("shipping", 2)]);
    wire.report(r#"{"group": "billing", "processed": ["a"]}"#);
    wire.report(r#"{"group": "shipping", "processed": ["a", "b"]}"#);
    let account = wire.account();
    assert_eq!((lost_ids(&account), account.lost[0].group.as_deref()), (vec!["b"], Some("billing")));
    assert!(account.repeated.is_empty());
    wire.report(r#"{"group": "billing", "processed": ["b", "b"]}"#);
    assert_eq!((texts(&wire.account().repeated), wire.account().fails()), (vec!["b"], false));
}

#[test]
fn a_report_for_a_group_or_a_topic_that_never_existed_fails() {
    let topic = partition().topic;
    for (group, topic, fails) in
        [("billing", topic.name(), false), ("biling", topic.name(), true), ("billing", "x", true)]
    {
        let mut wire = Wire::new();
        wire.write(&batch("a"));
        wire.commit_offset(1);
        wire.report(&format!(
            r#"{{"group": "{group}", "topic": "{topic}", "acknowledged": ["a"], "processed": ["a"]}}"#
        ));
        let account = wire.account();
        assert_eq!((account.fails(), wire.is_kept("at-least-once"), account.lost.len()), (fails, !fails, 0));
    }
}

#[test]
fn a_processed_record_must_have_a_copy_that_is_not_aborted() {
    let mut wire = Wire::new();
    wire.write(&transactional("a"));
    wire.report(r#"{"processed": ["a"]}"#);
    assert!(!wire.account().fails());
    wire.append(&marker(ABORT), true);
    assert_eq!((texts(&wire.account().aborted), wire.account().fails()), (vec!["a"], true));
    wire.write(&batch("a"));
    assert!(!wire.account().fails());
}
