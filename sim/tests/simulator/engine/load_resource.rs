//! Tests of `simulator::engine::load::resource`.

use kafka::time::Time;
use simulator::engine::load::resource::Resource;
use simulator::engine::load::usage::ResourceUsage;

/// Submits jobs of the given microseconds at time 0, and returns the time at which each finishes, in order.
fn finish_times(units: u32, jobs: &[u64]) -> (Vec<(usize, u64)>, ResourceUsage) {
    let mut resource = Resource::new(units, Time::ZERO);
    for (number, micros) in jobs.iter().enumerate() {
        resource.submit(micros * 1000, number, Time::ZERO);
    }
    let mut finished = Vec::new();
    while resource.next_finish() != Time::NEVER {
        let now = resource.next_finish();
        finished.push((resource.take_finished(now).unwrap(), now.0));
    }
    let end = Time(finished.last().unwrap().1);
    (finished, resource.usage(end))
}

#[test]
fn jobs_run_at_full_speed_while_each_has_a_unit() {
    let (finished, usage) = finish_times(2, &[100, 30]);
    assert_eq!(finished, [(1, 30), (0, 100)]);
    assert_eq!((usage.busy.0, usage.capacity.0, usage.waited.0), (130, 200, 0));
}

#[test]
fn jobs_share_a_unit_equally() {
    let (finished, usage) = finish_times(1, &[1000, 10, 10]);
    assert_eq!(finished, [(1, 30), (2, 30), (0, 1020)]);
    assert_eq!((usage.busy.0, usage.waited.0), (1020, 60));
}
