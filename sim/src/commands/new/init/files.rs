//! Finds the Compose files of a project, and reads them: through `docker compose config` if that works, and otherwise
//! with Trial's own reader.

use super::projects::{entries_of, name_of, text_of};
use super::request::Request;
use super::words::normalized;
use crate::commands::new::compose::{
    DEFAULT_FILES, Loader, Project, Secrets, Service, Variables, has_reference, override_of, reference,
};
use crate::commands::new::notes::{Notes, joined};
use crate::formats::budget::Budget;
use crate::formats::shell::quoted;
use crate::host::images::answer_of;
use simulator::language::syntax::problem::Problem;
use simulator::language::syntax::source::Source;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

/// The most files among which the one with Kafka is looked for, and the most that a note names.
const MOST_CANDIDATES: usize = 30;
const MOST_NAMED: usize = 5;

const TIME_TO_ANSWER: Duration = Duration::from_secs(10);

/// The ways to start Compose.
const PROGRAMS: [&[&str]; 2] = [&["docker", "compose"], &["docker-compose"]];

/// The variables with which Compose finds itself. It gets no other of the user's.
const INHERITED: [&str; 3] = ["PATH", "HOME", "DOCKER_CONFIG"];

/// The name under which messages cite what Compose has printed.
const ANSWER: &str = "docker compose config";

pub(super) struct Compose {
    pub project: Project,
    pub profiles: Vec<String>,
    /// Whether Compose itself has accepted the files, so that an unknown key is only a newer one.
    pub is_validated: bool,
    /// The options of `docker compose` that select the project.
    pub options: String,
}

fn directory_of(file: &Path) -> PathBuf {
    file.with_file_name("")
}

fn with_override(file: &Path) -> Vec<PathBuf> {
    [file.to_owned()].into_iter().chain(override_of(file)).collect()
}

fn variables_in(directory: &Path, budget: &Budget) -> Result<Variables, Problem> {
    Loader::new(budget, Secrets::Kept).variables_in(directory)
}

fn read_itself(files: &[PathBuf], budget: &Budget) -> Result<Project, Problem> {
    let loader = Loader::new(budget, Secrets::Kept);
    let mut documents = Vec::new();
    for path in files {
        documents.extend(loader.documents(&*budget.source(path, "Compose")?)?);
    }
    if !documents.iter().any(|document| document.get("services").or(document.get("include")).is_some()) {
        let problem = Problem::new(format!("{} is not a Compose file", files[0].display()));
        return Err(problem.help("expected the key `services`"));
    }
    let variables = loader.variables_in(&directory_of(&files[0]))?;
    loader.load(documents, variables)
}

fn has_broker(project: &Project) -> bool {
    project.services().any(|service| {
        let image = service.text_at(&["image"]).unwrap_or_default();
        let mut names = service.environment().map(|(name, _)| name);
        Service::has_kafka(&image)
            || image.contains("redpanda")
            || names.any(|name| name.ends_with("_LISTENERS"))
    })
}

/// Returns the files that `COMPOSE_FILE` in `.env` names.
fn named_in_variables(root: &Path, budget: &Budget) -> Result<Option<Vec<PathBuf>>, Problem> {
    let variables = variables_in(root, budget)?;
    let separator = variables.value_of("COMPOSE_PATH_SEPARATOR").filter(|own| !own.is_empty()).unwrap_or(":");
    let names = variables.value_of("COMPOSE_FILE").filter(|names| !names.is_empty());
    Ok(names.map(|names| names.split(separator).map(|name| root.join(name)).collect()))
}

/// Returns the first file that has a broker, with its override file. That which Compose itself would take is first.
fn search(directories: &[PathBuf], budget: &Budget, notes: &mut Notes) -> Option<Vec<PathBuf>> {
    let is_compose = |path: &PathBuf| {
        let name = name_of(path);
        name.contains("compose")
            && !name.contains("override")
            && (name.ends_with(".yml") || name.ends_with(".yaml"))
    };
    let mut found = Vec::new();
    for directory in directories {
        let mut own = Vec::from_iter(entries_of(directory).into_iter().filter(is_compose));
        own.sort_by_key(|path| {
            DEFAULT_FILES.iter().position(|name| *name == name_of(path)).unwrap_or(usize::MAX)
        });
        found.extend(own);
    }
    let has_kafka = |path: &PathBuf| match read_itself(&with_override(path), budget) {
        Ok(project) => has_broker(&project),
        // Its error is reported if the file is chosen.
        Err(_) => budget.is_exceeded() || text_of(path, budget).to_ascii_lowercase().contains("kafka"),
    };
    let chosen = match found.len() {
        0 => return None,
        1 => 0,
        _ => found.iter().take(MOST_CANDIDATES).position(has_kafka).unwrap_or(0),
    };
    let main = found.remove(chosen);
    if !found.is_empty() {
        let others = joined(found.iter().take(MOST_NAMED).map(|path| path.display()));
        notes.add(format!(
            "{} is read; for other Compose files, such as {others}, use --compose",
            main.display()
        ));
    }
    let files = with_override(&main);
    if let [_, other] = &files[..] {
        notes.add(format!("{} is merged into {}, as Compose does", other.display(), main.display()));
    }
    Some(files)
}

/// Returns what `docker compose config` prints. Each of the `references` is a variable with the text that stands for
/// it, so no secret is printed.
fn ask(files: &[PathBuf], references: &[(String, String)], notes: &mut Notes) -> Option<String> {
    for words in PROGRAMS {
        let compose = || {
            let mut command = Command::new(words[0]);
            command.args(&words[1..]).env_clear();
            command.envs(INHERITED.iter().filter_map(|name| Some((name, std::env::var_os(name)?))));
            // Compose would fetch the files that a project includes from a repository or a registry.
            command
                .envs([("COMPOSE_EXPERIMENTAL_GIT_REMOTE", "0"), ("COMPOSE_EXPERIMENTAL_OCI_REMOTE", "0")]);
            command
        };
        if answer_of(compose().arg("version"), TIME_TO_ANSWER).is_err() {
            continue;
        }
        let mut command = compose();
        command.envs(references.iter().filter(|(name, _)| !INHERITED.contains(&name.as_str())).cloned());
        for file in files {
            command.arg("--file").arg(normalized(file));
        }
        command.args(["--profile", "*", "config", "--no-env-resolution"]);
        match answer_of(&mut command, TIME_TO_ANSWER) {
            Ok(answer) => return Some(answer),
            Err(error) if error.kind() == ErrorKind::NotFound => {}
            // Compose refuses a reference where it expects a number or a path, although the user's files are right.
            Err(error) if has_reference(&error.to_string()) => return None,
            Err(error) => {
                notes.add(format!(
                    "Trial reads the files itself, because `{} config` fails: {error}",
                    words.join(" ")
                ));
                return None;
            }
        }
    }
    None
}

/// Returns the project as Compose reads it, with the variables that Trial's `own` reading has found.
fn read_by_compose(
    files: &[PathBuf],
    own: Option<&Project>,
    budget: &Budget,
    notes: &mut Notes,
) -> Result<Option<Project>, Problem> {
    let variables = match own {
        Some(own) => Variables::clone(&own.variables),
        None => variables_in(&directory_of(&files[0]), budget)?,
    };
    let of_included = own.map(|own| own.of_included.clone()).unwrap_or_default();
    let kept = of_included.values().flat_map(|own| own.kept()).chain(variables.kept());
    let mut references = Vec::from_iter(kept.map(|(name, text)| (name.to_owned(), text)));
    if let Some(own) = own {
        let has_value = |name: &&String| variables.value_of(name) != Some("");
        let others = own.missing.iter().chain(own.in_secrets.iter().filter(has_value));
        references.extend(others.map(|name| (name.clone(), reference(name))));
    }
    let Some(answer) = ask(files, &references, notes) else { return Ok(None) };
    let loader = Loader::new(budget, Secrets::Kept);
    let documents = loader.documents(&Source::of(ANSWER, &answer))?;
    if documents.is_empty() {
        return Ok(None);
    }
    Ok(Some(Project { of_included, ..loader.load(documents, variables)? }))
}

/// Returns `None` for a project without a Compose file.
///
/// # Errors
/// If neither Compose nor Trial can read the files.
pub(super) fn read(
    request: &Request<'_>,
    directories: &[PathBuf],
    budget: &Budget,
    notes: &mut Notes,
) -> Result<Option<Compose>, Problem> {
    let files = match request.compose {
        [] => named_in_variables(request.root, budget)?.or_else(|| search(directories, budget, notes)),
        given => Some(given.to_vec()),
    };
    let Some(files) = files else { return Ok(None) };
    let own = read_itself(&files, budget);
    // What exhausts Trial's budget would exhaust Compose's memory, and it would wait for a pipe.
    let may_ask = !budget.is_exceeded() && files.iter().all(|file| file.is_file());
    let of_compose = if may_ask { read_by_compose(&files, own.as_ref().ok(), budget, notes)? } else { None };
    let is_validated = of_compose.is_some();
    let project = of_compose.map_or(own, Ok)?;
    let mut profiles = request.profiles.to_vec();
    if profiles.is_empty() {
        let named = project.variables.value_of("COMPOSE_PROFILES").unwrap_or_default();
        profiles.extend(named.split(',').map(|name| name.trim().to_owned()));
    }
    let of_files = files.iter().map(|file| format!(" -f {}", quoted(&file.to_string_lossy())));
    let of_profiles = request.profiles.iter().map(|name| format!(" --profile {}", quoted(name)));
    let is_usual = request.compose.is_empty()
        && DEFAULT_FILES.iter().any(|name| normalized(Path::new(name)) == normalized(&files[0]));
    let options = of_files.filter(|_| !is_usual).chain(of_profiles).collect();
    Ok(Some(Compose { project, profiles, is_validated, options }))
}
