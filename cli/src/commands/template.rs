//! `iono template`: lists and shows templates.

use iono_client::Result;
use iono_jobs::{Template, TemplateKind};

use crate::args::job::{TemplateCommand, Templates};
use crate::output::{Report, format_pairs, table};

pub(crate) fn run(args: Templates) -> Result<Report> {
    let Some(TemplateCommand::Show { name }) = args.command else {
        let all = Template::all();
        let rows = all.iter().map(|one| {
            let kind = if one.kind == TemplateKind::Job { "job" } else { "service" };
            vec![one.name.clone(), kind.to_owned(), one.title.clone(), one.image.clone()]
        });
        return Ok(Report::new(&all, table(&["NAME", "KIND", "WHAT", "IMAGE"], rows)));
    };
    let template = Template::find(&name)?;
    let Template { title, summary, image, cpus, memory, disk, parameters, example, .. } = template.clone();
    let size = format!("--cpus {cpus} --memory {memory} --disk {disk}");
    let mut parts = vec![
        format!("{title}\n{summary}"),
        format_pairs(&[("image", image), ("size", size), ("example", example)]),
    ];
    let rows = parameters.iter().map(|one| {
        vec![one.name.clone(), one.default.as_deref().unwrap_or("(required)").to_owned(), one.help.clone()]
    });
    parts.extend((!parameters.is_empty()).then(|| table(&["PARAMETER", "DEFAULT", "MEANING"], rows)));
    Ok(Report::new(&template, parts.iter().map(|part| part.trim_end()).collect::<Vec<_>>().join("\n\n")))
}
