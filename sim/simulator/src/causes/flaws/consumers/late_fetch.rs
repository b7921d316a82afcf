//! The known flaw `late-fetch`: a consumer skips records.

use crate::causes::flaws::prelude::*;

pub const FLAW: Known = Known {
    name: "late-fetch",
    source: "KIP-320",
    about: "After an unclean election, a consumer accepts a delayed Fetch response of the former leader without \
        validating its position again. It skips the new leader's records at those offsets.",
    end: End::Never,
    subject: Subject::Clients,
    violates: &["no-silent-gap"],
    evidence: Evidence::SWITCH,
    without: |case| with_rule(case, "late-fetch", "discarded"),
};

pub const DETAILS: Details = Details {
    consequence: "a consumer skips records",
    needs: "an unclean election, a late response",
    clusters: "from 2.3",
    description: "After an unclean election a consumer learns of the new leader, and then receives a delayed Fetch \
        response from the former leader. It returns those records and advances its position without another \
        validation, so it skips the new leader's records at those offsets.",
    source: "`FetchCollector` compares the fetch offset with the position, but not the leader epoch. The next position \
        keeps the new leader, so `SubscriptionState.maybeValidatePosition` starts no validation.",
    scenarios: &["consumer/late-fetch-from-deposed-leader"],
    prevention: "no unclean elections.",
    test: "`--rule late-fetch=discarded`.",
    real_remark: None,
};
