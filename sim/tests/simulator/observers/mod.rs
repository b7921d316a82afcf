//! Tests of what observes a run, other than the checkers.

mod metrics_histogram;
mod metrics_load;
mod metrics_meter;
mod metrics_quorum;
mod metrics_sampled;
mod outages;
mod trace;
mod trace_duration;
mod trace_layout;
mod trace_news;
mod trace_recorder_live;
mod trace_sparkline;
