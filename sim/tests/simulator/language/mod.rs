//! Tests of the grammar, the validation and the runs of scenarios.

mod builtin;
mod check_client_kinds;
mod check_eras;
mod check_order;
mod check_size;
mod condition_replicas;
mod grammar_quantities;
mod grammar_role;
mod grammar_words;
mod limits;
mod search_words;
mod syntax_numbers;
mod syntax_problem;
mod syntax_slips;
mod syntax_source;
mod verbs_expectation;
mod verbs_transactions;
