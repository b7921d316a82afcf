//! The server's watches (`WatchManager`): one-time notifications of znode changes.
//!
//! A watch belongs to a connection. It is removed when the connection closes, and the client sets it again after
//! reconnecting. GetData and Exists set a *data* watch, and GetChildren sets a *child* watch. Several watches of one
//! connection on the same znode are merged and fire once.

use super::tree::{Change, parent};
use crate::collections::{SortedMap, SortedSet};
use crate::ids::ConnectionId;
use crate::messages::zookeeper::{Path, WatchEvent, WatchKind};

type Table = SortedMap<Path, SortedSet<ConnectionId>>;

/// All data watches and child watches on the server.
#[derive(Clone, Debug, Default)]
pub(super) struct Watches {
    data: Table,
    children: Table,
}

impl Watches {
    /// Sets a data watch on a znode, which need not exist yet.
    pub fn watch_data(&mut self, path: Path, connection: ConnectionId) {
        self.data.entry(path).or_default().insert(connection);
    }

    /// Watches the list of a znode's children.
    pub fn watch_children(&mut self, path: Path, connection: ConnectionId) {
        self.children.entry(path).or_default().insert(connection);
    }

    /// Removes the watches that a change triggers, and returns their notifications in the order of sending.
    pub fn fire(&mut self, change: &Change) -> Vec<(ConnectionId, WatchEvent)> {
        let mut fired = Vec::new();
        let mut notify = |watchers: Option<SortedSet<ConnectionId>>, path: &Path, kind| {
            for connection in watchers.into_iter().flatten() {
                fired.push((connection, WatchEvent { path: path.clone(), kind }));
            }
        };
        let path = match change {
            Change::Changed(path) => {
                notify(self.data.remove(path), path, WatchKind::DataChanged);
                return fired;
            }
            Change::Created(path) => {
                notify(self.data.remove(path), path, WatchKind::Created);
                path
            }
            Change::Deleted(path) => {
                let mut watchers = self.data.remove(path).unwrap_or_default();
                // A connection that watches both the data and the children of the deleted znode gets only one
                // notification.
                watchers.extend(self.children.remove(path).unwrap_or_default());
                notify(Some(watchers), path, WatchKind::Deleted);
                path
            }
        };
        if let Some((parent, watchers)) = parent(path).and_then(|parent| self.children.remove_entry(parent)) {
            notify(Some(watchers), &parent, WatchKind::ChildrenChanged);
        }
        fired
    }

    /// Removes all watches of a closed connection.
    pub fn forget(&mut self, connection: ConnectionId) {
        for table in [&mut self.data, &mut self.children] {
            table.retain(|_, watchers| {
                watchers.remove(&connection);
                !watchers.is_empty()
            });
        }
    }
}
