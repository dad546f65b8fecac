use clap::ValueEnum as _;

use super::comparison::{Baseline, Task, compare};
use super::*;
use crate::Part;
use crate::figure::Figure;
use crate::results::{Machine, Run};

fn run_on(processor: &str, figures: Vec<Figure>) -> Run {
    let machine = Machine { processor: processor.to_owned(), cores: 2, memory_gib: 4 };
    Run { build: Some("1.0".to_owned()), machine, figures }
}

fn sample_results() -> Results {
    let figures = vec![
        Figure::new("own", "", 1_200.0, "MB/s").at_least(1_000.0),
        Figure::new("slow_peer", "", 600.0, "MB/s"),
        Figure::new("fast_peer", "", 2_400.0, "MB/s"),
        Figure::new("ratio", "", 4.0, "times").at_most(2.0),
    ];
    Results { parts: [("first".to_owned(), run_on("Z80", figures))].into() }
}

#[test]
fn the_pages_and_the_chart_show_the_committed_results() {
    let root = iono_testkit::repo_root().unwrap();
    for (file, generated) in generate(&root).unwrap() {
        let committed = fs::read_to_string(root.join(file)).unwrap();
        assert!(
            committed == generated,
            "{file} is generated: edit {TEMPLATE} or {README_TEMPLATE}, and run `tools/bench --write-page`"
        );
    }
}

#[test]
fn the_readme_names_every_part() {
    let template = fs::read_to_string(iono_testkit::repo_root().unwrap().join(README_TEMPLATE)).unwrap();
    for part in Part::value_variants() {
        let name = format!("`{}`", part.name());
        assert!(template.contains(&name), "{README_TEMPLATE} lacks the part {name}");
    }
}

#[test]
fn placeholders_are_filled() {
    let cases = [
        ("no placeholder", "no placeholder"),
        ("{{own}} MB/s ({{bound own}})", "1,200 MB/s (≥ 1,000)"),
        ("{{missed}}", "These figures miss their bounds:\n\n- `ratio` is 4 times, and should be ≤ 2."),
    ];
    for (text, expected) in cases {
        assert_eq!(template::fill(text, &sample_results(), &[]).unwrap(), expected);
    }
}

#[test]
fn a_wrong_placeholder_is_refused() {
    let cases = [
        ("{{absent}}", "bench/results.json has no figure `absent`"),
        ("{{bound slow_peer}}", "`slow_peer` has no bound"),
        ("{{own", "a placeholder lacks its `}}`"),
    ];
    for (text, expected) in cases {
        assert_eq!(template::fill(text, &sample_results(), &[]).unwrap_err().to_string(), expected);
    }
}

#[test]
fn each_build_and_machine_is_named_with_its_parts() {
    let mut results = sample_results();
    results.parts.insert("second".to_owned(), run_on("6502", Vec::new()));
    results.parts.insert("third".to_owned(), run_on("Z80", Vec::new()));
    results.parts.insert("fourth".to_owned(), Run { build: None, ..run_on("Z80", Vec::new()) });
    let page = template::fill("{{origins}}", &results, &[]).unwrap();
    let expected = [
        "| 1.0 | 6502, 2 cores, 4 GiB | `second` |",
        "| 1.0 | Z80, 2 cores, 4 GiB | `first`, `third` |",
        "| not recorded | Z80, 2 cores, 4 GiB | `fourth` |",
    ];
    assert_eq!(Vec::from_iter(page.lines().skip(2)), expected);
}

#[test]
fn a_relative_speed_above_one_means_faster_than_the_best_peer() {
    let cases = [
        (Baseline::FastestOf(&[("slow", "slow_peer"), ("fast", "fast_peer")]), "fast", 0.5),
        (Baseline::SpeedRatio { peer: "other", figure: "ratio" }, "other", 4.0),
        (Baseline::TimeRatio { peer: "other", figure: "ratio" }, "other", 0.25),
    ];
    for (baseline, peer, relative_speed) in cases {
        let task = Task { title: "copy", figure: "own", baseline };
        let comparison = compare(&task, &sample_results()).unwrap();
        assert_eq!(comparison.peer, peer);
        assert_eq!(comparison.relative_speed, relative_speed);
    }
}
