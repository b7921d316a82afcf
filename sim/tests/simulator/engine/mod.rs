//! Tests of the kernel, the network, disks and machines.

mod disk_discard;
mod disk_packed;
mod disk_shrunk;
mod disk_volumes;
mod disk_write_back;
mod kernel_clock;
mod kernel_encoding_groups;
mod kernel_entropy;
mod kernel_hash;
mod kernel_host;
mod kernel_machine;
mod kernel_queue;
mod load_page_cache;
mod load_reports;
mod load_resource;
mod net_connection;
mod net_link;
mod net_rules;
