//! Whether a broker starts that finds the directory of a deleted partition.
//!
//! A deleted partition's directory is renamed to `topic-0.<digits>-delete`, and removed a minute later. A broker that
//! starts in between loads it like any log.

use crate::era::Release;

rule! {
    /// Whether a broker starts that finds the directory of a deleted partition.
    DeletedDirectory("deleted-directory", Storing) {
        /// Not if the topic has a period in its name. The broker cannot read the directory's name.
        CutAtFirstPeriod("cut-at-first-period", "before KAFKA-5232", [(Release::FIRST, Release::new_0(10, 2, 2))]),
        /// Not if all segments are gone from it already.
        NeedsASegment("needs-a-segment", "before KAFKA-8564", [(Release::new(2, 2, 1), Release::new(2, 2, 2))]),
        /// Yes. It removes the directory later.
        Loaded("loaded", "KAFKA-5232, KAFKA-8564", [
            (Release::new_0(10, 2, 2), Release::new(2, 2, 1)),
            (Release::new(2, 2, 2), Release::NEXT),
        ]),
    }
}

impl DeletedDirectory {
    /// Whether a directory of this name, with these files, can be loaded.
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
    fn situations() {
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
