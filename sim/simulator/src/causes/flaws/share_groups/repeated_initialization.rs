//! The known flaw `repeated-initialization`: a share group loses its progress.

use crate::causes::flaws::prelude::*;

pub const FLAW: Known = Known {
    name: "repeated-initialization",
    source: "KIP-932",
    about: "A group coordinator repeats an initialization whose result it has not learned. If the share-partition is \
        in use by then, its stored state is erased.",
    end: End::Never,
    subject: Subject::ShareGroups,
    violates: &["share-stored-state"],
    evidence: Evidence::SWITCH,
    without: |case| with_share_rule(case, "repeated-initialization", "ignored"),
};

pub const DETAILS: Details = Details {
    consequence: "a share group loses its progress",
    needs: "a late request of the group coordinator",
    clusters: "from 4.1",
    description: "A group coordinator repeats InitializeShareGroupState if it has not learned the result. A late copy \
        replaces the state of a share-partition that is in use, so the group reads its records again, or skips some \
        with `latest`.",
    source: "`ShareCoordinatorShard.initializeState` accepts any state epoch that is not lower.",
    scenarios: &["share-groups/late-initialization"],
    prevention: "none.",
    test: "`--rule repeated-initialization=ignored`.",
    real_remark: None,
};
