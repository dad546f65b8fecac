use super::*;
use crate::manifest;

/// Parameters as `NAME=VALUE`, and a command after `--`.
fn fill(name: &str, words: &[&str]) -> Result<Workload> {
    let (set, command) = words.split_at(words.iter().position(|word| *word == "--").unwrap_or(words.len()));
    let values =
        set.iter().filter_map(|word| word.split_once('=')).map(|(name, value)| (name.into(), value.into()));
    Template::find(name)?
        .fill(&values.collect(), command.iter().skip(1).map(|word| (*word).to_owned()).collect())
}

fn service(name: &str, words: &[&str]) -> Service {
    let Ok(Workload::Service(service)) = fill(name, words) else { panic!("{name} is no service") };
    *service
}

#[test]
fn the_example_of_each_template_makes_a_manifest_without_warnings() {
    for template in Template::all() {
        assert!(template.image.contains(':') && !template.image.ends_with(":latest"), "{}", template.name);
        assert!(template.service.is_some() != template.job.is_some(), "{}", template.name);
        let words: Vec<_> = template.example.split(' ').collect();
        assert_eq!(words[..4], ["iono", "run", "--template", &template.name]);
        let manifest = match fill(&template.name, &words).unwrap() {
            Workload::Job(spec) => manifest::manifest(&spec, &crate::JobSettings::default(), "a").unwrap(),
            Workload::Service(service) => iono_client::Manifest::from_text(service.text().unwrap()),
        };
        let warnings = manifest.parse().unwrap().warnings;
        assert!(warnings.is_empty() || template.job.is_some(), "{}: {warnings:?}", template.name);
    }
}

#[test]
fn mistakes_name_the_parameter() {
    for (name, words, cause) in [
        ("blend", &[][..], "no template"),
        ("blender", &["frames=1"], "needs `scene`"),
        ("blender", &["scene=a", "frames=9-1"], "frames: `9-1` has no tasks"),
        ("Blender", &["Scene=a", "frame=1"], "no parameter `frame`"),
        ("ffmpeg", &["video=a", "parts=0"], "parts: write a number"),
        ("ffmpeg", &["video=a", "parts=4000000000"], "at most"),
        ("hashcat", &["hash=a", "mode=0"], "either wordlist or mask"),
        ("web", &["port=http"], "port: write"),
        ("web", &["--", "true"], "takes no command"),
        ("ray", &[], "needs a command"),
    ] {
        let message = fill(name, words).err().unwrap().message;
        assert!(message.contains(cause), "{message}");
    }
}

#[test]
fn each_service_gets_a_secret_of_its_own() {
    for name in ["jupyter", "livebook", "llama-cpp", "vllm", "postgres"] {
        let [one, other] = [(); 2].map(|()| service(name, &[]));
        let secret = one.secret().unwrap();
        assert!(secret.len() == 32 && one.text().unwrap().contains(secret) && other.secret() != Some(secret));
    }
}

#[test]
fn a_model_behind_a_gateway_has_no_volume_and_no_key_of_its_own() {
    let replica = |name| service(name, &[]).behind_gateway();
    for name in ["llama-cpp", "vllm"] {
        let text = replica(name).text().unwrap();
        assert!(replica(name).needs_api_key(), "{name}");
        assert!(!text.contains("persistent") && !text.contains("API_KEY"), "{text}");
        assert_eq!(text, replica(name).text().unwrap(), "a repeated command would start an update");
    }

    let database = replica("postgres");
    assert!(!database.needs_api_key());
    assert!(database.secret().is_some() && database.text().unwrap().contains("persistent"));
}

fn parsed(service: &Service) -> iono_client::manifest::Deployment {
    iono_client::Manifest::from_text(service.text().unwrap()).parse().unwrap()
}

#[test]
fn llama_cpp_keeps_to_the_rented_cores_and_memory() {
    for (cpus, memory, own_threads, expected) in [
        ("4", "8g", None, ["4", "1024"]),
        ("1.5", "1g", None, ["1", "128"]),
        ("0.5", "1g", Some("3"), ["3", "128"]),
    ] {
        let mut llama = service("llama-cpp", &[]);
        llama.size.set(Some(cpus.to_owned()), Some(memory.to_owned()), None, None, None);
        llama.env.extend(own_threads.map(|count| ("LLAMA_ARG_THREADS".to_owned(), count.to_owned())));
        let env = &parsed(&llama).services[0].service.env;
        assert_eq!(["LLAMA_ARG_THREADS", "LLAMA_ARG_CACHE_RAM"].map(|name| env[name].expose()), expected);
    }
}

/// Runs the template's script with a `vllm` that prints its arguments, and a `torch` that finds no card.
fn arguments_of_vllm(words: &[&str]) -> String {
    use std::os::unix::fs::symlink;

    let folder = tempfile::tempdir().unwrap();
    symlink("/bin/echo", folder.path().join("vllm")).unwrap();
    std::fs::write(folder.path().join("torch.py"), "class cuda:\n  device_count = int\n").unwrap();
    let service = parsed(&service("vllm", words)).services.remove(0).service;
    let script = service.command[2].replace("/tmp/iono", &folder.path().to_string_lossy());
    let mut shell = std::process::Command::new("/bin/sh");
    shell.args(["-c", &script]).envs(service.env.iter().map(|(name, value)| (name, value.expose())));
    shell.env("PATH", format!("{}:/usr/bin:/bin", folder.path().display()));
    let output = shell.output().unwrap();
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).unwrap()
}

#[test]
fn vllm_answers_tool_calls_and_takes_further_arguments() {
    for (words, expected) in [
        (&[][..], "--enable-auto-tool-choice --tool-call-parser hermes "),
        (&["model=meta-llama/Llama-3.1-8B-Instruct"], "--tool-call-parser llama3_json "),
        (&["tool_parser=granite"], "--tool-call-parser granite "),
        (&["arguments=--seed 1 --name 'a  $(id)'"], " --seed 1 --name a  $(id)\n"),
    ] {
        let arguments = arguments_of_vllm(words);
        assert!(arguments.contains(expected), "{arguments}");
    }
}

#[test]
fn only_vllm_rents_a_gpu_unasked() {
    let with_gpu = Template::all().into_iter().filter(|template| template.size().gpus > 0);
    assert_eq!(with_gpu.map(|template| template.name).collect::<Vec<_>>(), ["vllm"]);
}

proptest::proptest! {
    #[test]
    fn parameters_stay_text(text in "[^\u{0}]{0,20}", end in "( #x|: y|\\$\\(id\\)|\n|\u{85}|\u{2028}|'| )") {
        let value = format!("{text}{end}");
        let manifest = service("llama-cpp", &[&format!("model={value}")]).text().unwrap();
        let parsed = iono_client::Manifest::from_text(manifest).parse().unwrap();
        proptest::prop_assert_eq!(parsed.services[0].service.env["LLAMA_ARG_HF_REPO"].expose(), &value);
    }
}
