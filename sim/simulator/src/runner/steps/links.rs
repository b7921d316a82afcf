//! Executes the steps that cut, heal or slow down network links, or reset their connections.

use super::Act;
use crate::base::nodes::{ALL_CLIENTS, CLIENT_PREFIX};
use crate::engine::net::link::{self, CutKind};
use crate::language::grammar::step::links::{Answer, Between, Cut, DropIdle, Link, ListenerWord, SlowLink};
use crate::language::grammar::step::verb;
use crate::language::grammar::words::{Many, Role};
use crate::language::syntax::source::Path;
use crate::runner::{At, EffectTracker, Needs, Runner, Stop};
use crate::story::entry::Voice;
use kafka::endpoint::Listener;
use kafka::ids::NodeId;

/// The resolved `from` and `to` keys of a network fault step: the node names of each side, for printing, and the
/// affected pairs of nodes (one from each side).
struct Sides {
    from: String,
    to: String,
    pairs: Vec<(NodeId, NodeId)>,
}

fn sides(run: &Runner<'_>, from: &Many<Role>, to: &Many<Role>, at: &At<'_>) -> Result<Sides, Stop> {
    let side = |many: &Many<Role>, path: Path| -> Result<(Vec<NodeId>, Vec<String>), Stop> {
        let found = many.0.iter().enumerate().flat_map(|(index, role)| {
            let path = path.index(index);
            expand_role(run, role).into_iter().map(move |role| run.find(&role, &path))
        });
        let found: Vec<(NodeId, String)> = found.collect::<Result<_, _>>()?;
        let (nodes, mut names): (_, Vec<String>) = found.into_iter().unzip();
        if names.iter().any(|name| name == ALL_CLIENTS) {
            names.retain(|name| !name.starts_with(CLIENT_PREFIX));
        }
        Ok((nodes, names))
    };
    let (sources, from) = side(from, at.argument.key("from"))?;
    let (targets, mut to) = side(to, at.argument.key("to"))?;
    // Shorten the printed description of the link when `to` includes every node in `from`: list those nodes only under
    // `from`. If there are several, print "each other" in their place under `to`.
    if targets.len() > 1 && sources.iter().all(|node| targets.contains(node)) {
        to.retain(|name| !from.contains(name));
        if from.len() > 1 {
            to.insert(0, "each other".to_owned());
        }
    }
    let (from, to) = (from.join(", "), to.join(", "));
    let pairs = sources.iter().flat_map(|one| targets.iter().map(move |other| (*one, *other)));
    Ok(Sides { from, to, pairs: pairs.filter(|(one, other)| one != other).collect() })
}

/// Expands a node name from the `from` or `to` key of a network fault step. A KRaft cluster has no ZooKeeper, so there
/// the name `zookeeper` expands to all controllers. `clients` expands to all real clients, or in a run without those to
/// all simulated ones. `operator` expands to all operators. Any other name is returned unchanged.
fn expand_role(run: &Runner<'_>, role: &Role) -> Vec<Role> {
    let nodes = &run.world.nodes;
    match role {
        Role::Node(name) if name == "zookeeper" && !nodes.has_zookeeper() => {
            nodes.controllers().map(|(_, name)| Role::Node(name.to_owned())).collect()
        }
        Role::Node(name) if name == ALL_CLIENTS && nodes.all_clients.is_some() => {
            nodes.external().map(|node| Role::Node(nodes.name(node).to_owned())).collect()
        }
        Role::Node(name)
            if name == ALL_CLIENTS && !run.names().has_real_clients && !run.names().clients.is_empty() =>
        {
            run.names().clients.iter().map(|client| Role::Node(client.name.clone())).collect()
        }
        Role::Node(name) if name == "operator" => {
            nodes.operators().map(|node| Role::Node(nodes.name(node).to_owned())).collect()
        }
        several if several.is_several() => match run.each_node(several) {
            Ok(each) => each.iter().flat_map(|role| expand_role(run, role)).collect(),
            Err(_) => vec![several.clone()],
        },
        role => vec![role.clone()],
    }
}

/// Returns every pair of different nodes with one node from `from` and one from `to`. Skips a role that currently
/// refers to no node, such as `leader of orders-0` while that partition is offline.
fn pairs(run: &Runner<'_>, from: &Many<Role>, to: &Many<Role>) -> Vec<(NodeId, NodeId)> {
    let nodes = |many: &Many<Role>| -> Vec<NodeId> {
        many.0.iter().flat_map(|role| expand_role(run, role)).filter_map(|role| run.who(&role)).collect()
    };
    let (from, to) = (nodes(from), nodes(to));
    let all = from.iter().flat_map(|one| to.iter().map(move |other| (*one, *other)));
    all.filter(|(one, other)| one != other).collect()
}

/// Returns the [`pairs`], or `None` if a role refers to no node. The step then fails with that cause.
fn known_pairs(run: &Runner<'_>, from: &Many<Role>, to: &Many<Role>) -> Option<Vec<(NodeId, NodeId)>> {
    let mut roles = from.0.iter().chain(&to.0).flat_map(|role| expand_role(run, role));
    roles.all(|role| run.who(&role).is_some()).then(|| pairs(run, from, to))
}

/// Returns the network links from each node in `from` to each node in `to`, as (sender, receiver) pairs. If `both` is
/// true, also returns the links in the opposite direction.
fn links(run: &Runner<'_>, from: &Many<Role>, to: &Many<Role>, both: bool) -> Vec<(NodeId, NodeId)> {
    let there = pairs(run, from, to);
    let back = there.iter().filter(|_| both).map(|(one, other)| (*other, *one));
    there.iter().copied().chain(back).collect()
}

/// Reports earlier network faults that had no effect, such as a `cut` during which no message was sent. Only the links
/// in `changing` are checked. Called just before a scenario step heals or reconfigures those links.
fn check_earlier_faults(run: &Runner<'_>, earlier: &mut EffectTracker, changing: &[(NodeId, NodeId)]) {
    run.check_ended(earlier, |needs| match needs {
        Needs::Links(_, links) => links.iter().any(|link| changing.contains(link)),
        _ => false,
    });
}

impl Cut {
    /// Returns what the cut links do with a packet.
    pub fn kind(&self) -> CutKind {
        match self.answer {
            _ if self.proxy => CutKind::Proxy,
            None | Some(Answer::Silent) => CutKind::Silent,
            Some(Answer::Reset) => CutKind::Reset,
            Some(Answer::Unreachable) => CutKind::Unreachable,
        }
    }

    fn of_links(&self) -> link::Cut {
        link::Cut { kind: self.kind(), is_both_ways: !self.one_way }
    }

    /// Returns why a cut of one listener would change nothing.
    fn why_listener_is_not_blocked(&self, word: ListenerWord, run: &Runner<'_>) -> Option<String> {
        let (network, listener) = (&run.world.kernel.network, Listener::from(word));
        let connects = |node: NodeId| match listener {
            Listener::Clients => !network.addresses.is_server(node),
            Listener::Brokers => network.addresses.has_listener(node, Listener::Brokers),
            Listener::Controllers => !run.world.nodes.slot(node).process.is_client(),
        };
        let mut pairs = known_pairs(run, &self.from, &self.to)?;
        pairs.retain(|(one, other)| connects(*one) && network.addresses.has_listener(*other, listener));
        if pairs.is_empty() {
            return Some(format!("no node in `from` connects to a listener for {word} of a node in `to`"));
        }
        let is_so =
            |pair: &(NodeId, NodeId)| network.listener_cuts.get(*pair, listener) == Some(self.of_links());
        pairs.iter().all(is_so).then(|| "this listener is already blocked".to_owned())
    }
}

impl Act<Cut> for verb::Cut {
    fn no_effect(cut: &Cut, run: &Runner<'_>) -> Option<String> {
        if let Some(listener) = cut.listener {
            return cut.why_listener_is_not_blocked(listener, run);
        }
        let links = &run.world.kernel.network.links;
        let is_so = |one, other| links.cut_kind(one, other) == Some(cut.kind());
        let is_cut = |(one, other)| is_so(one, other) && (cut.one_way || is_so(other, one));
        let all_cut = known_pairs(run, &cut.from, &cut.to)?.into_iter().all(is_cut);
        all_cut.then(|| "the network links in this step are already cut".to_owned())
    }

    fn act(cut: &Cut, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        let Sides { from, to, pairs } = sides(run, &cut.from, &cut.to, at)?;
        let how = match cut.kind() {
            CutKind::Silent => "",
            CutKind::Reset => ", with resets",
            CutKind::Unreachable => ", with \"unreachable\"",
            CutKind::Proxy => ", at a proxy",
        };
        let end = cut.listener.map_or(to.clone(), |listener| format!("{to} (the listener for {listener})"));
        run.heading(&match cut.one_way {
            true => format!("cut the link {from} → {end} in this direction only{how}"),
            false => format!("cut the link {from} ↮ {end}{how}"),
        });
        for (one, other) in pairs {
            match cut.listener {
                Some(listener) => run.world.cut_listener((one, other), listener.into(), cut.of_links()),
                None => run.world.cut(one, other, cut.of_links()),
            }
        }
        Ok(())
    }

    fn needs(cut: &Cut, run: &Runner<'_>, _: &At<'_>) -> Option<Needs> {
        // Without a proxy, a cut in one direction also stops the acknowledgements of the other.
        let links = links(run, &cut.from, &cut.to, !(cut.one_way && cut.proxy));
        // A cut of all real clients stops their SYNs at the brokers' ports, where the simulated network sees none.
        let all_clients = run.world.nodes.external().next().filter(|_| !cut.proxy);
        let closes_ports =
            all_clients.is_some_and(|all| links.iter().any(|(from, to)| [*from, *to].contains(&all)));
        Some(if closes_ports { Needs::Time } else { Needs::links(links) })
    }
}

impl Act<Link> for verb::Heal {
    fn ends(link: &Link, run: &Runner<'_>, earlier: &mut EffectTracker) {
        check_earlier_faults(run, earlier, &links(run, &link.from, &link.to, true));
    }

    fn no_effect(link: &Link, run: &Runner<'_>) -> Option<String> {
        let network = &run.world.kernel.network;
        let is_cut_from =
            |one, other| network.links.is_cut(one, other) || network.listener_cuts.any(one, other);
        let is_cut = |(one, other)| is_cut_from(one, other) || is_cut_from(other, one);
        let any_cut = known_pairs(run, &link.from, &link.to)?.into_iter().any(is_cut);
        (!any_cut).then(|| "none of these links is cut".to_owned())
    }

    fn act(link: &Link, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        let Sides { from, to, pairs } = sides(run, &link.from, &link.to, at)?;
        run.heading(&format!("heal the link {from} ↔ {to}"));
        for (one, other) in pairs {
            run.world.heal(one, other);
            run.world.heal(other, one);
        }
        Ok(())
    }
}

impl Between {
    /// Expands the two nodes that a step names into pairs of nodes. The node `clients` expands to every real client.
    fn pairs(
        run: &Runner<'_>,
        (one, other): (NodeId, NodeId),
    ) -> impl Iterator<Item = (NodeId, NodeId)> + use<> {
        let nodes = &run.world.nodes;
        let (one, other) = if Some(other) == nodes.all_clients { (other, one) } else { (one, other) };
        let ones = if Some(one) == nodes.all_clients { nodes.external().collect() } else { vec![one] };
        ones.into_iter().map(move |one| (one, other))
    }
}

impl Act<Between> for verb::Reset {
    fn no_effect(reset: &Between, run: &Runner<'_>) -> Option<String> {
        let (one, other) = (run.who(&reset.between[0])?, run.who(&reset.between[1])?);
        let connected = Between::pairs(run, (one, other))
            .any(|(one, other)| run.world.kernel.network.are_connected(one, other));
        (!connected).then(|| "the two nodes have no open connection".to_owned())
    }

    fn act(reset: &Between, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        let path = at.argument.key("between");
        let (one, first) = run.find(&reset.between[0], &path.index(0))?;
        let (other, second) = run.find(&reset.between[1], &path.index(1))?;
        run.heading(&format!("reset the connections between {first} and {second}"));
        Between::pairs(run, (one, other)).for_each(|(one, other)| run.world.reset_connections(one, other));
        Ok(())
    }
}

impl Act<SlowLink> for verb::SlowLink {
    fn ends(link: &SlowLink, run: &Runner<'_>, earlier: &mut EffectTracker) {
        check_earlier_faults(run, earlier, &links(run, &link.from, &link.to, !link.one_way));
    }

    fn no_effect(link: &SlowLink, run: &Runner<'_>) -> Option<String> {
        let links = &run.world.kernel.network.links;
        let (latency, jitter) = (link.latency.map(|span| span.0), link.jitter.map(|span| span.0));
        let is_so = |one, other| {
            links.is_shaped(one, other, latency, jitter, link.bandwidth)
                && link.loss.is_none_or(|loss| loss.0 == links.loss(one, other))
        };
        let mut pairs = known_pairs(run, &link.from, &link.to)?.into_iter();
        let all = pairs.all(|(one, other)| is_so(one, other) && (link.one_way || is_so(other, one)));
        all.then(|| "the network link already has the values that this step sets".to_owned())
    }

    fn act(link: &SlowLink, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        let Sides { from, to, pairs } = sides(run, &link.from, &link.to, at)?;
        let mut shape = Vec::new();
        shape.extend(link.latency.map(|span| format!("latency {span}")));
        shape.extend(link.jitter.map(|span| format!("jitter {span}")));
        shape.extend(link.bandwidth.map(|bytes| format!("bandwidth {bytes} bytes per second")));
        shape.extend(link.loss.map(|share| format!("loss {share}")));
        run.heading(&format!("set the link {from} → {to} to {}", shape.join(", ")));
        let (latency, jitter) = (link.latency.map(|span| span.0), link.jitter.map(|span| span.0));
        let mut change = |from, to| {
            run.world.shape_link(from, to, latency, jitter, link.bandwidth);
            if let Some(loss) = link.loss {
                run.world.lose_packets(from, to, loss.0);
            }
        };
        for (one, other) in pairs {
            change(one, other);
            if !link.one_way {
                change(other, one);
            }
        }
        Ok(())
    }

    fn needs(link: &SlowLink, run: &Runner<'_>, _: &At<'_>) -> Option<Needs> {
        Some(Needs::links(links(run, &link.from, &link.to, !link.one_way)))
    }
}

impl Act<DropIdle> for verb::DropIdle {
    fn act(link: &DropIdle, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        let Sides { from, to, pairs } = sides(run, &link.from, &link.to, at)?;
        run.heading(&format!("the link {from} → {to} drops connections that are idle for {}", link.after));
        for (opener, acceptor) in pairs {
            run.world.drop_idle_connections(opener, acceptor, link.after.0, link.reset);
        }
        Ok(())
    }

    fn needs(link: &DropIdle, run: &Runner<'_>, _: &At<'_>) -> Option<Needs> {
        Some(Needs::links(links(run, &link.from, &link.to, true)))
    }
}

impl Runner<'_> {
    /// Adds a line to the story for each dropped connection that a node has just tried to use.
    #[cold]
    pub(crate) fn report_dropped_connections(&mut self) {
        for (opener, acceptor) in std::mem::take(&mut self.world.kernel.network.idle.newly_dropped) {
            let (opener, acceptor) = (self.world.nodes.name(opener), self.world.nodes.name(acceptor));
            let text = format!(
                "The link has dropped the idle connection from {opener} to {acceptor}, without telling either."
            );
            self.world.recorder.say(Voice::Says, &text);
        }
    }
}
