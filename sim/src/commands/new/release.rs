//! Chooses the Kafka release and the control plane of a new scenario. An option takes precedence over the user's files.

use super::notes::Notes;
use super::options::{ControlPlane, Options};
use super::servers::Servers;
use kafka::era::Era;
use kafka::metadata::version::MetadataVersion;
use simulator::language::check::eras;
use simulator::language::syntax::problem::Problem;

/// The releases of a new file without `--era`: the newest, and the newest with ZooKeeper.
const ERAS: [&str; 2] = ["4.4", "3.9"];

/// Returns the releases of the new file and its control plane. Without any hint, the file gets two releases, and each
/// has its own default control plane.
pub(super) fn choose(
    options: &Options,
    servers: &Servers<'_>,
    notes: &mut Notes,
) -> Result<(Vec<Era>, Option<ControlPlane>), Problem> {
    let (given, place) = match (options.control_plane, servers.control_plane()) {
        (Some(chosen), Ok(Some((own, place)))) if own != chosen => {
            notes.at(&place, "--control-plane overrides the kind of cluster that this line states");
            (Some(chosen), None)
        }
        (Some(chosen), _) => (Some(chosen), None),
        (None, of_files) => of_files?.unzip(),
    };
    let era = match (&options.era, given) {
        (Some(name), _) => {
            let era = eras::read(name)?;
            for (own, place) in servers.all.iter().filter_map(|server| server.node.release.as_ref()) {
                if *own != era.to_string() && *own != era.release.line() {
                    notes.list(place, "--era overrides the Kafka release in the files", own);
                }
            }
            era
        }
        (None, None | Some(ControlPlane::Kraft | ControlPlane::Combined)) if !options.has_cluster_files() => {
            return Ok((ERAS.map(eras::read).into_iter().collect::<Result<_, _>>()?, given));
        }
        (None, _) => match of_files(servers, notes)? {
            Some(era) => era,
            None => {
                let era = eras::read(ERAS[usize::from(given == Some(ControlPlane::Zookeeper))])?;
                if options.has_cluster_files() {
                    notes.add(format!(
                        "your files name no release, so Kafka {era} is assumed; give yours with --era"
                    ));
                }
                era
            }
        },
    };
    let has_kraft = MetadataVersion::supported_by(era.release).is_some();
    let control_plane =
        given.unwrap_or(if has_kraft { ControlPlane::Kraft } else { ControlPlane::Zookeeper });
    let (what, help) = match control_plane {
        ControlPlane::Zookeeper if !era.has_zookeeper() => {
            (format!("Kafka {era} does not support ZooKeeper"), "give an --era up to 3.9")
        }
        ControlPlane::Kraft | ControlPlane::Combined if !has_kraft => {
            (format!("Trial does not simulate KRaft in Kafka {era}"), "give an --era from 3.3.1 on")
        }
        _ => return Ok((vec![era], Some(control_plane))),
    };
    Err(place.map_or_else(|| Problem::new(&what), |place| place.problem(&what)).help(help))
}

/// Returns the release that the nodes run.
fn of_files(servers: &Servers<'_>, notes: &mut Notes) -> Result<Option<Era>, Problem> {
    let mut all = Vec::new();
    for (name, place) in servers.all.iter().filter_map(|server| server.node.release.as_ref()) {
        let era = Era::parse(name).or_else(|_| {
            let line = name.rsplit_once('.').and_then(|(line, _)| Era::parse(line).ok());
            let unknown = format!("Trial does not know the Kafka release {name}");
            let era = line.ok_or_else(|| place.problem(&unknown).help("choose a release with --era"))?;
            notes.at(place, format!("{unknown}, and simulates {era}"));
            Ok::<Era, Problem>(era)
        })?;
        all.push((era, place));
    }
    let Some((oldest, _)) = all.iter().min_by_key(|(era, _)| era.release) else { return Ok(None) };
    if let Some((era, place)) = all.iter().find(|(era, _)| era != oldest) {
        let problem = place.problem(format!("this node runs Kafka {era}, but another one runs {oldest}"));
        return Err(problem.help(
            "choose one release with --era; to mix releases, then edit `cluster.eras` in the new file",
        ));
    }
    Ok(Some(oldest.clone()))
}
