//! What a fault of the network means for the `connect` call of a real program.

use crate::host::Reach;
use kafka::time::{Micros, Time};
use simulator::base::spec::Vacant;
use simulator::engine::net::Network;
use simulator::engine::net::blocked::Passage;
use simulator::engine::net::link::CutKind;
use simulator::engine::net::retransmission::{Retransmission, Segment};
use std::sync::LazyLock;
use std::time::Duration;

/// When a SYN is repeated, and at last when the kernel gives up.
static SYN_TIMES: LazyLock<Vec<Duration>> = LazyLock::new(|| {
    let first = Retransmission::start(Segment::Handshake, Time::ZERO, Micros::ZERO);
    let timers =
        std::iter::successors(Some(first), |timer| (!timer.gives_up(false)).then(|| timer.backed_off()));
    timers.map(|timer| Duration::from_micros(timer.due.0)).collect()
});

/// Returns the reach of a port that answers no SYN.
pub(crate) fn silence() -> Reach {
    Reach::Silent(&SYN_TIMES)
}

/// Returns the reach of an address that no machine has.
pub(crate) fn vacancy(vacant: Vacant) -> Reach {
    match vacant {
        Vacant::Silent => silence(),
        Vacant::Reset => Reach::Refused,
        Vacant::Unreachable => {
            let before =
                SYN_TIMES.partition_point(|time| *time < Duration::from_micros(Network::ARP_TIMEOUT.0));
            Reach::Vacant(&SYN_TIMES[..=before])
        }
    }
}

/// Returns the reach over a link that may be cut towards the port (`there`), and in the other direction (`back`).
pub(crate) fn reach_over(there: Option<CutKind>, back: Option<CutKind>) -> Reach {
    match Passage::of(Segment::Handshake, there, back) {
        Passage::Open => Reach::Open,
        Passage::Held => Reach::Held,
        Passage::Dropped | Passage::Unacknowledged => silence(),
        Passage::Rejected if there == Some(CutKind::Unreachable) => Reach::Unreachable,
        Passage::Rejected => Reach::Refused,
    }
}

/// Returns the reach of a broker's port. `links` has the reach over the link of each real client, and `machine` what
/// the broker's machine does with a SYN that arrives.
///
/// Only its first request tells to which client a connection belongs. So the links decide only if they all agree, and
/// otherwise that request meets the fault. A proxy accepts the connection in any case.
pub(crate) fn reach_of_broker(links: impl IntoIterator<Item = Reach>, machine: Reach) -> Reach {
    let mut links = links.into_iter();
    match links.next() {
        Some(first) if !matches!(first, Reach::Open | Reach::Held) && links.all(|other| other == first) => {
            first
        }
        _ => machine,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn connect_meets_a_cut_as_on_linux() {
        let both_ways = |kind| reach_over(Some(kind), Some(kind));
        assert_eq!(both_ways(CutKind::Reset), Reach::Refused);
        assert_eq!(both_ways(CutKind::Unreachable), Reach::Unreachable);
        assert_eq!(reach_over(None, Some(CutKind::Reset)), both_ways(CutKind::Silent));
        let Reach::Silent(times) = both_ways(CutKind::Silent) else { panic!("the cut is silent") };
        let seconds = Vec::from_iter(times.iter().map(Duration::as_secs));
        assert_eq!(seconds, [1, 2, 3, 4, 5, 7, 11, 19, 35, 68, 134]);
        assert_eq!(vacancy(Vacant::Unreachable), Reach::Vacant(&times[..3]));
    }

    #[test]
    fn a_port_is_closed_only_if_it_is_for_all_clients() {
        assert_eq!(reach_of_broker([silence(), silence()], Reach::Refused), silence());
        assert_eq!(reach_of_broker([silence(), Reach::Open], Reach::Refused), Reach::Refused);
        assert_eq!(reach_of_broker([Reach::Held], Reach::Open), Reach::Open);
    }
}
