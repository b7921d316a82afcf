//! A share session is lost with its connection, and the broker then releases the records of that member.
//! Acknowledgements for those records cannot succeed.

use crate::era::Release;

rule! {
    /// What a share consumer does with its acknowledgements when it opens a new share session.
    NewShareSession("new-share-session", ShareGroups) {
        /// It sends them in the first request, which the broker refuses with INVALID_REQUEST.
        Acknowledges("acknowledges", "before KAFKA-19485", [(Release::FIRST, Release::new(4, 1, 1))]),
        /// It fails them without sending them.
        FailsThem("fails-them", "KAFKA-19485", [(Release::new(4, 1, 1), Release::NEXT)]),
    }
}

impl NewShareSession {
    /// Returns whether the request that opens a session carries acknowledgements.
    pub(crate) fn sends_acknowledgements(self) -> bool {
        self == NewShareSession::Acknowledges
    }
}
