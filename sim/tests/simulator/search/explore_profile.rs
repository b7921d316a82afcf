//! Tests of `simulator::search::explore::profile`.

use kafka::era::Era;
use simulator::search::explore::profile::{FaultKind, OF_CONTROLLERS, Profile, TABLE};

#[test]
fn every_fault_kind_has_one_row_and_is_used_by_a_profile() {
    for (index, kind) in FaultKind::all().enumerate() {
        assert_eq!(kind as usize, index, "{kind:?}");
    }
    for row in TABLE {
        let is_generated = |profile: Profile| profile.kinds().iter().any(|(kind, _)| *kind == row.0);
        assert!(
            [Profile::Everything, Profile::Groups, Profile::Clients, Profile::Transactions]
                .into_iter()
                .any(is_generated)
        );
    }
    // Check that the profile `quorum` can inject every kind of KRaft controller fault.
    assert_eq!(Profile::Quorum.controller_kinds().len(), OF_CONTROLLERS.len());
    for (column, profile) in Profile::ALL.into_iter().enumerate() {
        assert_eq!((Profile::read(profile.name()).ok(), profile as usize), (Some(profile), column));
    }
    let old = Profile::Transactions.check(&Era::parse("0.10.2").unwrap()).unwrap_err().to_string();
    assert!(old.contains("has no transactions"), "{old}");
    assert!(Profile::Transactions.check(&Era::parse("0.11.0.0").unwrap()).is_ok());
}
