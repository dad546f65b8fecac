//! Arguments of `iono admin terms`.

use clap::Subcommand;

/// The market's terms. An order copies them when it is created, so changes do not affect running leases.
#[derive(Debug, Subcommand)]
pub(crate) enum Terms {
    /// The present terms
    #[command(after_help = "Examples:\n  iono admin terms show\n  iono admin terms show --json")]
    Show,
    /// Change terms for new orders, in one transaction
    ///
    /// Names as `iono admin terms show` lists them; fees in basis points, sums in cents of a dollar.
    #[command(after_help = "\
Examples:
  iono admin terms set match-fee=10
  iono admin terms set commission=1500 payer-fee=100 bid-blocks=3")]
    Set {
        /// What to change
        #[arg(required = true, value_name = "NAME=VALUE", value_parser = change)]
        changes: Vec<Change>,
    },
}

/// A new value of a term.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Change {
    pub(crate) name: String,
    pub(crate) value: u32,
}

fn change(text: &str) -> Result<Change, String> {
    let parts = text.split_once('=').and_then(|(name, value)| Some((name, value.parse().ok()?)));
    let (name, value) = parts.ok_or("is no NAME=VALUE with a whole number, such as match-fee=10")?;
    Ok(Change { name: name.to_owned(), value })
}
