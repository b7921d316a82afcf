//! The files that `trial test` saves for a seed.

use crate::harness::explain::marks_for;
use crate::harness::run::FinishedRun;
use simulator::language::syntax::problem::Problem;
use std::ffi::OsString;
use std::path::{Path, PathBuf};

/// The endings of the files that an interpreter runs, and that therefore name a service.
const SCRIPTS: [&str; 11] = ["py", "js", "mjs", "cjs", "ts", "jar", "java", "go", "rb", "sh", "dll"];

/// The most characters of a service's name.
const LONGEST_NAME: usize = 40;

fn is_script(path: &Path) -> bool {
    path.extension().is_some_and(|ending| SCRIPTS.iter().any(|known| ending == *known))
}

/// Returns a name for the service, such as `billing` for `python billing.py`.
pub fn name_of(command: &[OsString]) -> String {
    // The program of `sh -c SCRIPT` is in the script.
    if let [_, option, script, ..] = command
        && option == "-c"
        && command[0].to_string_lossy().ends_with("sh")
    {
        let words: Vec<OsString> = script.to_string_lossy().split_whitespace().map(OsString::from).collect();
        if words.iter().any(|word| is_script(Path::new(word))) {
            return name_of(&words);
        }
    }
    let paths = || command.iter().map(Path::new);
    let is_class =
        |word: &&str| word.starts_with(char::is_uppercase) && word.chars().all(char::is_alphanumeric);
    let program = paths().next().and_then(Path::file_stem).unwrap_or_default();
    let class = command
        .iter()
        .filter(|_| program == "java")
        .filter_map(|word| word.to_str()?.rsplit('.').next())
        .find(is_class);
    let script = paths().find(|path| is_script(path)).and_then(Path::file_stem);
    let name = class.map_or_else(|| script.unwrap_or(program).to_string_lossy(), Into::into);
    let name: String =
        name.chars().filter(|it| it.is_alphanumeric() || "-_".contains(*it)).take(LONGEST_NAME).collect();
    Some(name.trim_start_matches('-')).filter(|name| !name.is_empty()).unwrap_or("service").to_owned()
}

/// The files of one run.
pub struct Found {
    pub session: PathBuf,
    pub scenario: Option<PathBuf>,
}

fn cannot_write(path: &Path) -> impl FnOnce(std::io::Error) -> Problem {
    move |error| {
        Problem::new(format!("{} cannot be written: {error}", path.display()))
            .help("choose another `--found`")
    }
}

/// Checks that files can be saved in `directory`, without creating it.
pub fn probe(directory: &Path) -> Result<(), Problem> {
    let existing = directory.ancestors().find(|path| path.exists()).unwrap_or(Path::new("."));
    tempfile::tempfile_in(existing).map(drop).map_err(cannot_write(directory))
}

pub fn write(path: &Path, text: &str) -> Result<(), Problem> {
    whole(path, |path| std::fs::write(path, text))
}

/// Creates or replaces a file with what `fill` writes to the path that it gets. If that fails, nothing is left of it.
fn whole(path: &Path, fill: impl FnOnce(&Path) -> std::io::Result<()>) -> Result<(), Problem> {
    let mut incomplete = path.as_os_str().to_owned();
    incomplete.push(".part");
    let incomplete = PathBuf::from(incomplete);
    let written = fill(&incomplete).and_then(|()| std::fs::rename(&incomplete, path));
    if written.is_err() {
        // The error of the write matters more than one of this removal.
        std::fs::remove_file(&incomplete).ok();
    }
    written.map_err(cannot_write(path))
}

impl Found {
    /// Saves the session and the output of a run, and the text of its scenario. A number follows `name` if an earlier
    /// failure has that name.
    pub fn save(
        run: &FinishedRun,
        scenario: Option<&str>,
        directory: &Path,
        name: &str,
    ) -> Result<Found, Problem> {
        std::fs::create_dir_all(directory).map_err(cannot_write(directory))?;
        let file = |stem: &str, ending: &str| directory.join(format!("{stem}.{ending}"));
        let mut stem = name.to_owned();
        let mut number = 1;
        while file(&stem, "json").exists() || file(&stem, "session").exists() {
            number += 1;
            stem = format!("{name}-{number}");
        }
        let mut found = Found { session: file(&stem, "session"), scenario: None };
        // The scenario is the smallest file, and repeats the run alone.
        if let Some(text) = scenario {
            write(found.scenario.insert(file(&stem, "json")), text)?;
        }
        let program = &run.program;
        for log in program.logs() {
            let marks = log.instance.map_or(Vec::new(), |instance| marks_for(instance, &run.history));
            whole(&file(&stem, &log.name), |path| program.copy_log(&log, &marks, path))?;
        }
        whole(&found.session, |path| std::fs::copy(program.session_file(), path).map(drop))?;
        Ok(found)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_service_is_named_after_its_script_class_or_program() {
        let cases = [
            ("/venv/bin/python -u src/billing.py fast", "billing"),
            ("java -Xmx1g -cp lib/a.jar com.shop.Billing", "Billing"),
            ("java -jar target/billing.jar", "billing"),
            ("./bin/billing --brokers {bootstrap}", "billing"),
            ("../-$ x", "service"),
        ];
        for (command, name) in cases {
            assert_eq!(name_of(&command.split(' ').map(OsString::from).collect::<Vec<_>>()), name);
        }
        assert_eq!(name_of(&["sh", "-c", "cd src && exec python billing.py"].map(OsString::from)), "billing");
    }
}
