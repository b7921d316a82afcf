//! A client keeps the addresses of each host, apart from the JVM's cache (`NodeConnectionState`). Each attempt to
//! connect takes the next one. Up to 2.0, and with `client.dns.lookup=default`, it keeps only the first address.

use crate::era::Release;

rule! {
    /// When a client looks up a broker's host name again.
    AddressLookup("address-lookup", Clients) {
        /// The client looks the name up once. It never finds a broker that returns with another address.
        Once("once", "KIP-302", [(Release::new(2, 1, 0), Release::new(2, 1, 1))]),
        /// The client looks the name up again when it has tried all addresses of the previous lookup.
        AfterAllTried("after-all-tried", "KAFKA-7755", [
            (Release::FIRST, Release::new(2, 1, 0)),
            (Release::new(2, 1, 1), Release::new(2, 6, 2)),
            (Release::new(2, 7, 0), Release::new(2, 7, 1)),
        ]),
        /// The client also looks the name up when it has lost an established connection, and starts with the first
        /// address again. It never gets past an address that accepts connections and does not respond.
        AfterDisconnect("after-disconnect", "KAFKA-12193", [
            (Release::new(2, 6, 2), Release::new(2, 7, 0)),
            (Release::new(2, 7, 1), Release::new(3, 6, 2)),
        ]),
        /// After such a lookup, the client skips the first address if it has just tried that one.
        SkipsLastTried("skips-last-tried", "KAFKA-15817", [(Release::new(3, 6, 2), Release::NEXT)]),
    }
}

impl AddressLookup {
    /// Returns whether a client discards the addresses when it has tried them all.
    pub(crate) fn repeats(self) -> bool {
        self != AddressLookup::Once
    }

    /// Returns whether a client discards the addresses when it loses an established connection.
    pub(crate) fn follows_disconnect(self) -> bool {
        matches!(self, AddressLookup::AfterDisconnect | AddressLookup::SkipsLastTried)
    }

    /// Returns whether a client avoids trying one address twice in a row.
    pub(crate) fn skips_last_tried(self) -> bool {
        self == AddressLookup::SkipsLastTried
    }
}
