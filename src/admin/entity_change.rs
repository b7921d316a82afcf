//! Stores changes of ACLs, SCRAM credentials and quotas in ZooKeeper (`AdminZkClient`, `AclAuthorizer`).
//!
//! 1. Read the znode of each entity.
//! 2. Write the changed settings, unless another writer was faster. In that case start again.
//! 3. Notify the brokers with a znode under `/config/changes` for each entity.
//!
//! Left out: Kafka's own paths for ACLs and credentials. Here all entities are under `/config`.

use super::tool::{Next, Step, data_of, unexpected};
use crate::common::entity::EntityChanges;
use crate::common::znode::{CONFIG_CHANGES, ZnodeData};
use crate::messages::zookeeper::{Op, OpResult, ZkError};
use crate::zookeeper::session::Outcome;
use std::collections::BTreeMap;
use std::sync::Arc;

type Settings = Arc<BTreeMap<String, String>>;

#[derive(Clone, Debug)]
pub(crate) struct ChangeEntities {
    changes: EntityChanges,
    /// The new settings of each entity, from the second step on.
    pub written: Vec<(Arc<str>, Settings)>,
    stage: Stage,
}

#[derive(Clone, Debug)]
enum Stage {
    Begin,
    Read,
    /// For each operation, whether it writes an entity. The others create parents, which may exist.
    Write(Vec<bool>),
    Notify,
}

impl ChangeEntities {
    pub fn new(changes: EntityChanges) -> ChangeEntities {
        ChangeEntities { changes, written: Vec::new(), stage: Stage::Begin }
    }

    pub fn proceed(&mut self, outcome: Outcome) -> Step {
        if outcome.contains(&Err(ZkError::SessionExpired)) {
            return Err(unexpected(ZkError::SessionExpired, "/config"));
        }
        let ops = match &self.stage {
            Stage::Read => self.write(outcome),
            Stage::Write(of_entity)
                if of_entity.iter().zip(&outcome).all(|(is, result)| !is || result.is_ok()) =>
            {
                self.stage = Stage::Notify;
                let notify = |entity: &Arc<str>| {
                    Op::create_sequential(
                        format!("{CONFIG_CHANGES}/config_change_"),
                        ZnodeData::ConfigChange(Arc::clone(entity)),
                    )
                };
                self.changes.keys().map(notify).collect()
            }
            Stage::Begin | Stage::Write(_) => {
                self.stage = Stage::Read;
                self.changes.keys().map(|entity| data_of(format!("/config/{entity}").into())).collect()
            }
            Stage::Notify => Vec::new(),
        };
        Ok(if ops.is_empty() { Next::Done } else { Next::Ask(ops) })
    }

    fn write(&mut self, read: Outcome) -> Vec<Op> {
        let mut ops = Vec::new();
        self.written.clear();
        for ((entity, changes), read) in self.changes.iter().zip(read) {
            let (mut settings, version) = match read {
                Ok(OpResult::Data(ZnodeData::Config(settings), stat)) => {
                    ((*settings).clone(), Some(stat.version))
                }
                Ok(OpResult::Data(_, stat)) => (BTreeMap::new(), Some(stat.version)),
                _ => (BTreeMap::new(), None),
            };
            for (name, value) in changes {
                settings.remove(name);
                settings.extend(value.clone().map(|value| (name.clone(), value)));
            }
            let (path, settings) = (format!("/config/{entity}").into(), Arc::new(settings));
            let data = ZnodeData::Config(Arc::clone(&settings));
            if version.is_some() {
                ops.push((true, Op::SetData { path, data, version }));
            } else {
                let parents = entity.match_indices('/').map(|(end, _)| format!("/config/{}", &entity[..end]));
                ops.extend(
                    parents
                        .map(|parent| (false, Op::create(parent.into(), ZnodeData::Config(Arc::default())))),
                );
                ops.push((true, Op::create(path, data)));
            }
            self.written.push((Arc::clone(entity), settings));
        }
        let (of_entity, ops) = ops.into_iter().unzip();
        self.stage = Stage::Write(of_entity);
        ops
    }
}
