//! The format of a service's files: JSON with a version.

use iono_client::{Error, ErrorKind, Result};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

/// The version of the files' format that this release writes, and the newest that it reads.
pub(crate) const FORMAT: u32 = 1;

#[derive(Deserialize)]
struct Header {
    format: u32,
}

pub(crate) fn encode(value: &impl Serialize) -> Vec<u8> {
    serde_json::to_vec_pretty(value).expect("the files of a service have only strings and numbers as keys")
}

/// Reads a file's content. `what` names the file in errors.
pub(crate) fn decode<T: DeserializeOwned>(bytes: &[u8], what: &str) -> Result<T> {
    // The parser's message may quote a secret, so only the position is shown.
    let damaged = |error: serde_json::Error| {
        let place = format!("line {}, column {}", error.line(), error.column());
        Error::new(ErrorKind::Setup, format!("{what} is damaged at {place}"))
            .hint("delete that file, and repeat the whole `iono service up`; the replicas are kept")
    };
    let header: Header = serde_json::from_slice(bytes).map_err(damaged)?;
    if header.format > FORMAT {
        let why = format!("{what} has the format {}, and this iono reads {FORMAT}", header.format);
        return Err(Error::new(ErrorKind::Setup, why).hint("use the newer iono that wrote it"));
    }
    serde_json::from_slice(bytes).map_err(damaged)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[derive(Debug, Deserialize)]
    struct File {
        port: u16,
    }

    #[test]
    fn newer_and_damaged_files_are_refused_without_quoting_them() {
        let read = |text: &str| decode::<File>(text.as_bytes(), "it");
        assert_eq!(read(r#"{"format":1,"port":80,"later":true}"#).unwrap().port, 80);
        let newer = read(r#"{"format":2}"#).unwrap_err();
        assert_eq!(newer.message, "it has the format 2, and this iono reads 1");
        let damaged = read(r#"{"format":1,"port":"hush"}"#).unwrap_err();
        assert_eq!(damaged.message, "it is damaged at line 1, column 25");
    }
}
