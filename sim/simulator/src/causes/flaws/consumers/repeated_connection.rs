//! The known flaw `repeated-connection`: a consumer stops for minutes.

use crate::causes::flaws::prelude::*;

pub const FLAW: Known = Known {
    name: "repeated-connection",
    source: "KAFKA-8376",
    about: "A consumer whose only connection leads to a machine that is off reconnects there before its metadata \
        back-off ends. It asks no other broker for metadata for over a minute.",
    end: End::Never,
    subject: Subject::Clients,
    violates: &["consumers-arrive"],
    evidence: Evidence::SWITCH,
    without: |case| with_rule(case, "repeated-connection", "bypassed"),
};

pub const DETAILS: Details = Details {
    consequence: "a consumer stops for minutes",
    needs: "a machine that is off",
    clusters: "from 2.3, and possibly earlier",
    description: "A consumer's only connection leads to a machine that is off, and a Metadata request on it fails. \
        After each failed attempt the consumer reconnects there before its metadata back-off ends, and so contacts no \
        other broker for over a minute.",
    source: "`NetworkClient.leastLoadedNode` prefers a node that is being connected to, and \
        `DefaultMetadataUpdater.maybeUpdate` opens no second connection.",
    scenarios: &["consumer/reconnects-to-a-dead-machine"],
    prevention: "a `reconnect.backoff.ms` above `retry.backoff.max.ms`, or before 3.7 above `retry.backoff.ms`. Leave \
        `reconnect.backoff.max.ms` unset.",
    test: "`--rule repeated-connection=bypassed`.",
    real_remark: None,
};
