//! Arguments for committees and the council.

use alloy::primitives::{Address, B256};
use clap::Subcommand;
use iono_economy::committees::Power;
use iono_primitives::parse_address;

use super::seconds;

/// Delegate SPON to the committees that decide complaints, flags and payments
#[derive(Debug, Subcommand)]
pub(crate) enum Committee {
    /// All committees, their powers and pools, and the banned activities
    #[command(after_help = "Examples:\n  iono gov committee list")]
    List,
    /// Found a committee; a vote of the network can give it a power
    #[command(after_help = "Examples:\n  iono gov committee found auditors")]
    Found {
        /// Up to 32 letters, digits and dashes
        name: String,
    },
    /// Move SPON of your key into a committee; they vote on its later motions
    #[command(after_help = "Examples:\n  iono gov committee delegate complaints 5000")]
    Delegate {
        /// The committee's number, or its power, such as complaints
        committee: String,
        /// Whole SPON
        amount: String,
    },
    /// Take SPON back; a vote locks them for five days, and you lose your vote on open motions
    #[command(after_help = "Examples:\n  iono gov committee withdraw complaints all")]
    Withdraw {
        /// The committee's number, or its power, such as complaints
        committee: String,
        /// Whole SPON, or `all`
        amount: String,
    },
}

/// Read and decide the cases of committees, and rounds of app mining
#[derive(Debug, Subcommand)]
pub(crate) enum Motion {
    /// The latest 50, each with what a vote for it does
    #[command(after_help = "Examples:\n  iono gov motion list\n  iono gov motion list --before 120")]
    List {
        /// Only motions with a lower number
        #[arg(long, value_name = "MOTION")]
        before: Option<u64>,
    },
    /// Vote with all that you had delegated to its committee before
    #[command(after_help = "Examples:\n  iono gov motion vote 4 yes")]
    Vote {
        /// The motion
        motion: u64,
        /// yes or no; in app mining the id of a function
        choice: String,
    },
    /// Carry out a motion that has ended (anyone), and collect your fee as a voter or your held deposit
    #[command(after_help = "Examples:\n  iono gov motion close 4")]
    Close {
        /// The motion
        motion: u64,
        /// Also pay this function, which a round of app mining does not list
        #[arg(long, value_name = "ID")]
        function: Option<B256>,
    },
    /// Ask insurance or network support for SPON; it takes a deposit
    #[command(
        after_help = "Examples:\n  iono gov motion claim insurance 500 --purpose damage --evidence https://example.org/report\n  iono gov motion claim support 2000 --purpose bounty --evidence https://example.org/bug"
    )]
    Claim {
        /// insurance or support
        #[arg(value_parser = fund)]
        fund: Power,
        /// Whole SPON
        amount: String,
        /// A word such as damage, report, bounty or development
        #[arg(long)]
        purpose: String,
        /// The account that gets the SPON [default: you]
        #[arg(long, value_name = "ADDRESS", value_parser = parse_address)]
        to: Option<Address>,
        /// Why, with a link to what shows it; up to 500 bytes, and public
        #[arg(long, value_name = "TEXT")]
        evidence: String,
    },
    /// Ask the flags committee to ban an activity; it takes a deposit
    #[command(after_help = "Examples:\n  iono gov motion ban spam --evidence https://example.org/why")]
    Ban {
        /// Up to 32 letters, digits and dashes
        activity: String,
        /// Ask to allow the activity again instead
        #[arg(long)]
        lift: bool,
        /// Why, with a link to what shows it; up to 500 bytes, and public
        #[arg(long, value_name = "TEXT")]
        evidence: String,
    },
    /// Open a round of app mining (anyone, every 30 days)
    #[command(after_help = "Examples:\n  iono gov motion mining")]
    Mining,
}

/// Elect the council of nine, and pass its motions
#[derive(Debug, Subcommand)]
pub(crate) enum Council {
    /// Members, the election with its candidates, and motions in words
    #[command(after_help = "Examples:\n  iono gov council show")]
    Show,
    /// Open an election that is due, or have one counted that has ended (anyone)
    #[command(after_help = "Examples:\n  iono gov council election")]
    Election,
    /// Name a candidate (nominators)
    #[command(
        after_help = "Examples:\n  iono gov council nominate 0x70997970C51812dc3A010C7d01b50e0d17dc79C8"
    )]
    Nominate {
        /// The candidate's account
        #[arg(value_parser = parse_address)]
        candidate: Address,
    },
    /// Support anybody in the pre-election, or vote for a candidate after it
    ///
    /// The SPON are locked until a week after the election. Those of the pre-election can vote again.
    #[command(
        after_help = "Examples:\n  iono gov council vote 0x70997970C51812dc3A010C7d01b50e0d17dc79C8 10000"
    )]
    Vote {
        /// The candidate's account
        #[arg(value_parser = parse_address)]
        candidate: Address,
        /// Whole SPON
        amount: String,
    },
    /// Take your SPON back from elections that ended a week ago
    #[command(after_help = "Examples:\n  iono gov council withdraw")]
    Withdraw,
    /// Move that governance runs commands (members)
    #[command(
        after_help = "Examples:\n  iono gov council propose --title Fees 'admin terms set commission=1500'"
    )]
    Propose {
        /// What the motion is about, and why
        #[arg(long)]
        title: String,
        /// The commands to run, as in `iono gov propose`
        #[arg(required = true, value_name = "COMMAND")]
        commands: Vec<String>,
    },
    /// Approve a motion (members)
    #[command(after_help = "Examples:\n  iono gov council approve 2")]
    Approve {
        /// The motion
        motion: u64,
    },
    /// Carry out a motion after its delay (anyone)
    #[command(after_help = "Examples:\n  iono gov council execute 2")]
    Execute {
        /// The motion
        motion: u64,
    },
}

/// Powers, limits and deposits of committees; their wrong decisions
#[derive(Debug, Subcommand)]
pub(crate) enum AdminCommittee {
    /// Give a committee a power; that cancels the open motions of this power
    #[command(
        after_help = "Examples:\n  iono admin committee power insurance 6 --delay 7d\n  iono admin committee power flags 0"
    )]
    Power {
        /// support, flags, insurance, complaints or app-mining
        #[arg(value_parser = power)]
        power: Power,
        /// The committee's number; 0 for none
        committee: u32,
        /// How long the committee's decisions wait
        #[arg(long, value_name = "TIME", default_value = "7d", value_parser = seconds)]
        delay: u32,
    },
    /// Set what a committee can pay out of its pool in 30 days
    #[command(after_help = "Examples:\n  iono admin committee limit insurance 50000")]
    Limit {
        /// support, flags, insurance, complaints or app-mining
        #[arg(value_parser = power)]
        power: Power,
        /// Whole SPON
        amount: String,
    },
    /// Pay SPON out of a pool
    #[command(
        after_help = "Examples:\n  iono admin committee pay support 500 --to 0x70997970C51812dc3A010C7d01b50e0d17dc79C8"
    )]
    Pay {
        /// support, flags, insurance, complaints or app-mining
        #[arg(value_parser = power)]
        power: Power,
        /// Whole SPON
        amount: String,
        /// The account that gets the SPON
        #[arg(long, value_name = "ADDRESS", value_parser = parse_address)]
        to: Address,
    },
    /// Set the deposit of new cases
    #[command(after_help = "Examples:\n  iono admin committee deposit complaints 250")]
    Deposit {
        /// support, flags, insurance, complaints or app-mining
        #[arg(value_parser = power)]
        power: Power,
        /// Whole SPON
        amount: String,
    },
    /// Cancel a motion that is not closed (guardian or governance)
    #[command(after_help = "Examples:\n  iono admin committee cancel 4")]
    Cancel {
        /// The motion
        motion: u64,
    },
    /// Lift a function's flag; the deposits that are held for it are lost
    #[command(
        after_help = "Examples:\n  iono admin committee unflag 0x5f5f5f5f5f5f5f5f5f5f5f5f5f5f5f5f5f5f5f5f5f5f5f5f5f5f5f5f5f5f5f5f"
    )]
    Unflag {
        /// The function's id
        function: B256,
    },
    /// Erase the marks of complaints about a provider; the deposits that are held for them are lost
    #[command(after_help = "Examples:\n  iono admin committee unmark 3")]
    Unmark {
        /// The provider
        provider: u32,
    },
    /// Let insurance get its part of slashes, and support that of call fees
    ///
    /// A deployment does that itself, unless its deployer no longer governs.
    #[command(after_help = "Examples:\n  iono admin committee connect")]
    Connect,
}

/// Nominators and rights of the council
#[derive(Debug, Subcommand)]
pub(crate) enum AdminCouncil {
    /// Set how many candidates an account may nominate
    #[command(
        after_help = "Examples:\n  iono admin council nominator 0x70997970C51812dc3A010C7d01b50e0d17dc79C8 6"
    )]
    Nominator {
        /// The nominator's account
        #[arg(value_parser = parse_address)]
        account: Address,
        /// Number of candidates that the account may nominate, 0 to 6
        names: u8,
    },
    /// Let the council use the timelock (only by a vote)
    #[command(
        after_help = "Examples:\n  iono admin council empower --dry-run\n  iono admin council empower --revoke --dry-run"
    )]
    Empower {
        /// Take the council's right to the timelock away
        #[arg(long)]
        revoke: bool,
    },
    /// Empty the council's seats, end its motions, and let an election begin at once
    #[command(after_help = "Examples:\n  iono admin council dissolve")]
    Dissolve,
    /// Cancel a motion of the council
    #[command(after_help = "Examples:\n  iono admin council cancel 2")]
    Cancel {
        /// The motion
        motion: u64,
    },
}

fn power(text: &str) -> Result<Power, &'static str> {
    let found = Power::ALL.into_iter().find(|(name, _)| name.eq_ignore_ascii_case(text));
    found.map(|(_, power)| power).ok_or("is none of support, flags, insurance, complaints, app-mining")
}

/// Parses the name of a pool from which a claim can be paid. Each pool is named after the power that decides on it.
fn fund(text: &str) -> Result<Power, &'static str> {
    power(text)
        .ok()
        .filter(|power| matches!(power, Power::Insurance | Power::Support))
        .ok_or("is neither insurance nor support")
}
