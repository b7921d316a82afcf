//! Runs the simulator's build script, whose output the simulator's source includes. `cargo package` rejects a manifest
//! that names a script outside its package.

#[path = "../simulator/build.rs"]
mod simulator;

fn main() {
    simulator::main();
}
