//! Tests of `simulator::causes::scenario_causes::defaults`.

use kafka::config::ConfigKind;
use kafka::era::{Era, Release};
use simulator::causes::scenario_causes::defaults::ChangedDefault;

#[test]
fn the_default_of_unclean_elections_changed_in_0_11() {
    let setting = "unclean.leader.election.enable";
    let since = Release::new(0, 11, 0);
    let old = Era::parse("0.10.2").unwrap().release;
    let new = Era::parse("4.4").unwrap().release;
    let change = ChangedDefault::after(old, ConfigKind::Broker, setting).unwrap();
    assert_eq!((change.from, change.to, change.since.line()), ("true", "false", since.line()));
    assert_eq!(ChangedDefault::before(new, ConfigKind::Broker, setting), Some(change));
    assert_eq!(ChangedDefault::before(old, ConfigKind::Broker, setting), None);
    assert_eq!(ChangedDefault::after(new, ConfigKind::Broker, setting), None);
}
