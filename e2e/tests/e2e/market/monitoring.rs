//! The dashboard and the alert rules in deploy/monitoring name only metrics that the daemons have.

use std::collections::BTreeSet;
use std::path::Path;

use iono_testkit::repo_root;

/// Folders with the sources of the daemons.
const SOURCES: [&str; 4] = ["crates", "operator", "provider", "slark"];

/// The texts of the Rust files below a folder, without tests.
fn sources(folder: &Path) -> String {
    let text = |path: &Path| match path.extension() {
        _ if path.ends_with("tests") || path.ends_with("target") => String::new(),
        _ if path.is_dir() => sources(path),
        Some(extension) if extension == "rs" => {
            std::fs::read_to_string(path).unwrap().split("#[cfg(test)]\nmod tests").next().unwrap().to_owned()
        }
        _ => String::new(),
    };
    std::fs::read_dir(folder).unwrap().map(|entry| text(&entry.unwrap().path())).collect()
}

fn metrics(text: &str) -> BTreeSet<&str> {
    let words = text.split(|letter: char| !letter.is_ascii_alphanumeric() && letter != '_');
    words.filter(|word| word.starts_with("iono_")).collect()
}

/// A daemon names a metric where it records it, or in a constant if shared code records it.
fn is_recorded(name: &str, source: &str) -> bool {
    source.contains(&format!("(\"{name}\""))
        || source.contains(&format!("_METRIC: &'static str = \"{name}\""))
}

mod smoke {
    use super::*;

    #[test]
    fn the_daemons_have_every_metric_of_the_dashboard_and_the_rules() {
        let root = repo_root().unwrap();
        let source = SOURCES.map(|folder| sources(&root.join(folder))).concat();
        for file in ["dashboard.json", "alerts.yml"] {
            let text = std::fs::read_to_string(root.join("deploy/monitoring").join(file)).unwrap();
            let named = metrics(&text);
            assert!(named.len() > 10, "{file} names only {named:?}");
            let unknown: Vec<_> = named.iter().filter(|name| !is_recorded(name, &source)).collect();
            assert!(unknown.is_empty(), "{file} names metrics that no daemon has: {unknown:?}");
        }
    }
}
