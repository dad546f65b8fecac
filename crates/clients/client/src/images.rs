//! Images on the tenant's side: what their registries say, and those that go from this machine to a provider.
//!
//! An *own* image is one that the tenant's Docker has built or pulled. A manifest names it by its digest, and each
//! order or update sends the layers that the provider lacks. `docs/guides/images.md` is the manual.

mod bind_mount;
mod build;
mod command;
mod destination;
mod folder;
pub(crate) mod own;
pub(crate) mod prepare;
pub(crate) mod registry;
pub(crate) mod upload;

pub use iono_image_registry::Resolution;
pub use iono_manifest::{Credentials, Dockerfile, Secret};

pub use self::command::ImageCommand;
pub use self::folder::archive_in;
pub use self::own::is_own;
pub use self::registry::login_for;
