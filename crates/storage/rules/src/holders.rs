//! What an indexer decides about a vault's holders. Its round calls these modules in this order:
//!
//! | question | module |
//! |---|---|
//! | Which steps are due? | [`schedule`] |
//! | Who is one too many, and how many are missing? | [`roster`] |
//! | Which provider fills a vacancy? | [`recruit`] |
//! | Whose fault is a missing answer, and when do a holder's copies stop counting? | [`silence`] |
//! | When is a holder audited, and what are its answers worth? | [`audit`], with its [`questions`] and [`open_pages`] |
//! | Which piece is copied where, and which copy is not needed? | [`repair`] |
//! | Who gets notice? | [`release`] |
//!
//! Besides its [`Member::health`], the rules ask whether a member is:
//!
//! | word | meaning |
//! |---|---|
//! | a newcomer | This indexer chose it, and it has never answered. Its choice is *void* if it got no channel either. |
//! | unheard | It held the vault before this indexer came, and has never answered it. |
//! | awaited | It is silent, and has been absent for less than three days. |
//! | steady | It has not been silent for a week. |
//! | taking inventory | The index does not know yet which copies it has. |
//!
//! Times called `unix_now` go by the indexer's clock.

pub mod audit;
mod audit_result;
#[cfg(test)]
mod fixtures;
mod member;
pub mod open_pages;
pub mod questions;
pub mod recruit;
pub mod release;
pub mod repair;
pub mod roster;
pub mod schedule;
pub mod silence;

pub use self::audit::Visit;
pub use self::audit_result::AuditResult;
pub use self::member::{Choice, Member, MemberMap, Notes, REPLACE_AFTER, Traffic};
