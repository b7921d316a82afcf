//! Tests of `simulator::engine::load::page_cache`.

use kafka::time::Time;
use simulator::engine::load::page_cache::{PageCache, SMALLEST_PAGE};

const PAGE: u64 = SMALLEST_PAGE;

#[test]
fn the_least_recently_used_page_is_evicted() {
    let mut cache = PageCache::new(3 * PAGE);
    assert_eq!(cache.load(1, &(0..3 * PAGE), 3 * PAGE), 3 * PAGE);
    assert_eq!(cache.load(1, &(0..1), 3 * PAGE), 0);
    assert_eq!(cache.load(2, &(0..100), 100), 100);
    let missing = |page: u64| cache.missing(1, &(page * PAGE..page * PAGE + 1), 3 * PAGE);
    assert_eq!([missing(0), missing(1), missing(2)], [0, PAGE, 0]);
}

#[test]
fn dirty_data_starts_the_write_back_and_then_throttles_writers() {
    let mut cache = PageCache::new(1_000_000);
    cache.mark_dirty(7, 100_001, Time(5));
    assert!(cache.needs_write_back() && !cache.throttles_writers(0));
    cache.mark_dirty(3, 100_000, Time(9));
    assert!(cache.throttles_writers(0));
    assert_eq!(cache.oldest_dirty(), Some((7, Time(5))));
    assert_eq!((cache.write_back(7), cache.flush(7), cache.dirty_bytes()), (10_000, 90_001, 100_000));
}
