//! Arguments for votes of the network, and for its guardian.

use alloy::primitives::Address;
use clap::{Subcommand, ValueEnum};
use iono_client::governance;
use iono_primitives::parse_address;

use super::committees::{Committee, Council, Motion};

/// Votes of staked SPON, committees, and the council
#[derive(Debug, Subcommand)]
pub(crate) enum Gov {
    /// Propose that governance runs commands
    ///
    /// Each is tried on the present state first. --dry-run shows the changes as voters will read them.
    #[command(
        after_help = "Examples:\n  iono gov propose --title Fees 'admin terms set commission=1500'\n  iono gov propose --title Newcomers 'provider approve 4' 'provider reject 5'"
    )]
    Propose {
        /// What the proposal is about, and why
        #[arg(long)]
        title: String,
        /// As the next of an amendment's four votes; give the same commands each time. Remedies take one vote
        #[arg(long)]
        amendment: bool,
        /// A command of `admin`, or `provider approve` or `provider reject`, in quotes
        #[arg(required = true, value_name = "COMMAND")]
        commands: Vec<String>,
    },
    /// Vote with all SPON that you have staked with providers
    #[command(after_help = "Examples:\n  iono gov vote 2 yes\n  iono gov vote 2 no --dry-run")]
    Vote {
        /// The proposal
        proposal: usize,
        /// Your vote
        choice: Choice,
    },
    /// Start the delay of a proposal that has passed (anyone)
    #[command(after_help = "Examples:\n  iono gov queue 2")]
    Queue {
        /// The proposal
        proposal: usize,
    },
    /// Carry out a proposal after its delay (anyone)
    #[command(after_help = "Examples:\n  iono gov execute 2")]
    Execute {
        /// The proposal
        proposal: usize,
    },
    /// End a proposal (its proposer before the vote, or an administrator)
    #[command(after_help = "Examples:\n  iono gov cancel 2")]
    Cancel {
        /// The proposal
        proposal: usize,
    },
    /// All proposals, the newest first, with their changes in words and their votes
    #[command(after_help = "Examples:\n  iono gov list\n  iono gov list --json")]
    List,
    #[command(subcommand)]
    Committee(Committee),
    #[command(subcommand)]
    Motion(Motion),
    #[command(subcommand)]
    Council(Council),
}

/// A vote.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum Choice {
    /// For it
    Yes,
    /// Against it
    No,
    /// Counts for the quorum only
    Abstain,
}

impl From<Choice> for governance::Choice {
    fn from(choice: Choice) -> Self {
        match choice {
            Choice::Yes => Self::Yes,
            Choice::No => Self::No,
            Choice::Abstain => Self::Abstain,
        }
    }
}

/// Pause deposits, orders and new providers in an emergency; money can always leave
#[derive(Debug, Subcommand)]
pub(crate) enum Guardian {
    /// Who the guardian is, and whether entry is paused
    #[command(after_help = "Examples:\n  iono admin guardian show")]
    Show,
    /// Name the guardian (governance)
    #[command(after_help = "Examples:\n  iono admin guardian set 0x70997970C51812dc3A010C7d01b50e0d17dc79C8")]
    Set {
        /// The guardian's account; the zero address for none
        #[arg(value_parser = parse_address)]
        account: Address,
    },
    /// Disable all payment tokens and auto-approval (guardian)
    #[command(after_help = "Examples:\n  iono admin guardian pause")]
    Pause,
    /// Enable what the pause disabled (guardian)
    #[command(after_help = "Examples:\n  iono admin guardian resume")]
    Resume,
}
