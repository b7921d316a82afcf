//! Tests of random trials and their causes.

mod causes_attribution;
mod causes_evidence;
mod causes_known;
mod causes_scenario_causes_defaults;
mod causes_scope;
mod causes_triggers;
mod explore_base_cluster;
mod explore_draw;
mod explore_figures;
mod explore_groups;
mod explore_guided;
mod explore_part;
mod explore_profile;
mod explore_progress;
mod explore_transactions;
mod explore_transforms;
mod explore_trial;
