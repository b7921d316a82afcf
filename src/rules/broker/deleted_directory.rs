//! A broker renames the directory of a deleted partition to `topic-0.<digits>-delete`, and removes it a minute later. A
//! broker that starts in between loads the directory like any other log.

use crate::era::Release;

rule! {
    /// Whether a broker can start if it finds the directory of a deleted partition.
    DeletedDirectory("deleted-directory", Storing) {
        /// The broker fails to start if the deleted topic has a period in its name, because it cannot parse the
        /// directory's name.
        CutAtFirstPeriod("cut-at-first-period", "before KAFKA-5232", [(Release::FIRST, Release::new_0(10, 2, 2))]),
        /// The broker fails to start if the deleted partition's directory has no segments left.
        NeedsASegment("needs-a-segment", "before KAFKA-8564", [(Release::new(2, 2, 1), Release::new(2, 2, 2))]),
        /// The broker starts, and removes the deleted partition's directory later.
        Loaded("loaded", "KAFKA-5232, KAFKA-8564", [
            (Release::new_0(10, 2, 2), Release::new(2, 2, 1)),
            (Release::new(2, 2, 2), Release::NEXT),
        ]),
    }
}

impl DeletedDirectory {
    /// Returns whether the broker can load a deleted partition's directory with this name and these files.
    pub fn loads(self, name: &str, files: &[String]) -> bool {
        match self {
            DeletedDirectory::CutAtFirstPeriod => {
                let partition = name.split('.').next().and_then(|head| head.rsplit_once('-'));
                partition.is_some_and(|(topic, number)| !topic.is_empty() && number.parse::<i32>().is_ok())
            }
            DeletedDirectory::NeedsASegment => files.iter().any(|file| file.ends_with(".log")),
            DeletedDirectory::Loaded => true,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn a_period_or_missing_segments_fail_the_start_until_their_fixes() {
        for (release, expected) in [
            (Release::new_0(10, 2, 1), (false, true)),
            (Release::new_0(10, 2, 2), (true, true)),
            (Release::new(2, 2, 1), (true, false)),
            (Release::new(2, 2, 2), (true, true)),
        ] {
            let rule = DeletedDirectory::of(release);
            assert_eq!(
                (rule.loads("a.b-0.1-delete", &["0.log".into()]), rule.loads("a-0.1-delete", &[])),
                expected,
                "{release}"
            );
        }
    }
}
