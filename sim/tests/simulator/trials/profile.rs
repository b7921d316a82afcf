//! Tests of `simulator::trials::profile`.

use kafka::era::Era;
use simulator::trials::profile::Profile;
use simulator::trials::random_faults::table::FaultKind;

#[test]
fn every_fault_kind_is_used_by_a_profile() {
    for kind in FaultKind::all() {
        let has_it = |profile: Profile| {
            let weighted =
                [profile.kinds(), profile.controller_kinds(), profile.network_kinds(false)].concat();
            weighted.iter().any(|(own, _)| *own == kind) || profile.exclusive_kinds().any(|own| own == kind)
        };
        assert!(Profile::ALL.into_iter().any(has_it), "{kind:?}");
    }
    for (column, profile) in Profile::ALL.into_iter().enumerate() {
        assert_eq!((Profile::read(profile.name()).ok(), profile as usize), (Some(profile), column));
    }
    let old = Profile::Transactions.check(&Era::parse("0.10.2").unwrap()).unwrap_err().to_string();
    assert!(old.contains("has no transactions"), "{old}");
    assert!(Profile::Transactions.check(&Era::parse("0.11.0.0").unwrap()).is_ok());
}
