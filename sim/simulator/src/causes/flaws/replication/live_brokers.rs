//! The known flaw `live-brokers`: a replica stays out of the ISR.

use crate::causes::flaws::prelude::*;

pub const FLAW: Known = Known {
    name: "live-brokers",
    source: "KIP-631",
    about: "A broker uses whichever list of live brokers arrives last. A stale list may lack a live broker. Until the \
        controller sends another list, the receiver neither fetches from the missing broker nor adds that broker to an \
        ISR.",
    end: End::KRaft,
    subject: Subject::Committing,
    violates: &["isr-refills"],
    evidence: Evidence::SWITCH,
    without: |case| with_rule(case, "live-brokers", "ever-told"),
};

pub const DETAILS: Details = Details {
    consequence: "a replica stays out of the ISR",
    needs: "a late request of the controller",
    clusters: "ZooKeeper",
    description: "An UpdateMetadata request is delayed, sent again on a new connection, and followed by newer ones. If \
        the first copy still arrives, the broker goes back to an old list of live brokers. It neither fetches from a \
        broker that is missing from that list, nor adds that broker to an ISR.",
    source: "`ZkMetadataCache.updateMetadata` replaces the whole list. Requests are checked by controller epoch and \
        broker epoch, which are the same in both.",
    scenarios: &["isr/stale-live-broker-list"],
    prevention: "KRaft. The next UpdateMetadata request corrects the list.",
    test: "`--rule live-brokers=ever-told`.",
    real_remark: None,
};
