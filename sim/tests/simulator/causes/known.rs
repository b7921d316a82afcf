//! Tests of `simulator::causes::known`.

use simulator::causes::flaws::KNOWN;
use simulator::causes::known::Known;
use simulator::checkers::PROPERTIES;

#[test]
fn each_flaw_has_a_unique_name_and_a_source() {
    for (index, known) in KNOWN.iter().enumerate() {
        assert!(KNOWN[..index].iter().all(|other| other.name != known.name), "{}", known.name);
        assert!(known.source.starts_with("KIP-") || known.source.starts_with("KAFKA-"), "{}", known.name);
        let is_property = |name: &&str| PROPERTIES.iter().any(|it| it.name == *name);
        assert!(known.violates.iter().all(is_property), "{}", known.name);
        assert!(Known::named(known.name).is_some() && known.about.ends_with('.'));
    }
}
