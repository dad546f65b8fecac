//! `iono template`: lists and shows templates.

use iono_client::Result;
use iono_jobs::{Template, TemplateKind};

use crate::args::job::{TemplateCommand, Templates};
use crate::output::{Report, format_pairs, table};

pub(crate) fn run(args: Templates) -> Result<Report> {
    match args.command {
        Some(TemplateCommand::Show { name }) => Ok(show(&Template::find(&name)?)),
        _ => Ok(list()),
    }
}

fn list() -> Report {
    let templates = Template::all();
    let rows = templates.iter().map(|template| {
        let kind = if template.kind == TemplateKind::Job { "job" } else { "service" };
        vec![template.name.clone(), kind.to_owned(), template.title.clone(), template.image.clone()]
    });
    Report::new(&templates, table(&["NAME", "KIND", "WHAT", "IMAGE"], rows))
}

fn show(template: &Template) -> Report {
    let size = format!("--cpus {} --memory {} --disk {}", template.cpus, template.memory, template.disk);
    let mut paragraphs = vec![
        format!("{}\n{}", template.title, template.summary),
        format_pairs(&[
            ("image", template.image.clone()),
            ("size", size),
            ("example", template.example.clone()),
        ]),
    ];
    if !template.parameters.is_empty() {
        let rows = template.parameters.iter().map(|parameter| {
            let default = parameter.default.as_deref().unwrap_or("(required)");
            vec![parameter.name.clone(), default.to_owned(), parameter.help.clone()]
        });
        paragraphs.push(table(&["PARAMETER", "DEFAULT", "MEANING"], rows));
    }
    let trimmed: Vec<&str> = paragraphs.iter().map(|paragraph| paragraph.trim_end()).collect();
    Report::new(template, trimmed.join("\n\n"))
}
