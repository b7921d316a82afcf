//! What a control plane tells a broker, and what a broker asks of it.

pub mod alter_partition_queue;
pub(in crate::broker) mod kraft;
pub mod metadata_cache;
pub mod zookeeper;

#[doc(no_inline)]
pub use zookeeper::{CarriedOut, Control, lifecycle, shutdown, to_controller, topic_configs};

use crate::broker::data_plane::DataPlane;
use crate::ids::{CallId, ControllerEpoch, NodeId};
use crate::messages::Response;
use crate::messages::zookeeper::WatchEvent;
use crate::node::{Channel, ChannelEvent, Disconnected, Env};
use crate::phases::Phase;
use crate::time::Time;
use kraft::KRaftControl;
use zookeeper::ZooKeeperControl;

/// Who runs the cluster.
#[derive(Clone, Debug)]
#[expect(clippy::large_enum_variant, reason = "all brokers of a cluster have the same")]
pub(in crate::broker) enum ControlPlane {
    /// A controller in one of the brokers, elected in ZooKeeper.
    ZooKeeper(ZooKeeperControl),
    /// A quorum of controllers.
    KRaft(Box<KRaftControl>),
}

impl ControlPlane {
    /// Whether the broker answers requests.
    pub fn is_running(&self) -> bool {
        match self {
            ControlPlane::ZooKeeper(control) => control.is_running(),
            ControlPlane::KRaft(control) => control.is_running(),
        }
    }

    /// Whether those who come while it starts have to look elsewhere.
    pub fn refuses_while_starting(&self) -> bool {
        matches!(self, ControlPlane::KRaft(control) if control.refuses_while_starting())
    }

    /// Whether it serves nobody any more.
    pub fn is_closing(&self) -> bool {
        match self {
            ControlPlane::ZooKeeper(control) => control.is_closing(),
            ControlPlane::KRaft(control) => control.is_closing(),
        }
    }

    /// Whether the broker has stopped, and the process lives on as a controller.
    pub fn is_only_controller(&self) -> bool {
        matches!(self, ControlPlane::KRaft(control) if control.is_closing())
    }

    /// The epoch of the newest controller that it has listened to, in this life.
    pub fn obeyed_controller(&self) -> ControllerEpoch {
        match self {
            ControlPlane::ZooKeeper(control) => control.obeyed_controller(),
            ControlPlane::KRaft(control) => control.obeyed_controller(),
        }
    }

    /// The process has started.
    pub fn on_start(&mut self, data: &mut DataPlane, env: &mut Env<'_>) {
        match self {
            ControlPlane::ZooKeeper(control) => control.on_start(data, env),
            ControlPlane::KRaft(control) => control.on_start(data, env),
        }
    }

    /// The broker there is taken for dead, if there is a controller here that can do that.
    pub fn give_up(&mut self, node: NodeId, env: &mut Env<'_>) {
        if let ControlPlane::KRaft(control) = self {
            control.give_up(node, env);
        }
    }

    /// A connection of the control plane has changed.
    pub fn on_channel(
        &mut self,
        to: NodeId,
        channel: Channel,
        event: ChannelEvent,
        data: &mut DataPlane,
        env: &mut Env<'_>,
    ) {
        match self {
            ControlPlane::ZooKeeper(control) => control.on_channel(to, channel, event, data, env),
            ControlPlane::KRaft(control) => control.on_channel(to, channel, event, env),
        }
    }

    /// A call of the control plane was answered.
    pub fn on_answer(
        &mut self,
        call: CallId,
        answer: Result<Response, Disconnected>,
        data: &mut DataPlane,
        env: &mut Env<'_>,
    ) {
        match self {
            ControlPlane::ZooKeeper(control) => control.on_answer(call, answer, data, env),
            ControlPlane::KRaft(control) => control.on_answer(call, answer, data, env),
        }
    }

    /// ZooKeeper has something to tell.
    pub fn on_pushed(&mut self, event: WatchEvent, data: &mut DataPlane, env: &mut Env<'_>) {
        match self {
            ControlPlane::ZooKeeper(control) => control.on_pushed(event, data, env),
            ControlPlane::KRaft(_) => unreachable!("there is no ZooKeeper"),
        }
    }

    /// Time has passed.
    #[inline]
    pub fn on_wake(&mut self, data: &mut DataPlane, env: &mut Env<'_>) {
        match self {
            ControlPlane::ZooKeeper(control) => control.on_wake(data, env),
            ControlPlane::KRaft(control) => control.on_wake(data, env),
        }
    }

    /// When it next wants to be woken.
    #[inline]
    pub fn deadline(&self) -> Option<Time> {
        match self {
            ControlPlane::ZooKeeper(control) => control.deadline(),
            ControlPlane::KRaft(control) => control.deadline(),
        }
    }

    /// SIGTERM.
    pub fn start_shutdown(&mut self, data: &mut DataPlane, env: &mut Env<'_>) {
        match self {
            ControlPlane::ZooKeeper(control) => control.start_shutdown(data, env),
            ControlPlane::KRaft(control) => control.start_shutdown(data, env),
        }
    }

    /// Takes up what the data plane wants: asked after every step.
    #[inline]
    pub fn serve(&mut self, data: &mut DataPlane, env: &mut Env<'_>) {
        match self {
            ControlPlane::ZooKeeper(control) => control.serve(data, env),
            ControlPlane::KRaft(control) => control.serve(data, env),
        }
    }

    /// Its periodic tasks move to other points of their periods.
    pub fn shift_phases(&mut self, now: Time, data: &DataPlane, phase: Phase<'_>) {
        match self {
            ControlPlane::ZooKeeper(control) => control.shift_phases(now, data, phase),
            ControlPlane::KRaft(_) => {}
        }
    }
}
