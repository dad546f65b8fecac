use super::*;

const PROGRAM: Program = Program {
    name: "daemon",
    template: "data_dir = \"/var/lib/daemon\"\nkey = \"/etc/ionosphere/key.json\"\n",
    variable_prefix: "IONO_DAEMON__",
};

#[tokio::test]
async fn only_a_missing_file_or_the_template_is_replaced() {
    let folder = tempfile::tempdir().unwrap();
    let file = ConfigFile::lock(PROGRAM, &folder.path().join("new/daemon.toml")).await.unwrap();
    assert_eq!(file.owners_text().unwrap(), None);
    for template in [PROGRAM.template.to_owned(), file.template_in_folder()] {
        std::fs::write(file.path(), template).unwrap();
        file.write("written = true\n").unwrap();
    }

    let edited = format!("# Mine.\n{}", PROGRAM.template);
    std::fs::write(file.path(), &edited).unwrap();
    assert!(file.write("written = true\n").is_err());
    assert_eq!(file.owners_text().unwrap(), Some(edited));
}

#[tokio::test]
async fn keys_and_data_lie_beside_a_file_outside_the_systems_folder() {
    let folder = tempfile::tempdir().unwrap();
    let file = ConfigFile::lock(PROGRAM, &folder.path().join("daemon.toml")).await.unwrap();
    let place = folder.path().display();
    assert_eq!(
        file.draft().text(),
        format!("data_dir = \"{place}/daemon-data\"\nkey = \"{place}/key.json\"\n")
    );
}

#[test]
fn a_value_is_found_by_its_dotted_key() {
    let text = "[prices]\ncpu = 2\n";
    assert!(has_value(text, "prices.cpu", &2.into()));
    assert!(!has_value(text, "prices.cpu", &3.into()));
    assert!(!has_value(text, "prices.memory", &2.into()));
}
