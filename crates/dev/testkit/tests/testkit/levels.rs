//! `.config/nextest.toml` chooses the tests of `make test` by name. A test that is renamed must not leave them unnoticed.

use regex::Regex;

use crate::manifests::sources;
use crate::modules::packages;

#[test]
fn each_name_in_the_default_filter_belongs_to_a_test() {
    let root = iono_testkit::repo_root().unwrap();
    let settings = std::fs::read_to_string(root.join(".config/nextest.toml")).unwrap();
    let settings: toml::Table = toml::from_str(&settings).unwrap();
    let filter = settings["profile"]["default"]["default-filter"].as_str().unwrap();
    let code: String = packages(&root).iter().map(|package| sources(&root.join(package))).collect();

    // A name is `module::`, or the beginning of a function's name.
    let name = Regex::new(r"test\((\w+)(::)?\)").unwrap();
    let mut names = 0;
    for found in name.captures_iter(filter) {
        let is_module = found.get(2).is_some();
        let declaration = if is_module { format!("mod {};", &found[1]) } else { format!("fn {}", &found[1]) };
        assert!(code.contains(&declaration), "no test matches {}", &found[0]);
        names += 1;
    }
    assert!(names > 20, "only {names} names were found");
}
