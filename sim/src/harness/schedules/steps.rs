//! Builds the steps that several kinds of faults, and the recovery from them, have in common.

use kafka::messages::ApiKey;
use kafka::time::Micros;
use simulator::base::real_programs::instance::InstanceId;
use simulator::engine::net::link::CutKind;
use simulator::language::grammar::network::Answer;
use simulator::language::grammar::step::{Cut, InstanceStep, Link, Messages, Sentence, Skip, Step};
use simulator::language::grammar::words::{Many, Role, Span};
use simulator::trials::draw::Draw;

/// The name of the node that stands for all real clients.
pub const CLIENTS: &str = "clients";

pub fn seconds(count: u64) -> Micros {
    Micros(count * 1_000_000)
}

pub fn node(name: &str) -> Role {
    Role::Node(name.to_owned())
}

pub fn wait(span: Micros) -> Step {
    Step::RunFor(Span(span))
}

pub fn skip(span: Micros) -> Step {
    Step::Skip(Skip::of(Span(span)))
}

pub fn say(text: &str) -> Step {
    Step::Say(Sentence::Always(text.to_owned()))
}

/// Returns the argument of a fault that hits an instance at once.
pub fn to_instance(id: InstanceId) -> InstanceStep {
    InstanceStep { service: id.service, instance: Some(id.number), ..InstanceStep::default() }
}

pub fn link(from: &[&str], to: &[&str]) -> Link {
    let nodes = |names: &[&str]| Many(names.iter().copied().map(node).collect());
    Link { from: nodes(from), to: nodes(to) }
}

/// The directions in which a link is cut.
#[derive(Copy, Clone, PartialEq, Eq)]
pub enum Direction {
    OneWay,
    Both,
}

/// Returns what a random cut does with a packet. Most real ones drop it.
pub fn kind_of_cut(draw: Draw) -> CutKind {
    use CutKind::{Proxy, Reset, Silent, Unreachable};
    draw.of(5, &[Silent, Silent, Silent, Reset, Unreachable, Proxy])
}

/// Returns the steps that cut a link, and heal it after `span`.
pub fn cut(link: Link, direction: Direction, kind: CutKind, span: Micros) -> Vec<Step> {
    let Link { from, to } = link.clone();
    let answer = match kind {
        CutKind::Silent | CutKind::Proxy => None,
        CutKind::Reset => Some(Answer::Reset),
        CutKind::Unreachable => Some(Answer::Unreachable),
    };
    let proxy = kind == CutKind::Proxy;
    let cut = Cut { one_way: direction == Direction::OneWay, answer, proxy, ..Cut::between(from, to) };
    vec![Step::Cut(cut), wait(span), Step::Heal(link)]
}

/// Selects all requests of one API from one node.
pub fn requests(api: ApiKey, from: &str) -> Messages {
    Messages {
        api: Some(api.name().to_owned()),
        from: Some(node(from)),
        to: None,
        response: false,
        count: None,
        name: None,
    }
}

/// Returns the steps that restart a node after an unclean shutdown.
pub fn restart(name: &str, has_zookeeper_session: bool) -> Vec<Step> {
    let mut steps = Vec::new();
    // A broker exits at start-up if the ZooKeeper session of its previous process has not expired yet.
    if has_zookeeper_session {
        steps.extend([Step::ExpireSession(node(name)), wait(Micros::from_millis(100))]);
    }
    steps.push(Step::restart(node(name)));
    steps
}

/// Allows each fault among `steps` to have no effect, because it is chosen without knowing what clients do next.
pub fn allowing_no_effect(steps: Vec<Step>) -> Vec<Step> {
    let allow = |step| match step {
        Step::RunFor(_) | Step::Skip(_) | Step::Say(_) => step,
        fault => Step::AllowNoEffect(Box::new(fault)),
    };
    steps.into_iter().map(allow).collect()
}

/// Returns about how long some steps take.
pub fn duration(steps: &[Step]) -> Micros {
    let of_step = |step: &Step| match step.bare() {
        Step::RunFor(span) => span.0,
        Step::RunUntil(_) => seconds(2),
        // Each of three brokers waits for the session of its previous process.
        Step::RollingRestart(_) => seconds(38),
        _ => Micros::ZERO,
    };
    steps.iter().map(of_step).fold(Micros::ZERO, |sum, span| sum + span)
}

/// Replaces the name that a generated step gives itself or releases.
pub fn renamed(mut step: Step, name: &str) -> Step {
    let own = match step.bare_mut() {
        Step::Release(own) => Some(own),
        Step::Hold(messages) | Step::Drop(messages) => messages.name.as_mut(),
        Step::Delay(delay) => delay.name.as_mut(),
        Step::Respond(respond) => respond.name.as_mut(),
        _ => None,
    };
    if let Some(own) = own {
        name.clone_into(own);
    }
    step
}
