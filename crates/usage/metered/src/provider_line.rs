//! The line of a provider's configuration by which it names its holder or its exit.

use std::fmt;

use iono_records::Endpoint;

/// Tells an operator how to make a provider name one of its daemons. The last line of the text is to be pasted.
///
/// That line comes without the header `[services]`: a provider's file has the header already, and TOML refuses a
/// second one.
#[derive(Debug)]
pub struct ProviderLine<'a> {
    /// The key in the table `[services]`, such as `storage`.
    pub service: &'a str,
    /// Where the daemon listens, with its key.
    pub endpoint: &'a Endpoint,
}

impl fmt::Display for ProviderLine<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { service, endpoint } = self;
        writeln!(
            f,
            "Set `{service}` in the table [services] of the provider's configuration, and restart the provider:"
        )?;
        write!(f, "{service} = \"{endpoint}\"")
    }
}
