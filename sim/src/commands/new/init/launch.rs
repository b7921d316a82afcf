//! Finds the command that starts a service on the owner's machine. What cannot be found is a gap.

use super::jvm;
use super::members::Member;
use super::paths::{Files, Located};
use super::projects::{Language, Project, dotnet_projects, entries_of, name_of, text_of};
use super::roles::Role;
use super::start::Launch;
use super::words::{gap, relative};
use crate::commands::new::notes::joined;
use crate::formats::budget::Budget;
use crate::formats::shell::{command_of, quoted};
use kafka::collections::SortedSet;
use regex_lite::{Captures, Regex};
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

/// The paths that a machine has as a container does.
const OF_ANY_MACHINE: [&str; 4] = ["/bin", "/usr/bin", "/dev", "/tmp"];

/// Where a container finds a program that its command names without a path.
const PROGRAM_DIRECTORIES: [&str; 4] = ["/usr/local/bin", "/usr/bin", "/bin", "/go/bin"];

/// The endings of the files that a command runs, and the options with which a program watches its files.
const SCRIPTS: [&str; 6] = [".py", ".js", ".mjs", ".ts", ".sh", ".rb"];
const WATCHING: [&str; 2] = [" --reload", " --watch"];

/// Turns the paths of a container into those of the machine.
pub(super) struct Translator<'a> {
    files: Files<'a>,
    /// The working directory in the container, and on the machine. Without the latter, no path is translated.
    inner: PathBuf,
    outer: Option<PathBuf>,
    /// The paths that are not on the machine.
    pub lacking: SortedSet<String>,
}

impl<'a> Translator<'a> {
    pub fn new(member: &'a Member) -> Translator<'a> {
        let files = Files::new(&member.dockerfile, &member.container.mounts);
        let inner = member.dockerfile.stage.absolute(member.container.directory.as_deref().unwrap_or("."));
        let context = member.container.build.as_ref().map(|build| build.context.clone());
        let of_project = member.project.as_ref().map(|project| project.directory.clone());
        let outer = files.existing(&inner).filter(|path| path.is_dir()).or(of_project).or(context);
        Translator { files, inner, outer, lacking: SortedSet::new() }
    }

    /// Returns the way from the working directory to a file of the container, if the repository has it.
    pub fn way_to(&self, path: &str) -> Option<String> {
        let way = relative(&self.files.existing(&self.inner.join(path))?, self.outer.as_deref()?);
        Some(if way.starts_with('.') { way } else { format!("./{way}") }).filter(|way| quoted(way) == *way)
    }

    /// Returns whether a path is one of those that the image or a volume has added.
    pub fn is_of_container(&self, path: &str) -> bool {
        self.inner.parent().is_some() && Path::new(path).starts_with(&self.inner)
            || self.files.is_mounted(path)
    }

    /// Returns a command with the machine's paths.
    fn command(&mut self, command: &str) -> String {
        static WORD: LazyLock<Regex> = LazyLock::new(|| {
            Regex::new(r#"(^|[\s='"]|agent:)([\w./][\w./@+-]*)"#).expect("the pattern is valid")
        });
        let translated = WORD.replace_all(command, |found: &Captures<'_>| {
            let word = &found[2];
            let is_absolute = word.starts_with('/');
            let is_script = word.starts_with("./") || SCRIPTS.iter().any(|ending| word.ends_with(ending));
            let is_in_place = !is_absolute && self.outer.as_ref().is_some_and(|own| own.join(word).exists());
            if is_in_place || !is_absolute && !is_script {
                return found[0].to_owned();
            }
            let way = self.way_to(word);
            if way.is_none() && !OF_ANY_MACHINE.iter().any(|own| Path::new(word).starts_with(own)) {
                self.lacking.insert(word.to_owned());
            }
            format!("{}{}", &found[1], way.as_deref().unwrap_or(word))
        });
        translated.into_owned()
    }
}

/// Returns the words with which a container starts as a text for `sh`.
fn shell_text(words: &[String]) -> String {
    match words {
        // The words after a script are only its parameters.
        [shell, option, script, rest @ ..]
            if ["sh", "/bin/sh"].contains(&shell.as_str()) && option == "-c" =>
        {
            let uses_parameters =
                ["$@", "$*", "$0", "$1", "${@", "${0", "${1"].iter().any(|own| script.contains(own));
            if rest.is_empty() || !uses_parameters { script.clone() } else { command_of(words) }
        }
        _ => command_of(words),
    }
}

/// Returns the script of package.json that a command such as `npm start` runs, if that only starts Node. The package
/// manager costs more to start than most services, and would get the signals that are meant for them.
fn script_of(command: &str, directory: &Path, budget: &Budget) -> Option<String> {
    let name = match Vec::from_iter(command.split_whitespace())[..] {
        ["npm" | "yarn" | "pnpm", "run", name] | ["npm" | "yarn" | "pnpm", name] => name,
        _ => return None,
    };
    let manifest: serde_json::Value =
        serde_json::from_str(&text_of(&directory.join("package.json"), budget)).ok()?;
    let scripts = &manifest["scripts"];
    let script = scripts[name].as_str()?;
    let is_only_node = (script.starts_with("node ") || script.starts_with("nodemon "))
        && scripts[format!("pre{name}")].is_null();
    Some(if is_only_node { script } else { command }.to_owned())
}

/// Returns the only main package of a Go project that has no Dockerfile.
fn only_go_package(directory: &Path) -> Option<String> {
    let commands =
        entries_of(&directory.join("cmd")).into_iter().map(|path| format!("./cmd/{}", name_of(&path)));
    let mut packages = Vec::from_iter([".".to_owned(), "./cmd".to_owned()].into_iter().chain(commands));
    packages.retain(|package| directory.join(package).join("main.go").is_file());
    packages.pop().filter(|_| packages.is_empty())
}

/// What a command becomes on the machine, before its paths are translated.
struct Start {
    /// A program that `build` makes, relative to the working directory.
    program: Option<String>,
    rest: String,
    build: Option<(PathBuf, String)>,
}

impl Start {
    fn as_written(rest: String, directory: &Path, build: Option<&str>) -> Start {
        Start { program: None, rest, build: build.map(|build| (directory.to_owned(), build.to_owned())) }
    }
}

fn of_go(member: &Member, command: &str, translator: &Translator<'_>, directory: &Path) -> Option<Start> {
    let command = command.strip_prefix("exec ").unwrap_or(command);
    let (program, rest) = command.split_once(' ').unwrap_or((command, ""));
    let (place, arguments, rest) = if command.is_empty() {
        (directory.to_owned(), vec![only_go_package(directory)?], "")
    } else if let Some(after) = command.strip_prefix("go run ").filter(|after| !after.starts_with('-')) {
        let (package, rest) = after.split_once(' ').unwrap_or((after, ""));
        (directory.to_owned(), vec![package.to_owned()], rest)
    } else {
        let on_path = PROGRAM_DIRECTORIES
            .iter()
            .filter(|_| !program.contains('/'))
            .map(|own| Path::new(own).join(program));
        let located = on_path.chain([translator.inner.join(program)]).find_map(|path| {
            match translator.files.locate(&path)? {
                Located::GoProgram { directory, arguments } => Some((directory, arguments)),
                Located::File(_) => None,
            }
        });
        let (place, arguments) = located?;
        (place, arguments, rest)
    };
    let output = format!("bin/{}", member.name);
    let build = format!("go build -o {output} {}", command_of(&arguments)).trim_end().to_owned();
    let program = quoted(&relative(&place.join(output), directory));
    Some(Start { program: Some(program), rest: rest.to_owned(), build: Some((place, build)) })
}

/// The published files have the application's settings, so they are its working directory.
fn of_dotnet(member: &Member, project: &Project, command: &str, home: &Path) -> Option<Launch> {
    let [file] = &dotnet_projects(&project.directory)[..] else { return None };
    let library = format!("{}.dll", file.file_stem()?.to_string_lossy());
    let rest = match command.strip_prefix("dotnet ") {
        Some(after) => after.split_once(&library).filter(|(before, _)| !before.contains(' '))?.1,
        None if command.is_empty() => "",
        None => return None,
    };
    let output = format!("bin/{}", member.name);
    Some(Launch {
        run: format!("dotnet {}{rest}", quoted(&library)),
        directory: Some(relative(&project.directory.join(&output), home)),
        build: Some((project.directory.clone(), format!("dotnet publish -o {output}"))),
        set_up: Vec::new(),
    })
}

fn node_build(directory: &Path) -> &'static str {
    let builds = [
        ("bun.lock", "bun install"),
        ("bun.lockb", "bun install"),
        ("pnpm-lock.yaml", "pnpm install"),
        ("yarn.lock", "yarn install"),
    ];
    builds
        .into_iter()
        .find(|(name, _)| directory.join(name).is_file())
        .map_or("npm install", |(_, build)| build)
}

fn python_build(directory: &Path) -> Option<&'static str> {
    let builds =
        [("requirements.txt", "pip install -r requirements.txt"), ("pyproject.toml", "pip install .")];
    builds.into_iter().find(|(name, _)| directory.join(name).is_file()).map(|(_, build)| build)
}

fn unknown(member: &Member, command: &str) -> String {
    let in_container = if command.is_empty() {
        String::new()
    } else {
        format!("; its container runs {}", command.replace('>', " "))
    };
    gap(&format!("the command that starts {} on this machine{in_container}", member.name))
}

/// Returns the start of a program that needs no set-up, and the notes about it.
fn of_program(member: &Member, command: &str, home: &Path, budget: &Budget) -> (Launch, Vec<String>) {
    let mut translator = Translator::new(member);
    let directory = translator.outer.get_or_insert_with(|| home.to_owned()).clone();
    let source = member.project.as_ref().map_or(&directory, |project| &project.directory);
    let written = Some(command.to_owned()).filter(|own| !own.is_empty());
    let start = match member.project.as_ref().map(|project| project.language) {
        Some(Language::Go) => of_go(member, command, &translator, &directory),
        Some(Language::Node) => script_of(written.as_deref().unwrap_or("npm start"), source, budget)
            .or(written)
            .map(|own| Start::as_written(own, source, Some(node_build(source)))),
        Some(Language::Other) => written.map(|own| Start::as_written(own, source, python_build(source))),
        None if member.container.build.is_some() => written.map(|own| Start::as_written(own, source, None)),
        Some(Language::Maven | Language::Gradle | Language::DotNet) | None => None,
    };
    let mut launch = Launch {
        run: unknown(member, command),
        directory: Some(relative(&directory, home)).filter(|own| own != "."),
        build: None,
        set_up: Vec::new(),
    };
    let mut notes = Vec::new();
    let Some(Start { program, rest, build }) = start else { return (launch, notes) };
    // A program that watches its files outlives its own crash, so Trial could not restart it.
    let words = format!("{rest} ").replace("nodemon ", "node ");
    let plain = WATCHING.iter().fold(words, |text, option| text.replace(&format!("{option} "), " "));
    if plain.trim_end() != rest.trim_end() {
        notes.push("it does not watch its files in the draft, because Trial must see it crash".to_owned());
    }
    let rest = translator.command(plain.trim_end());
    launch.run =
        program.map_or_else(|| rest.clone(), |program| format!("{program} {rest}").trim_end().to_owned());
    launch.build = build;
    if !translator.lacking.is_empty() {
        notes.push(format!(
            "its command names what only its image has, unless a build creates it: {}",
            joined(&translator.lacking)
        ));
    }
    (launch, notes)
}

pub(super) fn of(member: &mut Member, home: &Path, budget: &Budget) -> Launch {
    let command = shell_text(&member.command());
    let project = member.project.as_ref();
    if let Some(launch) = project
        .filter(|own| own.language == Language::DotNet)
        .and_then(|own| of_dotnet(member, own, &command, home))
    {
        return launch;
    }
    let around_jar = if command.is_empty() { Some(Default::default()) } else { jvm::around_jar(&command) };
    if let Some((options, arguments)) =
        around_jar.filter(|_| project.is_some_and(Project::is_on_jvm) && member.role == Role::Service)
    {
        // The jar starts in a directory of the run, from which no relative path leads to the repository.
        let mut translator = Translator { outer: None, ..Translator::new(member) };
        translator.command(&format!("{options} {arguments}"));
        let lacking = joined(&translator.lacking);
        if !lacking.is_empty() {
            member.note(&format!("its command names what only its image has: {lacking}"));
        }
        return jvm::launch(member, &options, &arguments, home);
    }
    let (launch, notes) = of_program(member, &command, home, budget);
    notes.iter().for_each(|sentence| member.note(sentence));
    launch
}
