//! The arguments of the steps `show` and `introduce`, which tell the page of a run what to draw.

use crate::language::grammar::short_forms::{As, List};
use crate::language::grammar::words::Partition;
use crate::language::syntax::strict::{objects, words};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Declares an enum of keywords, with a method that returns the keyword.
macro_rules! keywords {
    ($(#[$about:meta])* $name:ident { $($(#[$meaning:meta])* $variant:ident = $word:literal,)* }) => {
        $(#[$about])*
        #[derive(Copy, Clone, PartialEq, Eq, Debug, Deserialize, Serialize, JsonSchema)]
        #[serde(remote = "Self")]
        pub enum $name { $($(#[$meaning])* #[serde(rename = $word)] $variant,)* }

        impl $name {
            pub(crate) fn word(self) -> &'static str {
                match self { $($name::$variant => $word,)* }
            }
        }
    };
}

keywords! {
    /// A view of the page of a run.
    PictureView {
        /// Controllers, brokers with their logs, and clients.
        Cluster = "cluster",
        /// The owners of partitions and the members of a group, over time.
        Groups = "groups",
        /// The in-flight records of share groups.
        Shares = "shares",
        /// Transactions, their markers, and the positions of readers.
        Transactions = "transactions",
        /// The voters of the metadata quorum.
        Quorum = "quorum",
        /// Segments, removed records, and what each consumer has read.
        Log = "log",
        /// Threads, waiting requests and metrics.
        Load = "load",
    }
}

keywords! {
    /// A part of the picture that a lesson can introduce. Brokers and the links between nodes are always drawn.
    PicturePart {
        /// The replicas of each broker, with their records.
        Replicas = "replicas",
        /// Whether a replica is the leader or a follower.
        Roles = "roles",
        /// Producers and consumers.
        Clients = "clients",
        /// The offset of each record.
        Offsets = "offsets",
        /// Which replicas are in sync.
        Isr = "isr",
        /// The high watermark, and which records are committed.
        HighWatermark = "high-watermark",
        /// What producers were acknowledged, and which replicas lack it.
        Acknowledgements = "acknowledgements",
        /// The controllers.
        Controller = "controller",
        /// The countdowns of timers.
        Timers = "timers",
        /// Leader epochs.
        Epochs = "epochs",
        /// The last stable offset.
        LastStableOffset = "last-stable-offset",
        /// The coordinator of a group or of a transaction.
        Coordinator = "coordinator",
        /// The committed offsets of a group.
        CommittedOffsets = "committed-offsets",
        /// The generations of a group.
        Generations = "generations",
        /// The lag of a group.
        Lag = "lag",
        /// What each member of a group is doing.
        Members = "members",
        /// The diagram of the cluster in place of the lesson's view, on the next slide only. A part whose name
        /// begins with `latest-` implies it.
        Diagram = "diagram",
        /// The latest Produce request of each producer, on the next slide only.
        LatestWrite = "latest-write",
        /// The latest Fetch request of each follower, on the next slide only.
        LatestFetch = "latest-fetch",
        /// The latest response with records on each link, on the next slide only.
        LatestRecords = "latest-records",
        /// The latest acknowledgement or error that each producer has received, on the next slide only.
        LatestResponse = "latest-response",
        /// The latest heartbeat of each running broker, or of each member of a group, on the next slide only.
        LatestHeartbeat = "latest-heartbeat",
    }
}

/// What shows the point of a story.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct Show {
    /// The view. In a release that has nothing to draw in it, the page chooses another.
    pub view: PictureView,
    /// The partition to select. Default: that of the first violation, or else the one with the most events.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub partition: Option<Partition>,
    /// The rules that are the subject of the story. It then names others only with `--zoom messages`. Default: all.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[serde(default, with = "As::<Option<List<String>>>")]
    pub rules: Option<Vec<String>>,
}

objects!(Show);
words!(PictureView, PicturePart);
