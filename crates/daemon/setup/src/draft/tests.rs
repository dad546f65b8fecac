use super::*;

const TEMPLATE: &str = "\
data_dir = \"/d\"

[public]
# [listen] has the port, and this is the name.
domain = \"example\"
# compute = \"general\"

# [subnet]
# listen = \"a\"

[telemetry]
listen = \"b\"
";

#[test]
fn a_setting_replaces_its_own_line_or_is_added_to_its_table() {
    for (key, old, new) in [
        ("data_dir", "data_dir = \"/d\"", "data_dir = \"x\""),
        ("public.domain", "domain = \"example\"", "domain = \"x\""),
        ("public.compute", "# compute = \"general\"", "compute = \"x\""),
        ("telemetry.listen", "listen = \"b\"", "listen = \"x\""),
        // The commented table that follows has a key of this name.
        ("public.listen", "[public]\n", "[public]\nlisten = \"x\"\n"),
        ("subnet.listen", "listen = \"b\"\n", "listen = \"b\"\n\n[subnet]\nlisten = \"x\"\n"),
    ] {
        let mut draft = Draft::new(TEMPLATE);
        draft.suggest(key, "x");
        assert_eq!(draft.text(), TEMPLATE.replace(old, new), "{key}");
    }
}

#[test]
fn a_detected_value_does_not_replace_the_owners() {
    let mut draft = Draft::new(TEMPLATE);
    draft.choose("public.domain", &"mine".into());
    draft.suggest("public.domain", "detected");
    assert_eq!(draft.text(), TEMPLATE.replace("\"example\"", "\"mine\""));
}
