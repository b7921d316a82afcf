//! Finds the programs under test: the containers that are built from the repository, or else its projects.

use super::containers::Container;
use super::dockerfile::Dockerfile;
use super::projects::{Project, name_of};
use super::service::Service;
use super::words::{normalized, part_name};
use crate::formats::properties::{self, Property, last_of_each_name};
use crate::formats::variables::Values;
use crate::new::input::spring::{self, Configuration};
use crate::new::input::variables;
use crate::new::notes::Notes;
use simulator::scenarios::problem::Problem;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

/// The files with the variables of a program that runs outside Compose. A repository often has only an example.
const DOT_ENV: [&str; 4] = [".env", ".env.example", ".env.sample", "example.env"];

/// Returns the project that a container runs, if it is one of the repository's.
fn project_of(container: &Container, directories: &[PathBuf]) -> Option<Project> {
    let named = directories.iter().filter(|own| {
        let name = name_of(own);
        name == container.name || name == container.product()
    });
    let mut candidates: Vec<PathBuf> = Vec::new();
    if let Some((context, dockerfile)) = &container.build {
        // In a repository with several projects, all may have the root as context, and each Dockerfile copies its own.
        candidates.extend(dockerfile.parent().into_iter().chain([context.as_path()]).map(Path::to_owned));
        for source in Dockerfile::read(dockerfile).copied {
            let path = context.join(source);
            candidates.extend(if path.is_dir() { Some(path) } else { path.parent().map(Path::to_owned) });
        }
    }
    candidates.extend(named.cloned());
    let project = candidates.iter().map(|own| Project::in_directory(own)).find(Project::is_program);
    let only_built =
        || container.build.as_ref().filter(|_| container.image.is_empty() && !container.is_kafka);
    project
        .filter(|_| !container.is_kafka)
        .or_else(|| only_built().map(|(context, _)| Project::in_directory(context)))
}

fn variables_of_project(project: &Project, notes: &mut Notes) -> Result<Vec<Property>, Problem> {
    let mut paths = DOT_ENV.iter().map(|name| project.directory.join(name));
    let Some(path) = paths.find(|path| path.is_file()) else { return Ok(Vec::new()) };
    Ok(variables::parse(&*properties::source(&path, "variables")?, &Values::new(), notes))
}

fn service_of(
    project: Project,
    container: Option<&Container>,
    notes: &mut Notes,
) -> Result<Service, Problem> {
    let dockerfile = container.and_then(|own| own.build.as_ref()).map(|(_, path)| path.clone());
    let mut start = Dockerfile::read(&dockerfile.unwrap_or_else(|| project.directory.join("Dockerfile")));
    let mut variables = Vec::new();
    if let Some(container) = container {
        if container.entrypoint.is_some() {
            start.entrypoint.clone_from(&container.entrypoint);
            start.command = None;
        }
        start.command = container.command.clone().or(start.command);
        variables.append(&mut start.variables);
    }
    let own = match container {
        Some(container) if container.lacks_env_file => {
            [variables_of_project(&project, notes)?, container.variables.clone()].concat()
        }
        Some(container) => container.variables.clone(),
        None => variables_of_project(&project, notes)?,
    };
    let mut env_files: Vec<PathBuf> =
        own.iter().map(|variable| PathBuf::from(&*variable.place.file)).collect();
    env_files.retain(|path| path.extension().is_none_or(|ending| ending != "yml" && ending != "yaml"));
    env_files.dedup();
    let variables = last_of_each_name([variables, own].concat());
    let mut spring = None;
    if project.is_spring_boot() {
        let mut values: Values = variables.iter().map(|own| (own.name.clone(), own.value.clone())).collect();
        for word in [start.properties_after("-D"), start.properties_after("--")].concat() {
            values.extend(word[2..].split_once('=').map(|(name, value)| (name.to_owned(), value.to_owned())));
        }
        let configuration = Configuration::read(&spring::files_of(&project.directory), &values)?;
        if configuration.get("spring.config.import").is_some() {
            notes.add(format!(
                "{}: what `spring.config.import` names is not read",
                project.directory.display()
            ));
        }
        spring = Some(configuration);
    }
    Ok(Service {
        name: part_name(&container.map_or_else(|| name_of(&project.directory), |own| own.name.clone())),
        container: container.map(|own| own.name.clone()),
        hosts: container.map(|own| own.hosts.clone()).unwrap_or_default(),
        ports: container.map(|own| own.ports.clone()).unwrap_or_default(),
        is_set_up: container.is_some_and(|own| own.is_set_up),
        project,
        start,
        variables,
        env_files,
        spring,
        port: None,
        env: Vec::new(),
        uses_kafka: false,
        needs: BTreeSet::new(),
        foreign_hosts: BTreeSet::new(),
    })
}

/// # Errors
/// If a file with variables or with Spring's configuration cannot be read.
pub(super) fn find(
    containers: &[Container],
    directories: &[PathBuf],
    notes: &mut Notes,
) -> Result<Vec<Service>, Problem> {
    let mut services: Vec<Service> = Vec::new();
    for container in containers {
        if let Some(project) = project_of(container, directories) {
            services.push(service_of(project, Some(container), notes)?);
        }
    }
    if services.iter().any(|service| service.project.has_kafka_client()) {
        return Ok(services);
    }
    let mut projects: Vec<Project> = directories.iter().map(|own| Project::in_directory(own)).collect();
    projects.retain(|project| {
        let is_known =
            services.iter().any(|own| normalized(&own.project.directory) == normalized(&project.directory));
        project.is_program() && !is_known
    });
    if !services.is_empty() || projects.iter().any(Project::has_kafka_client) {
        projects.retain(Project::has_kafka_client);
    }
    for project in projects {
        let mut service = service_of(project, None, notes)?;
        let is_taken = |name: &str| {
            services.iter().any(|own| own.name == name) || containers.iter().any(|own| own.name == name)
        };
        let base = service.name.clone();
        for number in 2.. {
            if !is_taken(&service.name) {
                break;
            }
            service.name = format!("{base}-{number}");
        }
        services.push(service);
    }
    Ok(services)
}

/// Removes the services that neither use Kafka nor are called by one that does, and returns their names.
pub(super) fn keep_needed(services: &mut Vec<Service>) -> Vec<String> {
    let mut needed: BTreeSet<String> =
        services.iter().filter(|own| own.uses_kafka || own.is_set_up).map(|own| own.name.clone()).collect();
    if !services.iter().any(|service| service.uses_kafka) {
        return Vec::new();
    }
    for _ in 0..services.len() {
        let called =
            services.iter().filter(|own| needed.contains(&own.name)).flat_map(|own| own.needs.clone());
        needed.extend(called.collect::<Vec<_>>());
    }
    services.extract_if(.., |own| !needed.contains(&own.name)).map(|own| own.name).collect()
}
