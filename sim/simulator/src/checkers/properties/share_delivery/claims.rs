//! The claims of the properties of share groups, and their exceptions.

use crate::checkers::findings::{Property, PropertyClass, PropertyIndex, exceptions};
use kafka::era::Release;

/// The first release with share groups.
const SINCE: Release = Release::new(4, 1, 0);

const fn of_share_groups(property: Property) -> Property {
    Property { class: PropertyClass::Reads, source: "KIP-932", ..property }
}

pub(crate) mod share_single_holder {
    use super::*;

    pub(crate) const INFO: Property = Property {
        name: "share-single-holder",
        claim: "a leader lets a member of a share group acquire a record only if it is available: new, released, \
             or after its lock or its holder's session has ended",
        broken: "two members of a share group hold the same record",
        also_called: "ShareSingleHolder",
        ..of_share_groups(Property::mechanism(PropertyIndex::share_single_holder, SINCE))
    };
}

pub(crate) mod share_delivery_count {
    use super::*;

    pub(crate) const INFO: Property = Property {
        name: "share-delivery-count",
        claim: "while a share-partition stays loaded, each delivery raises the delivery count of its record by \
             exactly one, up to the limit, and nothing else changes the count",
        broken: "the delivery count of a record is wrong",
        also_called: "ShareDeliveryCount",
        ..of_share_groups(Property::mechanism(PropertyIndex::share_delivery_count, SINCE))
    };
}

pub(crate) mod share_durable_acknowledgement {
    use super::*;

    pub(crate) const INFO: Property = Property {
        name: "share-durable-acknowledgement",
        claim: "a leader takes an acknowledgement only from the member that holds the record, and confirms it \
             only after it is committed in __share_group_state",
        broken: "a leader confirms an acknowledgement that is not stored",
        also_called: "ShareDurableAcknowledgement",
        exceptions: share_no_redelivery::INFO.exceptions.shared(),
        ..of_share_groups(Property::mechanism(PropertyIndex::share_durable_acknowledgement, SINCE))
    };
}

pub(crate) mod share_no_redelivery {
    use super::*;

    pub(crate) const INFO: Property = Property {
        name: "share-no-redelivery",
        claim: "after a leader has confirmed that a record is accepted or rejected, no leader of the same or a \
             later epoch delivers it again, until an operator resets the group",
        broken: "a share group gets a record again although its acknowledgement was confirmed",
        also_called: "ShareNoRedelivery",
        exceptions: Exception::ALL,
        ..of_share_groups(Property::promise(PropertyIndex::share_no_redelivery))
    };

    exceptions! {
        /// The partition of `__share_group_state` that stores this very share-partition has lost committed records, or
        /// has had an unclean election.
        LostState,
    }
}

pub(crate) mod share_start_offset {
    use super::*;

    pub(crate) const INFO: Property = Property {
        name: "share-start-offset",
        claim: "between the resets of an operator, the start offset of a share-partition never falls, at its leader \
             or in the stored state, and passes only records that are finished or deleted",
        broken: "the start offset of a share-partition falls, or passes an unfinished record",
        also_called: "ShareStartOffset",
        exceptions: share_no_redelivery::INFO.exceptions.shared(),
        ..of_share_groups(Property::mechanism(PropertyIndex::share_start_offset, SINCE))
    };
}

pub(crate) mod share_archive_cause {
    use super::*;

    pub(crate) const INFO: Property = Property {
        name: "share-archive-cause",
        claim: "a record is archived only if it is rejected, has reached the delivery limit, was aborted, or is \
             not in the log",
        broken: "a leader archives a record without a reason",
        also_called: "ShareArchiveCause",
        ..of_share_groups(Property::mechanism(PropertyIndex::share_archive_cause, SINCE))
    };
}

pub(crate) mod share_committed_read {
    use super::*;

    pub(crate) const INFO: Property = Property {
        name: "share-committed-read",
        claim: "a share group gets only records below the high watermark. With \
             share.isolation.level=read_committed, it gets only records below the last stable offset, and no \
             aborted ones",
        broken: "a share group gets an uncommitted or aborted record",
        also_called: "ShareCommittedRead",
        ..of_share_groups(Property::promise(PropertyIndex::share_committed_read))
    };
}

pub(crate) mod share_lock_limit {
    use super::*;

    pub(crate) const INFO: Property = Property {
        name: "share-lock-limit",
        claim: "a fetch acquires new records only below group.share.partition.max.record.locks, and passes that \
             limit by less than one record batch",
        broken: "a share-partition has more in-flight records than its limit allows",
        also_called: "ShareLockLimit",
        ..of_share_groups(Property::mechanism(PropertyIndex::share_lock_limit, SINCE))
    };
}

pub(crate) mod share_stored_state {
    use super::*;

    pub(crate) const INFO: Property = Property {
        name: "share-stored-state",
        claim: "a share coordinator stores no write with an older leader epoch or state epoch, and a new \
             coordinator loads the state that was committed",
        broken: "a share coordinator stores a fenced write, or loses state",
        also_called: "ShareStoredState",
        exceptions: share_no_redelivery::INFO.exceptions.shared(),
        ..of_share_groups(Property::mechanism(PropertyIndex::share_stored_state, SINCE))
    };
}

pub(crate) mod share_no_skip {
    use super::*;

    pub(crate) const INFO: Property = Property {
        name: "share-no-skip",
        claim: "a share group is offered every record that is still in the log, from its first start offset or \
             its latest reset on",
        broken: "a share group skips records and never gets them",
        also_called: "ShareNoSkip",
        ..of_share_groups(Property::promise(PropertyIndex::share_no_skip))
    };
}

pub(crate) mod share_progress {
    use super::*;

    pub(crate) const INFO: Property = Property {
        name: "share-progress",
        claim: "at the end of the run, a share group with a running member has finished every record that a leader \
             can serve and that was committed at least 20 seconds earlier, or has got records since then",
        broken: "a share group stops getting records",
        also_called: "ShareProgress",
        exceptions: Exception::ALL,
        ..of_share_groups(Property::liveness(PropertyIndex::share_progress))
    };

    exceptions! {
        /// A member of the group is still processing records.
        BusyApplication,
        /// The group's coordinator, or one of its share coordinators, cannot write, and a replica of its log is down.
        CoordinatorDown,
    }
}
