//! Packages turn off the kinds of tests that they do not have, since each costs a compilation of its own. A test that is
//! added later must not be left out by that.

use regex::Regex;

use crate::modules::packages;

#[test]
fn no_manifest_turns_off_tests_that_its_package_has() {
    let root = iono_testkit::repo_root().unwrap();
    let unit_test = Regex::new(r"#\[(tokio::)?test\b").unwrap();
    let code_fence = Regex::new(r"(?m)^\s*//[/!] ```(\w*)").unwrap();
    for package in packages(&root) {
        let manifest = std::fs::read_to_string(root.join(&package).join("Cargo.toml")).unwrap();
        let manifest: toml::Table = toml::from_str(&manifest).unwrap();
        let is_off = |target: &toml::Value, key: &str| target.get(key) == Some(&toml::Value::Boolean(false));
        let sources = sources(&root.join(&package).join("src"));

        let binaries = manifest.get("bin").and_then(toml::Value::as_array).cloned().unwrap_or_default();
        let has_library = root.join(&package).join("src/lib.rs").exists();
        let main_target = if has_library { manifest.get("lib") } else { binaries.first() };
        let Some(target) = main_target else { continue };
        let has_unit_tests = unit_test.is_match(&sources);
        assert!(!(has_unit_tests && is_off(target, "test")), "remove `test = false` from {package}");

        // Every second fence closes a block.
        let has_examples = code_fence.captures_iter(&sources).step_by(2).any(|fence| &fence[1] != "text");
        assert!(!(has_examples && is_off(target, "doctest")), "remove `doctest = false` from {package}");
    }
}

/// The text of the Rust files below a folder.
pub(crate) fn sources(folder: &std::path::Path) -> String {
    let mut text = String::new();
    for entry in std::fs::read_dir(folder).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() {
            text += &sources(&path);
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            text += &std::fs::read_to_string(&path).unwrap();
        }
    }
    text
}
