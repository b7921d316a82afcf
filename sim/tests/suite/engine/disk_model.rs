//! Compares the simulated disk with a simple model that stores whole files and copies everything.

use bytes::Bytes;
use kafka::disk::{Disk, DiskError, Extent, FileId, HEADER_LENGTH};
use kafka::time::Time;
use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use simulator::base::facts::Survives;
use simulator::base::spec::DiskSpec;
use simulator::base::spec::Journal;
use simulator::engine::disk::SimDisk;
use std::collections::BTreeMap;

#[derive(Clone, Debug)]
enum Act {
    Create(u8),
    Append(u8, u8, bool),
    WriteAt(u8, u16, u8),
    Truncate(u8, u16),
    Flush(u8),
    Rename(u8, u8),
    Delete(u8),
    FlushDirectory,
    Fork,
    Kill,
    PowerLoss,
    Wait(u8),
}

fn acts() -> impl Strategy<Value = Vec<Act>> {
    let name = 0u8..4;
    let act = prop_oneof![
        3 => name.clone().prop_map(Act::Create),
        12 => (name.clone(), 1u8..200, any::<bool>()).prop_map(|(n, l, b)| Act::Append(n, l, b)),
        1 => (name.clone(), any::<u16>(), 1u8..50).prop_map(|(n, p, l)| Act::WriteAt(n, p, l)),
        2 => (name.clone(), any::<u16>()).prop_map(|(n, p)| Act::Truncate(n, p)),
        3 => name.clone().prop_map(Act::Flush),
        1 => (name.clone(), name.clone()).prop_map(|(a, b)| Act::Rename(a, b)),
        1 => name.clone().prop_map(Act::Delete),
        1 => Just(Act::FlushDirectory),
        1 => Just(Act::Fork),
        1 => Just(Act::Kill),
        1 => Just(Act::PowerLoss),
        6 => (1u8..20).prop_map(Act::Wait),
    ];
    prop::collection::vec(act, 1..250)
}

/// How long data stays dirty before it is written back, and the interval between write-back checks, in seconds.
const OLD: u64 = 30;
const LOOKS_EVERY: u64 = 5;

#[derive(Clone, Debug, Default)]
struct ModelFile {
    live: Vec<u8>,
    durable: Vec<u8>,
    /// The time at which the file became dirty, that is, when its current contents began to differ from its durable
    /// contents. `None` if the file is clean.
    dirty_since: Option<u64>,
    /// Identifies this file's most recent truncation by its sequence number in the file system's journal.
    truncated: usize,
}

/// An entry in the file system's journal.
#[derive(Clone, Debug)]
enum Operation {
    /// A change to a directory, such as creating or renaming a file. The file system's journal stores it as the
    /// complete mapping from names to files after the change.
    Names(BTreeMap<String, usize>),
    /// A file was truncated. The fields are the file's index in `Model::files` and its new length.
    Cut(usize, usize),
}

#[derive(Clone, Debug, Default)]
struct Model {
    strict: bool,
    now: u64,
    files: Vec<ModelFile>,
    live: BTreeMap<String, usize>,
    durable: BTreeMap<String, usize>,
    /// The file system operations that are not durable yet, each with its sequence number and time.
    journal: Vec<(usize, u64, Operation)>,
    operations: usize,
}

impl Model {
    fn names_change(&mut self) {
        self.operations += 1;
        self.journal.push((self.operations, self.now, Operation::Names(self.live.clone())));
    }

    fn truncate(&mut self, file: usize, length: usize) {
        let ModelFile { live, durable, truncated, .. } = &mut self.files[file];
        if length == live.len() {
            return;
        }
        live.truncate(length);
        self.operations += 1;
        *truncated = self.operations;
        if !live.starts_with(durable) {
            self.journal.push((self.operations, self.now, Operation::Cut(file, length)));
        }
    }

    /// Commits the file system journal up to, but not including, the entry with sequence number `number`. The directory
    /// changes and file truncations in those entries become durable.
    fn commit_before(&mut self, number: usize) {
        while self.journal.first().is_some_and(|(first, ..)| *first < number) {
            match self.journal.remove(0).2 {
                Operation::Names(names) => self.durable = names,
                Operation::Cut(file, length) => self.files[file].durable.truncate(length),
            }
        }
    }

    fn names_are_durable(&mut self) {
        self.durable = self.live.clone();
        self.journal.retain(|(.., operation)| !matches!(operation, Operation::Names(_)));
    }

    fn file_is_durable(&mut self, file: usize) {
        let ModelFile { live, durable, .. } = &mut self.files[file];
        durable.clone_from(live);
        self.journal.retain(|(.., operation)| !matches!(operation, Operation::Cut(cut, _) if *cut == file));
    }

    /// Advances time second by second, and runs the operating system's periodic write-back.
    fn wait(&mut self, seconds: u64) {
        for now in self.now + 1..=self.now + seconds {
            self.now = now;
            if now.is_multiple_of(LOOKS_EVERY) {
                self.write_back();
                self.note_who_is_dirty();
            }
        }
    }

    fn write_back(&mut self) {
        let is_old = |since: u64| since + OLD <= self.now;
        let is_name = |operation: &Operation| matches!(operation, Operation::Names(_));
        let journal = self.journal.iter().filter(|(.., operation)| !self.strict || is_name(operation));
        let old = journal.filter(|(_, at, _)| is_old(*at)).map(|(number, ..)| *number).max();
        let files: Vec<usize> =
            (0..self.files.len()).filter(|file| self.files[*file].dirty_since.is_some_and(is_old)).collect();
        match old {
            Some(last) if self.strict => {
                let names =
                    self.journal.iter().rfind(|(number, _, operation)| *number <= last && is_name(operation));
                if let Some((.., Operation::Names(names))) = names {
                    self.durable = names.clone();
                }
                self.journal.retain(|(number, _, operation)| *number > last || !is_name(operation));
            }
            Some(last) => self.commit_before(last + 1),
            None => {}
        }
        for file in files {
            self.file_is_durable(file);
            if !self.strict {
                self.commit_before(self.files[file].truncated);
            }
        }
    }

    fn note_who_is_dirty(&mut self) {
        for ModelFile { live, durable, dirty_since, .. } in &mut self.files {
            match live == durable {
                true => *dirty_since = None,
                false => *dirty_since = dirty_since.or(Some(self.now)),
            }
        }
    }

    /// Models a power loss, which discards everything that is not durable.
    fn lose_all(&mut self) {
        for file in &mut self.files {
            file.live.clone_from(&file.durable);
        }
        self.live = self.durable.clone();
        self.journal.clear();
    }

    fn check(&self, disk: &SimDisk) {
        let names: Vec<String> = self.live.keys().cloned().collect();
        assert_eq!(disk.paths(), names);
        for (path, file) in &self.live {
            assert_eq!(disk.read_path(path).as_deref(), Some(&self.files[*file].live[..]), "{path}");
        }
    }
}

fn path(name: u8) -> String {
    format!("/d/{name}")
}

fn bytes(seed: usize, length: usize) -> Vec<u8> {
    (0..length).map(|index| (seed * 31 + index * 7) as u8).collect()
}

/// Applies file operations to both the simulated disk and the reference model, and compares the two after each one.
fn play(acts: &[Act], strict: bool) {
    let journal = if strict { Journal::Strict } else { Journal::InOrder };
    let mut disk = SimDisk::of(DiskSpec { journal, ..DiskSpec::default() });
    disk.create_directory("/d").expect("no fault");
    disk.flush_directory("/").expect("no fault");
    let mut model = Model { strict, ..Model::default() };
    let mut forks: Vec<(SimDisk, Model)> = Vec::new();
    let open = |disk: &mut SimDisk, name: u8| -> Option<FileId> {
        match disk.open(&path(name), false) {
            Err(DiskError::NotFound) => None,
            file => Some(file.expect("no fault")),
        }
    };
    for (number, act) in acts.iter().enumerate() {
        match act {
            Act::Create(name) => {
                disk.open(&path(*name), true).expect("no fault");
                if !model.live.contains_key(&path(*name)) {
                    model.files.push(Default::default());
                    model.live.insert(path(*name), model.files.len() - 1);
                    model.names_change();
                }
            }
            Act::Append(name, length, batch) => {
                let Some(file) = open(&mut disk, *name) else { continue };
                let appended = bytes(number, usize::from(*length));
                let mut header = [0; HEADER_LENGTH];
                let extent = if *batch && appended.len() >= HEADER_LENGTH {
                    header.copy_from_slice(&appended[..HEADER_LENGTH]);
                    Extent::batch(header, Bytes::copy_from_slice(&appended[HEADER_LENGTH..]))
                } else {
                    Extent::plain(Bytes::copy_from_slice(&appended))
                };
                let position = disk.length(file);
                disk.append(file, extent.clone()).expect("no fault");
                assert_eq!(disk.extent(file, position), Ok(Some(extent)));
                model.files[model.live[&path(*name)]].live.extend(appended);
            }
            Act::WriteAt(name, position, length) => {
                let Some(file) = open(&mut disk, *name) else { continue };
                let live = &mut model.files[model.live[&path(*name)]].live;
                let position = usize::from(*position) % (live.len() + 10);
                let written = bytes(number, usize::from(*length));
                disk.write_at(file, position as u64, &written).expect("no fault");
                live.resize(live.len().max(position + written.len()), 0);
                live[position..position + written.len()].copy_from_slice(&written);
            }
            Act::Truncate(name, length) => {
                let Some(file) = open(&mut disk, *name) else { continue };
                let number = model.live[&path(*name)];
                let length = usize::from(*length) % (model.files[number].live.len() + 1);
                disk.truncate(file, length as u64).expect("no fault");
                model.truncate(number, length);
                let live = &model.files[number].live;
                assert_eq!(disk.length(file), length as u64);
                let from = length.saturating_sub(100);
                assert_eq!(disk.read(file, from as u64, 1000).as_deref(), Ok(&live[from..]));
            }
            Act::Flush(name) => {
                let Some(file) = open(&mut disk, *name) else { continue };
                disk.flush(file).expect("no fault");
                model.file_is_durable(model.live[&path(*name)]);
                if !strict {
                    model.commit_before(usize::MAX);
                }
            }
            Act::Rename(from, to) => {
                let renamed = disk.rename(&path(*from), &path(*to));
                match model.live.remove(&path(*from)) {
                    None => assert_eq!(renamed, Err(DiskError::NotFound)),
                    Some(file) => {
                        assert_eq!(renamed, Ok(()));
                        model.live.insert(path(*to), file);
                        if from != to {
                            model.names_change();
                        }
                    }
                }
            }
            Act::Delete(name) => {
                let deleted = disk.delete(&path(*name));
                let expected = model.live.remove(&path(*name)).map(|_| ()).ok_or(DiskError::NotFound);
                assert_eq!(deleted, expected);
                if deleted.is_ok() {
                    model.names_change();
                }
            }
            Act::FlushDirectory => {
                disk.flush_directory("/d").expect("no fault");
                model.names_are_durable();
                if !strict {
                    model.commit_before(usize::MAX);
                }
            }
            Act::Fork => forks.push((disk.clone(), model.clone())),
            Act::Kill => disk.end_of_life(),
            Act::PowerLoss => {
                disk.power_loss(Survives::Nothing, &mut || unreachable!("no random number is needed"));
                model.lose_all();
            }
            Act::Wait(seconds) => {
                model.wait(u64::from(*seconds));
                disk.set_now(Time(model.now * 1_000_000));
            }
        }
        model.note_who_is_dirty();
        model.check(&disk);
    }
    for (mut disk, mut model) in forks {
        model.check(&disk);
        disk.power_loss(Survives::Nothing, &mut || 0);
        model.lose_all();
        model.check(&disk);
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 150, failure_persistence: None, rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn disk_and_model_agree(acts in acts(), strict in any::<bool>()) {
        play(&acts, strict);
    }

    #[test]
    fn a_power_loss_leaves_a_prefix_with_a_torn_end(
        flushed in 0usize..150,
        unflushed in 0usize..150,
        draws in prop::collection::vec(any::<u64>(), 1..20),
        cut in any::<bool>(),
        strict in any::<bool>(),
    ) {
        let mut disk = SimDisk::new().with_journal(if strict { Journal::Strict } else { Journal::InOrder });
        let file = disk.open("/f", true).expect("no fault");
        let mut whole = Vec::new();
        for number in 0..flushed + unflushed {
            if number == flushed {
                disk.flush(file).expect("no fault");
            }
            let piece = bytes(number, 10);
            disk.append(file, Extent::plain(piece.clone().into())).expect("no fault");
            whole.extend(piece);
        }
        if unflushed == 0 {
            disk.flush(file).expect("no fault");
        }
        let least = if cut { flushed * 5 } else { flushed * 10 };
        if cut {
            disk.truncate(file, least as u64).expect("no fault");
        }
        let mut draws = draws.into_iter().cycle();
        disk.flush_directory("/").expect("no fault");
        disk.power_loss(Survives::SomePrefix, &mut || draws.next().expect("a cycled iterator never ends"));
        let left = disk.read_path("/f").expect("the file name was flushed");
        prop_assert!(whole.starts_with(&left));
        prop_assert!(left.len() >= least);
        if cut {
            // Truncated data may reappear after the power loss only with `Journal::Strict`. In that file system mode,
            // flushing the directory does not make the file's truncation durable.
            prop_assert!(left.len() == least || strict && left.len() == flushed * 10);
        }
    }

    #[test]
    fn a_file_created_after_a_truncation_survives_only_with_the_truncation(
        draws in prop::collection::vec(any::<u64>(), 1..20),
        any_subset in any::<bool>(),
    ) {
        let mut disk = SimDisk::new();
        let file = disk.open("/f", true).expect("no fault");
        disk.append(file, Extent::plain(vec![1; 10].into())).expect("no fault");
        disk.flush(file).expect("no fault");
        disk.truncate(file, 4).expect("no fault");
        disk.open("/later", true).expect("no fault");
        disk.append(file, Extent::plain(vec![2; 10].into())).expect("no fault");
        let mut draws = draws.into_iter().cycle();
        let survives = if any_subset { Survives::AnySubset } else { Survives::SomePrefix };
        disk.power_loss(survives, &mut || draws.next().expect("a cycled iterator never ends"));
        let left = disk.read_path("/f").expect("the file name was flushed");
        prop_assert_eq!(&left[..4], &[1; 4]);
        let is_cut = left.len() == 4 || left[4] != 1;
        prop_assert!(is_cut || left.len() == 10, "a truncation must be atomic");
        prop_assert!(is_cut || disk.read_path("/later").is_none(), "the journal must commit in order");
    }

    #[test]
    fn any_subset_leaves_zeros_where_a_write_was_lost(
        unflushed in 1usize..150,
        draws in prop::collection::vec(any::<u64>(), 1..20),
    ) {
        let mut disk = SimDisk::new();
        let file = disk.open("/f", true).expect("no fault");
        disk.append(file, Extent::plain(vec![255; 10].into())).expect("no fault");
        disk.flush(file).expect("no fault");
        for _ in 0..unflushed {
            disk.append(file, Extent::plain(vec![255; 10].into())).expect("no fault");
        }
        let mut draws = draws.into_iter().cycle();
        disk.power_loss(Survives::AnySubset, &mut || draws.next().expect("a cycled iterator never ends"));
        let left = disk.read_path("/f").expect("the file name was flushed");
        prop_assert!(left.len() >= 10 && left.len() <= 10 + 10 * unflushed);
        prop_assert!(left[..10].iter().all(|byte| *byte == 255));
        prop_assert!(left.chunks(10).all(|piece| piece.iter().all(|byte| *byte == piece[0])));
        prop_assert!(left.last() == Some(&255), "a file must not end with a lost write");
    }
}
