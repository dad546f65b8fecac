//! Runs a job's command in a folder of its image, such as `/app`, in place of `/job/work`. The script `workdir.sh` is
//! put before the command, and links the job's inputs and outputs into that folder.

use crate::job_path::WORK_FOLDER;
use crate::scripts::{SCRIPT_NAME, shell_command, without_comments};
use crate::settings::JobSettings;

/// The command line that runs `command` in the job's working directory.
pub(crate) fn entering(settings: &JobSettings, command: Vec<String>) -> Vec<String> {
    match &settings.workdir {
        Some(workdir) => [prefix(WORK_FOLDER, workdir), command].concat(),
        None => command,
    }
}

/// The command that was given to [`entering`].
pub(crate) fn inner_command(words: &[String]) -> &[String] {
    match words {
        [_shell, _flag, _script, name, folder, _workdir, command @ ..]
            if name == SCRIPT_NAME && folder == WORK_FOLDER =>
        {
            command
        }
        _ => words,
    }
}

fn prefix(work_folder: &str, workdir: &str) -> Vec<String> {
    let mut words = shell_command(&without_comments(include_str!("workdir.sh")));
    words.extend([SCRIPT_NAME, work_folder, workdir].map(str::to_owned));
    words
}

#[cfg(test)]
mod tests {
    use std::path::Path;
    use std::process::{Command, Output};

    use super::*;

    /// A container's root in which each file has its own path as its content.
    fn root_with(files: &[&str]) -> tempfile::TempDir {
        let root = tempfile::tempdir().unwrap();
        for file in files {
            let path = root.path().join(file);
            std::fs::create_dir_all(path.parent().unwrap()).unwrap();
            std::fs::write(path, format!("{file};")).unwrap();
        }
        root
    }

    fn run(root: &Path, workdir: &str, out: &str, script: &str) -> Output {
        let work = root.canonicalize().unwrap().join("job/work");
        std::fs::create_dir_all(work.join(out)).unwrap();
        let words = prefix(work.to_str().unwrap(), root.join(workdir).to_str().unwrap());
        let mut command = Command::new(&words[0]);
        command.args(&words[1..]).args(["sh", "-c", script]).env("IONO_OUT", work.join(out));
        command.output().unwrap()
    }

    #[test]
    fn relative_paths_reach_inputs_and_outputs_in_every_task() {
        let root = root_with(&[
            "app/src/kept",
            "app/src/a b",
            "app/runs/out/old",
            "job/work/src/a b",
            "job/work/.rc",
        ]);
        for _ in 0..2 {
            let output =
                run(root.path(), "app", "runs/out", "cat src/* .rc runs/out/*; echo 1 > runs/out/new");
            assert_eq!(output.stdout, b"job/work/src/a b;app/src/kept;job/work/.rc;", "{output:?}");
            assert!(root.path().join("job/work/runs/out/new").is_file(), "{output:?}");
            std::fs::remove_dir_all(root.path().join("job/work/runs/out")).unwrap();
        }
    }

    #[test]
    fn the_tenants_command_is_found_again() {
        let command = vec!["train".to_owned(); 7];
        for workdir in [None, Some("/app".to_owned())] {
            let settings = JobSettings { workdir, ..JobSettings::default() };
            assert_eq!(inner_command(&entering(&settings, command.clone())), command);
        }
    }

    #[test]
    fn nothing_on_the_volume_is_replaced() {
        let root = root_with(&["job/work/a", "job/work/sub/a"]);
        assert_eq!(run(root.path(), "", "job", "true").status.code(), Some(126));
        assert_eq!(run(root.path(), "job/work/sub", "out", "cat a").stdout, b"job/work/sub/a;");
    }
}
