//! The public types that have been renamed. Each former name remains as a type alias, so the API compatibility check
//! treats both names as the same type.

/// The current and the former name of each renamed type.
const RENAMED: &[(&str, &str)] = &[
    ("BaseCluster", "Ground"),
    ("BugCategory", "Wing"),
    ("ClusterPlan", "Plan"),
    ("CommittedLog", "Ghost"),
    ("ControlPlaneRequest", "Wish"),
    ("CustomAssignment", "Deals"),
    ("ElectionContext", "Circumstances"),
    ("Executor", "Crew"),
    ("FixedBy", "Mender"),
    ("FixingChanges", "Cure"),
    ("LineContext", "Scene"),
    ("RecordRange", "Portion"),
    ("ReleaseResults", "Rung"),
    ("ReplicaRole", "Part"),
    ("Requester", "Asker"),
    ("ResultsFile", "Book"),
    ("SendResult", "Told"),
    ("SliceEvent", "Told"),
    ("SplitSearch", "Search"),
    ("StoryInput", "Telling"),
    ("StoryLine", "Told"),
    ("Timeline", "Moments"),
    ("TimelineContext", "Scene"),
    ("TrialsToFind", "Search"),
    ("ValidScenario", "Ready"),
    ("ViewModel", "Picture"),
];

/// Returns the name under which a type appears in `released.tsv`, the listing of the last release's public API. For a
/// renamed type, that is its former name.
pub fn recorded_name(name: &str) -> &str {
    RENAMED.iter().find(|(current, _)| *current == name).map_or(name, |(_, former)| former)
}
