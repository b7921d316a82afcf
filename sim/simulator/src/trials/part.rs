//! Determines which part of a split `trial explore` run this process executes. The part number comes from the command
//! line or from the environment variables of a job scheduler.

use std::fmt;

/// The maximum number of parts into which a `trial explore` run can be split.
pub const MOST_PARTS: u64 = 100_000;

/// One process's share of a search (`trial explore --part K/N`).
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct Part {
    /// When trials are split across processes, the number of the part that this process runs. The first part is 1.
    pub number: u64,
    /// The total number of shares into which the trials are split.
    pub of: u64,
}

/// A job scheduler that passes each job its index in an environment variable.
struct Scheduler {
    name: &'static str,
    variable: &'static str,
    /// Computes which part of a split `trial explore` run a job executes. Parts are numbered from 1. `index` is the job
    /// index from the scheduler, and `of` is the number of parts.
    number: fn(index: u64, of: u64) -> u64,
}

const SCHEDULERS: [Scheduler; 3] = [
    Scheduler {
        name: "a Kubernetes Indexed Job",
        variable: "JOB_COMPLETION_INDEX",
        number: |index, _| index.saturating_add(1),
    },
    // A search for bugs is split into parts, which are numbered from 1. Slurm task n runs part n, and task 0 runs the
    // last part, so the job array's task ids may start at 0 or at 1. Counting from the array's lowest task id would
    // fail for a resubmitted task, which belongs to a new array.
    Scheduler {
        name: "a Slurm job array",
        variable: "SLURM_ARRAY_TASK_ID",
        number: |index, of| if index == 0 { of } else { index },
    },
    Scheduler { name: "GNU parallel", variable: "PARALLEL_SEQ", number: |index, _| index },
];

impl Part {
    /// Part 1 of 1, which stands for a `trial explore` run that is not split across processes.
    pub const WHOLE: Part = Part { number: 1, of: 1 };

    /// Parses the option `--part`, which says which share of a search this machine runs: `3/100` is the third of 100
    /// parts. With `auto/100`, the part number comes from the environment variable that Slurm, Kubernetes or GNU
    /// parallel sets for each job.
    ///
    /// # Errors
    /// If the text or the environment variable is invalid. The message says what was expected.
    pub fn read(text: &str, environment: &dyn Fn(&str) -> Option<String>) -> Result<Part, String> {
        let (number, of) = text.split_once('/').ok_or("expected K/N, as in 3/100, or auto/N")?;
        let of = of.trim().parse().ok().filter(|of| (1..=MOST_PARTS).contains(of));
        let part_count =
            of.ok_or_else(|| format!("expected a number of parts from 1 to {MOST_PARTS} after the slash"))?;
        let part = |number| (1..=part_count).contains(&number).then_some(Part { number, of: part_count });
        if number.trim() != "auto" {
            let part = number.trim().parse().ok().and_then(part);
            return part.ok_or_else(|| {
                format!("expected a part number from 1 to {part_count}, or auto, before the slash")
            });
        }
        let set = |scheduler: &'static Scheduler| Some((scheduler, environment(scheduler.variable)?));
        match &SCHEDULERS.iter().filter_map(set).collect::<Vec<_>>()[..] {
            [] => {
                let variables =
                    SCHEDULERS.map(|Scheduler { name: job_scheduler, variable: env_var, .. }| {
                        format!("{env_var} (set by {job_scheduler})")
                    });
                Err(format!(
                    "the part number cannot be read from the environment, because none of these \
                         variables is set: {variables}; give the number explicitly, as in 1/{part_count}",
                    variables = variables.join(", ")
                ))
            }
            [(Scheduler { variable, number, .. }, index)] => {
                let part = index.trim().parse().ok().and_then(|index| part(number(index, part_count)));
                part.ok_or_else(|| {
                    format!(
                        "the environment variable {variable} is {index:?}, which is not a valid \
                         index for {part_count} parts; start exactly {part_count} jobs, one for each part"
                    )
                })
            }
            [(one, _), (other, _), ..] => Err(format!(
                "the part number is ambiguous, because both environment variables {first} and {second} are \
                 set; give the number explicitly, as in 1/{part_count}",
                first = one.variable,
                second = other.variable
            )),
        }
    }

    /// Returns how many trials this process executes, if all processes together execute `trials` runs.
    pub fn share_of(self, trials: u64) -> u64 {
        trials.saturating_sub(self.number - 1).div_ceil(self.of)
    }

    /// Converts a trial's index within this process to its index among the trials of all `trial explore --part`
    /// processes. Both indexes start at 0.
    pub fn in_whole(self, index: u64) -> u64 {
        index * self.of + (self.number - 1)
    }
}

impl fmt::Display for Part {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "part {number} of {part_count}", number = self.number, part_count = self.of)
    }
}

/// Identifies this build of Trial by its version and a hash of its sources (from `build.rs`). The hash is needed
/// because different builds can have the same version.
pub const BUILD: &str = concat!(env!("CARGO_PKG_VERSION"), "+", env!("TRIAL_SOURCES"));
