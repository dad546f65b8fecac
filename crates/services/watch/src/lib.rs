//! Reports what needs a tenant's attention: low funds, ends, crashes, notices, outages, lost data and vaults in danger.
//!
//! A [`Watcher`] looks at an [`Account`] again and again. Each look has four steps:
//!
//! | step | module |
//! |---|---|
//! | read the chain, the providers, and the jobs, services, vaults and functions | `read` |
//! | collect their findings | `history`, `findings` |
//! | decide which of that is new, worse, to be repeated or resolved | the `Tracker` of `iono-health` |
//! | store the [`Message`]s, and send them to the [`Destinations`] | `memory`, `outbox`, `delivery` |
//!
//! The two steps that decide do no I/O. `docs/guides/watch.md` is the manual.

mod delivery;
mod findings;
#[cfg(test)]
mod fixtures;
mod history;
mod memory;
mod message;
mod observation;
mod outbox;
mod outcome;
mod read;
mod subject;
mod telemetry;
mod text;
mod watcher;

pub use iono_health::{Change, Kind, Severity, Timing};

pub use self::delivery::{Destinations, Print, ShellCommand, WEBHOOK_VARIABLE, Webhook, WebhookFormat};
pub use self::message::Message;
pub use self::outcome::Outcome;
pub use self::read::Account;
pub use self::telemetry::sets_up_log;
pub use self::watcher::{Settings, Watcher, state_file_in};
