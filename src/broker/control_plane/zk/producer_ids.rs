//! Claims blocks of producer ids in ZooKeeper (`ZkProducerIdManager`).
//!
//! A broker reads `/latest_producer_id_block` and writes the next block with a version check. If another broker wrote
//! first, it reads again. A block whose write was applied but whose response was lost stays unused.
//!
//! From 3.0 on only the controller claims blocks, for the brokers that send it AllocateProducerIds (KAFKA-12620; rule
//! `producer-id-source`).

use crate::broker::control_plane::zk::ZooKeeperControl;
use crate::broker::data_plane::DataPlane;
use crate::common::znode::{PRODUCER_IDS, ZnodeData};
use crate::error::ErrorCode;
use crate::ids::BrokerId;
use crate::messages::allocate_producer_ids::{AllocateProducerIdsRequest, AllocateProducerIdsResponse};
use crate::messages::zookeeper::{Op, OpResult, ZkError};
use crate::node::{Env, ReplyTo};
use crate::transaction::producer_ids::ProducerIds;
use crate::zookeeper::session::{Outcome, SessionUser, Ticket};
use std::ops::Range;

/// A pending ZooKeeper operation on the producer id znode.
#[derive(Clone, Debug)]
pub(super) struct PendingClaim {
    pub ticket: Ticket,
    /// The block of producer ids that the ZooKeeper write claims. `None` for a read.
    claims: Option<Range<i64>>,
    /// The broker that requested this block of producer ids with AllocateProducerIds, and where to send the response.
    /// The requester can be this broker. `None` if this broker claims the block for itself directly in ZooKeeper.
    by: Option<(BrokerId, ReplyTo)>,
}

/// Returns the znode data that marks this block of producer ids as taken.
fn claim(broker: BrokerId, block: &Range<i64>) -> ZnodeData {
    ZnodeData::ProducerIdBlock { broker, start: block.start, end: block.end - 1 }
}

impl ZooKeeperControl {
    /// Requests a new block of producer ids, from the controller or directly from ZooKeeper. Called when this broker
    /// has no producer ids left.
    pub(super) fn request_producer_ids(&mut self, data: &DataPlane, env: &mut Env<'_>) {
        if !data.era.rules.producer_id_source.is_controller() {
            return self.claim_producer_ids(None, env);
        }
        let (broker, epoch) = (data.config.id, self.lifecycle.epoch());
        let request = AllocateProducerIdsRequest { broker, epoch };
        self.to_controller.allocate(request, &data.replicas.metadata, env);
    }

    /// Handles an AllocateProducerIds request as the controller.
    pub(in crate::broker) fn allocate_producer_ids(
        &mut self,
        request: &AllocateProducerIdsRequest,
        reply_to: ReplyTo,
        env: &mut Env<'_>,
    ) {
        let refusal = match self.controller.registered_epoch(request.broker) {
            _ if self.controller.active_epoch().is_none() => Some(ErrorCode::NOT_CONTROLLER),
            None => Some(ErrorCode::BROKER_ID_NOT_REGISTERED),
            Some(epoch) => (epoch != request.epoch).then_some(ErrorCode::STALE_BROKER_EPOCH),
        };
        if let Some(error) = refusal {
            return env.reply(reply_to, AllocateProducerIdsResponse { block: Err(error) }.into());
        }
        self.claimants.push_back((request.broker, reply_to));
        self.claim_for_next(env);
    }

    fn claim_for_next(&mut self, env: &mut Env<'_>) {
        if self.claiming.is_none()
            && let Some(next) = self.claimants.pop_front()
        {
            self.claim_producer_ids(Some(next), env);
        }
    }

    /// Starts claiming a block of producer ids by reading the producer id znode.
    fn claim_producer_ids(&mut self, by: Option<(BrokerId, ReplyTo)>, env: &mut Env<'_>) {
        let get = Op::GetData { path: PRODUCER_IDS.into(), watch: false };
        self.submit_claim_op(get, None, by, env);
    }

    fn submit_claim_op(
        &mut self,
        op: Op,
        claims: Option<Range<i64>>,
        by: Option<(BrokerId, ReplyTo)>,
        env: &mut Env<'_>,
    ) {
        let ticket = self.session.submit(SessionUser::Broker, vec![op], env);
        self.claiming = Some(PendingClaim { ticket, claims, by });
    }

    /// Delivers a claimed block of producer ids to the broker that requested it, or handles a failed claim (`None`).
    fn complete_claim(
        &mut self,
        block: Option<Range<i64>>,
        by: Option<(BrokerId, ReplyTo)>,
        data: &mut DataPlane,
        env: &mut Env<'_>,
    ) {
        match (by, block) {
            (None, block) => data.producer_ids.on_block(block, env),
            (Some((_, reply_to)), Some(block)) => {
                env.reply(reply_to, AllocateProducerIdsResponse { block: Ok(block) }.into());
            }
            // Try again to claim a block of producer ids, unless this broker has stopped being the controller.
            (Some((broker, reply_to)), None) => match self.controller.active_epoch().is_some() {
                true => self.claimants.push_front((broker, reply_to)),
                false => {
                    let block = Err(ErrorCode::NOT_CONTROLLER);
                    env.reply(reply_to, AllocateProducerIdsResponse { block }.into());
                }
            },
        }
        self.claim_for_next(env);
    }

    /// Handles the result of a ZooKeeper operation on the producer id znode.
    pub(super) fn on_producer_ids_outcome(
        &mut self,
        outcome: Outcome,
        data: &mut DataPlane,
        env: &mut Env<'_>,
    ) {
        let Some(PendingClaim { claims, by, .. }) = self.claiming.take() else { return };
        let broker = by.map_or(data.config.id, |(broker, _)| broker);
        let path = || PRODUCER_IDS.into();
        match (claims, outcome.into_iter().next()) {
            (Some(block), Some(Ok(_))) => self.complete_claim(Some(block), by, data, env),
            (None, Some(Ok(OpResult::Data(ZnodeData::ProducerIdBlock { end, .. }, stat)))) => {
                let next = end + 1..end + 1 + ProducerIds::BLOCK;
                let block = claim(broker, &next);
                let set = Op::SetData { path: path(), data: block, version: Some(stat.version) };
                self.submit_claim_op(set, Some(next), by, env);
            }
            (None, Some(Err(ZkError::NoNode))) => {
                let first = 0..ProducerIds::BLOCK;
                let block = claim(broker, &first);
                let create = Op::create(path(), block);
                self.submit_claim_op(create, Some(first), by, env);
            }
            // The broker did not get the block of producer ids, and must try again. Either another broker updated the
            // producer id znode first, or the ZooKeeper session expired.
            _ => self.complete_claim(None, by, data, env),
        }
    }
}
