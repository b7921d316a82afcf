//! Tests of `simulator::engine::disk::discard`.

use kafka::disk::{Disk, Extent};
use simulator::base::facts::Survives;
use simulator::engine::disk::SimDisk;

#[test]
fn only_deleted_files_are_emptied_and_they_stay_deleted() {
    let mut disk = SimDisk::new();
    for directory in ["/kept-0", "/gone-0"] {
        disk.create_directory(directory).unwrap();
    }
    for path in ["/kept-0/0.log", "/kept-0/5.log", "/gone-0/0.log"] {
        let file = disk.open(path, true).unwrap();
        disk.append(file, Extent::plain(vec![1; 100].into())).unwrap();
        disk.flush(file).unwrap();
    }
    disk.rename("/kept-0/0.log", "/kept-0/0.log.deleted").unwrap();
    disk.rename("/gone-0", &format!("/gone-0.{:032}-delete", 0)).unwrap();
    disk.discard_deleted_files();
    disk.power_loss(Survives::Nothing, &mut || 0);
    let sizes: Vec<_> = disk.paths().iter().map(|path| disk.read_path(path).unwrap().len()).collect();
    assert!(!disk.exists("/gone-0") && !disk.exists("/kept-0/0.log"));
    assert_eq!(sizes, [0, 0, 100]);
}
