//! `iono cp`: copies files and folders into and out of a service.

use std::path::PathBuf;

use iono_client::{Error, ErrorContext, ErrorKind, Result};
use iono_lease_api::FilePath;

use super::lease_name;
use crate::args::lease::Cp;
use crate::context::Context;
use crate::output::Report;

/// The source or destination of a copy.
#[derive(Debug, Clone, PartialEq, Eq)]
enum CopyPath {
    Local(PathBuf),
    Remote { lease: String, service: String, path: String },
}

impl CopyPath {
    /// Parses `LEASE:SERVICE:/path`; anything else is a local path.
    fn read(text: &str) -> Self {
        let mut parts = text.splitn(3, ':');
        if let Some(lease) = parts.next()
            && let Some(service) = parts.next()
            && let Some(path) = parts.next()
            && !lease.is_empty()
            && !lease.contains('/')
            && path.starts_with('/')
        {
            return Self::Remote {
                lease: lease.to_owned(),
                service: service.to_owned(),
                path: path.to_owned(),
            };
        }
        Self::Local(PathBuf::from(text))
    }
}

pub(crate) async fn run(context: &Context, args: &Cp) -> Result<Report> {
    match (CopyPath::read(&args.source), CopyPath::read(&args.destination)) {
        (CopyPath::Local(from), CopyPath::Remote { lease, service, path }) => {
            // A wrong path is reported without a chain.
            std::fs::metadata(&from)
                .or_fail(ErrorKind::Usage, format_args!("cannot read {}", from.display()))?;
            let to = FilePath { service, replica: None, path };
            let copied = lease_name::find(context, &lease).await?.upload(&from, &to).await?;
            Ok(Report::new(&copied, format!("copied {} bytes to {}", copied.bytes, copied.to)))
        }
        (CopyPath::Remote { lease, service, path }, CopyPath::Local(to)) => {
            let from = FilePath { service, replica: None, path };
            let copied = lease_name::find(context, &lease).await?.download(&from, &to).await?;
            let why = "it is a device, it leads out of the destination, or a folder is in its place";
            for name in &copied.left_out {
                context.output.warn(&format!("left out {name}: {why}"));
            }
            Ok(Report::new(&copied, format!("copied {} bytes to {}", copied.bytes, to.display())))
        }
        _ => Err(Error::new(ErrorKind::Usage, "one side is here, the other LEASE:SERVICE:/absolute/path")
            .hint("iono cp model.bin 12:web:/data/")),
    }
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use super::*;

    #[test]
    fn local_and_remote_paths_are_distinguished() {
        let remote = CopyPath::Remote { lease: "12".into(), service: "web".into(), path: "/data/x:y".into() };
        assert_eq!(CopyPath::read("12:web:/data/x:y"), remote);
        assert_matches!(CopyPath::read("hello:web:/data"), CopyPath::Remote { .. });
        assert_matches!(CopyPath::read("./hello:web:/data"), CopyPath::Local(_));
        assert_eq!(CopyPath::read("a:b"), CopyPath::Local("a:b".into()));
        assert_eq!(CopyPath::read("12:web:relative"), CopyPath::Local("12:web:relative".into()));
    }
}
