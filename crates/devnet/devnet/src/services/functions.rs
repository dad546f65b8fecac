//! Functions: providers that run their nodes.

use iono_error::{Error, ErrorKind, Result};

use crate::network::{Network, quoted};
use crate::programs;

const RUNNER: &str = "function-runner";
pub(super) const PROGRAMS: &[&str] = &[RUNNER];
/// Number of providers that functions need. A function has four nodes by default, at providers of different owners.
/// With a fifth provider, `iono fn repair --replace` has one to turn to.
pub(super) const PROVIDERS: u32 = 5;

pub(super) fn prepare(network: &mut Network) -> Result<()> {
    // A provider looks for the runner only beside itself, but it may be installed anywhere on the PATH.
    let Some(runner) = programs::find(RUNNER) else {
        return Err(Error::new(ErrorKind::Setup, format!("`{RUNNER}` is missing"))
            .hint("install it beside `iono`, or on the PATH"));
    };
    let quoted_path = quoted(&runner);
    let settings = format!(
        "[functions]
         enabled = true
         runner = {quoted_path}"
    );
    for number in 1..=PROVIDERS {
        network.change_provider(number, &settings);
    }
    Ok(())
}

pub(super) fn next_steps() -> Vec<String> {
    let commands = ["fn new hello --lang go", "fn deploy --dir hello --budget 20", "fn call hello Ada"];
    commands.map(str::to_owned).to_vec()
}
