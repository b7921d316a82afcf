//! Tests that the simulation is deterministic. The hash of a run's events must stay the same in these cases:
//!
//! - The run is repeated with the same seed.
//! - A clone of the simulation continues the run.
//! - The run takes place inside a madsim runtime instead of outside.

use crate::probe::busy::{run, workload};
use crate::probe::*;
use kafka::command::NodeCommand;
use kafka::ids::NodeId;
use kafka::time::{Micros, Time};
use simulator::engine::kernel::host::host;
use simulator::simulation::World;

#[test]
fn a_seed_always_gives_the_same_run() {
    let mut hashes = Vec::new();
    for seed in 0..20 {
        let first = run(&mut workload(seed), 1, |_, _| ());
        assert_eq!(first, run(&mut workload(seed), 1, |_, _| ()), "seed {seed}");
        assert!(first.0 > 500, "too few events: {}", first.0);
        hashes.push(first.1);
    }
    hashes.sort_unstable();
    hashes.dedup();
    assert_eq!(hashes.len(), 20, "each seed must have a different hash");
    assert_ne!(run(&mut workload(3), 1, |_, _| ()), run(&mut workload(3), 2, |_, _| ()));
}

#[test]
fn a_fork_from_any_point_continues_like_the_original() {
    for seed in 0..6 {
        let mut forks = Vec::new();
        let original = run(&mut workload(seed), seed, |_, world| forks.push(world.clone()));
        for mut fork in forks {
            assert_eq!(run(&mut fork, seed, |_, _| ()), original, "seed {seed}");
        }
    }
}

#[test]
fn a_fork_at_any_event_does_not_affect_the_original() {
    let mut world = workload(5);
    let until = Time(80_000);
    let mut forks = Vec::new();
    while world.step(until).is_some() {
        if world.events().is_multiple_of(17) {
            forks.push(world.clone());
        }
    }
    assert!(forks.len() > 20, "{}", forks.len());
    for mut fork in forks {
        while fork.step(until).is_some() {}
        assert_eq!((fork.events(), fork.hash()), (world.events(), world.hash()));
    }
}

#[test]
fn running_in_small_time_slices_gives_the_same_hash() {
    for seed in [0, 4] {
        let mut whole = workload(seed);
        whole.submit_at(Time(5_000), NodeId(1), NodeCommand::DeleteZnode("spin 60000".to_owned()));
        let mut pieces = whole.clone();
        pass(&mut whole, 100_000);
        for _ in 0..1000 {
            pass(&mut pieces, 100);
        }
        assert_eq!((pieces.events(), pieces.hash()), (whole.events(), whole.hash()));
    }
}

#[test]
fn random_tie_breaking_changes_the_order_and_depends_on_the_seed() {
    let tied = |seed: u64| {
        let mut world = workload(seed);
        world.draw_ties();
        run(&mut world, 1, |_, _| ())
    };
    assert_eq!(tied(7), tied(7));
    assert_ne!(tied(7).1, run(&mut workload(7), 1, |_, _| ()).1);
}

#[test]
fn random_tie_breaking_allows_both_orders_and_never_reorders_a_channel() {
    let mut first = [0; 2];
    for seed in 1..30 {
        let network = simulator::base::spec::NetworkSpec { jitter: Micros::ZERO, ..Default::default() };
        let mut world = world_with(3, seed, network);
        world.draw_ties();
        tell(&mut world, 0, "connect 2 data");
        tell(&mut world, 1, "connect 2 data");
        pass(&mut world, 10_000);
        for name in ["a", "b", "c"] {
            tell(&mut world, 0, &format!("send0 2 data {name}"));
            tell(&mut world, 1, &format!("send0 2 data {name}"));
        }
        pass(&mut world, 10_000);
        let seen = log(&world, 2);
        for node in 0..2 {
            let own: Vec<&&str> =
                seen.iter().filter(|line| line.ends_with(&format!("from {node}"))).collect();
            assert!(own.is_sorted() && own.len() == 3, "{own:?}");
        }
        first[usize::from(seen[0].ends_with('1'))] += 1;
    }
    assert!(first.iter().all(|count| *count > 3), "{first:?}");
}

#[test]
fn a_madsim_host_does_not_change_the_run() {
    for seed in 0..5 {
        let bare = run(&mut workload(seed), seed, |_, _| ());
        assert_eq!(host(seed, || run(&mut workload(seed), seed, |_, _| ())), bare);
    }
}

#[test]
fn a_world_is_send_sync_and_clone() {
    fn check<T: Send + Sync + Clone>() {}
    check::<World>();
}

#[test]
fn a_fixed_run_has_its_recorded_hash() {
    // The expected hash of this run changes if the encoding of events, the latencies or the simulated CPU costs change.
    // It must be the same on every machine, in every build, and inside or outside a madsim runtime.
    assert_eq!(run(&mut workload(11), 3, |_, _| ()), (610, 15160373521962122562));
}
