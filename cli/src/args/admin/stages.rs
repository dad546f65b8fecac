//! Arguments for the stages of a market.

use std::path::PathBuf;

use clap::builder::PossibleValuesParser;
use clap::{Args, Subcommand};

/// Add what a launch in stages has left out
#[derive(Debug, Subcommand)]
pub(crate) enum Stage {
    /// The stages that the market has and lacks, and the code that is announced
    #[command(after_help = "Example:\n  iono admin stage list")]
    List,
    /// Begin the notice for a stage's contracts (administrator, or a vote)
    ///
    /// It needs Foundry's `forge`. If exactly these contracts are announced already, it says so and sends nothing. So anybody
    /// can compare an announcement with a plan.
    #[command(after_help = "Example:\n  iono admin stage announce keys --plan network.toml")]
    Announce {
        #[command(flatten)]
        code: StageCode,
        /// The plan with the stage's parameters; without one they come from the environment
        #[arg(long, value_name = "FILE")]
        plan: Option<PathBuf>,
    },
    /// Deploy an announced stage after its notice, and write the address book anew (anyone)
    #[command(after_help = "Example:\n  iono admin stage install keys")]
    Install(StageCode),
    /// Withdraw the announcement of a stage (administrator, or a vote)
    #[command(after_help = "Example:\n  iono admin stage cancel keys")]
    Cancel {
        /// The stage, as `iono admin stage list` shows it
        stage: String,
    },
}

#[derive(Debug, Args)]
pub(crate) struct StageCode {
    /// The stage; `optional` stands for the plan's optional parts
    #[arg(value_parser = stage_names())]
    pub(crate) stage: String,
    /// Use the contracts of this checkout [default: the built-in ones, or those of a changed checkout around here]
    #[arg(long, value_name = "DIR")]
    pub(crate) repository: Option<PathBuf>,
}

fn stage_names() -> PossibleValuesParser {
    let stages = iono_bindings::Stage::ALL.map(iono_bindings::Stage::name);
    PossibleValuesParser::new(stages.into_iter().chain([iono_launch::stages::OPTIONAL_PARTS]))
}
