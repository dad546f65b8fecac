//! The first files of a function.

use std::path::Path;

use iono_client::{Error, ErrorContext as _, ErrorKind, Result};

use crate::project::check_name;
use crate::settings::FILE;

/// What a function is written in.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Language {
    /// A component.
    JavaScript,
    /// A component.
    Python,
    /// A WASI command.
    Go,
    /// An image with a server.
    Container,
}

impl Language {
    fn files(self) -> &'static [(&'static str, &'static str)] {
        match self {
            Self::JavaScript => &[
                ("function.js", include_str!("../starters/js/function.js")),
                ("function.wit", include_str!("../starters/js/function.wit")),
                ("function.yaml", include_str!("../starters/js/function.yaml")),
                (".gitignore", include_str!("../starters/js/gitignore")),
                ("package.json", include_str!("../starters/js/package.json")),
            ],
            Self::Python => &[
                ("app.py", include_str!("../starters/python/app.py")),
                ("fetch.py", include_str!("../starters/python/fetch.py")),
                ("function.wit", include_str!("../starters/python/function.wit")),
                ("function.yaml", include_str!("../starters/python/function.yaml")),
                (".gitignore", include_str!("../starters/python/gitignore")),
            ],
            Self::Go => &[
                ("function.yaml", include_str!("../starters/go/function.yaml")),
                (".gitignore", include_str!("../starters/go/gitignore")),
                ("go.mod", include_str!("../starters/go/go.mod")),
                ("main.go", include_str!("../starters/go/main.go")),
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
    std::fs::create_dir_all(folder).or_fail(ErrorKind::Failed, &failed)?;
    for (file, text) in language.files() {
        let text = if *file == FILE { text.replace("NAME", &name) } else { (*text).to_owned() };
        std::fs::write(folder.join(file), text).or_fail(ErrorKind::Failed, &failed)?;
    }
    Ok(language.files().iter().map(|(file, _)| *file).collect())
}
