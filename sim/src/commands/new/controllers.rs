//! Decides which KRaft controllers a new scenario has, and gives separate controllers their own settings.

use super::brokers::{Brokers, USUAL, take_shared};
use super::import::{Importer, Settings};
use super::notes::{Notes, joined};
use super::options::ControlPlane;
use super::servers::{DescribedNode, Quorum, Roles, Servers};
use super::sources::found::{Input, Origin};
use kafka::config::ConfigKind;
use kafka::metadata::features::{self, KRAFT_FEATURE};
use kafka::metadata::version::MetadataVersion;
use serde_json::{Value, json};
use simulator::base::layout::counted;
use simulator::language::grammar::cluster::Cluster;
use simulator::language::limits::CONTROLLERS;
use simulator::language::syntax::json::from_value;
use simulator::language::syntax::problem::Problem;

/// Adds the controllers and the feature levels to `cluster`, which has its brokers already.
pub(super) fn add(
    cluster: &mut Value,
    control_plane: Option<ControlPlane>,
    (input, servers, brokers): (&Input, &Servers<'_>, &Brokers<'_>),
    importer: &mut Importer,
) -> Result<(), Problem> {
    if control_plane != Some(ControlPlane::Kraft) {
        for server in servers.with(Roles::Controller) {
            importer.notes.at(&server.node.place, "this controller is left out, because of --control-plane");
        }
    }
    match control_plane {
        Some(ControlPlane::Kraft) => add_separate(cluster, servers, brokers, importer)?,
        Some(ControlPlane::Combined) => add_combined(cluster, servers, brokers, &mut importer.notes),
        Some(ControlPlane::Zookeeper) | None => {
            if let Some((_, place)) = &input.metadata_version {
                importer.notes.at(place, "metadataVersion is not copied, because the cluster uses ZooKeeper");
            }
            return Ok(());
        }
    }
    cluster["controller"] = json!("kraft");
    add_features(cluster, input, servers, importer)
}

/// Returns the new ids of the brokers that the files make controllers too.
fn combined(servers: &Servers<'_>, brokers: &Brokers<'_>) -> Vec<usize> {
    let (voters, described) = (servers.voters(), servers.with(Roles::Combined).count());
    // Without the voters' ids, brokers that no file describes make up the number.
    let mut missing = match &servers.quorum {
        _ if described == 0 => return (0..brokers.all.len()).collect(),
        Quorum::Static(..) => 0,
        Quorum::Dynamic(count, _) => count.saturating_sub(described),
        Quorum::NotStated if servers.all.len() == 1 && servers.all[0].node.origin == Origin::File => {
            brokers.all.len()
        }
        Quorum::NotStated => 0,
    };
    let is_combined = |index: &usize| match (brokers.all[*index].server, brokers.all[*index].id) {
        (Some(server), _) => server.roles == Roles::Combined,
        (None, Some(id)) if voters.contains(&id) => true,
        (None, _) => missing.checked_sub(1).inspect(|left| missing = *left).is_some(),
    };
    (0..brokers.all.len()).filter(is_combined).collect()
}

fn add_combined(cluster: &mut Value, servers: &Servers<'_>, brokers: &Brokers<'_>, notes: &mut Notes) {
    cluster["controllers"] = json!("combined");
    let names: Vec<String> = combined(servers, brokers).iter().map(|id| format!("broker-{id}")).collect();
    if names.len() < brokers.all.len() {
        notes.add(format!(
            "of the {} brokers, these are also controllers: {}",
            brokers.all.len(),
            joined(&names)
        ));
        cluster["combined_brokers"] = json!(names);
    } else if matches!(servers.quorum, Quorum::NotStated)
        && servers.brokers().count() < names.len().min(2)
        && !servers.all.is_empty()
    {
        notes.add("your files do not name the voters, so every broker is also a controller");
    }
}

fn add_separate(
    cluster: &mut Value,
    servers: &Servers<'_>,
    brokers: &Brokers<'_>,
    importer: &mut Importer,
) -> Result<(), Problem> {
    // `--control-plane kraft` moves the controller of a combined node to a node of its own.
    let is_controller =
        |server: &&DescribedNode<'_>| matches!(server.roles, Roles::Controller | Roles::Combined);
    let mut described: Vec<&DescribedNode<'_>> = servers.all.iter().filter(is_controller).collect();
    described.sort_by_key(|server| (server.id.is_none(), server.id));
    let count = match &servers.quorum {
        Quorum::Static(voters, _) => voters.len().max(described.len()),
        Quorum::Dynamic(count, _) => described.len().max(*count),
        Quorum::NotStated
            if described.len() > 1 || described.iter().any(|it| it.node.origin != Origin::File) =>
        {
            described.len()
        }
        Quorum::NotStated => {
            if !servers.all.is_empty() {
                importer.notes.add(format!(
                    "your files do not name the voters, so {USUAL} separate controllers are assumed"
                ));
            }
            USUAL
        }
    };
    if count as u64 > CONTROLLERS {
        return Err(Problem::new(format!(
            "your files name {count} controllers, but Trial simulates at most {CONTROLLERS}"
        )));
    }
    cluster["controllers"] = json!(count);
    let names = from_value::<Cluster>(&json!({ "brokers": brokers.all.len(), "controllers": count }))
        .expect("the numbers are within the limits")
        .controller_names();
    let mut ids = servers.voters();
    ids.extend(described.iter().filter_map(|server| server.id));
    if !ids.is_empty() && !ids.iter().map(|id| format!("controller-{id}")).eq(names.iter().cloned()) {
        importer.notes.add(format!(
            "the controllers with the ids {} become {}",
            joined(&ids),
            joined(&names[..ids.len().min(count)])
        ));
    }
    if described.is_empty() {
        add_undescribed(cluster, servers, brokers, &mut importer.notes);
        return Ok(());
    }
    let mut each: Vec<Settings> =
        described.iter().map(|it| importer.simulated(&it.node.properties, ConfigKind::Broker)).collect();
    let shared = take_shared(&mut each);
    let mut entries = vec![json!(shared)];
    // The controllers with known ids come first, in the order of their ids.
    let mut without_id = ids.len().min(count - described.iter().filter(|it| it.id.is_none()).count())..;
    for (server, mut own) in described.iter().zip(each) {
        let index = ids.iter().position(|id| Some(*id) == server.id).or_else(|| without_id.next());
        if let Some(name) = index.and_then(|index| names.get(index)).filter(|_| !own.is_empty()) {
            own.insert("of".to_owned(), name.clone());
            entries.push(json!(own));
        }
    }
    if described.len() > 1 && described.len() < count {
        let missing = counted((count - described.len()) as u64, "controller", "controllers");
        importer.notes.add(format!("{missing} without a file will have the settings that the others share"));
    }
    if servers.brokers().next().is_none() {
        importer.notes.add("no file describes a broker, so the brokers have Kafka's defaults");
    }
    if entries.len() > 1 || shared != brokers.shared {
        cluster["controller_settings"] = json!(entries);
    }
    Ok(())
}

/// Chooses the settings of separate controllers that no file describes.
fn add_undescribed(cluster: &mut Value, servers: &Servers<'_>, brokers: &Brokers<'_>, notes: &mut Notes) {
    if servers.with(Roles::Broker).next().is_some() {
        notes.add(
            "no file describes a controller, so the controllers have Kafka's defaults. They decide elections, fencing \
             and from 4.1 the default min.insync.replicas: add a controller's file with --server-properties",
        );
        cluster["controller_settings"] = json!({});
    } else if !brokers.shared.is_empty() {
        notes.add("your files state no process.roles, so their settings apply to the controllers too");
    }
}

fn add_features(
    cluster: &mut Value,
    input: &Input,
    servers: &Servers<'_>,
    importer: &mut Importer,
) -> Result<(), Problem> {
    let (era, notes) = (&importer.eras[0], &mut importer.notes);
    let supported = features::supported_by(era.release);
    if let Quorum::Dynamic(_, place) = &servers.quorum {
        let is_dynamic = features::allows(&supported, KRAFT_FEATURE, 1);
        if is_dynamic {
            cluster["features"][KRAFT_FEATURE] = json!(1);
        }
        let kind = if is_dynamic { "dynamic (kraft.version 1)" } else { "static" };
        notes.at(
            place,
            format!("the quorum is taken to be {kind}, with a voter for each bootstrap server or controller"),
        );
    }
    if let Some((version, place)) = &input.metadata_version {
        let name = MetadataVersion::FEATURE_NAME;
        if !features::parse(name, version).is_some_and(|level| features::allows(&supported, name, level)) {
            let problem =
                place.problem(format!("Trial cannot simulate this metadataVersion with Kafka {era}"));
            return Err(
                problem.help(format!("write `{}`, or give your release with --era", era.release.line()))
            );
        }
        cluster["features"][name] = json!(version);
    }
    Ok(())
}
