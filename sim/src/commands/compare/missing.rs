//! Detects Kafka features that the real cluster in a recording used, but that the simulator does not implement. Such a
//! recording is not replayed.

use super::file::Recording;
use super::operation::Operation;

/// Checks whether a recording of a real cluster needs a Kafka feature that the simulator does not implement. If so,
/// returns a description of that feature, for use in a message.
pub(super) fn part(recording: &Recording) -> Option<&'static str> {
    let joins = |(name, value): &(String, String)| {
        name == "controller.quorum.auto.join.enable" && value.trim().eq_ignore_ascii_case("true")
    };
    // The simulator does not implement `controller.quorum.auto.join.enable`. A recording that enables it can still be
    // replayed, unless a controller is removed from the voters or has its disk wiped.
    let loses_vote =
        |operation: &Operation| matches!(operation, Operation::RemoveVoter(_) | Operation::WipeAndFormat(_));
    let needs_to = recording.settings.iter().any(joins)
        && recording.operations().any(|done| loses_vote(&done.operation));
    needs_to.then_some("support for controllers that join the KRaft quorum automatically")
}

#[cfg(test)]
mod tests {
    use super::*;
    use simulator::language::syntax::source::Source;

    #[test]
    fn auto_join_is_needed_only_after_a_voter_is_removed() {
        let needs = |setting: &str, operation: &str| {
            let text = format!(
                r#"{{"kafka": "4.4.0", "mode": "KRaft", "brokers": [1], "controllers": [1, 2, 3],
                "settings": {{"controller.quorum.auto.join.enable": {setting}}}, "steps": [{{"do": [{operation}]}}]}}"#
            );
            part(&Recording::parse(Source::of("a.json", &text)).expect("the recording is valid")).is_some()
        };
        let removed = r#"{"remove_voter": "controller-2"}"#;
        assert!(needs("true", removed));
        assert!(!needs("false", removed));
        assert!(!needs("true", r#"{"kill": "controller-2"}"#));
    }
}
