//! The files of procfs that list a process's mappings.

use crate::*;

#[test]
fn each_list_of_mappings_repeats_by_every_path() {
    let words = python(
        "
        import mmap
        files = [memory_file('shared'), os.open('/dev/shm', os.O_TMPFILE | os.O_RDWR)]
        for file in files: os.ftruncate(file, 4096)
        mapped = [mmap.mmap(file, 4096) for file in [*files, -1]]
        own, child = os.getpid(), fork(lambda: sleep(1))
        for folder in 'self', 'thread-self', own, f'{own}/task/{own}', child:
            os.chdir(f'/proc/{folder}')
            # A kernel without NUMA lacks the last one.
            for name in filter(os.path.exists, ['maps', 'smaps', 'smaps_rollup', 'numa_maps']):
                for line in open(name, 'rb'): os.write(1, line)
        os.wait()",
    );
    let mut first = Run::start(CONFIG, &words);
    assert_eq!(first.finish(), Exit::Code(0), "{}", first.output);
    assert!(first.output.contains(" /memfd:shared (deleted)\n") && first.output.contains(" [rollup]\n"));
    if first.supervisor.caveats().any(|caveat| *caveat == Caveat::RandomAddresses) {
        return eprintln!("not tested: this system refuses fixed addresses");
    }
    let mut second = Run::start(CONFIG, &words);
    assert_eq!(second.finish(), Exit::Code(0), "{}", second.output);
    for (one, other) in first.output.lines().zip(second.output.lines()) {
        assert_eq!(one, other);
    }
    assert_eq!(first.output.len(), second.output.len());
}

#[test]
fn a_program_finds_its_stack_its_code_and_its_files() {
    let code = r"
        import mmap; load_libc()
        def mapping_at(address):
            for line in open('/proc/self/maps', 'rb'):
                addresses, rights, offset, device, inode, path = line.split(b' ', 5)
                start, end = (int(number, 16) for number in addresses.split(b'-'))
                if start <= address < end: return rights.decode(), int(offset, 16), int(inode), path.strip()
        attributes, stack, size = longs(), ctypes.c_ulong(), ctypes.c_ulong()
        libc.pthread_self.restype = ctypes.c_void_p
        libc.pthread_getattr_np(ctypes.c_void_p(libc.pthread_self()), attributes)
        libc.pthread_attr_getstack(attributes, ctypes.byref(stack), ctypes.byref(size))
        print(mapping_at(stack.value + size.value - 1))
        rights, _, inode_of_libc, path = mapping_at(ctypes.cast(libc.getpid, ctypes.c_void_p).value)
        print(rights, open(path, 'rb').read(4))
        name = os.path.realpath(os.environ['FOLDER']).encode() + b'/two words \xff'
        file = os.open(name, os.O_CREAT | os.O_RDWR); os.ftruncate(file, 1 << 17)
        parts = [ctypes.c_char.from_buffer(mmap.mmap(file, 1, offset=offset)) for offset in (0, 1 << 16)]
        first, second = (mapping_at(ctypes.addressof(part)) for part in parts)
        print(second[:2], second[3] == name, first[2] == second[2], first[2] not in (0, inode_of_libc))";
    check_as_linux(code, r"('rw-p', 0, 0, b'[stack]'); r-xp b'\x7fELF'; ('rw-s', 65536) True True True");
}

#[test]
fn a_list_stays_whole_while_memory_is_mapped_and_is_new_when_read_again() {
    let code = "
        import mmap
        maps, file = os.open('/proc/self/maps', os.O_RDONLY), memory_file('late')
        os.ftruncate(file, 4096)
        text, mapped = b'', []
        while part := os.read(maps, 500):
            text += part; mapped.append(mmap.mmap(file, 4096))
        starts = [int(line.split(b'-')[0], 16) for line in text.splitlines()]
        say(starts == sorted(set(starts)), b'memfd:late' in text)
        say(os.pread(maps, 1 << 20, 0).count(b'memfd:late') == len(mapped))";
    check(code, "0.0 True False; 0.0 True");
}

#[test]
fn a_mapping_has_its_size_and_no_resident_page() {
    let code = "
        import mmap
        file = memory_file('used'); os.ftruncate(file, 1 << 16)
        mapped = mmap.mmap(file, 1 << 16); mapped[0] = 1
        lines = open('/proc/self/smaps').read().split('memfd:used (deleted)')[1].split('VmFlags')[0].splitlines()
        sizes = dict(line.split()[:2] for line in lines if line)
        say(sizes['Size:'], sizes['Rss:'], sizes['Pss:'])";
    check(code, "0.0 64 0 0");
}
