//! How a service's process is started and stopped.

use super::draft::{Draft, check_literal};
use super::units::seconds_at;
use crate::build::Addition;
use crate::parse::process::numeric_user;
use crate::parse::reader::Reader;
use crate::rules;
use crate::yaml::YamlNode;

pub(super) fn read(draft: &mut Draft<'_>, reader: &mut Reader) {
    let node = draft.node;
    read_command(draft, reader);
    draft.service.init = reader.boolean_at(node, "init").unwrap_or(false);
    draft.service.stop_grace = seconds_at(node, "stop_grace_period", reader).map(|seconds| seconds.max(1));
    if !matches!(reader.text_at(node, "restart"), None | Some("always" | "unless-stopped")) {
        reader.warn(
            node.position_at("restart"),
            "`restart` is left out: a service that ends is always started again",
        );
    }
    set_in_image(draft, "working_dir", "WORKDIR", reader);
    draft.service.user = reader.text_at(node, "user").and_then(numeric_user);
    if draft.service.user.is_none() {
        set_in_image(draft, "user", "USER", reader);
    }
}

fn set_in_image(draft: &mut Draft<'_>, key: &str, instruction: &str, reader: &mut Reader) {
    let Some(value) = reader.text_at(draft.node, key) else { return };
    reader.check(draft.node.position_at(key), check_literal(value));
    draft.instructions.push(Addition::Instruction(format!("{instruction} {value}")));
}

/// Reads a service's command and entry point. In Compose an empty list removes what the image has, while in a lease's
/// manifest it keeps it.
fn read_command(draft: &mut Draft<'_>, reader: &mut Reader) {
    let entrypoint = words_at(draft.node, "entrypoint", reader);
    let command = words_at(draft.node, "command", reader);
    let is_command_removed = command.as_ref().is_some_and(Vec::is_empty);
    let command = command.unwrap_or_default();
    match entrypoint {
        Some(entrypoint) if entrypoint.iter().all(String::is_empty) => {
            if command.is_empty() {
                reader.error(draft.node.position_at("entrypoint"), "an empty `entrypoint` needs a `command`");
            }
            draft.service.command = command;
        }
        Some(entrypoint) => {
            draft.service.command = entrypoint;
            draft.service.args = command;
        }
        None if is_command_removed => draft.instructions.push(Addition::Instruction("CMD []".to_owned())),
        None => draft.service.args = command,
    }
}

/// Reads a list, or splits a text as a shell does.
fn words_at(service: &YamlNode, key: &str, reader: &mut Reader) -> Option<Vec<String>> {
    let node = service.get(key)?;
    let Some(text) = node.as_text() else { return Some(reader.strings(node, key)) };
    reader.check(node.position, rules::text(text));
    // `shlex` takes `#` for the start of a comment, and Compose does not. So each `#` is swapped for NUL during the
    // split. The check above refuses a text that has a NUL of its own.
    let Some(words) = shlex::split(&text.replace('#', "\0")) else {
        reader.error(node.position, format!("{key}: a quote is never closed"));
        return None;
    };
    if words.iter().any(|word| matches!(word.as_str(), "&&" | "||" | "|" | ">")) {
        reader.warn(
            node.position,
            format!("{key}: no shell runs this, so its operators are arguments; write sh -c '…'"),
        );
    }
    Some(words.iter().map(|word| word.replace('\0', "#")).collect())
}
