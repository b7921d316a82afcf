//! The znodes of a real ZooKeeper, from its transaction log.

use crate::harness::real::java::tools::entries;
use bytes::Buf;
use kafka::collections::SortedMap;
use serde_json::Value;
use std::path::PathBuf;

/// The length of a file's magic number, version and database id.
const FILE_HEADER: usize = 16;
/// The byte that follows each complete transaction.
const END_OF_RECORD: u8 = 0x42;

// The types of transactions, as in `ZooDefs.OpCode`.
const CREATE: i32 = 1;
const DELETE: i32 = 2;
const SET_DATA: i32 = 5;
const MULTI: i32 = 14;
const CREATE_WITH_STAT: i32 = 15;
const CLOSE_SESSION: i32 = -11;
const ERROR: i32 = -1;

pub(crate) struct Znode {
    /// Null if the data is not JSON.
    pub data: Value,
    pub version: i32,
    /// The session of an ephemeral znode.
    owner: Option<i64>,
}

#[derive(Default)]
pub(crate) struct ZooKeeperLog {
    directory: PathBuf,
    /// The position of the next transaction in each file.
    positions: SortedMap<PathBuf, usize>,
    pub znodes: SortedMap<String, Znode>,
}

/// Reads bytes that follow their length. Null is read as no bytes.
fn buffer<'a>(input: &mut &'a [u8]) -> Option<&'a [u8]> {
    let length = input.try_get_i32().ok()?.max(0) as usize;
    input.split_off(..length)
}

fn text(input: &mut &[u8]) -> Option<String> {
    Some(String::from_utf8_lossy(buffer(input)?).into_owned())
}

fn json(input: &mut &[u8]) -> Option<Value> {
    Some(serde_json::from_slice(buffer(input)?).unwrap_or_default())
}

impl ZooKeeperLog {
    pub fn new(data_directory: PathBuf) -> ZooKeeperLog {
        ZooKeeperLog { directory: data_directory.join("version-2"), ..ZooKeeperLog::default() }
    }

    pub fn refresh(&mut self) {
        for path in
            entries(&self.directory).into_iter().filter(|path| path.file_stem() == Some("log".as_ref()))
        {
            let content = std::fs::read(&path).unwrap_or_default();
            let position = self.positions.get(&path).copied().unwrap_or(FILE_HEADER);
            let mut rest = content.get(position..).unwrap_or_default();
            while self.apply_next(&mut rest).is_some() {
                self.positions.insert(path.clone(), content.len() - rest.len());
            }
        }
    }

    /// Returns `None` at the end of what was written. The rest of the file has zeros.
    fn apply_next(&mut self, input: &mut &[u8]) -> Option<()> {
        let _checksum = input.try_get_i64().ok()?;
        let mut transaction = buffer(input)?;
        input.try_get_u8().ok().filter(|byte| *byte == END_OF_RECORD)?;
        let session = transaction.try_get_i64().ok()?;
        let _ids_and_time = transaction.split_off(..20)?;
        let kind = transaction.try_get_i32().ok()?;
        self.apply(session, kind, transaction)
    }

    fn apply(&mut self, session: i64, kind: i32, mut body: &[u8]) -> Option<()> {
        let input = &mut body;
        match kind {
            CREATE | CREATE_WITH_STAT => {
                let path = text(input)?;
                let data = json(input)?;
                for _acl in 0..input.try_get_i32().ok()? {
                    let _permissions = input.try_get_i32().ok()?;
                    let _scheme_and_id = [buffer(input)?, buffer(input)?];
                }
                let is_ephemeral = input.try_get_u8().ok()? != 0;
                self.znodes.insert(path, Znode { data, version: 0, owner: is_ephemeral.then_some(session) });
            }
            SET_DATA => {
                if let Some(znode) = self.znodes.get_mut(&text(input)?) {
                    znode.data = json(input)?;
                    znode.version = input.try_get_i32().ok()?;
                }
            }
            DELETE => _ = self.znodes.remove(&text(input)?),
            CLOSE_SESSION => self.znodes.retain(|_, znode| znode.owner != Some(session)),
            MULTI => {
                let mut parts = Vec::new();
                for _ in 0..input.try_get_i32().ok()? {
                    parts.push((input.try_get_i32().ok()?, buffer(input)?));
                }
                // ZooKeeper also logs the parts that precede a failed one, but applies none.
                if parts.iter().all(|(kind, _)| *kind != ERROR) {
                    for (kind, part) in parts {
                        self.apply(session, kind, part)?;
                    }
                }
            }
            _ => {}
        }
        Some(())
    }
}
