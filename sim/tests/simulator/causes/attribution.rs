//! Tests of `simulator::causes::attribution`.

use kafka::era::Era;
use simulator::causes::attribution::causes_within;
use simulator::causes::case::Case;
use simulator::causes::fixing_changes::Cause;
use simulator::causes::limit::Limit;
use simulator::runner::RunResult;

#[test]
fn an_analysis_that_reaches_its_limit_has_no_result() {
    let era = Era::parse("4.4").unwrap();
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../scenarios/log/truncation-undone-by-power-loss.json");
    let ready = trial::internal::parse::read(std::path::Path::new(path), Some(&era), &[]).unwrap();
    let case = Case::of(ready.scenario(), &era, 0);
    let judge = |result: &RunResult| result.violations.iter().map(|violation| violation.property).collect();
    let analyse = |mut left| (causes_within(&case, &["log-matching"], &judge, &mut left, Limit::NONE), left);
    let (complete, left) = analyse(u64::MAX);
    assert_eq!(complete.as_ref().unwrap().causes(), [&Cause::Known("unflushed-truncation")]);
    let cost = u64::MAX - left;
    assert_eq!(analyse(cost + 1), (complete, 1));
    for limit in [1, cost / 2, cost - 1] {
        assert_eq!(analyse(limit), (None, 0), "limit {limit}");
    }
    let mut left = u64::MAX;
    assert_eq!(causes_within(&case, &["log-matching"], &judge, &mut left, Limit::new(&|_| true)), None);
    assert_eq!(left, u64::MAX);
}
