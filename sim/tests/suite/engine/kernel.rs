//! Tests the simulation kernel: wake-ups, inboxes, CPU time, busy loops, commands, clocks and incarnations.

use crate::probe::*;
use kafka::command::NodeCommand;
use kafka::ids::NodeId;
use kafka::time::{Micros, Time, Timestamp};
use simulator::base::facts::{DiskFault, Survives};
use simulator::base::nodes::Status;
use simulator::simulation::World;

const ONE: NodeId = NodeId(1);

fn told_at(world: &mut World, at: u64, node: u16, words: &str) {
    world.submit_at(Time(at), NodeId(node), NodeCommand::DeleteZnode(words.to_owned()));
}

#[test]
fn a_node_is_woken_once_at_its_deadline() {
    let mut world = world(2, 0);
    order(&mut world, 1, "alarm 5000");
    pass(&mut world, 4_800);
    assert_eq!(probe(&world, 1).wakes, 0, "at {:?}", world.now());
    pass(&mut world, 100_000);
    assert_eq!((probe(&world, 1).wakes, when(&world, 1, "wake")), (1, 5000));
}

#[test]
fn a_moved_deadline_leaves_no_stale_event() {
    let mut world = world(2, 0);
    let before = world.events();
    for at in [90_000, 50_000, 70_000, 60_000] {
        order(&mut world, 1, &format!("alarm {at}"));
    }
    order(&mut world, 0, "alarm 5000");
    order(&mut world, 0, "clear");
    assert_eq!(world.kernel.scheduler.queue.len(), 0, "deadlines must not be in the event queue");
    pass(&mut world, 200_000);
    assert_eq!((probe(&world, 1).wakes, when(&world, 1, "wake")), (1, 60_000));
    assert_eq!(probe(&world, 0).wakes, 0, "a cleared deadline must not wake the node");
    assert_eq!(world.events() - before, 2 + 6 + 1, "two starts, six commands, one wake");
}

#[test]
fn a_deadline_in_the_past_fires_right_after_the_step() {
    let mut world = world(2, 0);
    pass(&mut world, 1000);
    order(&mut world, 1, "alarm 3");
    assert_eq!(when(&world, 1, "wake"), 1000 + 10);
}

#[test]
fn a_busy_node_processes_arrivals_in_order_as_one_event_each() {
    let mut world = world(3, 0);
    tell(&mut world, 1, "connect 2 data");
    tell(&mut world, 0, "connect 2 data");
    pass(&mut world, 10_000);
    world.slow_cpu(NodeId(2), 500);
    let before = world.events();
    let sent = world.now().0;
    tell(&mut world, 1, "send0 2 data a");
    tell(&mut world, 0, "send0 2 data b");
    tell(&mut world, 1, "send0 2 data c");
    pass(&mut world, 50_000);
    let arrival = sent + 10 + 1000;
    let times: Vec<u64> = ["request a from 1", "request b from 0", "request c from 1"]
        .map(|line| when(&world, 2, line))
        .to_vec();
    assert_eq!(times, [arrival, arrival + 5000, arrival + 10_000], "500 times 10 µs each");
    assert_eq!(world.events() - before, 3 + 3, "three commands, three requests");
    assert_eq!(world.cpu_time(NodeId(2)), Micros(10 + 15_000));
}

#[test]
fn a_paused_node_processes_its_inbox_only_when_it_resumes() {
    let mut world = world(3, 0);
    tell(&mut world, 1, "connect 2 data");
    pass(&mut world, 10_000);
    order(&mut world, 2, "alarm 50000");
    world.pause(NodeId(2));
    for name in ["a", "b"] {
        order(&mut world, 1, &format!("send0 2 data {name}"));
    }
    order(&mut world, 1, "connect 2 1");
    pass(&mut world, 100_000);
    assert!(log(&world, 2).is_empty());
    assert_eq!(
        log(&world, 1).last(),
        Some(&"connected 2 1"),
        "a paused node's machine still accepts connections"
    );
    world.resume(NodeId(2));
    let resumed = world.now().0;
    pass(&mut world, 5_000);
    assert_eq!(log(&world, 2), ["request a from 1", "wake", "request b from 1"]);
    assert_eq!(when(&world, 2, "request a from 1"), resumed);
    assert_eq!(when(&world, 2, "wake"), resumed + 10, "the wake-up follows the processing of request a");
    world.pause(NodeId(2));
    world.kill(NodeId(2));
    assert_eq!(world.nodes.slot(NodeId(2)).status, Status::Down, "a paused process can be killed");
}

#[test]
fn a_wake_that_is_always_due_and_an_inbox_that_is_never_empty_share_the_cpu() {
    let mut world = world(2, 0);
    order(&mut world, 1, "spin 1000000");
    for at in 0..100 {
        told_at(&mut world, 10_000, 1, &format!("alarm {}", 500 + at));
    }
    let before = probe(&world, 1).wakes;
    while world.now() < Time(12_500) && world.step(Time(12_500)).is_some() {}
    let wakes = probe(&world, 1).wakes - before;
    assert!(wakes > 10, "{wakes}");
    let later = world.events();
    pass(&mut world, 5_000);
    assert!(world.events() > later);
}

#[test]
fn idle_iterations_of_a_busy_loop_are_merged_up_to_the_next_event() {
    let mut world = world(2, 0);
    order(&mut world, 1, "spin 10000000");
    let (events, cpu, at) = (world.events(), world.cpu_time(ONE), world.now().0);
    pass(&mut world, 5_000_000);
    let taken = world.cpu_time(ONE).0 - cpu.0;
    assert!((4_990_000..=5_010_000).contains(&taken), "the node must use all of its CPU time: {taken}");
    let counted = world.events() - events;
    assert!((4_000..6_000).contains(&counted), "about one event per millisecond: {counted}");
    // Check that a command still reaches the test node during its busy loop. The node handles the command at the end of
    // the current loop iteration, which takes 10 µs.
    let asked = world.now().0 + 123;
    told_at(&mut world, asked, 1, "draw");
    pass(&mut world, 10_000);
    assert_eq!(probe(&world, 1).drawn.len(), 1);
    // The test node was told to run a busy loop for 10 seconds. The loop must stop by itself at that time, at most a
    // millisecond late.
    pass(&mut world, 10_000_000 - at);
    let (wakes, events) = (probe(&world, 1).wakes, world.events());
    pass(&mut world, 5_000_000);
    assert_eq!((probe(&world, 1).wakes, world.events()), (wakes, events));
    assert_eq!(world.step(Time::NEVER), None, "no event remains");
    assert_eq!(world.next_at(), None);
}

#[test]
fn a_busy_loop_is_interrupted_at_the_end_of_an_iteration() {
    let mut world = world(2, 0);
    order(&mut world, 1, "spin 10000000");
    // Measure how long a command waits while the test node is in a busy loop. Submit each command only when it is due.
    // The simulator then cannot know in advance when the loop will be interrupted.
    let mut late = Vec::new();
    for wait in [137, 1, 999, 500] {
        pass(&mut world, wait);
        let asked = world.now().0;
        tell(&mut world, 1, "draw");
        while probe(&world, 1).drawn.len() == late.len() {
            world.step(Time::NEVER).expect("the command is pending");
        }
        late.push(world.now().0 - asked);
    }
    assert!(late.iter().all(|late| *late <= 20), "{late:?}");
}

#[test]
fn scheduled_commands_run_at_their_time_and_in_order() {
    let mut world = world(2, 0);
    for (at, words) in [(9_000, "alarm 9500"), (3_000, "alarm 3500"), (3_000, "alarm 3700")] {
        told_at(&mut world, at, 1, words);
    }
    pass(&mut world, 20_000);
    let wakes: Vec<u64> = probe(&world, 1).log.iter().skip(1).map(|(at, _)| at.0).collect();
    assert_eq!(wakes, [3_700, 9_500], "the second command at 3 ms replaced the first one's alarm");
    told_at(&mut world, 5, 1, "draw");
    pass(&mut world, 10);
    assert_eq!(probe(&world, 1).drawn.len(), 1, "a command scheduled in the past runs at once");
}

#[test]
fn a_killed_node_loses_its_memory_and_the_commands_sent_to_it() {
    let mut world = world(2, 0);
    order(&mut world, 1, "alarm 50000");
    world.kill(ONE);
    order(&mut world, 1, "alarm 60000");
    pass(&mut world, 100_000);
    assert_eq!(world.nodes.slot(ONE).life, 1);
    assert!(probe(&world, 1).log.is_empty(), "a killed process keeps no state");
    world.restart(ONE);
    world.restart(ONE);
    pass(&mut world, 100_000);
    let slot = world.nodes.slot(ONE);
    assert_eq!((slot.life, slot.status), (2, Status::Up));
    assert_eq!(probe(&world, 1).log.len(), 1);
    assert_eq!(when(&world, 1, "start"), 100_200);
}

#[test]
fn disk_calls_take_cpu_time_and_a_killed_process_leaves_its_page_cache() {
    let mut world = world(2, 0);
    let before = world.cpu_time(ONE).0;
    tell(&mut world, 1, "write");
    tell(&mut world, 1, "flush");
    tell(&mut world, 1, "draw");
    while probe(&world, 1).drawn.is_empty() {
        world.step(Time::NEVER).expect("a command is pending");
    }
    let cost = world.now().0 - before;
    assert!((520..600).contains(&cost), "two steps, file name operations, and a flush of 500 µs: {cost}");
    order(&mut world, 1, "write");
    world.kill(ONE);
    assert_eq!(world.disk(ONE).read_path("/file").as_deref(), Some(&b"xx"[..]));
    world.power_off(ONE, Survives::Nothing);
    assert_eq!(world.disk(ONE).read_path("/file").as_deref(), Some(&b"x"[..]), "only flushed data survives");
    world.restart(ONE);
    order(&mut world, 1, "write");
    let mut histories = Vec::new();
    for seed in 0..20 {
        let mut fork = world.clone();
        assert!(fork.disk_fault(ONE, DiskFault::Slow(seed)));
        order(&mut fork, 1, "write");
        fork.power_off(ONE, Survives::SomePrefix);
        histories.push(fork.disk(ONE).read_path("/file"));
    }
    assert!(
        histories.iter().all(|history| *history == histories[0]),
        "depends only on the seed, node and incarnation"
    );
    assert!(world.disk_fault(ONE, DiskFault::Wipe));
    assert_eq!(world.disk(ONE).read_path("/file"), None);
}

#[test]
fn a_nodes_random_numbers_depend_only_on_its_incarnation_and_their_count() {
    let draws = |world: &mut World, node: u16, count: usize| -> Vec<u64> {
        (0..count).for_each(|_| order(world, node, "draw"));
        probe(world, node).drawn.clone()
    };
    let mut world = world(3, 9);
    let mut other = world.clone();
    pass(&mut world, 1000);
    let first = draws(&mut world, 1, 3);
    draws(&mut other, 2, 5);
    pass(&mut other, 1000);
    assert_eq!(draws(&mut other, 1, 3), first, "independent of the time and of other nodes");
    world.kill(ONE);
    world.restart(ONE);
    let second = draws(&mut world, 1, 3);
    assert!(second.iter().all(|draw| !first.contains(draw)));
}

#[test]
fn wall_clocks_step_and_drift_and_virtual_time_does_not() {
    let mut world = world(2, 0);
    pass(&mut world, 1_000_000);
    assert_eq!(world.wall_clock(ONE), Timestamp(1_600_000_001_000));
    world.step_clock(ONE, -3_000);
    world.skew_clock(ONE, 100_000);
    pass(&mut world, 1_000_000);
    assert_eq!(world.wall_clock(ONE), Timestamp(1_599_999_999_100));
    assert_eq!(world.wall_clock(NodeId(0)), Timestamp(1_600_000_002_000));
    assert_eq!(world.now(), Time(2_000_000));
}

#[test]
fn every_event_is_counted_once_and_numbered_in_order() {
    let mut world = world(3, 2);
    tell(&mut world, 1, "connect 2 data");
    told_at(&mut world, 9_000, 1, "send 2 data a");
    let mut numbers = Vec::new();
    while let Some(event) = world.step(Time(50_000)) {
        numbers.push(event.0);
    }
    // The simulation must have handled nine events. Three events start the three nodes. Three open the connection: the
    // connect command, the TCP SYN and the completion. The last three are the send command, the request and the
    // response.
    assert_eq!(numbers, (0..9).collect::<Vec<_>>());
    assert_eq!((world.events(), world.now()), (9, Time(50_000)));
}
