//! A tool that monitors committed offsets should not need the permission that lets it join the group.

use crate::era::Release;

rule! {
    /// Which permission on a group an OffsetFetch request needs.
    OffsetFetchAcl("offset-fetch-acl", Coordinators) {
        /// The request needs Read.
        Read("read", "before KIP-163", [(Release::FIRST, Release::new(1, 0, 0))]),
        /// Describe is enough.
        Describe("describe", "KIP-163", [(Release::new(1, 0, 0), Release::NEXT)]),
    }
}

impl OffsetFetchAcl {
    /// Returns whether Describe on the group allows the request.
    pub fn accepts_describe(self) -> bool {
        self == OffsetFetchAcl::Describe
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn the_behaviour_changes_in_1_0() {
        for (release, expected) in [(Release::new_0(11, 0, 3), false), (Release::new(1, 0, 0), true)] {
            assert_eq!(OffsetFetchAcl::of(release).accepts_describe(), expected, "{release}");
        }
    }
}
