//! The known flaw `deleted-settings`: a broker uses wrong topic settings.

use crate::causes::flaws::prelude::*;

pub const FLAW: Known = Known {
    name: "deleted-settings",
    source: "KAFKA-16206",
    about: "A broker that starts applies the whole metadata log as a single delta. If that log shows a topic being \
        deleted and created again, the broker applies the settings of the deleted topic to the new one.",
    end: End::Never,
    subject: Subject::Storing,
    violates: &["metadata-arrives"],
    evidence: Evidence::SWITCH,
    without: |case| with_quorum_rule(case, "deleted-settings", "gone"),
};

pub const DETAILS: Details = Details {
    consequence: "a broker uses wrong topic settings",
    needs: "a recreated topic, a restart",
    clusters: "KRaft, from 3.8",
    description: "A broker that starts reads the metadata log as one change. If a topic was created with settings, \
        deleted and created again in that log, the broker applies the old settings to the new topic. Other brokers and \
        the controller do not.",
    source: "`ConfigurationsDelta.replay(RemoveTopicRecord, …)` removes the settings of a topic only if they are in \
        the image that the change starts from. It keeps those that were set in the same change.",
    scenarios: &["quorum/settings-of-a-deleted-topic"],
    prevention: "set every setting of the old topic explicitly on the new one, or use another name.",
    test: "`--rule deleted-settings=gone`.",
    real_remark: None,
};
