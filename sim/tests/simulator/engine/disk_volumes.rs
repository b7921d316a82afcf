//! Tests of `simulator::engine::disk::volumes`.

use bytes::Bytes;
use kafka::disk::{Disk, DiskError, Extent, FileId};
use simulator::engine::disk::SimDisk;
use simulator::engine::disk::volumes::VolumeFault;

fn disk_with_two_files() -> (SimDisk, FileId, FileId) {
    let mut disk = SimDisk::new();
    let [a, ab] = ["/a", "/ab"].map(|directory| {
        disk.create_directory(directory).unwrap();
        disk.open(&format!("{directory}/file"), true).unwrap()
    });
    (disk, a, ab)
}

fn append(disk: &mut SimDisk, file: FileId, bytes: usize) -> Result<(), DiskError> {
    disk.append(file, Extent::plain(Bytes::from(vec![0; bytes])))
}

#[test]
fn a_broken_volume_does_not_affect_its_neighbour() {
    let (mut disk, a, ab) = disk_with_two_files();
    disk.volume_fault("/a", VolumeFault::Broken);
    assert_eq!((append(&mut disk, a, 1), append(&mut disk, ab, 1)), (Err(DiskError::Io), Ok(())));
    assert_eq!((disk.list("/a").is_ok(), disk.list("/ab").is_ok()), (false, true));
    assert!(disk.to_look_at().list("/a").is_ok());
    disk.volume_fault("/a", VolumeFault::Wipe);
    assert_eq!(disk.paths(), ["/ab/file"]);
    assert_eq!((append(&mut disk, a, 1), disk.create_directory("/a")), (Err(DiskError::Io), Ok(())));
}

#[test]
#[should_panic(expected = "must be an absolute path")]
fn a_fault_needs_an_absolute_path() {
    SimDisk::new().volume_fault("a", VolumeFault::Broken);
}

#[test]
fn a_volume_fills_up_and_deleting_a_file_frees_its_space() {
    let (mut disk, a, ab) = disk_with_two_files();
    disk.volume_fault("/a", VolumeFault::Capacity(10));
    let other = disk.open("/a/other", true).unwrap();
    assert_eq!((append(&mut disk, a, 10), append(&mut disk, ab, 99)), (Ok(()), Ok(())));
    assert_eq!((append(&mut disk, other, 1), disk.write_at(a, 0, b"x")), (Err(DiskError::Full), Ok(())));
    disk.delete("/a/file").unwrap();
    assert_eq!(append(&mut disk, other, 10), Ok(()));
}
