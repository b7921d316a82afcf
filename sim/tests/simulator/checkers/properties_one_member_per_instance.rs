//! Tests of `simulator::checkers::properties::one_member_per_instance`.

use simulator::checkers::properties::one_member_per_instance::{Name, is_older};

#[test]
fn the_process_that_joined_last_is_the_member() {
    let ids: [Name; 2] = ["first".into(), "second".into()];
    for (counted, own, wrong) in [
        (Some("first"), "second", true),
        (Some("second"), "first", false),
        // In this test case a third consumer process has joined with the same `group.instance.id`. Its member id is
        // not in `ids` yet, because the checker learns a member id only when the member receives its assignment.
        (Some("third"), "second", false),
        (None, "second", false),
    ] {
        assert_eq!(is_older(&ids, counted.map(Name::from).as_ref(), &own.into()), wrong, "{counted:?}");
    }
}
