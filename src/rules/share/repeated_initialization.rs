//! A group coordinator retries InitializeShareGroupState, and repeats it after 30 s. The share coordinator refuses only
//! a lower state epoch.

use crate::era::Release;

rule! {
    /// What a share coordinator does with a late initialization of a share-partition that is in use.
    RepeatedInitialization("repeated-initialization", ShareGroups) {
        /// It replaces the state, so the group loses its progress.
        Erases("erases", "PR 24235", [(Release::FIRST, Release::NEXT)]),
        /// Hypothetical behaviour that no Kafka release has. Only an operator can initialize a share-partition that a
        /// leader has used.
        Ignored("ignored", "no release", []),
    }
}

impl RepeatedInitialization {
    /// Returns whether a share-partition in use keeps its state.
    pub(crate) fn is_ignored(self) -> bool {
        self == RepeatedInitialization::Ignored
    }
}
