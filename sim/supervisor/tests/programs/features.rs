//! What a program on x86-64 learns about the processor's features.

use crate::*;
use seccompiler::{BpfProgram, SeccompAction, SeccompCmpArgLen, SeccompCmpOp, SeccompCondition};
use seccompiler::{SeccompFilter, SeccompRule};

const ARCH_SET_CPUID: u64 = 0x1012;

/// Runs [`print_the_features`] as the child of a shell, because `execve` ends the interception.
fn run_printer() -> Run {
    let own = std::env::current_exe().unwrap();
    let script = format!("{own:?} --exact features::print_the_features --ignored --nocapture; exit");
    let mut run = Run::start(CONFIG, &shell(&script));
    assert_eq!(run.finish(), Exit::Code(0), "{}", run.output);
    run
}

fn names_entropy(run: &Run) -> bool {
    run.supervisor.caveats().any(|caveat| *caveat == Caveat::HardwareEntropy)
}

#[test]
fn the_instructions_for_random_numbers_are_hidden() {
    if !std::fs::read_to_string("/proc/cpuinfo").unwrap().contains("cpuid_fault") {
        return eprintln!("not tested: this processor lacks CPUID faulting");
    }
    let run = run_printer();
    let expected = format!("rdrand false, rdseed false, avx2 {}", is_x86_feature_detected!("avx2"));
    assert!(run.output.contains(&expected) && !names_entropy(&run), "{}", run.output);
}

/// Runs a test in a thread in which CPUID faulting fails as on a machine without it.
fn without_faulting<T: Send>(test: impl FnOnce() -> T + Send) -> T {
    let is_set = SeccompCondition::new(0, SeccompCmpArgLen::Dword, SeccompCmpOp::Eq, ARCH_SET_CPUID).unwrap();
    let rules = [(libc::SYS_arch_prctl, vec![SeccompRule::new(vec![is_set]).unwrap()])].into();
    let refusal = SeccompAction::Errno(libc::ENODEV as u32);
    let filter = SeccompFilter::new(rules, SeccompAction::Allow, refusal, seccompiler::TargetArch::x86_64);
    std::thread::scope(|scope| {
        let thread = scope.spawn(|| {
            seccompiler::apply_filter(&BpfProgram::try_from(filter.unwrap()).unwrap()).unwrap();
            test()
        });
        thread.join().unwrap()
    })
}

#[test]
fn a_machine_that_cannot_hide_them_is_named_and_has_the_same_times() {
    let end = run_printer().supervisor.now();
    without_faulting(|| {
        let run = run_printer();
        assert_eq!((names_entropy(&run), run.supervisor.now()), (true, end));
    });
}

#[test]
fn the_random_device_of_cpp_follows_the_seed_on_every_machine() {
    let words = python(
        "
        load_libc()
        try: library = ctypes.CDLL('libstdc++.so.6')
        except OSError: print('missing'); sys.exit()
        device, token = ctypes.create_string_buffer(8192), ctypes.create_string_buffer(b'default')
        initialize = library._ZNSt13random_device7_M_initERKNSt7__cxx1112basic_stringIcSt11char_traitsIcESaIcEEE
        initialize(device, longs(ctypes.addressof(token), 7))
        print([library._ZNSt13random_device9_M_getvalEv(device) for _ in range(2)])",
    );
    let test = || {
        let numbers = twice(CONFIG, &words);
        if numbers == "missing" {
            return eprintln!("not tested: this system lacks libstdc++");
        }
        assert_ne!(numbers, once(Config { seed: 2, ..CONFIG }, &words).0);
    };
    test();
    without_faulting(test);
}

#[test]
#[ignore = "other tests run it under a supervisor"]
fn print_the_features() {
    let rdrand = is_x86_feature_detected!("rdrand");
    let rdseed = is_x86_feature_detected!("rdseed");
    println!("rdrand {rdrand}, rdseed {rdseed}, avx2 {}", is_x86_feature_detected!("avx2"));
}
