//! The known flaw `unheard-answer`: a follower's high watermark lags.

use crate::causes::flaws::prelude::*;

pub const FLAW: Known = Known {
    name: "unheard-answer",
    source: "KIP-227",
    about: "In a fetch session, a leader sends each new high watermark in only one response. A follower may ignore \
        that response, for example because it has to truncate. The follower then does not learn the high watermark \
        until another record is appended.",
    end: End::Never,
    subject: Subject::Answering,
    violates: &["high-watermark-arrives", "log-start-arrives"],
    evidence: Evidence::SWITCH,
    without: |case| with_rule(case, "unheard-answer", "begins-anew"),
};

pub const DETAILS: Details = Details {
    consequence: "a follower's high watermark lags",
    needs: "a truncation, then an idle partition",
    clusters: "with fetch sessions; after a truncation from 3.4.1",
    description: "In a fetch session the leader sends each high watermark once. A follower ignores the one in a \
        response that tells it to truncate. Its high watermark then lags until the next record, and a consumer that \
        fetches from this follower waits.",
    source: "`FetchSession.CachedPartition.maybeUpdateResponseData` omits a partition whose high watermark was sent \
        before. `AbstractFetcherThread.processFetchRequest` does not process a response with a diverging epoch.",
    scenarios: &["truncation/missed-high-watermark"],
    prevention: "fetch from the leader. The next record updates the follower's high watermark.",
    test: "`--rule unheard-answer=begins-anew`.",
    real_remark: None,
};
