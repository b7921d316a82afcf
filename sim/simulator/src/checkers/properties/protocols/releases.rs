//! The releases whose protocols are checked.

use kafka::era::Release;

/// The first release for whose processes any protocol is checked.
pub(super) const FIRST_RELEASE: Release = Release::new(3, 9, 0);

/// The first release for whose processes all protocols are checked.
pub(super) const FIRST_RELEASE_OF_ALL: Release = Release::new(4, 0, 0);

/// Returns whether `release` is `first` or a later one.
pub(super) fn is_from(first: Release, release: Release) -> bool {
    release.is_in(&[(first, Release::NEXT)])
}
