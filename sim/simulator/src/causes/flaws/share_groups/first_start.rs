//! The known flaw `first-start`: a share group skips records.

use crate::causes::flaws::prelude::*;

pub const FLAW: Known = Known {
    name: "first-start",
    source: "KIP-932",
    about: "The first start offset of a share-partition is stored only with its first write. If the leader changes \
        before then, share.auto.offset.reset=latest applies again, and the group skips records.",
    end: End::Never,
    subject: Subject::ShareGroups,
    violates: &["share-no-skip"],
    // The first load of every share-partition has this mark, so the skip must be detected at the load itself.
    evidence: Evidence::marked(
        &[Part::Partition, Part::Group, Part::Event],
        "{node} found no stored start offset of {partition} for {group}, and began at offset {offset}.",
    )
    .explaining(&["share-no-skip"]),
    without: |case| with_share_rule(case, "first-start", "at-once"),
};

pub const DETAILS: Details = Details {
    consequence: "a share group skips records",
    needs: "`latest`, and a failure before the first acknowledgement",
    clusters: "from 4.1",
    description: "A leader resolves `share.auto.offset.reset` in memory, and stores the start offset only with the \
        first acknowledgement or release. If the share-partition is loaded again before then, `latest` gives a higher \
        offset, and the group skips the records in between. A consumer group without a committed offset does the same, \
        so this may be intended. However, the Javadoc of `KafkaShareConsumer` says that an acquired record becomes \
        available again.",
    source: "`SharePartition.maybeInitialize` does not write the offset that it has resolved.",
    scenarios: &["share-groups/latest-twice"],
    prevention: "use `earliest`, or set the offsets with `kafka-share-groups` before the group starts.",
    test: "`--rule first-start=at-once`. In the failing run, the share-partition must have had no stored start offset.",
    real_remark: None,
};
