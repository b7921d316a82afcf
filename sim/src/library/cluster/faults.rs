//! The typed faults of a Rust test. Each builds the steps of a scenario file that have the same effect.

use super::driver::{Cluster, fail, span_of};
use super::names::Node;
use super::own_code::ProcessFault;
use super::state::{State, valid};
use simulator::language::check::given;
use simulator::language::grammar::step::{
    LogDirFault, LogDirStep, Messages, PATIENCE, PowerOff, RestartWith, Step, SurvivesWord,
};
use simulator::language::grammar::words::{Role, Setting, Span, Table};
use simulator::language::syntax::problem::{Problem, near};
use std::fmt::Display;
use std::time::Duration;

/// The longest wait for a shutdown. A controlled shutdown with KRaft gives up after five minutes.
const LONGEST_SHUTDOWN: Duration = Duration::from_secs(360);

#[track_caller]
pub(super) fn role(node: impl Display) -> Role {
    valid(Role::parse(&node.to_string()).map_err(Problem::new))
}

/// Faults. A node is a [`Node`], a name such as `broker-1`, `consumer-1` or `zookeeper`, or a role such as
/// `controller`, `leader of orders-0` or `coordinator of billing`. The name of an application stands for that
/// application, and for the clients that it has created so far.
impl Cluster<'_> {
    /// Returns the leader of a partition, as [`State::leader`] does, and panics if it has none.
    #[track_caller]
    pub fn leader(&self, partition: &str) -> Node {
        match self.now().leader(partition) {
            Some(leader) => leader,
            None => fail(&format!("{partition} has no leader at this moment")),
        }
    }

    /// Kills a process (SIGKILL). Its memory is lost, but the page cache survives.
    #[track_caller]
    pub fn kill(&mut self, node: impl Display) {
        self.hit_process(node, ProcessFault::Kill, Step::Kill);
    }

    /// Starts the controlled shutdown of a broker or a controller (SIGTERM). An application learns of it from
    /// [`Kafka::is_stopping`](crate::clients::Kafka::is_stopping).
    #[track_caller]
    pub fn shutdown(&mut self, node: impl Display) {
        self.hit_process(node, ProcessFault::Shutdown, |node| Step::Shutdown(node.into()));
    }

    /// Cuts the power of a machine. Its memory and all data that it has not flushed are lost.
    #[track_caller]
    pub fn power_off(&mut self, node: impl Display) {
        let step = |node| Step::PowerOff(PowerOff { node, survives: SurvivesWord::Nothing });
        self.hit_process(node, ProcessFault::Kill, step);
    }

    /// Starts a process that is down. A consumer's application subscribes again.
    #[track_caller]
    pub fn restart(&mut self, node: impl Display) {
        self.hit_process(node, ProcessFault::Restart, Step::restart);
    }

    /// Freezes a process, as SIGSTOP or a long garbage collection does.
    #[track_caller]
    pub fn pause(&mut self, node: impl Display) {
        self.hit_process(node, ProcessFault::Pause, Step::Pause);
    }

    /// Resumes a paused process.
    #[track_caller]
    pub fn resume(&mut self, node: impl Display) {
        self.hit_process(node, ProcessFault::Resume, Step::Resume);
    }

    #[track_caller]
    fn hit_process(&mut self, node: impl Display, fault: ProcessFault, step: fn(Role) -> Step) {
        let Some(application) = self.application_named(&node.to_string()) else {
            self.refuse_misspelt_application(&node.to_string());
            return self.execute(step(role(node)));
        };
        self.run_own_code();
        if let Err(why) = self.hit_application(application, fault) {
            fail(&why);
        }
    }

    #[track_caller]
    pub(super) fn refuse_misspelt_application(&self, name: &str) {
        let view = self.run.view();
        let known = view.applications.iter().flat_map(|it| it.statuses.keys()).map(String::as_str);
        if let Some(meant) = near(name, known).filter(|_| view.node(name).is_err()) {
            fail(&format!("the test has no node or application `{name}`\n  help: did you mean `{meant}`?"));
        }
    }

    /// Shuts a node down, and waits until its process has ended.
    ///
    /// ```
    /// trial::cluster().era("4.4").topic("orders", 1, 3).check(|cluster| {
    ///     let leader = cluster.leader("orders-0");
    ///     cluster.stop(leader);
    ///     assert_ne!(cluster.leader("orders-0"), leader);
    ///     cluster.start(leader);
    ///     cluster.run_until(|now| now.isr("orders-0").len() == 3);
    /// });
    /// ```
    #[track_caller]
    pub fn stop(&mut self, node: impl Display) {
        let name = self.present_name(&node.to_string());
        self.shutdown(&name);
        if !self.wait(span_of(LONGEST_SHUTDOWN).0, &mut |view| !State(view).is_alive(&name)) {
            fail(&format!(
                "{name} is still running {LONGEST_SHUTDOWN:?} of virtual time after its shutdown has begun"
            ));
        }
    }

    /// Restarts a node, and waits until it has started. A broker is then registered, and has loaded its replicas.
    #[track_caller]
    pub fn start(&mut self, node: impl Display) {
        let name = node.to_string();
        self.restart(&name);
        self.wait_for_start(&name);
    }

    /// Like [`Cluster::start`], for a broker or a controller that gets another release or other settings.
    #[track_caller]
    pub fn start_with(&mut self, node: impl Display, release: Option<&str>, settings: &[(&str, &str)]) {
        let name = node.to_string();
        let settings = settings
            .iter()
            .map(|(name, value)| given::of(name, value))
            .map(|(name, value)| (name, Some(Setting(value))));
        let release = release.map(str::to_owned);
        self.execute(Step::RestartWith(RestartWith {
            node: role(&name),
            release,
            settings: Table(settings.collect()),
        }));
        self.wait_for_start(&name);
    }

    #[track_caller]
    fn wait_for_start(&mut self, name: &str) {
        if self.application_named(name).is_some() {
            return;
        }
        let node = valid(self.run.view().node(name));
        if !self.wait(PATIENCE, &mut |view| view.has_started(node)) {
            fail(&format!("{name} has not started within {} of virtual time", Span(PATIENCE)));
        }
    }

    /// Returns the name of the node that has a role now.
    #[track_caller]
    fn present_name(&self, node: &str) -> String {
        if self.application_named(node).is_some() {
            return node.to_owned();
        }
        let view = self.run.view();
        view.world.nodes.name(valid(view.node(node))).to_owned()
    }

    /// Makes the controller treat a broker as failed at once, as it would after the broker's session timeout.
    #[track_caller]
    pub fn fence(&mut self, broker: impl Display) {
        self.execute(Step::Fence(role(broker)));
    }

    /// Breaks one log directory of a broker, so that each access to it fails.
    #[track_caller]
    pub fn fail_log_dir(&mut self, broker: impl Display, directory: &str) {
        let dir = Some(directory.to_owned());
        self.execute(Step::LogDir(LogDirStep { at: role(broker), dir, fault: LogDirFault::Broken }));
    }

    /// Returns the present value of a node's metric, such as `UnderReplicatedPartitions`, unless the node does not have
    /// it now. The first call in a test executes the run so far once more.
    #[track_caller]
    pub fn metric(&mut self, node: impl Display, name: &str) -> Option<f64> {
        let at = role(node);
        let thousandths = self.perform(|run| run.metric(at, name))?.0?;
        Some(thousandths as f64 / 1000.0)
    }

    /// Holds the requests of an API, such as `Fetch`, from one node to another. Later messages on the same connection
    /// wait too.
    #[track_caller]
    pub fn hold_requests(&mut self, api: &str, from: impl Display, to: impl Display) {
        self.execute(Step::Hold(requests(api, role(from), role(to))));
    }

    /// Holds the responses to the requests that [`Cluster::hold_requests`] holds with the same arguments. So `from` is
    /// the node that waits for the response.
    #[track_caller]
    pub fn hold_responses(&mut self, api: &str, from: impl Display, to: impl Display) {
        self.execute(Step::Hold(Messages { response: true, ..requests(api, role(from), role(to)) }));
    }

    /// Delivers all held messages, and ends every step that holds, delays or drops messages.
    #[track_caller]
    pub fn release_all(&mut self) {
        self.execute(Step::Release("all".to_owned()));
    }
}

fn requests(api: &str, from: Role, to: Role) -> Messages {
    Messages {
        api: Some(api.to_owned()),
        from: Some(from),
        to: Some(to),
        response: false,
        count: None,
        name: None,
    }
}
