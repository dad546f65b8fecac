//! Packs the contracts' own sources, which `iono admin verify` writes out. They are not among the committed generated
//! files, because those would then change with every comment.

use std::io::{self, Write};
use std::path::{Path, PathBuf};

use flate2::Compression;
use flate2::write::GzEncoder;

const REPOSITORY: &str = "../../..";
const FOLDERS: [&str; 2] = ["contracts/script", "contracts/src"];

fn main() -> io::Result<()> {
    let out = PathBuf::from(std::env::var_os("OUT_DIR").expect("cargo sets OUT_DIR"));
    let file = std::fs::File::create(out.join("sources.gz"))?;
    let mut packed = GzEncoder::new(file, Compression::default());
    for folder in FOLDERS {
        println!("cargo::rerun-if-changed={REPOSITORY}/{folder}");
        pack(Path::new(folder), &mut packed)?;
    }
    packed.finish()?;
    Ok(())
}

/// Writes the path and the text of each Solidity file below a folder of the repository. A zero byte ends each of the two.
fn pack(folder: &Path, packed: &mut impl Write) -> io::Result<()> {
    let repository = Path::new(REPOSITORY);
    let mut paths = Vec::new();
    for entry in std::fs::read_dir(repository.join(folder))? {
        paths.push(folder.join(entry?.file_name()));
    }
    // The same sources give the same program on every file system.
    paths.sort();
    for path in paths {
        let file = repository.join(&path);
        if file.is_dir() {
            pack(&path, packed)?;
        } else if path.extension().is_some_and(|extension| extension == "sol") {
            let text = std::fs::read_to_string(file)?;
            write!(packed, "{}\0{text}\0", path.display())?;
        }
    }
    Ok(())
}
