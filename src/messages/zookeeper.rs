//! ZooKeeper's protocol, as far as Kafka uses it: sessions, znodes with versions, one-shot watches, multi writes.
//!
//! All requests of a session use one connection, and get their responses in order. A watch event is pushed on that
//! connection *before* the response to any read that sees the change. ZooKeeper guarantees this order, and the
//! controller relies on it. Requests may be pipelined.
//!
//! Every response carries the zxid of the last transaction applied before it. A client that reconnects sends the last
//! zxid that it saw, and the watches that it still needs ([`ZooKeeperRequest::SetWatches`]). The client therefore
//! misses no event.
//!
//! Left out: ACLs, authentication, quotas, observers and the ensemble itself, which is modelled as one linearizable
//! node.

use crate::common::znode::ZnodeData;
use crate::era::Release;
use crate::ids::ZkVersion;
use crate::time::Micros;
use std::sync::Arc;

/// The versions of the ZooKeeper protocol. The simulator uses version 0 with every Kafka release.
pub const VERSIONS: &[(Release, i16)] = &[(Release::FIRST, 0)];

/// The id of a ZooKeeper session. Ids are assigned in order and never reused.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct SessionId(pub i64);

/// A znode path, such as `/brokers/ids/1`.
pub type Path = Arc<str>;

/// A request from a client to ZooKeeper.
#[derive(Clone, PartialEq, Debug)]
pub enum ZooKeeperRequest {
    /// Opens a new ZooKeeper session if `session` is `None`. Otherwise resumes that session on this connection.
    Connect {
        /// The session to resume, or `None` for a new session.
        session: Option<SessionId>,
        /// The requested session timeout.
        timeout: Micros,
    },
    /// A heartbeat that keeps the session alive.
    Ping,
    /// Registers the client's ZooKeeper watches again after a reconnect. A watch fires at once if its znode changed
    /// after `zxid`, the last transaction that the client saw.
    SetWatches {
        /// The zxid of the last transaction that the client has seen.
        zxid: i64,
        /// The ZooKeeper watches that the client wants to register again after it has reconnected.
        watches: Box<WatchedPaths>,
    },
    /// A ZooKeeper request with a single znode operation.
    Op(Op),
    /// A ZooKeeper multi request: several znode operations that either all succeed or all have no effect.
    Multi(Vec<Op>),
    /// Closes the session, which deletes its ephemeral znodes.
    Close,
}

/// One operation on the znode tree.
#[derive(Clone, PartialEq, Debug)]
pub enum Op {
    /// Create a znode. With `sequential` the server appends a ten-digit counter to the path.
    Create {
        /// The path of the znode to create.
        path: Path,
        /// The data of the new znode.
        data: ZnodeData,
        /// Whether the znode is deleted when the session ends.
        ephemeral: bool,
        /// Whether ZooKeeper appends a sequence number to the path of the new znode.
        sequential: bool,
    },
    /// Deletes a znode, which must have no children. If `version` is set, it must match the znode's version.
    Delete {
        /// The path of the znode to delete.
        path: Path,
        /// The expected znode version.
        version: Option<ZkVersion>,
    },
    /// Replaces the data of a znode. If `version` is set, the write succeeds only if it matches the znode's version.
    SetData {
        /// The path of the znode to write.
        path: Path,
        /// The new data of the znode.
        data: ZnodeData,
        /// The expected znode version.
        version: Option<ZkVersion>,
    },
    /// Checks that a znode has the expected version. This operation is part of a ZooKeeper multi request, which fails
    /// entirely if the version differs.
    Check {
        /// The path of the znode to check.
        path: Path,
        /// The expected znode version.
        version: ZkVersion,
    },
    /// Reads the data of a znode. If `watch` is true, ZooKeeper notifies the client once, when the data changes or the
    /// znode is deleted.
    GetData {
        /// The path of the znode to read.
        path: Path,
        /// Whether to set a watch on the znode.
        watch: bool,
    },
    /// Checks whether a znode exists. If `watch` is true, ZooKeeper notifies the client once, when the znode is
    /// created, changed or deleted.
    Exists {
        /// The path of the znode to check.
        path: Path,
        /// Whether to set a watch on the znode.
        watch: bool,
    },
    /// Lists the children of a znode in sorted order. If `watch` is true, ZooKeeper notifies the client once, when the
    /// list changes or the znode is deleted.
    GetChildren {
        /// The path of the parent znode.
        path: Path,
        /// Whether to set a watch on the list of children.
        watch: bool,
    },
}

/// The paths that a ZooKeeper session watches, in one sorted list for each kind of watch.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct WatchedPaths {
    /// Existing znodes that are watched for a data change or deletion.
    pub data: Vec<Path>,
    /// The paths of znodes that do not exist yet, and that the client watches for creation.
    pub exists: Vec<Path>,
    /// Znodes that are watched for a change in their list of children, or for deletion.
    pub children: Vec<Path>,
}

/// A ZooKeeper response, with the server's last zxid.
#[derive(Clone, PartialEq, Debug)]
pub struct ZooKeeperResponse {
    /// The zxid of the last transaction applied before this response.
    pub zxid: i64,
    /// The body of the response.
    pub answer: ZooKeeperAnswer,
}

/// The body of a ZooKeeper response.
#[derive(Clone, PartialEq, Debug)]
pub enum ZooKeeperAnswer {
    /// The session is established.
    Connected {
        /// The id of the ZooKeeper session. If the client did not ask to resume a session, this is a newly assigned id.
        session: SessionId,
        /// The negotiated session timeout.
        timeout: Micros,
    },
    /// The requested session has expired: the client must open a new one.
    SessionExpired,
    /// The response to a ping.
    Pong,
    /// The response to ZooKeeper's SetWatches request. Each watch in the request is registered again, or has fired
    /// because its znode changed in the meantime.
    WatchesSet,
    /// The response to a ZooKeeper request with a single znode operation: the result of that operation, or its error.
    Op(Result<OpResult, ZkError>),
    /// The response to a ZooKeeper multi request: the results of all operations, or the index and the error of the
    /// operation that failed.
    Multi(Result<Vec<OpResult>, (usize, ZkError)>),
    /// The session is closed.
    Closed,
}

/// The result of a successful ZooKeeper operation.
#[derive(Clone, PartialEq, Debug)]
pub enum OpResult {
    /// The znode was created.
    Created {
        /// The path of the new znode, including its sequence number if it is sequential.
        path: Path,
        /// The id of the ZooKeeper transaction (zxid) that created the znode. Kafka uses the zxid of a broker's
        /// registration znode as the broker epoch (KIP-380).
        zxid: i64,
    },
    /// The znode was deleted.
    Deleted,
    /// The data was written. The value is the znode's new stat.
    Set(Stat),
    /// The `Check` operation succeeded: the znode has the expected version.
    Checked,
    /// The data and the stat of the znode that was read.
    Data(ZnodeData, Stat),
    /// The stat of the znode, or `None` if it does not exist.
    Exists(Option<Stat>),
    /// The names of the znode's children, sorted.
    Children(Vec<String>),
}

/// The metadata of a znode.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct Stat {
    /// The zxid of the transaction that created the znode.
    pub czxid: i64,
    /// The zxid of the transaction that last changed the znode.
    pub mzxid: i64,
    /// The number of changes to the znode's data.
    pub version: ZkVersion,
    /// The session that owns the znode, if it is ephemeral.
    pub ephemeral_owner: Option<SessionId>,
}

impl Op {
    /// Creates a persistent znode.
    pub fn create(path: Path, data: ZnodeData) -> Op {
        Op::Create { path, data, ephemeral: false, sequential: false }
    }

    /// Creates a persistent znode whose path is `prefix` followed by a sequence number.
    pub fn create_sequential(prefix: String, data: ZnodeData) -> Op {
        Op::Create { path: prefix.into(), data, ephemeral: false, sequential: true }
    }

    /// Returns the path of the znode that the operation applies to.
    pub fn path(&self) -> &Path {
        match self {
            Op::Create { path, .. }
            | Op::Delete { path, .. }
            | Op::SetData { path, .. }
            | Op::Check { path, .. }
            | Op::GetData { path, .. }
            | Op::Exists { path, .. }
            | Op::GetChildren { path, .. } => path,
        }
    }
}

/// The error of a failed ZooKeeper operation.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum ZkError {
    /// The znode, or its parent, does not exist.
    NoNode,
    /// The znode exists already.
    NodeExists,
    /// The znode's version differs from the expected version.
    BadVersion,
    /// The znode cannot be deleted because it has children.
    NotEmpty,
    /// The client's ZooKeeper session has expired.
    SessionExpired,
    /// This operation of a ZooKeeper multi request did not take effect, because another operation of that request
    /// failed.
    RuntimeInconsistency,
}

impl ZkError {
    /// Returns ZooKeeper's name for the error (`KeeperException.Code`).
    pub fn name(self) -> &'static str {
        match self {
            ZkError::NoNode => "NoNode",
            ZkError::NodeExists => "NodeExists",
            ZkError::BadVersion => "BadVersion",
            ZkError::NotEmpty => "Directory not empty",
            ZkError::SessionExpired => "Session expired",
            ZkError::RuntimeInconsistency => "RuntimeInconsistency",
        }
    }
}

/// The notification that a one-shot watch has fired.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct WatchEvent {
    /// The path of the watched znode.
    pub path: Path,
    /// The kind of change to the znode.
    pub kind: WatchKind,
}

/// The kind of change that a ZooKeeper watch reports.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum WatchKind {
    /// The watched znode was created (`NodeCreated`).
    Created,
    /// The watched znode was deleted (`NodeDeleted`).
    Deleted,
    /// The data of the watched znode changed (`NodeDataChanged`).
    DataChanged,
    /// The list of children of the watched znode changed (`NodeChildrenChanged`).
    ChildrenChanged,
}

impl super::Message for ZooKeeperRequest {
    fn wire_size(&self) -> u64 {
        match self {
            ZooKeeperRequest::Multi(ops) => 32 + 128 * ops.len() as u64,
            ZooKeeperRequest::SetWatches { watches, .. } => {
                32 + 64 * (watches.data.len() + watches.exists.len() + watches.children.len()) as u64
            }
            _ => 128,
        }
    }
}

impl super::Message for ZooKeeperResponse {
    fn wire_size(&self) -> u64 {
        match &self.answer {
            ZooKeeperAnswer::Multi(Ok(results)) => 32 + 64 * results.len() as u64,
            _ => 128,
        }
    }
}
