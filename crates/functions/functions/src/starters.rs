//! The first files of a function.

use std::path::Path;

use iono_client::{Error, ErrorContext as _, ErrorKind, Result};

use crate::project::check_name;
use crate::settings::FILE;

/// What a function is written in.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Language {
    /// JavaScript, which is built into a WebAssembly component.
    JavaScript,
    /// Python, which is built into a WebAssembly component.
    Python,
    /// Go, which is built into a WASI command.
    Go,
    /// Any language, as a container image with an HTTP server.
    Container,
}

impl Language {
    fn files(self) -> &'static [(&'static str, &'static str)] {
        match self {
            Self::JavaScript => &[
                ("function.js", include_str!("../starters/js/function.js")),
                ("function.yaml", include_str!("../starters/js/function.yaml")),
                (".gitignore", include_str!("../starters/js/gitignore")),
                ("package.json", include_str!("../starters/js/package.json")),
                ("iono/abi.js", include_str!("../starters/js/iono/abi.js")),
                ("iono/build.js", include_str!("../starters/js/iono/build.js")),
                ("iono/entry.js", include_str!("../starters/js/iono/entry.js")),
                ("iono/fetch.js", include_str!("../starters/js/iono/fetch.js")),
                ("iono/function.wit", include_str!("../starters/js/iono/function.wit")),
                ("iono/globals.js", include_str!("../starters/js/iono/globals.js")),
            ],
            Self::Python => &[
                ("app.py", include_str!("../starters/python/app.py")),
                ("function.yaml", include_str!("../starters/python/function.yaml")),
                (".gitignore", include_str!("../starters/python/gitignore")),
                ("requirements.txt", include_str!("../starters/python/requirements.txt")),
                ("iono/__init__.py", include_str!("../starters/python/iono/__init__.py")),
                ("iono/abi.py", include_str!("../starters/python/iono/abi.py")),
                ("iono/build.sh", include_str!("../starters/python/iono/build.sh")),
                ("iono/entry.py", include_str!("../starters/python/iono/entry.py")),
                ("iono/fingerprint.py", include_str!("../starters/python/iono/fingerprint.py")),
                ("iono/function.wit", include_str!("../starters/python/iono/function.wit")),
                ("iono/transport.py", include_str!("../starters/python/iono/transport.py")),
            ],
            Self::Go => &[
                ("function.yaml", include_str!("../starters/go/function.yaml")),
                (".gitignore", include_str!("../starters/go/gitignore")),
                ("go.mod", include_str!("../starters/go/go.mod")),
                ("main.go", include_str!("../starters/go/main.go")),
                ("entry.go", include_str!("../starters/go/entry.go")),
                ("abi/abi.go", include_str!("../starters/go/abi/abi.go")),
            ],
            Self::Container => &[
                ("Dockerfile", include_str!("../starters/container/Dockerfile")),
                ("function.yaml", include_str!("../starters/container/function.yaml")),
                (".gitignore", include_str!("../starters/container/gitignore")),
                ("server.py", include_str!("../starters/container/server.py")),
            ],
        }
    }
}

/// Writes a starter into a folder that is new or empty, and returns the names of its files.
pub fn write(name: &str, language: Language, folder: &Path) -> Result<Vec<&'static str>> {
    let name = check_name(name)?;
    if std::fs::read_dir(folder).is_ok_and(|mut entries| entries.next().is_some()) {
        return Err(Error::new(ErrorKind::Usage, format!("{} is not empty", folder.display()))
            .hint("choose another name"));
    }
    let failed = format!("cannot write to {}", folder.display());
    for (file, text) in language.files() {
        let text = if *file == FILE { text.replace("NAME", &name) } else { (*text).to_owned() };
        let path = folder.join(file);
        std::fs::create_dir_all(path.parent().unwrap_or(folder)).or_fail(ErrorKind::Failed, &failed)?;
        std::fs::write(path, text).or_fail(ErrorKind::Failed, &failed)?;
    }
    Ok(language.files().iter().map(|(file, _)| *file).collect())
}
