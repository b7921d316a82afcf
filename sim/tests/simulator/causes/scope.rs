//! Tests of `simulator::causes::scope`.

use simulator::causes::scope::{PROPERTIES, Scope};

#[test]
fn every_listed_name_is_a_property_with_one_scope() {
    for (scope, names) in PROPERTIES {
        for name in *names {
            assert!(simulator::checkers::PROPERTIES.iter().any(|info| info.name == *name), "{name}");
            assert_eq!(Scope::of(name), *scope, "{name}");
        }
    }
}
