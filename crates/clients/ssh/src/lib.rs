//! SSH to a lease without a public port, and without `sshd` in its image. The SSH server runs on the tenant's machine, as
//! the `ProxyCommand` of OpenSSH, and turns each channel into a shell or a forwarded port of the lease API.

mod config;
mod server;
mod session;

pub use self::config::{Host, SshFolder};
pub use self::server::serve;
