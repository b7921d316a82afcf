//! Describes the cause of a failure in sentences. They are used by `trial why` and `trial eras --list`, and in the
//! scenario files that `trial shrink` writes.

use super::change::Change;
use super::failure::Failure;
use super::fixing_changes::{FixingChanges, Reason};
use super::known::{End, Known};

/// The page of the manual that has a section for every known Kafka bug.
pub(crate) const KNOWN_FLAWS_PAGE: &str = "docs/reference/known-flaws.md";

/// The message that is printed when Trial cannot find the cause of a test run's failure.
pub const NO_CAUSE: &str = "no cause was found: this may be a bug in Trial";

impl Known {
    /// Returns the link to the section of Trial's manual that describes this known Kafka bug.
    pub(crate) fn link(&self) -> String {
        format!("{KNOWN_FLAWS_PAGE}#{}", self.name)
    }

    /// Returns sentences that describe the known Kafka bug, say which clusters do not have it, and link to its
    /// evidence.
    ///
    /// Internal: not covered by the compatibility promise.
    #[doc(hidden)]
    pub fn sentences(&self) -> Vec<String> {
        let affected_releases = match self.end {
            End::Never => "The newest release that Trial simulates has this flaw.".to_owned(),
            End::KRaft => "Clusters with KRaft do not have this flaw.".to_owned(),
            End::In(release) => {
                format!("In Kafka {release} and later, newly created KRaft clusters do not have this flaw.")
            }
        };
        vec![
            format!(
                "Known flaw {name} ({kafka_issue}): {description} {affected_releases}",
                name = self.name,
                kafka_issue = self.source,
                description = self.about
            ),
            format!("Explanation and evidence: {documentation_link}", documentation_link = self.link()),
        ]
    }
}

/// Returns paragraphs of text that describe the cause of a failure. `here` is the name to print for the Kafka release
/// in which the failure occurs.
pub(crate) fn sentences(failure: &Failure, reason: &Reason, here: &str) -> Vec<String> {
    match (reason, failure) {
        (Reason::MendedBy(fix), _) => of_fix(fix, here),
        (Reason::Unattributed(last_copy), failure) => {
            let first = match failure {
                Failure::Loses(loss) => {
                    let setting_or_fault = loss.name();
                    format!(
                        "No Kafka flaw was found: with {setting_or_fault}, Kafka is allowed to lose these records."
                    )
                }
                Failure::Violates(_) => {
                    "No cause was found. This may be a bug in Trial, or a consequence of the \
                         scenario's settings and steps."
                        .to_owned()
                }
            };
            let last_copy = last_copy.iter().map(|fault_or_behaviour| {
                format!("The affected record's last copy was removed by {fault_or_behaviour}.")
            });
            [first].into_iter().chain(last_copy).collect()
        }
    }
}

fn of_fix(fix: &FixingChanges, failing_release: &str) -> Vec<String> {
    let mut all = Vec::new();
    for change in &fix.rules {
        let Change { from: old_value, to: new_value, source: kafka_issue, since: release, .. } = change;
        let (behaviour_name, behaviour_description) = (change.rule, change.question());
        let (old_behaviour, new_behaviour) =
            (change.value_before().about.trim(), change.value().about.trim());
        all.push(format!(
            "Fixed in {release} ({kafka_issue}), which changed the Kafka behaviour named {behaviour_name}."
        ));
        all.push(format!("What the fix changed: {behaviour_description}"));
        all.push(format!("Behaviour without the fix, in {failing_release} ({old_value}): {old_behaviour}"));
        all.push(format!("Behaviour with the fix, since {release} ({new_value}): {new_behaviour}"));
    }
    if let (Some(release), true) = (fix.release, fix.rules.is_empty()) {
        all.push(format!(
            "The failure does not occur in Kafka {release}. Trial could not identify a single Kafka change \
             that fixes it."
        ));
    }
    all.extend(fix.known.iter().flat_map(|known| known.sentences()));
    all
}
