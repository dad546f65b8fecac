//! Import of existing keys, and secrets that no message may show.

use crate::person::Person;

const PHRASE: &str = "test test test test test test test test test test test junk";
const KEY: &str = "ac0974bec39a17e36ba4a6b4d238ff944bacb478cbed5efcae784d7bf4f2ff80";

mod smoke {
    use super::*;

    #[test]
    fn a_phrase_is_read_as_it_was_written_down() {
        let ann = Person::unconfigured();
        let lines = PHRASE.to_uppercase().replace(' ', "\r\n");
        let utf16: Vec<u8> = format!("\u{feff}{lines}\n").encode_utf16().flat_map(u16::to_le_bytes).collect();
        let path = ann.path("words.txt");
        for (name, bytes) in [("lines", lines.into_bytes()), ("utf16", utf16)] {
            std::fs::write(&path, bytes).unwrap();
            let made = ann.json(&["wallet", "import", name, "--mnemonic-file", path.to_str().unwrap()]);
            assert_eq!(made["address"], "0xf39fd6e51aad88f6f4ce6ab8827279cfffb92266");
        }
    }

    #[test]
    fn no_error_shows_a_secret() {
        let ann = Person::unconfigured();
        let import = |option: &str, value: &str| {
            let run = ann.run(&["wallet", "import", option, value, "--json"]);
            assert_ne!(run.code, 0);
            let output = format!("{}{}", run.stdout, run.stderr);
            for secret in ["junk", "test", "zebra", &KEY[..6], "hunter"] {
                assert!(!output.contains(secret), "{option}: {output}");
            }
            output
        };
        let file = |text: &str| ann.write("file", text).to_str().unwrap().to_owned();
        for (phrase, expected) in [
            (PHRASE.replacen("test", "zebras", 1), "word 1 of 12"),
            (PHRASE.replace("junk", "zebra"), "checksum"),
            (PHRASE.replacen("test ", "", 1), "11 words"),
        ] {
            assert!(import("--mnemonic-file", &file(&phrase)).contains(expected));
        }
        import("--private-key-file", &file(&KEY[1..]));
        // The secret instead of the name of its file.
        import("--mnemonic-file", PHRASE);
        import("--private-key-file", KEY);
        let keystore = file(&format!("\"{KEY}\""));
        let secret = ann.write("pass", "hunter2");
        let run = ann.run(&[
            "wallet",
            "import",
            "--keystore-file",
            &keystore,
            "--keystore-passphrase-file",
            secret.to_str().unwrap(),
        ]);
        assert!(run.code == 3 && !run.stderr.contains(&KEY[..6]), "{}", run.stderr);
        let message = ann.fails(2, &["wallet", "new", KEY]);
        assert!(message.contains("private key") && !message.contains(&KEY[..6]), "{message}");
        ann.json(&["wallet", "new"]);
        let message =
            ann.fails(3, &["account", "--rpc", "http://127.0.0.1:1", "--passphrase-file", "hunter2"]);
        assert!(!message.contains("hunter"), "{message}");
    }
}
