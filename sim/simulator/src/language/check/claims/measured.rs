//! Checks and describes the conditions on measurements: acknowledgement latency, metrics, and inactivity.

use super::Claim;
use crate::language::check::mentions::{NodeKinds, partition_at, role};
use crate::language::check::names::{ClientKind, Names};
use crate::language::check::worlds::Cluster;
use crate::language::grammar::condition::claim;
use crate::language::grammar::condition::measured::{MetricIs, WaitIs};
use crate::language::grammar::words::{Role, Span};
use crate::language::syntax::problem::{Found, Problem};
use crate::language::syntax::source::Path;
use crate::metrics::load::{IDLE_FRACTIONS, of_machines};
use crate::metrics::{self, elections};
use std::fmt;

impl Claim<WaitIs> for claim::Waited {
    fn check(is: &WaitIs, names: &Names, path: &Path) -> Result<(), Found> {
        if is.at_least.is_none() && is.at_most.is_none() {
            let problem = Problem::new(
                "the `waited` condition needs `at_least` or `at_most`: a bound on a producer's longest wait",
            );
            let problem = problem.help(
                "to expect every acknowledgement within 100 ms, write {\"of\": \"orders-0\", \"at_most\": \"100ms\"}",
            );
            return Err((path.clone(), problem));
        }
        partition_at(names, is.of.0, &path.key("of"))
    }

    fn say(is: &WaitIs, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let partition = &is.of;
        match (is.at_least, is.at_most) {
            (Some(min), Some(max)) => {
                write!(f, "longest wait for an acknowledgement from {partition} is between {min} and {max}")
            }
            (Some(min), None) => {
                write!(f, "longest wait for an acknowledgement from {partition} is at least {min}")
            }
            (None, Some(max)) => {
                write!(f, "longest wait for an acknowledgement from {partition} is at most {max}")
            }
            (None, None) => {
                write!(f, "a producer may wait indefinitely for an acknowledgement from {partition}")
            }
        }
    }
}

/// Returns the names of the metrics that the broker or KRaft controller `whom` reports. In a scenario with KRaft
/// controllers, the role `controller` can refer to either kind of node. For that role, the result includes both broker
/// and controller metrics.
fn of_servers(whom: &Role, names: &Names) -> Vec<&'static str> {
    let has_quorum = !names.controllers.is_empty() || !names.combined_brokers.is_empty();
    let of_brokers = metrics::of_brokers(has_quorum).iter().copied().chain(of_machines());
    let mut known: Vec<&str> = match whom {
        Role::Node(name) if names.controllers.contains(name) => metrics::of_controllers().to_vec(),
        Role::Node(name) if names.combined_brokers.contains(name) => {
            metrics::of_combined_nodes().iter().copied().chain(of_machines()).collect()
        }
        Role::Controller if has_quorum => {
            of_brokers.chain(metrics::of_controllers().iter().copied()).collect()
        }
        _ => of_brokers.collect(),
    };
    known.extend(elections::NAMES);
    known
}

/// The client metrics whose value is a fraction.
const CLIENT_FRACTIONS: [&str; 2] = ["compression-rate-avg", "poll-idle-ratio-avg"];

impl MetricIs {
    /// Checks that the node has the metric, and that the condition has a bound. `word` is the condition's keyword.
    fn check(&self, word: &str, names: &Names, path: &Path) -> Result<(), Found> {
        role(names, &self.at, NodeKinds::Processes, &path.key("at"))?;
        let client = names.clients.iter().find(|client| self.at == Role::Node(client.name.clone()));
        let known = match client.map(|client| client.kind) {
            Some(ClientKind::Producer) => metrics::OF_PRODUCERS.to_vec(),
            Some(ClientKind::Consumer) => metrics::OF_CONSUMERS.to_vec(),
            None => of_servers(&self.at, names),
        };
        if !known.contains(&self.name.as_str()) {
            let problem =
                Problem::new(format!("{node} has no metric `{metric}`", node = self.at, metric = self.name));
            // The most likely mistake is a metric name without its tag or JMX attribute.
            let prefix = format!("{}.", self.name);
            let longer: Vec<&str> = known.iter().copied().filter(|name| name.starts_with(&prefix)).collect();
            let problem = match longer.is_empty() {
                true => problem.near_or_list(&self.name, known.iter().copied()),
                false => problem.help(format!("use one of: {}", longer.join(", "))),
            };
            return Err((path.key("name"), problem));
        }
        if !names.has_machines() && of_machines().any(|name| name == self.name) {
            return Err((path.key("name"), needs_machines(&self.name)));
        }
        if self.at_least.is_none() && self.at_most.is_none() {
            let problem = Problem::new(format!("the `{word}` condition has no lower or upper bound"));
            let problem = problem.help("add a lower bound (`at_least`), an upper bound (`at_most`), or both");
            return Err((path.clone(), problem));
        }
        Ok(())
    }

    /// Formats the condition as text, with `unit` after the bounds.
    fn say(&self, unit: &str, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (metric, node) = (&self.name, &self.at);
        match (self.at_least, self.at_most) {
            (Some(min), Some(max)) => write!(f, "{metric} of {node} is between {min} and {max}{unit}"),
            (Some(min), None) => write!(f, "{metric} of {node} is at least {min}{unit}"),
            (None, Some(max)) => write!(f, "{metric} of {node} is at most {max}{unit}"),
            (None, None) => write!(f, "{metric} of {node} has any value"),
        }
    }
}

/// Returns the error for a thread or request metric in a scenario without the `machines` step that the metric needs.
pub fn needs_machines(metric: &str) -> Problem {
    Problem::new(format!("the metric `{metric}` requires a broker with simulated threads and queues")).help(
        "add a `machines` step or field to the scenario; without it, a broker has unlimited threads and no queues",
    )
}

impl Claim<MetricIs> for claim::Metric {
    fn check(is: &MetricIs, names: &Names, path: &Path) -> Result<(), Found> {
        is.check("metric", names, path)?;
        if IDLE_FRACTIONS.contains(&is.name.as_str()) {
            let problem = Problem::new(format!(
                "`{}` is a fraction between 0 and 1, but the bounds of `metric` are whole numbers",
                is.name
            ));
            return Err((
                path.key("name"),
                problem.help("use `metric_percent`, whose bounds are in percent"),
            ));
        }
        Ok(())
    }

    fn exists(is: &MetricIs, cluster: &Cluster<'_>) -> Result<(), Problem> {
        let era = cluster.era;
        if elections::NAMES.contains(&is.name.as_str())
            && cluster.has_quorum
            && !elections::is_in_kraft(era.release)
        {
            let problem = Problem::new(format!("a KRaft controller of {era} has no metric `{}`", is.name));
            return Err(problem.help("use Kafka 3.9 or later, or a cluster with ZooKeeper"));
        }
        Ok(())
    }

    fn say(is: &MetricIs, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        is.say("", f)
    }
}

impl Claim<MetricIs> for claim::MetricPercent {
    fn check(is: &MetricIs, names: &Names, path: &Path) -> Result<(), Found> {
        is.check("metric_percent", names, path)?;
        if !IDLE_FRACTIONS.iter().chain(&CLIENT_FRACTIONS).any(|name| *name == is.name) {
            let problem = Problem::new(format!("the metric `{}` is not a fraction", is.name));
            return Err((path.key("name"), problem.help("use `metric` instead of `metric_percent`")));
        }
        Ok(())
    }

    fn say(is: &MetricIs, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        is.say(" %", f)
    }
}

impl Claim<Span> for claim::Quiet {
    fn check(_: &Span, _: &Names, _: &Path) -> Result<(), Found> {
        Ok(())
    }

    fn say(span: &Span, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "nothing changes in the cluster for {span}")
    }
}
