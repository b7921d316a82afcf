//! Tests of `simulator::trials::part`.

use simulator::trials::part::Part;

#[test]
fn every_trial_belongs_to_one_part() {
    for (trials, of) in [(10, 1), (10, 3), (10, 10), (3, 7), (3000, 100)] {
        let own = |part: Part| (0..part.share_of(trials)).map(move |index| part.in_whole(index));
        let mut all: Vec<u64> = (1..=of).flat_map(|number| own(Part { number, of })).collect();
        all.sort_unstable();
        assert_eq!(all, (0..trials).collect::<Vec<_>>());
    }
}

#[test]
fn a_part_is_named_or_taken_from_one_scheduler() {
    for (text, variables, expected) in [
        ("3/10", "PARALLEL_SEQ=7", Ok(3)),
        ("auto/10", "PARALLEL_SEQ=7", Ok(7)),
        ("auto/10", "JOB_COMPLETION_INDEX=0", Ok(1)),
        ("auto/10", "SLURM_ARRAY_TASK_ID=4", Ok(4)),
        ("auto/10", "SLURM_ARRAY_TASK_ID=0", Ok(10)),
        ("auto/10", "JOB_COMPLETION_INDEX=10", Err("not a valid index for 10 parts")),
        ("auto/10", "PARALLEL_SEQ=x", Err("not a valid index for 10 parts")),
        ("auto/10", "PARALLEL_SEQ=1 SLURM_ARRAY_TASK_ID=1", Err("both")),
        ("auto/10", "", Err("none of these variables")),
        ("0/10", "", Err("from 1 to 10")),
        ("11/10", "", Err("from 1 to 10")),
        ("1/0", "", Err("after the slash")),
        ("3", "", Err("K/N")),
    ] {
        let environment = |name: &str| {
            let mut all = variables.split(' ').filter_map(|both| both.split_once('='));
            all.find(|(known, _)| *known == name).map(|(_, value)| value.to_owned())
        };
        match (Part::read(text, &environment), expected) {
            (Ok(part), Ok(number)) => assert_eq!(part, Part { number, of: 10 }),
            (Err(said), Err(words)) => assert!(said.contains(words), "{said}"),
            (read, _) => panic!("{text} with {variables}: {read:?}"),
        }
    }
}
