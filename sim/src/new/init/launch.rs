//! Finds the command that starts a service on the owner's machine.

use super::projects::{Language, Project, entries_of, name_of, text_of};
use super::service::Service;
use super::words::{gap, relative};
use crate::formats::shell::quoted;
use std::path::{Path, PathBuf};

/// The endings of the jars that a build makes besides the application.
const OTHER_JARS: [&str; 4] = ["-plain.jar", "-sources.jar", "-javadoc.jar", "-tests.jar"];

/// These options make the start of a JVM cheap. A run is too short to gain from the optimizing compiler.
const JVM_OPTIONS: &str = "-XX:+UseSerialGC -XX:TieredStopAtLevel=1";

/// The virtual seconds for which a JVM runs to load the classes for its archive.
const TRAINING_SECONDS: u32 = 20;

/// The exit code of `timeout` for a program that it has stopped. Any other is that of a JVM which has failed.
const TIMED_OUT: u8 = 124;

/// The JVM archives only classes from plain jars, so this unpacks those of Spring Boot, and packs its own classes.
const UNPACKING: [&str; 5] = [
    r#"jar xf "$jar""#,
    "cp -r META-INF BOOT-INF/classes; jar cfM classes.jar -C BOOT-INF/classes .; rm -r BOOT-INF/classes",
    r#"main=$(tr -d '\r' < META-INF/MANIFEST.MF | tr '\n' '|' | sed 's/| //g; s/.*Start-Class: \([^|]*\).*/\1/')"#,
    r#"jars=$( (cut -s -d '"' -f 2 BOOT-INF/classpath.idx | grep . || ls BOOT-INF/lib/*) | tr '\n' :)"#,
    r#"program="-cp ${jars}classes.jar $main""#,
];

pub(super) struct Launch {
    pub run: String,
    /// The working directory, unless it is that of the system file.
    pub directory: Option<String>,
    /// What the owner must run in the project's directory before Trial.
    pub build: Option<String>,
    /// The lines of a set-up command that runs once, with the variables of the service.
    pub set_up: Vec<String>,
}

/// Returns the application's jar as a word for a shell. If it has not been built, that is a pattern.
fn jar_of(service: &Service, home: &Path) -> String {
    let project = &service.project;
    let results =
        project.directory.join(if project.language == Language::Maven { "target" } else { "build/libs" });
    if project.mentions("quarkus") {
        let build = if project.language == Language::Maven { "target" } else { "build" };
        return quoted(&relative(&project.directory.join(build).join("quarkus-app/quarkus-run.jar"), home));
    }
    let is_application = |name: &str| {
        name.ends_with(".jar")
            && !name.starts_with("original-")
            && !OTHER_JARS.iter().any(|own| name.ends_with(own))
    };
    let jars = entries_of(&results).into_iter().filter(|path| is_application(&name_of(path)));
    match jars.max_by_key(|path| path.metadata().map_or(0, |file| file.len())) {
        Some(jar) => quoted(&relative(&jar, home)),
        None => format!("{}/*.jar", quoted(&relative(&results, home))),
    }
}

fn of_jar(service: &Service, home: &Path) -> Launch {
    let directory = format!("{{dir}}/{}", service.name);
    let mut set_up = vec![
        format!(r#"set -e; jar=$(ls -S "$PWD"/{}); jar=$(echo "$jar" | head -n 1)"#, jar_of(service, home)),
        format!("mkdir {directory}; cd {directory}"),
    ];
    if service.project.is_spring_boot() {
        set_up.extend(UNPACKING.map(str::to_owned));
    } else {
        set_up.push(r#"program="-jar '$jar'""#.to_owned());
    }
    set_up.push(format!(r#"echo "{JVM_OPTIONS} $program" > options"#));
    if service.project.directory.join("config").is_dir() {
        let config = quoted(&relative(&service.project.directory.join("config"), home));
        set_up.push(format!(r#"cp -r "$OLDPWD"/{config} config"#));
    }
    let words = |prefix| {
        service
            .start
            .properties_after(prefix)
            .iter()
            .map(|word| format!(" {}", quoted(word)))
            .collect::<String>()
    };
    let arguments = format!("{} @options{}", words("-D"), words("--"));
    set_up.push(format!(
        "timeout {TRAINING_SECONDS} java -XX:ArchiveClassesAtExit=classes.jsa{arguments} || [ $? = {TIMED_OUT} ]"
    ));
    let build = if service.project.language == Language::Maven {
        "mvn package -DskipTests"
    } else {
        "gradle assemble"
    };
    Launch {
        run: format!("java -XX:SharedArchiveFile=classes.jsa{arguments}"),
        directory: Some(directory),
        build: Some(build.to_owned()),
        set_up,
    }
}

/// Returns the script of package.json that a command such as `npm start` runs, if that only starts Node. The package
/// manager costs more to start than most services, and would get the signals that are meant for them.
fn script_of(command: &str, service: &Service) -> Option<String> {
    let name = match command.split_whitespace().collect::<Vec<_>>()[..] {
        ["npm" | "yarn" | "pnpm", "run", name] | ["npm" | "yarn" | "pnpm", name] => name,
        _ => return None,
    };
    let manifest: serde_json::Value =
        serde_json::from_str(&text_of(&service.project.directory.join("package.json"))).ok()?;
    let script = manifest["scripts"][name].as_str()?;
    Some(if script.starts_with("node ") || script.starts_with("nodemon ") {
        script.to_owned()
    } else {
        command.to_owned()
    })
}

/// Returns the command of the container, with the paths below its working directory made relative.
fn command_of_container(service: &Service) -> Option<String> {
    let start = &service.start;
    let mut command = start.whole_command()?;
    if let Some(directory) = start.working_directory.as_ref().filter(|directory| !directory.is_empty()) {
        command = format!(" {command}").replace(&format!(" {directory}/"), " ./").trim_start().to_owned();
    }
    Some(command)
}

/// Returns the words after the program that an image has built, unless a script or a tool starts that program.
fn arguments_of_go_program(command: &str) -> &str {
    let (program, arguments) = command.split_once(' ').unwrap_or((command, ""));
    let is_wrapper =
        ["go", "sleep", "air", "dlv", "make", "dockerize"].contains(&program) || program.ends_with("sh");
    if is_wrapper || command.contains(['&', ';', '|']) || arguments.contains("-- ") { "" } else { arguments }
}

/// Returns the main package of a Go service, or else the choices.
fn go_package(service: &Service) -> String {
    let directory = &service.project.directory;
    let commands = entries_of(&directory.join("cmd")).into_iter().filter(|path| path.is_dir());
    let commands: Vec<String> = commands.map(|path| name_of(&path)).collect();
    match &service.start.go_package {
        Some(package) => package.clone(),
        None if directory.join("cmd/main.go").is_file() => "./cmd".to_owned(),
        None if directory.join("main.go").is_file() || commands.is_empty() => ".".to_owned(),
        None if commands.contains(&service.name) => format!("./cmd/{}", service.name),
        None => Vec::from_iter(commands.iter().map(|name| format!("./cmd/{name}"))).join(" or "),
    }
}

fn python_build(project: &Project) -> Option<&'static str> {
    let builds =
        [("requirements.txt", "pip install -r requirements.txt"), ("pyproject.toml", "pip install .")];
    builds.into_iter().find(|(name, _)| project.directory.join(name).is_file()).map(|(_, build)| build)
}

/// Returns the directory that has the file which a command names. An image often has only a part of its project.
fn working_directory(service: &Service, command: &str) -> PathBuf {
    let own = &service.project.directory;
    let mut candidates =
        [own.clone()].into_iter().chain(service.start.copied.iter().map(|source| own.join(source)));
    let has_named_file = |directory: &PathBuf| {
        command.split(' ').any(|word| !word.starts_with('/') && directory.join(word).is_file())
    };
    candidates.find(has_named_file).unwrap_or_else(|| own.clone())
}

pub(super) fn of(service: &Service, home: &Path) -> Launch {
    let project = &service.project;
    if project.is_on_jvm() && !service.is_set_up {
        return of_jar(service, home);
    }
    let command = command_of_container(service);
    let (run, build) = match project.language {
        Language::Go => {
            let arguments = command.as_deref().map_or("", arguments_of_go_program);
            let package = go_package(service);
            let program = format!("bin/{}", service.name);
            let build = format!("go build -o {program} {package}");
            (Some(format!("{program} {arguments}").trim_end().to_owned()), Some(build))
        }
        Language::Node => {
            let script = script_of(command.as_deref().unwrap_or("npm start"), service);
            (script.or(command).map(|own| own.replace("nodemon ", "node ")), Some("npm install".to_owned()))
        }
        _ => (command, python_build(project).map(str::to_owned)),
    };
    // A program that watches its files outlives its own crash, so Trial could not restart it.
    let run = run.map(|own| own.replace(" --reload", "").replace(" --watch", ""));
    let directory = working_directory(service, run.as_deref().unwrap_or_default());
    Launch {
        run: run.unwrap_or_else(|| gap(&format!("the command that starts {}", service.name))),
        directory: Some(relative(&directory, home)).filter(|directory| directory != "."),
        build,
        set_up: Vec::new(),
    }
}
