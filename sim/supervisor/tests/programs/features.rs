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

#[test]
fn a_machine_that_cannot_hide_them_is_named_and_has_the_same_times() {
    let end = run_printer().supervisor.now();
    let is_set = SeccompCondition::new(0, SeccompCmpArgLen::Dword, SeccompCmpOp::Eq, ARCH_SET_CPUID).unwrap();
    let rules = [(libc::SYS_arch_prctl, vec![SeccompRule::new(vec![is_set]).unwrap()])].into();
    let refusal = SeccompAction::Errno(libc::ENODEV as u32);
    let filter = SeccompFilter::new(rules, SeccompAction::Allow, refusal, seccompiler::TargetArch::x86_64);
    let thread = std::thread::spawn(move || {
        seccompiler::apply_filter(&BpfProgram::try_from(filter.unwrap()).unwrap()).unwrap();
        let run = run_printer();
        (names_entropy(&run), run.supervisor.now())
    });
    assert_eq!(thread.join().unwrap(), (true, end));
}

#[test]
#[ignore = "other tests run it under a supervisor"]
fn print_the_features() {
    let rdrand = is_x86_feature_detected!("rdrand");
    let rdseed = is_x86_feature_detected!("rdseed");
    println!("rdrand {rdrand}, rdseed {rdseed}, avx2 {}", is_x86_feature_detected!("avx2"));
}
