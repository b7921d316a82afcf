//! Tests of `simulator::engine::disk::write_back`.

use kafka::time::Time;
use simulator::base::spec::EXPIRES_AFTER;
use simulator::engine::disk::write_back::WriteBack;

#[test]
fn data_is_written_back_at_the_first_check_after_it_expires() {
    let second = |seconds: u64| Time(seconds * 1_000_000);
    let first = |since: Time, a_look: Time| {
        let is_over =
            |now: &u64| WriteBack { now: second(*now), after: Some(EXPIRES_AFTER), a_look }.is_over(since);
        (0..100).find(is_over)
    };
    assert_eq!(first(second(0), Time::ZERO), Some(30));
    assert_eq!(first(Time(1), Time::ZERO), Some(35));
    assert_eq!(first(second(5), Time::ZERO), Some(35));
    assert_eq!(first(second(7), Time::ZERO), Some(40));
    assert_eq!(first(second(7), second(3)), Some(38));
    assert!(!WriteBack { now: second(1_000_000), ..WriteBack::default() }.is_over(Time::ZERO));
}
