//! The command `muster`.

fn main() -> std::process::ExitCode {
    muster::run(std::env::args_os().collect())
}
