//! A broker shuts down a replica fetcher that has lost its last partition, and holds the lock of all fetchers until
//! that thread has ended. The thread usually has a fetch in flight, which an idle leader answers after
//! `replica.fetch.wait.max.ms`, and a frozen one never.

use crate::era::Release;

rule! {
    /// How a broker shuts down a replica fetcher that waits for its former leader.
    FetcherShutdown("fetcher-shutdown", Copying) {
        /// The broker waits for the response or its timeout. Until then it does not answer the controller's
        /// LeaderAndIsr request, so it gets no further requests and no new metadata.
        Waits("waits", "before KAFKA-6051", [(Release::FIRST, Release::new(1, 1, 0))]),
        /// The broker closes the fetcher's connection, which ends the wait.
        Disconnects("disconnects", "KAFKA-6051", [(Release::new(1, 1, 0), Release::NEXT)]),
    }
}

impl FetcherShutdown {
    /// Returns whether the broker waits until the fetcher's request has ended.
    pub(crate) fn waits(self) -> bool {
        self == FetcherShutdown::Waits
    }
}
