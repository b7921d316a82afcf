//! Types that were renamed. Each keeps its former name as an alias, so a signature with either name is the same.

/// The current and the former name of each renamed type.
const RENAMED: &[(&str, &str)] = &[
    ("BaseCluster", "Ground"),
    ("CommittedLog", "Ghost"),
    ("ControlPlaneRequest", "Wish"),
    ("CustomAssignment", "Deals"),
    ("ElectionContext", "Circumstances"),
    ("Executor", "Crew"),
    ("FixedBy", "Mender"),
    ("FixingChanges", "Cure"),
    ("RecordRange", "Portion"),
    ("ReleaseResults", "Rung"),
    ("Requester", "Asker"),
    ("ResultsFile", "Book"),
    ("StoryInput", "Telling"),
    ("ValidScenario", "Ready"),
    ("ViewModel", "Picture"),
];

/// Returns the name that a type has in `released.tsv`, which is its former name if the type was renamed.
pub fn recorded_name(name: &str) -> &str {
    RENAMED.iter().find(|(current, _)| *current == name).map_or(name, |(_, former)| former)
}
