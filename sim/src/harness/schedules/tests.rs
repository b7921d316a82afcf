//! Tests of the generator, with made-up circumstances.

use super::candidate::{Candidate, Setback, Use};
use super::chaos::{Chaos, KINDS, Omitted, Optional};
use super::circumstances::{Circumstances, OFFSETS_TOPIC, TRANSACTIONS_TOPIC, Usage};
use super::favourites::Favourites;
use super::generator::{Generator, Turn};
use super::ordinary::{denial, replacements};
use super::profile::Profile;
use super::steps::{allowing_no_effect, duration, node, seconds};
use super::theme::Theme;
use crate::harness::backend::{Replication, Requested, Steps};
use crate::harness::plan::{Quotas, ServicePlan, Setup, WrittenFaults};
use crate::harness::run_history::Fault;
use crate::harness::run_history::coverage::Cell;
use crate::harness::run_history::throughput::Demand;
use crate::host::Clock;
use crate::input::parse::parse;
use kafka::ids::Topic;
use kafka::messages::ApiKey::{self, *};
use kafka::messages::produce::Acks;
use kafka::time::Time;
use simulator::base::real_programs::client_timeouts::ClientTimeouts;
use simulator::base::real_programs::instance::InstanceId;
use simulator::language::check::eras;
use simulator::language::grammar::step::Step;
use simulator::language::syntax::source::Source;
use std::collections::{BTreeMap, BTreeSet};

const INSTANCES: &[InstanceId] = &[InstanceId::of_command(1), InstanceId::of_command(2)];

const COPY: &[ApiKey] = &[
    ApiVersions,
    Metadata,
    FindCoordinator,
    JoinGroup,
    SyncGroup,
    Heartbeat,
    OffsetFetch,
    ListOffsets,
    Fetch,
    Produce,
];

const TRANSACTIONS: &[ApiKey] =
    &[InitProducerId, AddPartitionsToTxn, AddOffsetsToTxn, TxnOffsetCommit, EndTxn];

fn setup(seed: u64, steps: &str) -> Setup {
    setup_with_options(seed, "", steps)
}

/// `options` has further fields of the `service` step, each after a comma.
fn setup_with_options(seed: u64, options: &str, steps: &str) -> Setup {
    let text = format!(
        r#"{{"format": 4, "title": "t", "cluster": {{"brokers": 3}}, "verdicts": {{"4.0": "holds"}}, "steps": [{{"service": {{
            "feed": "orders", "for": "2m", "instances": 2, "expect": "orders:invoices:at-least-once"{options}}}}}{steps}]}}"#
    );
    Setup {
        scenario: parse(Source::of("test", &text)).unwrap(),
        era: eras::read("4.0.0").unwrap(),
        set: Vec::new(),
        seed,
        start_millis: 0,
        addresses: BTreeMap::new(),
        record_id: None,
        resets: 0,
        fail_on: BTreeSet::new(),
        users: BTreeSet::new(),
        has_tls: false,
    }
}

fn generator(seed: u64, with: &[Optional], without: &[&'static str]) -> Generator {
    let chaos = Chaos {
        profile: Profile::Services,
        with: with.iter().copied().collect(),
        without: without.iter().map(|name| Omitted::read(name).unwrap()).collect(),
    };
    let setup = setup(seed, "");
    Generator::new(&chaos, &setup, &setup.validate().unwrap(), Clock::Virtual).unwrap().unwrap()
}

/// Returns the usage of clients that read `orders` from its start, and write `invoices`.
fn usage(apis: &[ApiKey], version: i16) -> Usage {
    let mut usage = Usage::default();
    for api in apis {
        let topics = |own: ApiKey, name: &str| Vec::from_iter((*api == own).then(|| Topic::new(name)));
        usage.add(Requested {
            acks: (*api == Produce).then_some(Acks::All),
            written: topics(Produce, "invoices"),
            fetched: topics(Fetch, "orders"),
            asks_for_earliest: topics(ListOffsets, "orders"),
            committed: topics(JoinGroup, "orders"),
            has_fetch_session: *api == Fetch,
            has_leader_epoch: *api == Fetch,
            group: (*api == JoinGroup).then(|| "billing".into()),
            transactional_id: (*api == EndTxn).then(|| "billing-1".into()),
            ..Requested::bare(*api, version)
        });
    }
    usage
}

/// Returns the circumstances of two members in a cluster that allows every fault.
fn circumstances(usage: &Usage) -> Circumstances<'_> {
    let replication = Replication {
        partitions: 3,
        replicas: vec![0, 1, 2],
        leaders: vec![Some(0), Some(1), Some(2)],
        min_insync_replicas: 2,
    };
    let topics = ["orders", "invoices", OFFSETS_TOPIC, TRANSACTIONS_TOPIC];
    Circumstances {
        usage,
        timeouts: ClientTimeouts { has_member: true, transaction: seconds(60), ..ClientTimeouts::default() },
        topics: topics.map(|topic| (Topic::new(topic), replication.clone())).into(),
        has_authorizer: true,
        can_lose_broker: true,
        sole_bootstrap_brokers: Default::default(),
        instances: INSTANCES,
        addable: vec![None],
        demand: [Produce, Fetch]
            .into_iter()
            .filter(|api| usage.has(*api))
            .map(|api| (api, Demand { rate: 900, peak: 2000 }))
            .collect(),
        now: Time::ZERO,
    }
}

fn candidates(circumstances: &Circumstances<'_>) -> Vec<Candidate> {
    generator(0, &[], &[]).candidates(0, circumstances)
}

fn cells(all: &[Candidate]) -> BTreeSet<String> {
    all.iter().map(|one| one.cell.to_string()).collect()
}

fn kinds(all: &[Candidate]) -> BTreeSet<&'static str> {
    all.iter().map(|one| one.cell.kind).collect()
}

/// Returns the faults of a seed that has `episodes` of them, and then the one that outlasts its feed.
fn faults_of(seed: u64, episodes: u32, circumstances: &Circumstances<'_>) -> Vec<Candidate> {
    faults_from(&generator(seed, &[], &[]), episodes, circumstances)
}

fn faults_from(generator: &Generator, episodes: u32, circumstances: &Circumstances<'_>) -> Vec<Candidate> {
    let mut faults: Vec<Candidate> = Vec::new();
    let mut replaced = BTreeSet::new();
    for number in 0..=episodes {
        let tried: BTreeSet<Cell> = faults.iter().map(|fault| fault.cell).chain(replaced.clone()).collect();
        let time_left = seconds(if number == episodes { 1 } else { 60 });
        let turn = Turn { number, tried: &tried, time_left, spares_processes: false };
        faults.extend(
            generator.episode(&generator.candidates(number, circumstances), &turn, &mut replaced).unwrap(),
        );
    }
    faults
}

/// A run executes the generated steps, and a saved failure has their text.
#[test]
fn every_fault_is_valid_and_is_read_from_its_text_as_it_was_generated() {
    let apis: Vec<ApiKey> =
        ApiKey::ALL.iter().copied().filter(|api| !api.name().starts_with("Share")).collect();
    let usage = usage(&apis, 13);
    let generator = generator(0, &Optional::ALL, &[]);
    let faults = (0..4).flat_map(|number| generator.candidates(number, &circumstances(&usage)));
    for steps in faults.map(|fault| allowing_no_effect(fault.steps)) {
        let text = Steps::Built(steps.clone()).text().into_owned();
        let setup = setup(0, &format!(", {}", &text[1..text.len() - 1]));
        assert_eq!(setup.scenario.scenario.steps[1..], steps);
        let ready = setup.validate().unwrap_or_else(|problem| panic!("{text}: {problem}"));
        // Otherwise a saved failure would say "NOT TESTED" once the service is fixed.
        assert_ne!(ServicePlan::of(&ready).unwrap().written_faults, WrittenFaults::None, "{text}");
    }
}

#[test]
fn every_fault_has_a_kind_that_leaves_it_out() {
    let usage = usage(&[COPY, TRANSACTIONS].concat(), 13);
    for kind in kinds(&candidates(&circumstances(&usage))) {
        assert!(KINDS.contains(&kind), "{kind}");
        let left = generator(0, &[], &[kind]).candidates(0, &circumstances(&usage));
        assert!(left.iter().flat_map(|one| &one.steps).all(|step| step.verb() != kind));
    }
}

#[test]
fn a_fault_is_aimed_only_at_what_the_clients_do() {
    let of = |apis: &[ApiKey]| cells(&candidates(&circumstances(&usage(apis, 13))));
    assert!(of(&[]).iter().all(|cell| !cell.contains("before") && !cell.contains("after")));
    assert!(of(&[Produce]).iter().all(|cell| !cell.contains("Fetch") && !cell.contains("Commit")));
    assert!(of(COPY).contains("kill_instance after OffsetCommit"));
    assert!(of(COPY).iter().all(|cell| !cell.contains("Txn")));
}

#[test]
fn no_timeout_is_shortened_on_which_the_service_relies() {
    let usage = usage(&[COPY, TRANSACTIONS].concat(), 13);
    let usual = circumstances(&usage).timeouts;
    let cases = [
        (
            ClientTimeouts { transaction: seconds(900), ..usual },
            &["fence_producer", "time_out_transaction"][..],
        ),
        (
            ClientTimeouts { has_member: false, ..usual },
            &["add_instance", "evict", "fence_producer", "time_out_transaction"],
        ),
        (ClientTimeouts { has_static_member: true, ..usual }, &["evict"]),
        (ClientTimeouts { session: seconds(300), ..usual }, &["evict"]),
    ];
    let expires = |one: &Candidate| matches!(&one.steps[0], Step::PauseInstance(pause) if pause.expire);
    let all = candidates(&circumstances(&usage));
    assert!(all.iter().any(expires));
    for (timeouts, left_out) in cases {
        let some = candidates(&Circumstances { timeouts, ..circumstances(&usage) });
        assert_eq!(Vec::from_iter(&kinds(&all) - &kinds(&some)), left_out, "{timeouts:?}");
        assert!(!some.iter().any(expires), "{timeouts:?}");
    }
}

#[test]
fn an_error_is_injected_only_where_the_cluster_can_give_it() {
    let errors = |circumstances: &Circumstances<'_>| -> BTreeSet<&str> {
        candidates(circumstances).iter().filter_map(|one| one.cell.error).collect()
    };
    let apis = [COPY, TRANSACTIONS].concat();
    let old = usage(&apis, 1);
    let mut plain = Circumstances { has_authorizer: false, ..circumstances(&old) };
    plain.topics.insert(
        Topic::new("invoices"),
        Replication { partitions: 1, replicas: vec![0], leaders: vec![Some(0)], min_insync_replicas: 1 },
    );
    let impossible = [
        "GROUP_AUTHORIZATION_FAILED",
        "NOT_ENOUGH_REPLICAS",
        "NOT_ENOUGH_REPLICAS_AFTER_APPEND",
        "REQUEST_TIMED_OUT",
        "TOPIC_AUTHORIZATION_FAILED",
    ];
    assert_eq!(Vec::from_iter(&errors(&circumstances(&usage(&apis, 13))) - &errors(&plain)), impossible);
}

/// Returns the names of all errors that some faults inject.
fn injected(all: &[Candidate]) -> BTreeSet<String> {
    let steps = all.iter().flat_map(|one| &one.steps);
    steps
        .filter_map(|step| if let Step::Respond(respond) = step { Some(respond.error.clone()) } else { None })
        .collect()
}

#[test]
fn an_error_that_reports_a_change_comes_only_from_that_change() {
    let usage = usage(ApiKey::ALL, 13);
    let all = candidates(&circumstances(&usage));
    let changes = ["GENERATION", "REBALANCE", "MEMBER", "FENCED", "UNKNOWN_TOPIC"];
    for error in injected(&all) {
        assert!(changes.iter().all(|change| !error.contains(change)), "{error}");
    }
    assert!(cells(&all).contains("add_instance before TxnOffsetCommit"));
    assert!(all.iter().all(|one| !matches!(&one.steps[0], Step::Respond(respond) if !respond.if_possible)));
}

#[test]
fn one_error_or_one_server_can_be_left_out() {
    let mut usage = usage(COPY, 13);
    usage.servers = super::servers::tests::usage(true, &["id"]);
    let without = |names| generator(0, &[], names).candidates(0, &circumstances(&usage));
    let all = without(&[]);
    let left_out = &injected(&all) - &injected(&without(&["topic_authorization_failed"]));
    assert_eq!(Vec::from_iter(left_out), ["TOPIC_AUTHORIZATION_FAILED"]);
    let left_out = &cells(&all) - &cells(&without(&["db"]));
    assert!(!left_out.is_empty() && left_out.iter().all(|cell| cell.contains(" db")), "{left_out:?}");
    assert!(cells(&without(&["db"])).iter().all(|cell| !cell.contains(" db")));
}

#[test]
fn each_authorization_error_has_valid_ordinary_faults_for_its_place() {
    let usage = usage(&[COPY, TRANSACTIONS].concat(), 13);
    let chaos = Chaos { profile: Profile::Services, ..Chaos::NONE };
    let mut denials = 0;
    for candidate in generator(0, &Optional::ALL, &[]).candidates(0, &circumstances(&usage)) {
        let steps = allowing_no_effect(candidate.steps);
        let fault =
            Fault { at: Time::ZERO, episode: 0, position: 0, pause: seconds(1), cell: candidate.cell, steps };
        let lists = replacements(std::slice::from_ref(&fault), &chaos, &["broker-0"], Clock::Virtual);
        assert_eq!(lists.is_empty(), denial(&fault).is_none(), "{}", fault.cell);
        denials += usize::from(!lists.is_empty());
        for replaced in lists.concat() {
            let text = Steps::Built(replaced.steps).text().into_owned();
            assert!(!text.contains("AUTHORIZATION"), "{text}");
            assert!(setup(0, &format!(", {}", &text[1..text.len() - 1])).validate().is_ok(), "{text}");
        }
    }
    assert!(denials > 0);
}

#[test]
fn a_fault_that_a_correct_service_may_not_survive_needs_its_option() {
    let mut usage = usage(COPY, 13);
    assert!(kinds(&candidates(&circumstances(&usage))).contains("add_partitions"));
    usage.add(Requested { asks_for_other: vec![Topic::new("orders")], ..Requested::bare(ListOffsets, 13) });
    let usual = cells(&candidates(&circumstances(&usage)));
    let added = |kind| {
        Vec::from_iter(&cells(&generator(0, &[kind], &[]).candidates(0, &circumstances(&usage))) - &usual)
    };
    assert_eq!(added(Optional::AddPartitions), ["add_partitions"]);
    assert!(added(Optional::PowerOffInstance).contains(&"power_off_instance after OffsetCommit".to_owned()));
    assert_eq!(added(Optional::RejectRecord), ["reject_record"]);
    assert_eq!(added(Optional::OffsetOutOfRange), ["respond OFFSET_OUT_OF_RANGE before Fetch"]);
    assert!(
        added(Optional::FatalErrors)
            .contains(&"respond GROUP_AUTHORIZATION_FAILED before JoinGroup".to_owned())
    );
}

#[test]
fn only_some_seeds_restart_instances_before_their_last_fault() {
    let usage = usage(COPY, 13);
    let restarts = |seed: &u64| {
        let faults = faults_of(*seed, 12, &circumstances(&usage));
        faults[..faults.len() - 2].iter().flat_map(|one| &one.steps).any(Step::is_of_service)
    };
    assert_eq!(Vec::from_iter([0, 1, 2, 4, 5, 6, 8].into_iter().filter(restarts)), [0, 2, 5, 6]);
}

#[test]
fn the_seeds_are_spread_over_the_table() {
    let usage = usage(&[COPY, TRANSACTIONS].concat(), 13);
    let circumstances = circumstances(&usage);
    let all = candidates(&circumstances);
    let possible = cells(&Vec::from_iter(all.iter().filter(|one| !one.usage.is_extra()).cloned()));
    let tried =
        |seeds: u64| cells(&Vec::from_iter((0..seeds).flat_map(|seed| faults_of(seed, 10, &circumstances))));
    let by_default = &possible & &tried(10);
    assert!(by_default.len() * 10 >= possible.len() * 7, "{} of {}", by_default.len(), possible.len());
    let later = tried(60);
    assert_eq!(Vec::from_iter(&possible - &later), [""; 0]);
    let extras = &cells(&all) - &possible;
    assert!((&extras & &later).len() * 2 >= extras.len());
}

#[test]
fn a_fault_of_a_recovery_is_followed_by_its_cause() {
    let usage = usage(COPY, 13);
    for seed in [2, 3] {
        let faults = faults_of(seed, 12, &circumstances(&usage));
        let mut count = 0;
        for (index, fault) in faults.iter().enumerate() {
            let Use::Disturbs(recovery) = fault.usage else { continue };
            let cause = faults[index..].iter().find(|later| later.usage != fault.usage).unwrap();
            assert_eq!(cause.usage, Use::Causes(recovery));
            count += 1;
        }
        assert!(count > 0);
    }
}

#[test]
fn a_service_without_progress_keeps_its_processes() {
    let usage = usage(COPY, 13);
    let generator = generator(0, &[], &[]);
    for number in 0..50 {
        let turn = Turn { number, tried: &BTreeSet::new(), time_left: seconds(60), spares_processes: true };
        let episode = generator
            .episode(&generator.candidates(number, &circumstances(&usage)), &turn, &mut BTreeSet::new())
            .unwrap();
        let mut steps = episode.iter().flat_map(|fault| &fault.steps);
        assert!(steps.all(|step| !step.is_of_service() && !["respond", "evict"].contains(&step.verb())));
    }
}

/// Returns the scenario that has some faults after its `service` step.
fn setup_with<'a>(faults: impl IntoIterator<Item = &'a Candidate>) -> Setup {
    let steps = faults.into_iter().flat_map(|fault| fault.steps.clone()).collect();
    let text = Steps::Built(allowing_no_effect(steps)).text().into_owned();
    setup(0, &format!(", {}", &text[1..text.len() - 1]))
}

#[test]
fn the_default_seeds_combine_themes_and_throttle() {
    let usage = usage(COPY, 13);
    let mut extras = Vec::new();
    for seed in 0..10 {
        let faults = faults_of(seed, 9, &circumstances(&usage));
        extras.extend(
            faults
                .iter()
                .filter(|one| one.usage.is_extra() && one.usage != Use::Interrupts)
                .map(|one| format!("{seed}: {}", one.cell)),
        );
    }
    let expected = [
        "5: kill_instance with coordinator_down",
        "5: kill at the broker for Heartbeat",
        "6: kill at the broker for Fetch",
        "6: evict before Heartbeat with leader_down",
        "6: kill_instance with leader_down",
        "6: kill at the broker for Fetch",
        "6: add_instance with leader_cut_off",
        "6: cut at the broker for Fetch",
        "8: set_quota at the broker for Produce",
        "8: set_quota at the broker for Fetch",
    ];
    assert_eq!(extras, expected);
}

#[test]
fn a_setback_hits_the_broker_with_its_role() {
    let usage = usage(COPY, 13);
    let mut circumstances = circumstances(&usage);
    let killed = |circumstances: &Circumstances<'_>, setback| {
        let mut all = candidates(circumstances).into_iter();
        all.find(|one| one.usage == Use::Setback(setback)).map(|one| one.steps[0].clone())
    };
    circumstances.topics.get_mut(&Topic::new(OFFSETS_TOPIC)).unwrap().leaders = vec![Some(1); 3];
    circumstances.topics.get_mut(&Topic::new("orders")).unwrap().leaders = vec![Some(1), None, Some(2)];
    assert_eq!(killed(&circumstances, Setback::CoordinatorDown), Some(Step::Kill(node("broker-1"))));
    assert_eq!(killed(&circumstances, Setback::LeaderDown), Some(Step::Kill(node("broker-2"))));
    circumstances.topics.get_mut(&Topic::new("orders")).unwrap().leaders = vec![Some(1); 3];
    assert_eq!(killed(&circumstances, Setback::LeaderDown), None);
    assert!(cells(&candidates(&circumstances)).iter().all(|cell| !cell.contains("leader_down")));
}

#[test]
fn a_throttle_spares_the_feed_and_the_quotas_of_the_user() {
    let usage = usage(COPY, 13);
    let all = candidates(&circumstances(&usage));
    let saved = setup_with(all.iter().find(|one| one.cell.kind == "set_quota"));
    let ready = saved.validate().unwrap();
    let Step::SetQuota(first) = ready.scenario().steps[1].bare() else { panic!("the fault sets a quota") };
    assert_eq!(first.client_id.as_deref(), Some("trial-feed"));
    let plan = ServicePlan::of(&ready).unwrap();
    assert_eq!((plan.quotas, plan.written_faults), (Quotas::Temporary, WrittenFaults::OfCluster));
    assert!(plan.with_quota.is_empty());

    let own = setup(0, r#", {"set_quota": {"settings": {"consumer_byte_rate": 5000}}}"#);
    let ready = own.validate().unwrap();
    assert_eq!(ServicePlan::of(&ready).unwrap().quotas, Quotas::Lasting);
    let chaos = Chaos { profile: Profile::Services, ..Chaos::NONE };
    let generator = Generator::new(&chaos, &own, &ready, Clock::Virtual).unwrap().unwrap();
    assert!(!kinds(&generator.candidates(0, &circumstances(&usage))).contains("set_quota"));
}

#[test]
fn any_favourite_gives_valid_episodes_with_at_most_one_fault_of_the_cluster() {
    let usage = usage(&[COPY, TRANSACTIONS].concat(), 13);
    let circumstances = circumstances(&usage);
    let all = candidates(&circumstances);
    for (plain, favourite) in (10..).zip(all.iter().filter(|one| !one.usage.is_last()).step_by(3)) {
        let generator = generator(Favourites::join(plain, [favourite.cell; 2]), &[], &[]);
        let turn =
            Turn { number: 1, tried: &BTreeSet::new(), time_left: seconds(200), spares_processes: false };
        let episode =
            generator.episode(&generator.candidates(1, &circumstances), &turn, &mut BTreeSet::new()).unwrap();
        let has_real_timeouts = [3, 7, 9].contains(&(plain % 10));
        assert!(
            has_real_timeouts || episode.iter().any(|one| one.cell == favourite.cell),
            "{}",
            favourite.cell
        );
        let of_cluster =
            |one: &&Candidate| one.theme == Theme::Cluster && !matches!(one.usage, Use::Disturbs(_));
        assert!(episode.iter().filter(of_cluster).count() <= 1, "{episode:?}");
        assert!(setup_with(&episode).validate().is_ok(), "{episode:?}");
    }
}

#[test]
fn a_favourite_is_possible_only_if_the_seed_injects_it() {
    let usage = usage(COPY, 13);
    let circumstances = circumstances(&usage);
    let turn = Turn { number: 1, tried: &BTreeSet::new(), time_left: seconds(25), spares_processes: false };
    for (plain, has_kills) in [(10, true), (13, false)] {
        let earlier = generator(plain, &[], &[]);
        let all = earlier.candidates(1, &circumstances);
        let possible = earlier.possible_favourites(&all, &turn);
        assert_eq!(possible.iter().any(|cell| cell.kind == "kill_instance"), has_kills);
        assert!(possible.iter().all(|cell| cell.with != Some("coordinator_down")));
        for cell in possible.into_iter().step_by(5) {
            let guided = generator(Favourites::join(plain, [cell; 2]), &[], &[]);
            assert!(
                guided.episode(&all, &turn, &mut BTreeSet::new()).unwrap().iter().any(|one| one.cell == cell),
                "{cell}"
            );
        }
    }
}

fn generator_with_options(seed: u64, options: &str) -> Generator {
    let chaos = Chaos { profile: Profile::Services, ..Chaos::NONE };
    let setup = setup_with_options(seed, options, "");
    Generator::new(&chaos, &setup, &setup.validate().unwrap(), Clock::Virtual).unwrap().unwrap()
}

#[test]
fn a_generous_limit_changes_no_fault_of_any_seed() {
    let usage = usage(COPY, 13);
    let circumstances = circumstances(&usage);
    for seed in 0..10 {
        let steps = |options| {
            let faults = faults_from(&generator_with_options(seed, options), 8, &circumstances);
            Vec::from_iter(faults.into_iter().flat_map(|fault| fault.steps))
        };
        assert_eq!(steps(r#", "catch_up": "6m", "fail_on": ["delay=10m"]"#), steps(""), "seed {seed}");
    }
}

#[test]
fn a_limit_leaves_out_only_the_faults_that_contradict_it() {
    let usage = usage(COPY, 13);
    let circumstances = circumstances(&usage);
    let left_out = |options| {
        let generator = generator_with_options(0, options);
        let mut all = generator.candidates(0, &circumstances);
        all.retain(|one| generator.limit_against(one).is_some());
        all
    };
    assert_eq!(Vec::from_iter(kinds(&left_out(r#", "catch_up": "1m""#))), ["add_partitions"]);
    let short = kinds(&left_out(r#", "catch_up": "30s""#));
    assert!(short.contains("lose_broker") && !short.contains("set_quota"), "{short:?}");
    for candidate in left_out(r#", "fail_on": ["delay=2m"]"#) {
        let is_long = duration(&candidate.steps) > seconds(60);
        assert!(is_long || candidate.cell.kind == "add_partitions", "{}", candidate.cell);
    }
    for seed in 0..10 {
        let generator = generator_with_options(seed, r#", "catch_up": "10s""#);
        let faults = faults_from(&generator, 8, &circumstances);
        assert!(faults.iter().all(|fault| generator.limit_against(fault).is_none()), "seed {seed}");
    }
}

#[test]
fn the_only_broker_that_a_service_knows_is_not_lost() {
    let usage = usage(COPY, 13);
    let loss = |sole: &[i32], with: &[Optional]| {
        let sole_bootstrap_brokers = sole.iter().copied().collect();
        let circumstances = Circumstances { sole_bootstrap_brokers, ..circumstances(&usage) };
        let all = generator(0, with, &[]).candidates(0, &circumstances);
        let of_input =
            all.iter().find(|one| one.cell.to_string().starts_with("lose_broker at the broker for Fetch"));
        of_input.map(|one| one.steps[0].verb())
    };
    // Broker 0 leads the partition.
    assert_eq!(loss(&[1], &[]), Some("lose_broker"));
    assert_eq!(loss(&[0], &[]), Some("move_leaders"));
    assert_eq!(loss(&[0, 1], &[]), None);
    assert_eq!(loss(&[0], &[Optional::LoseBootstrap]), Some("lose_broker"));
}

#[test]
fn any_request_of_a_recovery_is_held_during_a_second_fault() {
    let held = |usage: &Usage| -> BTreeSet<String> {
        let mut all = candidates(&circumstances(usage));
        all.retain(|one| one.usage == Use::Interrupts);
        all.iter().map(|one| one.cell.target().unwrap().to_string()).collect()
    };
    let usual = "ApiVersions Fetch FindCoordinator Heartbeat JoinGroup ListOffsets Metadata OffsetFetch \
        OffsetsForLeaderEpoch SyncGroup";
    assert_eq!(Vec::from_iter(held(&usage(COPY, 13))).join(" "), usual);
    assert!(held(&usage(&[COPY, &[DescribeConfigs]].concat(), 13)).contains("DescribeConfigs"));

    let usage = usage(COPY, 13);
    let faults = (0..10).flat_map(|seed| faults_of(seed, 4, &circumstances(&usage)));
    let by_default = cells(&Vec::from_iter(faults.filter(|one| one.usage == Use::Interrupts)));
    assert!(by_default.len() >= 8, "{by_default:?}");
    assert!(by_default.contains("move_leaders during OffsetsForLeaderEpoch"), "{by_default:?}");
    assert!(by_default.contains("add_instance during OffsetFetch"), "{by_default:?}");
}
