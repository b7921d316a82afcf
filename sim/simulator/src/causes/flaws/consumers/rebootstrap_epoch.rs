//! The known flaw `rebootstrap-epoch`: a consumer reads records again.

use crate::causes::flaws::prelude::*;

pub const FLAW: Known = Known {
    name: "rebootstrap-epoch",
    source: "KIP-899",
    about: "A client that returns to bootstrap.servers forgets its topic ids, and accepts an older leader epoch from a \
        fenced broker. A consumer can then reset its position to a lower offset.",
    end: End::Never,
    subject: Subject::Clients,
    violates: &["end-offset-monotone", "reset-for-cause"],
    evidence: Evidence::SWITCH,
    without: |case| with_rule(case, "rebootstrap-epoch", "kept"),
};

pub const DETAILS: Details = Details {
    consequence: "a consumer reads records again",
    needs: "a fenced former leader",
    clusters: "from 4.0, or with `rebootstrap`",
    description: "A consumer falls back to `bootstrap.servers`, and reaches a former leader that is fenced. It accepts \
        that broker's older leader epoch, and resets its position to a lower offset.",
    source: "`Metadata.rebootstrap` discards the topic ids, so `updateLatestMetadata` treats the topic as new.",
    scenarios: &["consumer/rebootstrap-forgets-leader-epoch"],
    prevention: "`metadata.recovery.strategy=none`.",
    test: "`--rule rebootstrap-epoch=kept`.",
    real_remark: Some("The class `Metadata` of 4.4.0 did this in a test without brokers."),
};
