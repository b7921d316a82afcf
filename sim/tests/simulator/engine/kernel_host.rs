//! Tests of `simulator::engine::kernel::host`.

#![cfg(madsim)]

use kafka::time::Time;
use simulator::engine::kernel::host::{follow, host, host_name};

#[test]
fn a_run_gives_its_result_and_its_clock_follows() {
    let elapsed = host(7, || {
        follow(Time(2_500_000));
        follow(Time(1_000_000));
        madsim::time::TimeHandle::try_current().map(|clock| clock.elapsed().as_millis())
    });
    // Without the feature `madsim`, a run has no runtime and so no clock.
    assert_eq!(elapsed, if host_name() == "madsim" { Some(2500) } else { None });
    follow(Time(1));
}
