//! Flaws that no release mends, or none with ZooKeeper: each is known by a counterfactual of its own.
//!
//! A failure is attributed to a rule of a later release if that mends it ([`super::search`]). What was never mended
//! before KRaft, or cannot be, has an entry here instead: the same case, with one thing about it otherwise, in which the
//! flaw cannot show: a step of its plan, or a rule decided as no release decides it. The thing must be as small as possible,
//! for whatever else it keeps away is hidden with the flaw; each entry says what that is.
//!
//! **To add one**: an entry at the end of [`KNOWN`], so that what has a cause keeps it, and the function that changes a case;
//! `None` if there is nothing in it to change.

use super::case::Case;
use super::change::{has_quorum, rules_of};
use crate::scenario::file::Scenario;
use crate::scenario::step::{DiskStep, Fault, Step, When};
use crate::scenario::words::{Role, Setting, Table};
use kafka::config::{ConfigKind, default_of};
use kafka::era::{Era, Release};
use std::fmt;

/// A flaw that no release of the ladder mends.
#[derive(Copy, Clone)]
pub struct Known {
    /// Its name.
    pub name: &'static str,
    /// The KIP or KAFKA number that describes or mends it.
    pub source: &'static str,
    /// What it is, in a sentence.
    pub about: &'static str,
    /// Where it ends.
    pub end: End,
    /// The same case without what the flaw needs.
    without: fn(&Case) -> Option<Case>,
}

/// Where a flaw ends.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum End {
    /// The newest release has it.
    Never,
    /// Clusters without ZooKeeper do not have it.
    KRaft,
    /// This release does not have it, without ZooKeeper.
    In(Release),
}

impl End {
    /// Who does not mend it, at the start of a sentence that goes on with "mends it".
    pub fn nobody(self) -> &'static str {
        match self {
            End::Never => "no release",
            End::KRaft | End::In(_) => "no release with ZooKeeper",
        }
    }
}

impl fmt::Display for End {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            End::Never => f.pad("never"),
            End::KRaft => f.pad("KRaft"),
            End::In(release) => release.fmt(f),
        }
    }
}

/// Every one, in the order in which they are tried.
pub const KNOWN: &[Known] = &[
    Known {
        name: "page-cache",
        source: "KIP-966",
        about: "A record is acknowledged when it is in the page caches of the ISR. A replica that loses its page cache \
                stays in the ISR, and may be elected without the record. Eligible leader replicas fix it, with KRaft from 4.1 on.",
        end: End::In(Release::new(4, 1, 0)),
        without: written_back,
    },
    Known {
        name: "own-isr-write",
        source: "KIP-497",
        about: "If the answer to the controller's write of an ISR is lost, it writes again, meets its own write, and \
                refuses: the leader waits with its change for ever, and its ISR stands still.",
        end: End::KRaft,
        without: |case| decided(case, "own-isr-write", "recognised"),
    },
    Known {
        name: "missed-deletion",
        source: "KAFKA-5642",
        about: "If a controller goes before the others have set a watch on its znode again, nobody is told, and nobody \
                runs for controller.",
        end: End::KRaft,
        without: |case| decided(case, "missed-deletion", "runs"),
    },
    Known {
        name: "reelected-leader",
        source: "KAFKA-2721",
        about: "A leader that did not hear that another led for a while, and is elected again, counts as copied what its \
                followers have cut meanwhile: its high watermark passes records that they do not have.",
        end: End::KRaft,
        without: |case| decided(case, "reelected-leader", "forgets"),
    },
    Known {
        name: "position-validation",
        source: "KIP-320",
        about: "A consumer asks where the epoch of its position ended. A leader of an unclean election that has nothing \
                of that epoch answers with the end of an older one; if that is beyond the position, all seems well.",
        end: End::Never,
        without: |case| decided(case, "position-validation", "same-epoch"),
    },
    Known {
        name: "leaving-members",
        source: "KAFKA-9672",
        about: "When a reassignment ends, the leader forgets the old replicas while they are still in the ISR: its high \
                watermark passes records that they lack, and one of them may be elected.",
        end: End::KRaft,
        without: |case| decided(case, "leaving-members", "awaited"),
    },
    Known {
        name: "live-brokers",
        source: "KIP-631",
        about: "A broker believes the list of live brokers that arrives last. If that is an old one, whoever is missing on it \
                cannot be followed, nor let into the ISR, until the controller has something else to tell.",
        end: End::KRaft,
        without: |case| decided(case, "live-brokers", "ever-told"),
    },
    Known {
        name: "new-epoch",
        source: "KIP-360",
        about: "An idempotent producer that has given up a batch goes on in a new epoch, and sends what was behind it again. If \
                the leader works off the old requests first, a batch stands twice.",
        end: End::Never,
        without: |case| instead(case, "lost-sequence", "new-epoch", "start-again"),
    },
    Known {
        name: "first-sequence",
        source: "KIP-360",
        about: "A leader that knows nothing of an idempotent producer accepts any number as the first: a batch overtakes those \
                before it that were refused, and they come after it, in a new epoch.",
        end: End::Never,
        without: |case| instead(case, "first-sequence", "any", "zero-or-unknown"),
    },
    Known {
        name: "unheard-answer",
        source: "KIP-227",
        about: "In a fetch session a leader tells a high watermark once. A follower that has passed over the answer, because \
                its log differed or because it was about to ask something else, does not learn it before there is another record.",
        end: End::Never,
        without: |case| decided(case, "unheard-answer", "begins-anew"),
    },
    Known {
        name: "static-rejoin",
        source: "KIP-345",
        about: "A static member that is restarted gets what it had, without a rebalance. What it was about to give to others is \
                nobody's, and so is what it wants since its restart.",
        end: End::Never,
        without: |case| decided(case, "static-rejoin", "rebalances"),
    },
    Known {
        name: "isr-from-log",
        source: "KAFKA-13790",
        about: "The answer to an ISR change can reach a leader before the record in the metadata log does. If it has proposed \
                another member by then, it forgets that one, and commits without it, while the controller may elect it.",
        end: End::Never,
        without: |case| quorum_decides(case, "isr-from-log", "kept"),
    },
    Known {
        name: "forgotten-vote",
        source: "KAFKA-14077",
        about: "A controller with a new, empty disk counts as the voter that it was. It has forgotten its vote and what was \
                committed, and may help to elect one that lacks it. With the voters of KIP-853 it would be a new one.",
        end: End::Never,
        without: with_old_disks,
    },
    Known {
        name: "metadata-in-page-cache",
        source: "KIP-595",
        about: "The only controller of a cluster acknowledges metadata before it has flushed them. And none ever flushes the name of \
                the metadata log's directory: on a file system that keeps no more than POSIX promises, a power failure takes it all.",
        end: End::Never,
        without: metadata_written_back,
    },
    Known {
        name: "last-leader",
        source: "KIP-966",
        about: "When none of the replicas that were in sync has stopped in order, none is eligible any more, and the last leader is \
                elected again: without what its page cache has lost, though another replica may have it.",
        end: End::Never,
        without: last_leader_written_back,
    },
    Known {
        name: "eligible-replicas",
        source: "KIP-966",
        about: "A replica that was in sync stays eligible when its partition moves away. If the partition moves back while nobody is in \
                sync, it is elected with an empty log.",
        end: End::Never,
        without: |case| quorum_decides(case, "eligible-replicas", "assigned"),
    },
    Known {
        name: "unknown-partition",
        source: "KAFKA-5202",
        about: "A broker that has just started reads its transactions before it hears of all partitions. It takes those for deleted, \
                and does not tell them how a transaction has ended: readers of committed records stop there.",
        end: End::Never,
        without: |case| {
            with_transactions(case).and_then(|case| decided(case, "unknown-partition", "awaited"))
        },
    },
    Known {
        name: "late-end",
        source: "KAFKA-17754",
        about: "A producer that has no answer asks once more. If the first copy of a record or of an EndTxn arrives in its next \
                transaction, it counts for that one. With transaction.version 2 each transaction has an epoch of its own.",
        end: End::In(Release::new(4, 0, 0)),
        without: |case| if has_own_epochs(case) { None } else { with_patient_producers(case) },
    },
    Known {
        name: "late-marker",
        source: "KAFKA-19446",
        about: "A coordinator that has no answer sends a marker once more. If the first copy arrives in the producer's next \
                transaction, it ends that one. With transaction.version 2 it is refused from 4.2 on.",
        end: End::In(Release::new(4, 2, 0)),
        without: |case| {
            let is_refused = rules_of(case).values().contains(&("late-marker", "refused"));
            if is_refused && has_own_epochs(case) { None } else { with_patient_coordinators(case) }
        },
    },
    Known {
        name: "large-batch",
        source: "KAFKA-8350",
        about: "A producer splits a batch that is too large for its topic into parts of batch.size. If that gives the same \
                batch, it sends it again and again, until the batch expires or the sender thread dies.",
        end: End::In(Release::new(4, 2, 0)),
        without: |case| instead(case, "large-batch", "split", "halved"),
    },
    Known {
        name: "overtaken-parts",
        source: "KIP-126",
        about: "A producer sends the parts of a batch that was too large even if it has no retries. Without idempotence a later \
                batch that was in flight stands before them.",
        end: End::Never,
        without: with_one_in_flight,
    },
    Known {
        name: "transaction-clock",
        source: "KIP-98",
        about: "The time-out of a transaction counts by wall clocks. A coordinator whose clock is behind the one by which it began \
                ends it so much later, and readers of committed records wait.",
        end: End::Never,
        without: |case| without_steps(with_transactions(case)?, |step| matches!(step, Step::StepClock(_))),
    },
];

impl Known {
    /// The entry of this name.
    pub fn named(name: &str) -> Option<&'static Known> {
        KNOWN.iter().find(|known| known.name == name)
    }

    /// The same case without what the flaw needs; `None` if it has nothing of that.
    pub fn without(&self, case: &Case) -> Option<Case> {
        let is_elsewhere = self.end == End::KRaft && has_quorum(case);
        if is_elsewhere { None } else { (self.without)(case) }
    }
}

/// Every broker whose machine loses power has written back its page cache just before. The moment of every event up to there stays
/// as it was, and no process behaves otherwise.
///
/// *What this hides*: a bug that shows only where a log lost its unflushed tail, such as a recovery that takes half a
/// record for a whole one. One that cuts a log which has lost nothing stays in sight.
fn written_back(case: &Case) -> Option<Case> {
    if keeps_eligible(case) { None } else { written_back_by(case, false) }
}

/// The same where eligible leader replicas are kept.
fn last_leader_written_back(case: &Case) -> Option<Case> {
    if keeps_eligible(case) { written_back_by(case, false) } else { None }
}

/// Whether a cluster of this release is formatted with eligible leader replicas: those that have this rule are.
fn keeps_eligible(case: &Case) -> bool {
    has_quorum(case) && rules_of(case).values().contains(&("last-known-leader", "if-alive"))
}

/// The same for the controllers of a quorum. *What this hides*: one that acknowledges what it has not flushed.
fn metadata_written_back(case: &Case) -> Option<Case> {
    written_back_by(case, true)
}

fn written_back_by(case: &Case, controllers: bool) -> Option<Case> {
    let has_quorum = has_quorum(case);
    let mut count = 0;
    let steps = each(&case.plan.steps, &mut |step| match step {
        Step::PowerOff(off) if (has_quorum && is_controller(&off.node)) == controllers => {
            count += 1;
            let written = Step::Disk(DiskStep { at: off.node.clone(), fault: Fault::WrittenBack });
            vec![written, step.clone()]
        }
        step => vec![step.clone()],
    });
    (count > 0).then(|| Case { plan: Scenario { steps, ..case.plan.clone() }, ..case.clone() })
}

/// Whether this is a controller, where there is a quorum of them.
fn is_controller(role: &Role) -> bool {
    match role {
        Role::Controller => true,
        Role::Node(name) => name.starts_with("controller-"),
        _ => false,
    }
}

/// One rule is decided as no release decides it, or as none does any more; `None` if it is already. *What this hides*: nothing
/// else than what hangs on the moments that the decision changes.
fn decided(case: &Case, rule: &str, value: &str) -> Option<Case> {
    let before = rules_of(case);
    let mut rules = before;
    rules.set(rule, value).expect("there is such a value");
    (rules != before).then(|| case.with(&[(rule.to_owned(), value.to_owned())]))
}

/// The same for a rule that only a quorum of controllers asks; `None` where ZooKeeper is.
fn quorum_decides(case: &Case, rule: &str, value: &str) -> Option<Case> {
    if has_quorum(case) { decided(case, rule, value) } else { None }
}

/// Controllers keep their disks. *What this hides*: whatever hangs on a controller that reads the whole log again.
fn with_old_disks(case: &Case) -> Option<Case> {
    let has_quorum = has_quorum(case);
    let is_replaced = |disk: &DiskStep| has_quorum && disk.fault == Fault::Wipe && is_controller(&disk.at);
    without_steps(case, |step| matches!(step, Step::Disk(disk) if is_replaced(disk)))
}

/// `None` if it has no such step. *What this hides*: whatever else hangs on them.
fn without_steps(case: &Case, goes: impl Fn(&Step) -> bool) -> Option<Case> {
    let steps = each(&case.plan.steps, &mut |step| Vec::from_iter((!goes(step)).then(|| step.clone())));
    (steps != case.plan.steps).then(|| Case { plan: Scenario { steps, ..case.plan.clone() }, ..case.clone() })
}

/// Where a topic is given a limit for batches, producers without retries have one request in flight. *What this hides*: whatever
/// hangs on the moments at which they send.
fn with_one_in_flight(case: &Case) -> Option<Case> {
    let limits =
        |step: &Step| matches!(step, Step::Set(set) if set.settings.get("max.message.bytes").is_some());
    without_steps(case, limits)?;
    let mut plan = case.plan.clone();
    for (_, client) in &mut plan.cluster.clients.0 {
        if client.settings.get("retries").is_some_and(|Setting(retries)| retries == "0") {
            set(&mut client.settings, "max.in.flight.requests.per.connection", "1");
        }
    }
    (plan != case.plan).then(|| Case { plan, ..case.clone() })
}

/// The case, if anybody in it can have transactions.
fn with_transactions(case: &Case) -> Option<&Case> {
    let mut clients = case.plan.cluster.clients.0.iter();
    clients.any(|(_, client)| client.settings.get("transactional.id").is_some()).then_some(case)
}

/// Whether every transaction is sure to have an epoch of its own: all nodes are from 4.0 on, and nobody has chosen features.
fn has_own_epochs(case: &Case) -> bool {
    let cluster = &case.plan.cluster;
    case.release.is_in(&[(Release::new(4, 0, 0), Release::NEXT)])
        && cluster.features.get("transaction.version").is_none()
        && cluster.eras.is_empty()
}

/// So long nobody gives up: a request, and a batch, which must last longer.
const PATIENT: (&str, &str) = ("600000", "1200000");

fn set(settings: &mut Table<Setting>, name: &str, value: &str) {
    settings.0.retain(|(known, _)| known != name);
    settings.0.push((name.to_owned(), Setting(value.to_owned())));
}

/// Whether it is not yet so that nobody gives up a request.
fn gives_up(settings: &Table<Setting>) -> bool {
    settings.get("request.timeout.ms").is_none_or(|Setting(value)| value != PATIENT.0)
}

/// Producers wait for their answers and ask nothing twice, unless their connection breaks. *What this hides*: whatever hangs on a
/// producer that gives up.
fn with_patient_producers(case: &Case) -> Option<Case> {
    let mut plan = case.plan.clone();
    let has_delivery =
        default_of(ConfigKind::Producer, &Era::of(case.release), "delivery.timeout.ms").is_some();
    let mut count = 0;
    for (_, client) in &mut plan.cluster.clients.0 {
        let own = &mut client.settings;
        if own.get("transactional.id").is_some() && gives_up(own) {
            set(own, "request.timeout.ms", PATIENT.0);
            if has_delivery {
                set(own, "delivery.timeout.ms", PATIENT.1);
            }
            count += 1;
        }
    }
    (count > 0).then(|| Case { plan, ..case.clone() })
}

/// The same of coordinators, which send no marker twice. *What this hides*: whatever hangs on a broker or a controller that gives up.
fn with_patient_coordinators(case: &Case) -> Option<Case> {
    let mut plan = with_transactions(case)?.plan.clone();
    if !gives_up(&plan.cluster.settings) {
        return None;
    }
    set(&mut plan.cluster.settings, "request.timeout.ms", PATIENT.0);
    Some(Case { plan, ..case.clone() })
}

/// One rule is decided as before the release that brought this value; `None` where that is not in force.
fn instead(case: &Case, rule: &str, now: &str, before: &str) -> Option<Case> {
    let is_so = rules_of(case).values().into_iter().any(|(name, value)| name == rule && value == now);
    if is_so { decided(case, rule, before) } else { None }
}

/// Puts others in the place of each step, those of triggers too.
fn each(steps: &[Step], with: &mut dyn FnMut(&Step) -> Vec<Step>) -> Vec<Step> {
    let mut all = Vec::new();
    for step in steps {
        match step {
            Step::When(when) => {
                let steps = each(&when.steps, with);
                all.push(Step::When(When { steps, ..when.clone() }));
            }
            step => all.extend(with(step)),
        }
    }
    all
}

impl PartialEq for Known {
    fn eq(&self, other: &Known) -> bool {
        self.name == other.name
    }
}

impl Eq for Known {}

impl fmt::Debug for Known {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_has_a_name_and_a_number_of_its_own() {
        for (index, known) in KNOWN.iter().enumerate() {
            assert!(KNOWN[..index].iter().all(|other| other.name != known.name), "{}", known.name);
            assert!(known.source.starts_with("KIP-") || known.source.starts_with("KAFKA-"), "{}", known.name);
            assert!(Known::named(known.name).is_some() && known.about.ends_with('.'));
        }
    }
}
