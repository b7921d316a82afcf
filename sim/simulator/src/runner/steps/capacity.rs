//! Executes the step `machines`, which gives brokers a limited capacity: cores, bandwidth, memory and CPU costs. It
//! switches on the model of the brokers' threads in `crate::engine::load`.

use super::Act;
use crate::language::grammar::capacity::Machines;
use crate::language::grammar::step::verb;
use crate::language::grammar::words::{Bandwidth, ByteSize, Many, Span};
use crate::language::syntax::problem::Problem;
use crate::language::syntax::source::Path;
use crate::runner::{At, Needs, Runner, Stop};
use kafka::ids::NodeId;

impl Machines {
    /// Returns this `machines` step with the default hardware capacities in place of those that the step omits.
    fn with_defaults(&self) -> Machines {
        let spec = self.over(None);
        Machines {
            cores: Some(spec.cores),
            network: Some(Bandwidth(spec.network)),
            disk: Some(Bandwidth(spec.disk)),
            seek: Some(Span(spec.seek)),
            page_cache: Some(ByteSize(spec.page_cache)),
            ..self.clone()
        }
    }

    /// Lists the values that the step sets, for the step's line in the printed account of the run.
    fn in_words(&self) -> String {
        let mut words = Vec::new();
        words.extend(self.cores.map(|cores| format!("{cores} core{}", if cores == 1 { "" } else { "s" })));
        words.extend(self.network.map(|rate| format!("network {rate}")));
        words.extend(self.disk.map(|rate| format!("disk {rate}")));
        words.extend(self.seek.map(|span| format!("seek {span}")));
        words.extend(self.page_cache.map(|size| format!("page cache {size}")));
        words.extend(self.heap.map(|size| format!("heap {size}")));
        words.extend(self.tls.map(|is_on| if is_on { "TLS" } else { "no TLS" }.to_owned()));
        for (request, (key, time, _)) in self.costs.keys() {
            words.extend(time.map(|time| match request {
                Some(request) => format!("{request} costs {time} per {key}"),
                None => format!("{key} costs {time}"),
            }));
        }
        words.join(", ")
    }

    /// Returns the nodes of the brokers that the step applies to, and their names for the printed account of the run.
    fn brokers(&self, run: &Runner<'_>, path: &Path) -> Result<(Vec<NodeId>, String), Stop> {
        let Some(Many(roles)) = &self.of else {
            let all = run.world.nodes.broker_nodes().map(|(_, node)| node);
            return Ok((all.collect(), "each broker".to_owned()));
        };
        let (mut nodes, mut names) = (Vec::new(), Vec::new());
        for (index, role) in roles.iter().enumerate() {
            let path = path.key("of").index(index);
            let (node, name) = run.find(role, &path)?;
            if run.world.nodes.broker_nodes().all(|(_, broker)| broker != node) {
                let problem = Problem::new(format!("{name} is not a broker"))
                    .help("only the CPU, disk and network of a broker can be limited, not those of a separate controller");
                return Err(Stop::Bad((path, problem)));
            }
            if !nodes.contains(&node) {
                nodes.push(node);
                names.push(name);
            }
        }
        Ok((nodes, names.join(" and ")))
    }
}

impl Act<Machines> for verb::Machines {
    fn no_effect(machines: &Machines, run: &Runner<'_>) -> Option<String> {
        let (brokers, name) = machines.brokers(run, &Path::default()).ok()?;
        let is_unchanged = |node: &NodeId| {
            run.world.described_machine(*node).is_some_and(|old| machines.over(Some(old)) == *old)
        };
        brokers.iter().all(is_unchanged).then(|| format!("the machine of {name} already has these values"))
    }

    fn act(machines: &Machines, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        let (brokers, name) = machines.brokers(run, &at.argument)?;
        let described = brokers.iter().filter(|node| run.world.described_machine(**node).is_some()).count();
        let changes = machines.in_words();
        run.heading(&match described {
            0 => format!("the machine of {name}: {}", machines.with_defaults().in_words()),
            _ if changes.is_empty() => format!("the machine of {name} has a limited capacity"),
            _ => format!("change the machine of {name}: {changes}"),
        });
        for node in brokers {
            let spec = machines.over(run.world.machine_spec(node));
            run.world.describe_machine(node, spec);
        }
        Ok(())
    }

    fn needs(machines: &Machines, run: &Runner<'_>, at: &At<'_>) -> Option<Needs> {
        match machines.brokers(run, &at.argument).ok()?.0[..] {
            [only] => Some(Needs::Machine(only)),
            _ => Some(Needs::Time),
        }
    }
}
