//! The steps of a scenario: an action and its argument, as in `{"kill": "leader of orders-0"}`.
//!
//! Each kind of step, called a verb, is one row in the `verbs!` call below. The row's doc comment is user
//! documentation: it appears in the JSON schema, in `trial help steps` and in the scenario reference. The type of the
//! argument is in the submodule for the verb's subject, such as `disks`. A file of the same name checks the step in
//! `check/verbs/`, and another one executes it in the runner's `steps/`. The compiler demands both.

pub mod addresses;
pub mod admin;
pub mod admin_calls;
pub mod applications;
pub mod calls;
pub mod client_expectations;
pub mod client_quotas;
pub mod disks;
pub mod expectation;
pub mod groups;
pub mod id_place;
pub mod instances;
pub mod links;
pub mod log_dirs;
pub mod machines;
pub mod membership;
pub mod messages;
pub mod operators;
pub mod outline;
pub mod picture;
pub mod program_faults;
pub mod quorum;
pub mod records;
pub mod refusal;
pub mod requests;
pub mod restarts;
pub mod selection;
pub mod servers;
pub mod service;
pub mod share;
pub mod shutdown;
pub mod skip;
pub mod throttles;
pub mod time;
pub mod transactions;

// The argument types of the scenario steps.
pub use super::forms::{AcksWord, Sentence, StartWord};
pub use super::{acls::AclStep, application_options::*, capacity::*};
pub use {
    addresses::*, admin::*, applications::*, calls::Call, client_expectations::ClientExpectation,
    client_quotas::*, disks::*, groups::*, instances::InstanceStep, links::*, log_dirs::*, machines::*,
    membership::*, messages::*, operators::*, picture::*, quorum::*, records::*, refusal::Refused,
    requests::*, restarts::*, servers::ServerStep, service::Service, share::*, shutdown::Shutdown, skip::*,
    throttles::*, time::*, transactions::*,
};

use super::condition::Condition;
use super::condition::transactions::TransactionStateWord;
use super::short_forms::{As, List, ShortOr};
use super::words::{Jump, Many, Partition, Role, Span, Table};
use crate::language::syntax::problem::near;
use crate::language::syntax::tagged::{self, Tagged};
use schemars::{JsonSchema, Schema, json_schema};
use serde::de::{self, Deserializer, MapAccess, Visitor};
use serde::ser::Serializer;
use serde::{Deserialize, Serialize};
use std::fmt;

/// The kind of action that a scenario step performs.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Kind {
    /// The step prints text from the scenario file, or asserts a condition.
    Words,
    /// The step is an action of a client application.
    Application,
    /// The step runs an admin tool and waits for its result.
    Operator,
    /// The step injects a fault or ends one.
    Fault,
    /// The step advances virtual time.
    Time,
    /// The step waits for a condition in the background while the scenario continues.
    Trigger,
}

/// Declares the kinds of scenario steps, such as `kill`. Each row has the form
/// `Variant(ArgumentType) = "keyword", Kind;`, where the keyword is the step's name in scenario files. After the
/// argument type, `as "As::<FORM>"` lets files write the argument in a short form.
macro_rules! verbs {
    ($($(#[$about:meta])* $verb:ident($argument:ty $(as $form:literal)?) = $word:literal, $kind:ident;)*) => {
        /// One step of a scenario: its kind, such as `kill`, and its argument.
        #[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
        #[serde(remote = "Self")]
        #[schemars(rename = "Step", transform = add_keys_beside)]
        pub enum Step {
            $($(#[$about])* #[serde(rename = $word)] $(#[serde(with = $form)])? $verb($argument),)*
            /// Wraps a scenario step that is allowed to have no effect, such as a `drop` step that may match no
            /// message. Normally a step without effect fails the run. In a scenario file, the step has the key
            /// `"allow_no_effect": true`.
            #[serde(skip)]
            AllowNoEffect(Box<Step>),
            /// An admin step with the key `refused` next to it. Unlike `AllowNoEffect`, it is not the same as the step
            /// inside it, which changes nothing in the cluster.
            #[serde(skip)]
            Refused(Box<Refused>),
        }

        /// One empty type for each kind of scenario step, such as `kill`. It implements `Verb` in the checks, and
        /// `Act` in the runner.
        pub(crate) mod verb {
            $($(#[$about])* pub struct $verb;)*
        }

        impl Step {
            /// Returns the keyword that scenario files use for this kind of step, such as `kill`.
            pub fn verb(&self) -> &'static str {
                self.row().0
            }

            /// Returns the kind of action that the step performs, such as a fault or an admin command.
            pub fn kind(&self) -> Kind {
                self.row().1
            }

            fn row(&self) -> (&'static str, Kind) {
                match self {
                    $(Step::$verb(_) => ($word, Kind::$kind),)*
                    Step::AllowNoEffect(step) => step.row(),
                    Step::Refused(refused) => refused.step.row(),
                }
            }

            /// The keyword of each step, with its kind.
            const ROWS: &[(&str, Kind)] = &[$(($word, Kind::$kind),)*];
        }

        /// Evaluates `$call` for the kind of `$step`. Inside `$call`, `$marker` is the type of that kind in the module
        /// `verb`, and `$its` is the step's argument.
        macro_rules! with_verb {
            ($step:expr, |$marker:ident, $its:pat_param| $call:expr) => {
                match $step.bare() {
                    $(Step::$verb($its) => {
                        type $marker = verb::$verb;
                        $call
                    })*
                    Step::Refused($its) => {
                        type $marker = Refused;
                        $call
                    }
                    Step::AllowNoEffect(_) => unreachable!("`bare` removes the `AllowNoEffect` wrapper"),
                }
            };
        }
        pub(crate) use with_verb;
    };
}

verbs! {
    /// Prints a comment for the reader in the output of the run. Takes a string, or a map from Kafka release to string.
    Say(Sentence) = "say", Words;
    /// Prints a question for the reader about what will happen next in the run. Takes a string, or a map from Kafka
    /// release to string.
    Ask(Sentence) = "ask", Words;
    /// Prints the answer to the question of the previous `ask` step. Takes a string, or a map from Kafka release to
    /// string.
    Answer(Sentence) = "answer", Words;
    /// Marks the moment that shows the point of the story, and names its `view`. The page of `trial view` opens there,
    /// or at the first question.
    Show(Show) = "show", Words;
    /// Makes the scenario a lesson, whose page opens as slides and draws only what has been introduced. Takes one or
    /// more parts of the picture, which appear with the next `say`, `ask` or `answer`.
    Introduce(Many<PicturePart>) = "introduce", Words;
    /// A producer sends records `to` a partition or topic: one `value`, several `values`, or `count` generated records.
    /// A `value` of `null` is a tombstone.
    Produce(Produce) = "produce", Application;
    /// Calls `assign` on a consumer, which then reads only the partitions listed in `from`.
    Consume(Consume) = "consume", Application;
    /// The consumers in `by` subscribe `to` topics, or to a `pattern`, and join their group.
    Subscribe(Subscribe) = "subscribe", Application;
    /// Changes how the consumers listed in `by` process records. `each` is the processing time per record, and
    /// `commits` says when they commit offsets.
    Process(Process) = "process", Application;
    /// The applications of these consumers stop calling `poll`. Takes one or more consumer names.
    StopPolling(Many<String>) = "stop_polling", Fault;
    /// Ends `stop_polling`: the applications call `poll` again. Takes one or more consumer names.
    PollAgain(Many<String>) = "poll_again", Fault;
    /// The consumers listed in `by` call `pause` on the partitions listed in `of`. They keep polling, but get no
    /// records from these partitions.
    PauseReading(PartitionsOf) = "pause_reading", Fault;
    /// The consumers listed in `by` call `resume` on the paused partitions listed in `of`.
    ResumeReading(PartitionsOf) = "resume_reading", Fault;
    /// A consumer (`by`) seeks to a new position (`to`) in a partition (`of`).
    Seek(Seek) = "seek", Application;
    /// Prints what the threads of consumers are doing, as `jstack` would. Takes one or more consumer names.
    Jstack(Many<String>) = "jstack", Application;
    /// Closes clients cleanly. A consumer leaves its group. A producer sends its buffered records and exits; from 2.3
    /// on it aborts an open transaction. Takes one or more client names.
    Close(Many<String>) = "close", Fault;
    /// Consumers leave their group without committing, and read nothing until they subscribe again. Takes one or more
    /// consumer names.
    Unsubscribe(Many<String>) = "unsubscribe", Fault;
    /// Starts a producer that keeps sending records during the following steps. `to` lists partitions or topics, and
    /// `every` is the interval. It stops after `count` sends or after the duration `for`.
    Workload(Workload) = "workload", Application;
    /// A producer's application resends every record that has been neither acknowledged nor reported as failed. Takes
    /// the producer name.
    Resend(Role) = "resend", Application;
    /// Starts an application that reads one topic (`from`) and writes to another (`to`). Each instance is one entry in
    /// `by`, a map from consumer name to producer name. A transactional producer commits offsets and output records in
    /// one transaction. Any other producer is flushed before each commit, unless the consumer has auto-commit or
    /// `commits`.
    Transform(Transform) = "transform", Application;
    /// Transactional producers call `initTransactions`, which fences earlier producers with the same
    /// `transactional.id`. Takes one or more producer names.
    Init(Many<String>) = "init", Application;
    /// Transactional producers call `beginTransaction`. Takes one or more producer names.
    Begin(Many<String>) = "begin", Application;
    /// A producer (`by`) calls `sendOffsetsToTransaction`. It sends the current positions of a consumer (`of`), or
    /// explicit `offsets` for a `group`.
    SendOffsets(SendOffsets) = "send_offsets", Application;
    /// Transactional producers call `commitTransaction`. Takes one or more producer names.
    Commit(Many<String>) = "commit", Application;
    /// Transactional producers call `abortTransaction`. Takes one or more producer names.
    Abort(Many<String>) = "abort", Application;
    /// Creates a `topic`, with an `assignment` or with `partitions` and `replication-factor`. Other keys are topic
    /// settings.
    CreateTopic(CreateTopic) = "create_topic", Operator;
    /// Increases the number of `partitions` of a `topic`.
    AddPartitions(AddPartitions) = "add_partitions", Operator;
    /// Changes the `settings` of a `topic`.
    Set(SetTopic) = "set", Operator;
    /// Deletes a `topic`.
    DeleteTopic(DeleteTopic) = "delete_topic", Operator;
    /// Deletes the records of a partition (`of`) below an offset (`before`).
    DeleteRecords(DeleteRecords) = "delete_records", Operator;
    /// Lists the transactional ids and checks the result. Takes the expected map from id to state. Requires 3.0 or
    /// later.
    ListTransactions(Table<TransactionStateWord>) = "list_transactions", Operator;
    /// Prints the state and partitions that the coordinator has for a transactional id. Takes the id. Requires 3.0 or
    /// later.
    DescribeTransaction(String) = "describe_transaction", Operator;
    /// Prints the producers and open transactions that the leader has for a partition. Takes the partition. Requires
    /// 3.0 or later.
    DescribeProducers(Partition) = "describe_producers", Operator;
    /// Aborts the oldest open transaction in a partition, as an operator does with a hanging transaction. Takes the
    /// partition. Requires 3.0 or later.
    AbortTransaction(Partition) = "abort_transaction", Operator;
    /// Triggers a preferred leader election. Takes one or more partitions.
    ElectPreferred(Many<Partition>) = "elect_preferred", Operator;
    /// Triggers an unclean leader election for partitions that have no leader: any live replica may be elected, even if
    /// records are lost. Takes one or more partitions. Requires 2.4 or later.
    ElectUnclean(Many<Partition>) = "elect_unclean", Operator;
    /// Reassigns partitions. Takes a map from partition to broker ids, preferred leader first. From 2.4 on, it can
    /// also give a running reassignment another target.
    Reassign(Table<Vec<i32>> as "As::<Table<List<i32>>>") = "reassign", Operator;
    /// Moves the leadership of each partition of a topic to its next in-sync replica, by a reassignment and a preferred
    /// leader election. Takes the topic. With an internal topic, this moves the coordinators.
    MoveLeaders(String) = "move_leaders", Operator;
    /// Cancels ongoing reassignments. Takes one or more partitions. Requires 2.4 or later.
    CancelReassignment(Many<Partition>) = "cancel_reassignment", Operator;
    /// Lists the ongoing reassignments and checks the result. Takes the expected list of partitions. Requires 2.4 or
    /// later.
    ListReassignments(Vec<Partition> as "As::<List<Partition>>") = "list_reassignments", Operator;
    /// Changes the dynamic `settings` of one `broker`, or of all brokers. With ZooKeeper, only the rates of
    /// replication throttles, thread pools and connection limits can be changed.
    SetBroker(SetBroker) = "set_broker", Operator;
    /// Sets a `feature`, such as `metadata.version`, to a new `level`, as `kafka-features` does. To lower the level,
    /// also set `way` to `downgrade` or `unsafe-downgrade`. KRaft only.
    SetFeature(SetFeature) = "set_feature", Operator;
    /// Adds a controller to the voters of the KRaft quorum. Takes the controller name, or an object with `controller`
    /// and `refused` (the error that the request must fail with).
    AddVoter(ChangeVoter as "As::<ShortOr<Role, ChangeVoter>>") = "add_voter", Operator;
    /// Removes a controller from the voters of the KRaft quorum. The request uses the directory id that is in the
    /// quorum's voter set, even if the controller's disk has since been replaced. Takes the controller name, or an
    /// object with `controller` and `refused` (the error that the request must fail with).
    RemoveVoter(ChangeVoter as "As::<ShortOr<Role, ChangeVoter>>") = "remove_voter", Operator;
    /// Deletes a znode manually. Takes its path, such as `/controller`. ZooKeeper only.
    DeleteZnode(String) = "delete_znode", Operator;
    /// Kills a process (SIGKILL). Its memory is lost, but the page cache survives. Takes a node, or a role such as
    /// `leader of orders-0`.
    Kill(Role) = "kill", Fault;
    /// Starts a process that is down, or a consumer that is closed. Takes a node, a role such as
    /// `leader of orders-0`, or an object such as `{"node": "broker-1", "address": "new", "ready_after": "15s"}`.
    Restart(Restart as "As::<ShortOr<Role, Restart>>") = "restart", Fault;
    /// Cuts the power of a machine. Its memory and, by default, its unflushed data are lost. Takes a node, a role such
    /// as `controller`, or an object with `node` and `survives` (which unflushed writes are kept).
    PowerOff(PowerOff as "As::<ShortOr<Role, PowerOff>>") = "power_off", Fault;
    /// Freezes a process, like SIGSTOP or a long garbage collection pause. Takes a node, or a role such as
    /// `controller`.
    Pause(Role) = "pause", Fault;
    /// Resumes a paused process (SIGCONT). Takes a node, or a role such as `controller`.
    Resume(Role) = "resume", Fault;
    /// Multiplies the CPU time of everything that a `node` does by a `factor`. A broker without `machines` gets the
    /// default machine.
    SlowCpu(SlowCpu) = "slow_cpu", Fault;
    /// Starts a controlled shutdown of a broker or controller (SIGTERM). Takes a node, a role such as `leader of
    /// orders-0`, or an object such as `{"node": "broker-1", "grace_period": "30s"}`. A broker that is killed before it
    /// has closed its logs must recover them at its next start.
    Shutdown(Shutdown as "As::<ShortOr<Role, Shutdown>>") = "shutdown", Fault;
    /// Treats a broker as dead, as if its session had timed out: ZooKeeper expires its session, or the KRaft controller
    /// fences it. Takes a broker, or a role such as `leader of orders-0`.
    Fence(Role) = "fence", Fault;
    /// Expires a broker's ZooKeeper session, as if it had timed out. Takes a broker, or a role such as `controller`.
    /// ZooKeeper only.
    ExpireSession(Role) = "expire_session", Fault;
    /// Makes the wall clock of a `node` jump forward or back `by` a duration.
    StepClock(StepClock) = "step_clock", Fault;
    /// Makes the wall clock of a `node` run fast or slow by `parts_per_million`.
    SkewClock(SkewClock) = "skew_clock", Fault;
    /// Resets a node's wall clock to the true time and the normal speed, as NTP does. Takes a node, or a role such as
    /// `controller`.
    SyncClock(Role) = "sync_clock", Fault;
    /// Partitions the network: no message gets through between the nodes in `from` and the nodes in `to`. With
    /// `listener`, only the connections to that listener are blocked.
    Cut(Cut) = "cut", Fault;
    /// Ends a `cut` between the nodes in `from` and the nodes in `to`, in both directions. Blocked data arrives with
    /// its next retransmission, which can take as long again as the cut.
    Heal(Link) = "heal", Fault;
    /// Resets the open connections `between` two nodes.
    Reset(Between) = "reset", Fault;
    /// Changes the `latency`, `jitter`, `bandwidth` or `loss` between the nodes in `from` and the nodes in `to`.
    SlowLink(SlowLink) = "slow_link", Fault;
    /// Holds the messages that match `api`, `from` and `to` until a `release` step. Later messages on the same
    /// connection also wait.
    Hold(Messages) = "hold", Fault;
    /// Delays the messages that match `api`, `from` and `to`. `by` is the added delay.
    Delay(Delay) = "delay", Fault;
    /// Drops the messages that match `api`, `from` and `to`. Each dropped message breaks its connection.
    Drop(Messages) = "drop", Fault;
    /// Ends an earlier `hold`, `delay`, `drop` or `respond` step, or a fault that waits for a request. Takes
    /// the name in that step's `as` key, or `all` to end all such steps.
    Release(String) = "release", Fault;
    /// Injects or ends a disk fault. `at` is the broker or controller, and `fault` says what happens to its disk.
    Disk(DiskStep) = "disk", Fault;
    /// Advances virtual time. Takes a duration, such as `10s`.
    RunFor(Span) = "run_for", Time;
    /// Advances virtual time until a condition holds. Takes the condition, and optionally a timeout in `within`.
    RunUntil(RunUntil) = "run_until", Time;
    /// Asserts that one or more conditions hold at this point. If one does not, the run fails with the result "not
    /// reached": the scenario did not get to the state that it expects.
    Expect(Many<Condition>) = "expect", Words;
    /// Waits until all workloads have ended, and up to 60 s for the clients to finish. Then asserts `no-send-failed`,
    /// `read-once` or `groups-progress`. Takes one or more of these words, or `ok` for all three.
    ExpectClients(Many<ClientExpectation>) = "expect_clients", Time;
    /// Asserts that a run which ended here would not have these kinds of damage, such as `failed-sends` or
    /// `repeated-processing`. It does not wait. `trial shrink` ends the file of a damage with this step.
    ExpectNoDamage(Many<String>) = "expect_no_damage", Words;
    /// Runs the steps in `do` once, as soon as a condition holds. The scenario continues in the meantime, and the
    /// condition is checked after each simulation event. `after` adds a delay before the steps run.
    When(When) = "when", Trigger;
    /// Moves the wall clocks of all nodes forward at once by a duration, such as `7d`. Records, files and producer
    /// state then appear that much older. No virtual time passes, so timers do not advance.
    Age(Jump) = "age", Fault;
    /// Gives brokers a limited capacity, and switches on the model of their threads and queues. `of` lists the
    /// brokers. The other keys are `cores`, the bandwidths `network` and `disk`, the disk's `seek` time, the size
    /// of the `page_cache` and the `heap`, `tls`, and CPU `costs`. A later step changes only the keys that it has.
    Machines(Machines) = "machines", Fault;
    /// Injects or ends a disk fault in one log directory. `at` is the broker, `dir` is the directory, and `fault`
    /// says what happens. The disk can fail, become full, or be limited to a capacity in bytes. It can also be
    /// repaired, or replaced by an empty disk.
    LogDir(LogDirStep) = "log_dir", Fault;
    /// Starts to move a replica between the log directories of a broker. `of` is the partition, `at` the broker,
    /// and `to` the new directory. Requires 1.1 or later.
    MoveReplica(MoveReplica) = "move_replica", Operator;
    /// Limits reassignments to a `rate` in bytes per second, as `kafka-reassign-partitions.sh --execute --throttle`
    /// does. With `reassign`, the step also starts a reassignment. Without it, the step sets the rate of the
    /// reassignments in progress.
    Throttle(Throttle) = "throttle", Operator;
    /// Removes the throttles of a completed reassignment, as `kafka-reassign-partitions.sh --verify` does. The
    /// throttles stay while any reassignment is in progress. Takes one or more partitions.
    VerifyReassignment(Many<Partition>) = "verify_reassignment", Operator;
    /// Configures the records that later `produce` and `workload` steps send: their `timestamp`, their `keys`, and
    /// the percentage of `tombstones` among them.
    Records(Records) = "records", Application;
    /// Sets or removes the quotas of a `client_id`, of a `user`, or of both together. Without either, sets the default
    /// quotas of all client ids. Each broker enforces a quota separately.
    SetQuota(SetQuota) = "set_quota", Operator;
    /// Changes the `settings` of a consumer group or a share group, from Kafka 4.0 on.
    SetGroup(SetGroup) = "set_group", Operator;
    /// The consumers in `by` become share consumers, join their share group, and read the topics in `to`. The other
    /// keys describe their application. `close` ends it.
    ShareSubscribe(ShareSubscribe) = "share_subscribe", Application;
    /// In `trial serve`, lets a duration pass at once instead of in real time. The group members of real clients
    /// stay alive, except those of the clients in `expire`. Open transactions can time out. Outside `trial serve`,
    /// the step is the same as `run_for`.
    Skip(Skip) = "skip", Time;
    /// Starts a `node` that is down with another `release` or other `settings`. A setting with the value `null`
    /// returns to its default. The node keeps both through later restarts.
    RestartWith(RestartWith) = "restart_with", Fault;
    /// Stops and restarts nodes cleanly, one at a time, and the active controller last. `of` is `brokers`,
    /// `controllers`, `consumers`, a rack or a list. The step waits until each node has caught up, or for the fixed
    /// time `wait`. With `release` or `settings`, it is an upgrade or a deployment.
    RollingRestart(RollingRestart) = "rolling_restart", Operator;
    /// Starts a new broker with an empty disk. Takes its `name`, and optionally its `release`, its `settings` and
    /// `wrong_cluster_id`. Kafka moves no replicas to it.
    AddBroker(AddBroker) = "add_broker", Fault;
    /// Reassigns all replicas of a broker to the other brokers, and waits until they have moved. Takes the broker.
    DrainBroker(Role) = "drain_broker", Operator;
    /// Removes the registration of a broker, as `kafka-cluster.sh unregister` does. Takes the broker. KRaft only.
    UnregisterBroker(Role) = "unregister_broker", Operator;
    /// Makes the network drop the connections `from` some nodes `to` others `after` they have been idle for a
    /// time, as a load balancer does. This lasts until the run ends.
    DropIdle(DropIdle) = "drop_idle", Fault;
    /// Changes the host that a broker (`node`) advertises on a `listener`, from its next start on. `as` is `name`,
    /// `address`, `stable` or `localhost`.
    Advertise(Advertise) = "advertise", Fault;
    /// Makes every lookup of a name fail `for` a time. Open connections and cached addresses still work. The scenario
    /// continues in the meantime.
    DnsOutage(DnsOutage) = "dns_outage", Fault;
    /// Ends the `workload` steps of producers before their time is over. Takes one or more producer names.
    StopWorkload(Many<String>) = "stop_workload", Application;
    /// Changes the application of the consumers in `by`: a varying processing time, records that throw, what it
    /// does after an exception, and whether it commits the offset after its last record.
    Application(Application) = "application", Application;
    /// A transactional producer flushes, and stores its producer id and epoch outside its process, as Flink does
    /// in a checkpoint. Takes the producer name.
    PrepareTransaction(String) = "prepare_transaction", Operator;
    /// A new producer commits the transaction that was prepared with its `transactional.id`, without
    /// `initTransactions`, as Flink does after a failover. Takes the producer name.
    CommitPrepared(String) = "commit_prepared", Application;
    /// Answers the requests of clients that match `api`, `from` and `topic` with an `error`. With `executed`, the
    /// broker executes them first. The step ends after `count` requests, after the time `for`, or at a `release` step.
    /// For Metadata, each topic of the response gets the error.
    Respond(Respond) = "respond", Fault;
    /// Answers each batch that has one record with MESSAGE_TOO_LARGE, until the run ends. Takes a topic. The record is
    /// the next one with an id that a real client sends to it.
    RejectRecord(String) = "reject_record", Fault;
    /// Closes the connections of real clients that have had no request for a time, as `connections.max.idle.ms` does.
    /// Takes that time.
    CloseIdle(Span) = "close_idle", Fault;
    /// Removes one member from its group, as if its session had timed out. `of` is the group, and `from` the client.
    /// With `before` or `after`, the step waits for a request of that API.
    Evict(Victim) = "evict", Fault;
    /// Fences one transactional producer, as a new producer with its `transactional.id` (`of`) would. With `before` or
    /// `after`, the step waits for a request of that API.
    FenceProducer(Victim) = "fence_producer", Fault;
    /// Aborts one open transaction, as if it had timed out. `of` is its `transactional.id`. With `before` or `after`,
    /// the step waits for a request of that API.
    TimeOutTransaction(Victim) = "time_out_transaction", Fault;
    /// In `trial test` and `trial serve`, starts the command and waits until it has connected. Then starts to `feed`
    /// topics. `expect` has the guarantees for its output. The keys are the options of `trial test`.
    Service(Box<Service>) = "service", Operator;
    /// Kills an `instance` of the service with all its child processes (SIGKILL), and starts it again after `for`.
    /// With `before` or `after`, the step waits for a request of that API.
    KillInstance(InstanceStep) = "kill_instance", Fault;
    /// Kills an `instance` of the service, and loses writes to its `TRIAL_INSTANCE_DIR` that it has not synced, as a
    /// power failure does. It is started again after `for`. Needs virtual time.
    PowerOffInstance(InstanceStep) = "power_off_instance", Fault;
    /// Stops an `instance` of the service gracefully (SIGTERM), and kills it if it has not exited after 10 s. It is
    /// started again after `for`.
    StopInstance(InstanceStep) = "stop_instance", Fault;
    /// Freezes an `instance` of the service (SIGSTOP) `for` a time. With `expire`, its sessions and transactions time
    /// out at once.
    PauseInstance(InstanceStep) = "pause_instance", Fault;
    /// Starts a further instance of the service, which is stopped gracefully after `for`.
    AddInstance(InstanceStep) = "add_instance", Fault;
    /// Kills a broker that `trial test` does not start again when it ends the faults, so the service must catch up
    /// without it. Takes a broker, or a role such as `leader of orders-0`.
    LoseBroker(Role) = "lose_broker", Fault;
    /// Holds back the records for the fed topics for a time, and then writes them at once. Takes that time, which may
    /// be up to a minute.
    PauseFeed(Span) = "pause_feed", Fault;
    /// Allows a `user` some `operations` on a `topic`, a `group`, a `transactional_id` or the `cluster`, as
    /// `kafka-acls.sh --add` does. Requires `authorizer.class.name`.
    GrantAcl(AclStep) = "grant_acl", Operator;
    /// Removes the ACLs that a `grant_acl` step with the same keys adds. Open connections lose the permission too.
    RevokeAcl(AclStep) = "revoke_acl", Operator;
    /// Makes every further login of a user fail, as after a change of the password. Open connections continue. Takes
    /// the user's name.
    InvalidatePassword(String) = "invalidate_password", Fault;
    /// Ends `invalidate_password`. Takes the user's name.
    RestorePassword(String) = "restore_password", Fault;
    /// Ends the SASL sessions of a user. A broker closes each connection at its next request, and the client must log
    /// in again. Takes the user's name.
    ExpireUserSessions(String) = "expire_user_sessions", Fault;
    /// Loses one request to a `server` of the system, and closes its connection.
    LoseRequest(ServerStep) = "lose_request", Fault;
    /// Lets a `server` of the system get one request, loses the reply, and closes the connection.
    LoseReply(ServerStep) = "lose_reply", Fault;
    /// Answers one HTTP request to a `server` of the system with the status 503. The server does not get it.
    Answer503(ServerStep) = "answer_503", Fault;
    /// Holds one request to a `server` of the system `for` a time, or with `reply` its reply. The bytes arrive even if
    /// their sender has given up.
    DelayConnection(ServerStep) = "delay_connection", Fault;
    /// Kills the instance to which a `server` of the system replies, and starts it again after `for`.
    KillCaller(ServerStep) = "kill_caller", Fault;
    /// Freezes the instance to which a `server` of the system replies `for` a time.
    PauseCaller(ServerStep) = "pause_caller", Fault;
    /// Closes the connections of all services and feeds to a `server` of the system, and refuses new ones `for` a time.
    RefuseConnections(ServerStep) = "refuse_connections", Fault;
    /// Kills a `server` of the system that is `killable`, and starts it again after `for`.
    KillServer(ServerStep) = "kill_server", Fault;
    /// A call that the code of a Rust test has made on one of its own clients, as the file of a failed test has it.
    /// `by` is the client, `method` says what it calls, and `at` when. The result of the call is ignored.
    Call(Call) = "call", Application;
}

impl Step {
    /// Returns the step that starts a node again at its own address.
    pub fn restart(node: Role) -> Step {
        Step::Restart(node.into())
    }

    /// Returns the scenario step without its `AllowNoEffect` wrapper, if it has one. That wrapper marks a step that is
    /// allowed to have no effect.
    pub fn bare(&self) -> &Step {
        match self {
            Step::AllowNoEffect(step) => step.bare(),
            step => step,
        }
    }

    /// Returns a mutable reference to the scenario step without its `AllowNoEffect` wrapper, if it has one. That
    /// wrapper marks a step that is allowed to have no effect.
    pub fn bare_mut(&mut self) -> &mut Step {
        match self {
            Step::AllowNoEffect(step) => step.bare_mut(),
            step => step,
        }
    }
}

/// Calls `visit` on every step, including the steps inside a `when`, but not on the `when` itself. A step that is
/// allowed to have no effect is visited without that wrapper.
pub fn each_step(steps: &mut [Step], visit: &mut dyn FnMut(&mut Step)) {
    for step in steps {
        match step.bare_mut() {
            Step::When(when) => each_step(&mut when.steps, visit),
            step => visit(step),
        }
    }
}

/// Returns whether `is_wanted` holds for one of the steps that [`each_step`] visits.
pub fn has_step(steps: &[Step], is_wanted: fn(&Step) -> bool) -> bool {
    steps.iter().any(|step| match step.bare() {
        Step::When(when) => has_step(&when.steps, is_wanted),
        step => is_wanted(step),
    })
}

/// Returns the steps, each without its `AllowNoEffect` wrapper. A `when` is followed by the steps inside it.
pub(crate) fn bare_steps(steps: &[Step]) -> Vec<&Step> {
    let mut all = Vec::new();
    for step in steps.iter().map(Step::bare) {
        all.push(step);
        if let Step::When(when) = step {
            all.extend(bare_steps(&when.steps));
        }
    }
    all
}

impl Tagged for Step {
    const WHAT: &'static str = "a step is one name and its argument, as in {\"kill\": \"broker-1\"}";

    fn from_entry<'de, D: Deserializer<'de>>(entry: D) -> Result<Self, D::Error> {
        Step::deserialize(entry)
    }
}

impl<'de> de::Deserialize<'de> for Step {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct Verb;
        impl<'de> Visitor<'de> for Verb {
            type Value = Step;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str(&Step::WHAT.replacen(" is ", ": ", 1))
            }
            fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Step, A::Error> {
                let mut allow_no_effect = None;
                let mut refused = None;
                let mut step: Step = tagged::read(&mut map, |key, map| match key {
                    "allow_no_effect" => tagged::once(&mut allow_no_effect, key, map),
                    "refused" => tagged::once(&mut refused, key, map),
                    _ if near(key, ["allow_no_effect"]).is_some() => Err(de::Error::custom(format!(
                        "unknown key `{key}` in this step: did you mean `allow_no_effect`?"
                    ))),
                    _ => Ok(false),
                })?;
                if let Some(error) = refused {
                    step = step.refused_with(error).map_err(de::Error::custom)?;
                }
                Ok(if allow_no_effect == Some(true) { Step::AllowNoEffect(Box::new(step)) } else { step })
            }
        }
        deserializer.deserialize_map(Verb)
    }
}

impl Serialize for Step {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        /// Serializes only the keyword and argument of a scenario step, without the keys next to them.
        struct Bare<'a>(&'a Step);
        impl Serialize for Bare<'_> {
            fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                Step::serialize(self.0, serializer)
            }
        }
        #[derive(serde::Serialize)]
        struct Beside<'a> {
            #[serde(flatten)]
            step: Bare<'a>,
            #[serde(skip_serializing_if = "Option::is_none")]
            refused: Option<&'a Sentence>,
            #[serde(skip_serializing_if = "std::ops::Not::not")]
            allow_no_effect: bool,
        }
        let allow_no_effect = matches!(self, Step::AllowNoEffect(_));
        match self.bare() {
            Step::Refused(refused) => {
                Beside { step: Bare(&refused.step), refused: Some(&refused.error), allow_no_effect }
                    .serialize(serializer)
            }
            step if allow_no_effect => {
                Beside { step: Bare(step), refused: None, allow_no_effect }.serialize(serializer)
            }
            step => Bare(step).serialize(serializer),
        }
    }
}

/// Adds the optional key `allow_no_effect` to the JSON Schema of every scenario step. The key allows the step to have
/// no effect. Admin steps also get the key `refused`.
pub(crate) fn add_keys_beside(steps: &mut Schema) {
    let forms = steps.get_mut("oneOf").and_then(|forms| forms.as_array_mut());
    for form in forms.expect("steps are one of several objects") {
        let about = "If true, this scenario step is allowed to have no effect on the simulation. By default, the run \
             fails if a step has no effect.";
        form["properties"]["allow_no_effect"] =
            json_schema!({ "type": "boolean", "description": about }).to_value();
        if form["required"][0].as_str().is_some_and(Step::can_be_refused) {
            let about = "The name of the Kafka error that the command must fail with, or a map from release to \
                 error name.";
            form["properties"]["refused"] =
                json_schema!({ "$ref": "#/$defs/Sentence", "description": about }).to_value();
        }
    }
}
