//! The templates with their real programs, in images that `e2e/workloads/images` builds. `tools/soak templates` runs these
//! tests.

use std::path::Path;

use iono_e2e::cli::text;
use iono_e2e::jobs::{self, ended};
use iono_e2e::workload::local;
use iono_e2e::{Market, Network, ProviderPlan, TestProvider, http};
use serde_json::Value;
use tempfile::TempDir;

use crate::jobs::read;

const TOOLS: &str = "ionosphere/tools:soak";
const PYTHON: &str = "ionosphere/python:soak";

struct TwoProviders {
    market: Market,
    _second: TestProvider,
    image: &'static str,
    folder: TempDir,
}

impl TwoProviders {
    async fn open(image: &'static str) -> Self {
        let plan = |name| ProviderPlan { memory: "8Gi".into(), ..ProviderPlan::new(name) };
        let mut market = Market::open_on(Network::start().await.unwrap(), plan("fair")).await.unwrap();
        let second = market.network.running_provider(plan("second")).await.unwrap();
        market.network.engine.load(image).await.unwrap();
        Self { market, _second: second, image, folder: tempfile::tempdir().unwrap() }
    }

    fn dir(&self) -> &Path {
        self.folder.path()
    }

    /// A script in a container of the image on this machine, with the folder.
    async fn here(&self, script: &str) -> String {
        std::fs::write(self.dir().join(".script"), script).unwrap();
        local(
            self.dir(),
            &format!(
                "docker run --rm --network none -v \"$PWD:/work\" -w /work {} sh -e .script",
                self.image
            ),
        )
        .await
        .unwrap()
    }

    /// The result of `iono run --template`, and what the command wrote.
    async fn run(&self, template: &str, options: &str) -> (Value, String) {
        let sizes = ["--cpus", "0.9", "--memory", "3g", "--disk", "512m"];
        let mut command = self.market.tenant.command(&["run", self.image, "--json", "--template", template]);
        command.args(sizes).args(options.split_whitespace()).current_dir(self.dir());
        let (code, stdout, stderr) = ended(command).await.unwrap();
        let logs = local(self.market.tenant.home(), "tail -n 30 jobs/*/logs/*").await.unwrap_or_default();
        assert_eq!(code, 0, "{stdout}{stderr}{logs}");
        (serde_json::from_str(&stdout).unwrap(), stderr)
    }

    /// The same for a job that has to use both providers, and to leave no lease.
    async fn job(&self, template: &str, options: &str) -> String {
        let (job, log) = self.run(template, options).await;
        assert_ne!(job["leases"][0]["provider"], job["leases"][1]["provider"], "{job:#}");
        assert_eq!(jobs::leases_left(&self.market.tenant).await.unwrap(), 0);
        log
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the images of `tools/soak templates`"]
async fn blenders_frames_equal_those_of_one_machine() {
    let both = TwoProviders::open(TOOLS).await;
    both.here(
        r#"blender -b --python-expr '
import bpy
scene, cube = bpy.context.scene, bpy.data.objects["Cube"]
scene.render.engine, scene.cycles.samples, scene.render.resolution_percentage, scene.frame_end = "CYCLES", 4, 10, 6
for frame in (1, 6):
    cube.rotation_euler.z = frame / 4
    cube.keyframe_insert("rotation_euler", frame=frame)
bpy.ops.wm.save_as_mainfile(filepath="/work/scène.blend")
scene.cycles.use_denoising, scene.render.filepath = False, "/work/here/"
bpy.ops.render.render(animation=True)'"#,
    )
    .await;
    both.job("blender", "--set scene=scène.blend --set frames=1-6 --parallel 2").await;
    let pixels = async |files| {
        both.here(&format!("for file in {files}; do ffmpeg -nostdin -v error -i $file -f md5 -; done")).await
    };
    let frames = pixels("frames/*/*.png").await;
    assert_eq!(frames, pixels("here/*.png").await);
    assert_eq!(frames.lines().collect::<std::collections::BTreeSet<_>>().len(), 6);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the images of `tools/soak templates`"]
async fn ffmpegs_video_has_every_frame_and_its_sound() {
    let both = TwoProviders::open(TOOLS).await;
    let source = "-f lavfi -i testsrc2=s=160x120:r=30000/1001 -f lavfi -i sine -t 31 -x264-params open-gop=1:keyint=70";
    both.here(&format!("ffmpeg -v error {source} source.mkv")).await;
    // Without loss, so that frames can be compared.
    both.job("ffmpeg", "--set video=source.mkv --set parts=5 --set crf=0 --parallel 2").await;
    let frames = async |file| {
        both.here(&format!(
            "ffmpeg -v error -i {file} -an -fps_mode passthrough -f framemd5 - | awk '!/^#/ {{ print $NF }}'"
        ))
        .await
    };
    let joined = frames("encoded/joined/video.mp4").await;
    assert!(joined.lines().count() > 900 && joined == frames("source.mkv").await);
    let lengths = both
        .here("ffprobe -v error -show_entries stream=duration -of csv=p=0 encoded/joined/video.mp4")
        .await;
    let is_whole = |seconds: &str| (seconds.parse::<f64>().unwrap() - 31.0).abs() < 0.1;
    assert!(lengths.lines().count() == 2 && lengths.lines().all(is_whole), "{lengths}");
    let volume =
        both.here("ffmpeg -i encoded/joined/video.mp4 -vn -ss 30 -af volumedetect -f null - 2>&1").await;
    assert!(volume.contains("mean_volume: -21."), "{volume}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the images of `tools/soak templates`"]
async fn hashcat_finds_a_password_by_rules_and_by_a_mask() {
    let (both, number) = (TwoProviders::open(TOOLS).await, 7_000 + rand::random::<u32>() % 3_000);
    let files = format!(
        "printf Word{number} | md5sum | cut -c -32 > hash; seq -f word%g 0 9999 > words; printf ':\\nc\\n' > rules"
    );
    local(both.dir(), &files).await.unwrap();
    for (folder, attack) in [("ruled", "wordlist=words --set rules=rules"), ("masked", "mask=Word?d?d?d?d")] {
        both.job(
            "hashcat",
            &format!("--set hash=hash --set mode=0 --set parts=6 --set {attack} --parallel 2 --out {folder}"),
        )
        .await;
        assert_eq!(
            local(both.dir(), &format!("cat {folder}/*/found")).await.unwrap(),
            format!("Word{number}")
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the images of `tools/soak templates`"]
async fn two_torchrun_nodes_train_one_model() {
    let both = TwoProviders::open(PYTHON).await;
    std::fs::write(both.dir().join("train.py"), include_str!("../../../workloads/train.py")).unwrap();
    // Under Python 3.11, Debian 12's torchrun fails on the default of these two settings.
    let settings = "-e PET_REDIRECTS=1 -e PET_TEE=1";
    for (folder, placement) in [("together", ""), ("spread", "--spread")] {
        both.run("torchrun", &format!("{placement} {settings} --in train.py --out {folder} -- train.py"))
            .await;
        assert_eq!(
            [0, 1].map(|rank| read(both.dir(), &format!("{folder}/{rank}"))),
            ["3.0 -2.0", "3.0 -2.0"]
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the images of `tools/soak templates`"]
async fn a_ray_task_runs_at_a_second_provider() {
    let both = TwoProviders::open(PYTHON).await;
    std::fs::write(both.dir().join("main.py"), include_str!("../../../workloads/ray_task.py")).unwrap();
    let log = both.job("ray", "--spread --in main.py -- python3 main.py").await;
    assert!(log.contains("[0] rank 1 gives 49"), "{log}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the images of `tools/soak templates`"]
async fn an_idle_notebook_ends_its_lease() {
    let both = TwoProviders::open(PYTHON).await;
    both.run("jupyter", "--name lab --idle 1m").await;
    let ended = || async {
        let leases = both.market.tenant.json(&["ps", "--all"]).await.ok()?;
        leases[0]["close_reason"].as_str().map(str::to_owned)
    };
    let limit = std::time::Duration::from_secs(600);
    assert_eq!(iono_testkit::eventually("the idle end", limit, ended).await.unwrap(), "completed");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the images of `tools/soak templates`"]
async fn jupyter_answers_with_its_secret_only() {
    let both = TwoProviders::open(PYTHON).await;
    let (service, _) = both.run("jupyter", "").await;
    let [base, secret, url] = ["/urls/0", "/secret", "/url"].map(|field| text(&service, field).unwrap());
    let status = async |url: String| http::get(&url).await.unwrap().0;
    assert_eq!(status(url).await, 200);
    assert_eq!(status(format!("{base}api/contents?token={secret}")).await, 200);
    assert_eq!(status(format!("{base}api/contents?token=other")).await, 403);
    let (machine, _) = both.run("ssh", "").await;
    let login = ["ssh", &machine["lease"].to_string(), "--", "touch /workspace/file && echo written"]
        .map(str::to_owned);
    assert_eq!(
        both.market.tenant.output(&login.each_ref().map(String::as_str)).await.unwrap().stdout,
        b"written\n"
    );
}
