//! Results as text: tables and indented lines.

use comfy_table::Table;
use comfy_table::presets::NOTHING;

/// A table with a heading, and without borders, like those of `iono`.
pub(super) fn table<const N: usize>(
    heading: [&str; N],
    rows: impl IntoIterator<Item = [String; N]>,
) -> String {
    let mut table = Table::new();
    table.load_style(NOTHING).set_header(heading);
    for row in rows {
        table.add_row(row);
    }
    for column in table.column_iter_mut() {
        column.set_padding((0, 2));
    }
    table.trim_fmt()
}

/// A JSON value as indented lines of `key: value`. Each object of a list begins with a dash.
pub(super) fn lines(value: &serde_json::Value) -> String {
    fn write(value: &serde_json::Value, depth: usize, out: &mut Vec<String>) {
        let indent = "  ".repeat(depth);
        let serde_json::Value::Object(map) = value else {
            return out.push(format!("{indent}{value}"));
        };
        for (key, value) in map {
            match value {
                serde_json::Value::Object(_) => {
                    out.push(format!("{indent}{key}:"));
                    write(value, depth + 1, out);
                }
                serde_json::Value::Array(items) if items.iter().any(serde_json::Value::is_object) => {
                    out.push(format!("{indent}{key}:"));
                    for item in items {
                        let first = out.len();
                        write(item, depth + 2, out);
                        if let Some(line) = out.get_mut(first) {
                            line.replace_range(indent.len() + 2..indent.len() + 4, "- ");
                        }
                    }
                }
                serde_json::Value::String(text) => out.push(format!("{indent}{key}: {text}")),
                value => out.push(format!("{indent}{key}: {value}")),
            }
        }
    }
    let mut out = Vec::new();
    write(value, 0, &mut out);
    out.join("\n")
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    #[test]
    fn objects_in_lists_are_told_apart() {
        let value = json!({ "all": [{ "slot": 7, "why": { "code": "x" } }, { "slot": 6 }], "none": [] });
        let text = "all:\n  - slot: 7\n    why:\n      code: x\n  - slot: 6\nnone: []";
        assert_eq!(super::lines(&value), text);
    }
}
