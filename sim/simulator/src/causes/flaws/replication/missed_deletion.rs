//! The known flaw `missed-deletion`: there is no controller.

use crate::causes::flaws::prelude::*;

pub const FLAW: Known = Known {
    name: "missed-deletion",
    source: "KAFKA-5642",
    about: "If the controller's znode is deleted before the other brokers have set their watches again, no broker is \
        notified, and none tries to become the controller.",
    end: End::KRaft,
    subject: Subject::Controlling,
    violates: &["leader-arrives"],
    evidence: Evidence::SWITCH,
    without: |case| with_rule(case, "missed-deletion", "runs"),
};

pub const DETAILS: Details = Details {
    consequence: "there is no controller",
    needs: "two controller changes in milliseconds",
    clusters: "ZooKeeper, from 1.1",
    description: "A broker is notified that `/controller` was created. If the znode is deleted before the broker has \
        set its watch again, the broker finds no controller and does not try to become one. If that happens to all \
        brokers, the cluster has no controller.",
    source: "`KafkaController.processControllerChange` calls `maybeResign`, but not `elect`.",
    scenarios: &["failover/missed-controller-deletion"],
    prevention: "KRaft. A restart of any broker triggers a controller election.",
    test: "`--rule missed-deletion=runs`.",
    real_remark: None,
};
