//! Runs a scenario in each Kafka release for which it has an expected result (`verdicts`), and prints the results.
//!
//! It uses seed 3. Any seed except 0 would do: seed 0 has no network jitter.

fn main() {
    let file = std::env::args().nth(1).unwrap_or_else(|| "scenarios/outlives-its-leader.json".to_owned());
    match trial::scenario(file).seeds(3..4).run() {
        Ok(runs) => {
            for run in runs {
                let result = &run.result;
                println!("{} {:016x} {}", result.era, result.hash, result.verdict);
            }
        }
        Err(problem) => {
            eprint!("{}", problem.render(false));
            std::process::exit(2);
        }
    }
}
