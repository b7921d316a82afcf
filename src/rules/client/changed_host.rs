//! A broker can return with the same id and another advertised host, for example on a new machine.

use crate::era::Release;

rule! {
    /// Where a client connects after a broker has registered another host.
    ChangedHost("changed-host", Clients) {
        /// The client keeps the host to which it has first connected for that broker id.
        Ignored("ignored", "KIP-302", [(Release::new(2, 1, 0), Release::new(2, 1, 1))]),
        /// The client's next connection goes to the host in its metadata.
        Followed("followed", "KAFKA-7890", [
            (Release::FIRST, Release::new(2, 1, 0)),
            (Release::new(2, 1, 1), Release::NEXT),
        ]),
    }
}

impl ChangedHost {
    /// Returns whether a client discards the addresses of the former host.
    pub(crate) fn is_followed(self) -> bool {
        self == ChangedHost::Followed
    }
}
