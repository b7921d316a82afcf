//! Finds the image of each container: in Docker or Podman, or among the saved ones.

use super::files::Compose;
use super::members::{Found, Member};
use super::projects::{entries_of, name_of};
use super::request::Request;
use super::roles::{Role, product_of};
use super::words::relative;
use crate::formats::shell::quoted;
use crate::host::images::{Archive, Engine, Reference};
use simulator::language::syntax::problem::Problem;
use std::path::{Path, PathBuf};

/// The most archives and layouts of a project that are opened.
const MOST_SAVED: usize = 100;

pub(super) struct Available {
    engines: Vec<Engine>,
    saved: Vec<(PathBuf, Archive)>,
}

/// Returns the names that Docker's and Podman's Compose give the image of a member.
fn names_of(member: &Member, project: &str) -> Vec<String> {
    let service = member.container.name.to_ascii_lowercase();
    match &member.container.image {
        Some(name) => vec![name.clone()],
        None => ['-', '_'].map(|separator| format!("{project}{separator}{service}")).into(),
    }
}

impl Available {
    /// # Errors
    /// If a path of `--images` has no image.
    pub fn find(request: &Request<'_>, directories: &[PathBuf]) -> Result<Available, Problem> {
        let scratch = std::env::temp_dir();
        let mut saved = Vec::new();
        for given in request.images {
            let is_directory = given.is_dir() && !Reference::is_saved(given);
            let mut paths = if is_directory { entries_of(given) } else { vec![given.clone()] };
            paths.retain(|path| !is_directory || Reference::is_saved(path));
            if paths.is_empty() {
                return Err(Problem::new(format!("{} has no saved image", given.display()))
                    .help("expected files such as app.tar"));
            }
            for path in paths {
                let archive = Archive::open(&path, &scratch);
                let archive = archive.map_err(|error| {
                    Problem::new(format!("{} is not a saved image: {error}", path.display()))
                })?;
                saved.push((path, archive));
            }
        }
        // An image runs only on Linux.
        if !cfg!(target_os = "linux") && saved.is_empty() {
            return Ok(Available { engines: Vec::new(), saved });
        }
        // A compressed archive would have to be read whole to learn whether it has an image.
        let is_candidate =
            |path: &PathBuf| name_of(path).ends_with(".tar") || path.is_dir() && Reference::is_saved(path);
        let candidates = directories
            .iter()
            .flat_map(|directory| entries_of(directory))
            .filter(is_candidate)
            .take(MOST_SAVED);
        saved
            .extend(candidates.filter_map(|path| Some((path.clone(), Archive::open(&path, &scratch).ok()?))));
        Ok(Available {
            engines: Engine::ALL.into_iter().filter(|engine| engine.check().is_ok()).collect(),
            saved,
        })
    }

    /// An archive with one image may also have the name of the container or of its image.
    fn among_saved(&self, member: &Member, names: &[String], home: &Path) -> Option<Found> {
        let found = |path: &Path, archive: &Archive, image, name: Option<&String>| {
            let way = relative(path, home);
            let prefix = if way.starts_with("../") { "" } else { "./" };
            let suffix = name.map(|name| format!(":{name}")).unwrap_or_default();
            Found {
                reference: format!("{prefix}{way}{suffix}"),
                config: Some(archive.config_of(image).unwrap_or_default()),
            }
        };
        for (path, archive) in &self.saved {
            for name in names {
                if let Some(image) = archive.images().iter().find(|image| image.has_name(name)) {
                    return Some(found(path, archive, image, (archive.images().len() > 1).then_some(name)));
                }
            }
        }
        self.saved.iter().find_map(|(path, archive)| {
            let [image] = archive.images() else { return None };
            let file = name_of(path);
            let stem = file.split('.').next().unwrap_or_default();
            let is_named = stem == member.container.name || names.iter().any(|name| product_of(name) == stem);
            is_named.then(|| found(path, archive, image, None))
        })
    }

    fn in_engines(&self, names: &[String]) -> Option<Found> {
        let mut pairs = self.engines.iter().flat_map(|engine| names.iter().map(move |name| (engine, name)));
        pairs.find_map(|(engine, name)| {
            Some(Found {
                reference: name.clone(),
                config: Some(engine.inspect(name)?.config.unwrap_or_default()),
            })
        })
    }

    /// Fills [`Member::image`]. Returns the commands that get the images which an engine still lacks.
    pub fn assign(&self, members: &mut [Member], compose: &Compose, home: &Path) -> Vec<String> {
        let mut commands = Vec::new();
        let needs_image = |member: &&mut Member| {
            member.is_in_compose && member.role.has_entry() && member.role != Role::Registry
        };
        for member in members.iter_mut().filter(needs_image) {
            let names = names_of(member, &compose.project.name);
            // An engine has the newest build.
            member.image = self.in_engines(&names).or_else(|| self.among_saved(member, &names, home));
            if member.image.is_none() && self.engines.is_empty() && !self.saved.is_empty() {
                member.note(&format!("no saved image has the name {}", names[0]));
            }
            let Some(engine) = self.engines.first().filter(|_| member.image.is_none()) else { continue };
            member.image = Some(Found { reference: names[0].clone(), config: None });
            let command = match member.container.build {
                Some(_) => format!("{} compose{} build", engine.program(), compose.options),
                None => format!("{} pull {}", engine.program(), quoted(&names[0])),
            };
            if !commands.contains(&command) {
                commands.push(command);
            }
        }
        commands
    }
}
