//! Reads the settings of the user's producers or consumers, which are those of Java's client or of librdkafka.

use super::import::{Importer, Settings, is_placeholder};
use super::librdkafka::{self, Translation};
use super::network::BOOTSTRAP;
use super::notes::Notes;
use super::options::{ClientLibrary, Options};
use super::sources;
use crate::formats::budget::Budget;
use crate::formats::properties::{Place, Property};
use kafka::config::{ConfigKind, default_of};
use kafka::era::Era;
use simulator::language::check::eras;
use simulator::language::check::given::check;
use simulator::language::syntax::problem::Problem;
use std::path::Path;

pub(super) const INSTANCE_ID: &str = "group.instance.id";

/// The other name that librdkafka has for `bootstrap.servers`.
const BROKER_LIST: &str = "metadata.broker.list";

/// The last release whose clients work with brokers before 2.1 (KIP-896).
const FOR_ALL_BROKERS: &str = "3.9";

/// A client of the new scenario.
pub(super) struct Client {
    pub settings: Settings,
    /// Its release, if the clients of the cluster's release lack some of the settings.
    pub era: Option<Era>,
    /// Its `bootstrap.servers`, with the hosts of the user's cluster.
    pub bootstrap: Option<Property>,
}

pub(super) fn read(
    (path, kind): (&Path, ConfigKind),
    options: &Options,
    budget: &Budget,
    importer: &mut Importer,
) -> Result<Client, Problem> {
    let (mut properties, of_format) = sources::read_client(path, kind, options, budget, &mut importer.notes)?;
    properties.retain(|it| !(it.value.is_empty() && matches!(it.name.as_str(), "group.id" | INSTANCE_ID)));
    // Each consumer gets its own instance id anyway, so a placeholder such as the host name also makes it static.
    for property in properties.iter_mut().filter(|it| it.name == INSTANCE_ID && is_placeholder(&it.value)) {
        property.value = "consumer".to_owned();
    }
    let start = Place { file: path.display().to_string().into(), line: 1 };
    let chosen =
        if kind == ConfigKind::Producer { options.producer_library } else { options.consumer_library };
    let library = match (of_format, chosen) {
        (Some(own), Some(chosen)) if own != chosen => {
            let problem =
                Problem::new(format!("{} is a file of Spring, which uses Java's client", start.file));
            return Err(problem.help(format!("remove --{}-library", kind.name())));
        }
        (Some(library), _) | (None, Some(library)) => library,
        (None, None) => recognize(&properties, kind, &start, &mut importer.notes)?,
    };
    let is_bootstrap =
        |name: &str| name == BOOTSTRAP || library == ClientLibrary::Librdkafka && name == BROKER_LIST;
    let bootstrap = Vec::from_iter(properties.extract_if(.., |it| is_bootstrap(&it.name))).pop();
    let (settings, era) = match library {
        ClientLibrary::Java => (importer.simulated(&properties, kind), None),
        ClientLibrary::Librdkafka => translate(&properties, kind, &start, importer)?,
    };
    Ok(Client { settings, era, bootstrap })
}

/// Decides the library by the settings that only one of them has.
fn recognize(
    properties: &[Property],
    kind: ConfigKind,
    start: &Place,
    notes: &mut Notes,
) -> Result<ClientLibrary, Problem> {
    let option = format!("--{}-library", kind.name());
    let own = Vec::from_iter(properties.iter().filter(|it| librdkafka::is_own(it, kind)));
    let Some(of_java) = properties.iter().find(|it| librdkafka::is_only_of_java(it)) else {
        let Some(first) = own.first() else {
            notes.add(format!(
                "{}: read with the defaults of Java's client; for those of librdkafka, give {option} librdkafka",
                start.file
            ));
            return Ok(ClientLibrary::Java);
        };
        notes.at(&first.place, format!("{} shows that this file is for librdkafka", first.name));
        return Ok(ClientLibrary::Librdkafka);
    };
    let Some(other) = own.iter().find(|it| librdkafka::matters(it, kind)) else {
        return Ok(ClientLibrary::Java);
    };
    let what = format!(
        "this `{}` is librdkafka's, but `{}` at {} is a setting of Java's client",
        other.name, of_java.name, of_java.place
    );
    Err(other.place.problem(what).help(format!("give {option} java, or {option} librdkafka")))
}

/// Returns the settings of Java's client for those of librdkafka, and the client's release if it needs its own.
fn translate(
    properties: &[Property],
    kind: ConfigKind,
    start: &Place,
    importer: &mut Importer,
) -> Result<(Settings, Option<Era>), Problem> {
    let mut translation = Translation::of(properties, kind, &mut importer.notes);
    let oldest =
        importer.eras.iter().min_by_key(|era| era.release).expect("a scenario has a release").clone();
    // With brokers that lack transactions, librdkafka does without these two, and Java's client would fail.
    if default_of(ConfigKind::Consumer, &oldest, "isolation.level").is_none() {
        translation.remove(&["isolation.level", "allow.auto.create.topics"]);
    }
    // librdkafka is released apart from Kafka, so it has all its settings with old brokers too.
    let mut era = None;
    if !importer.eras.iter().all(|era| translation.fits(era)) {
        let older = eras::read(FOR_ALL_BROKERS)?;
        let is_recent = default_of(ConfigKind::Producer, &oldest, "delivery.timeout.ms").is_some();
        let newest = Era::of(eras::can_run().next_back().expect("there are releases"));
        era = Some(if is_recent && !translation.fits(&older) { newest } else { older });
    }
    let of_client = era.clone().map_or_else(|| importer.eras.clone(), |era| vec![era]);
    let mut properties = translation.into_properties(&of_client, start);
    if let Some(codec) =
        properties.iter().find(|it| it.name == "compression.type" && !is_placeholder(&it.value))
        && check(kind, &oldest, &[(codec.name.clone(), codec.value.clone())]).is_err()
    {
        let problem = codec.place.problem(format!("Kafka {oldest} does not have this compression"));
        importer.notes.refuse(problem.help("write `none`, which librdkafka then uses"));
        properties.retain(|it| it.name != "compression.type");
    }
    let of_cluster = std::mem::replace(&mut importer.eras, of_client);
    let settings = importer.simulated(&properties, kind);
    importer.eras = of_cluster;
    let release = era.as_ref().map(|era| format!(", of Kafka {era}")).unwrap_or_default();
    importer.notes.add(format!(
        "{}: the simulated {} is still Java's{release}. It gets librdkafka's settings and defaults under Java's names",
        start.file,
        kind.name()
    ));
    Ok((settings, era))
}
