//! What callers may not do, since it would differ between nodes or reach past their own tables.

use rusqlite::hooks::{AuthAction, AuthContext};

use super::functions;
use super::journal::OWN_PREFIX;

/// The name of an action that callers may not take.
pub(super) fn forbidden(context: AuthContext<'_>, is_altering: bool) -> Option<&'static str> {
    use AuthAction as A;
    match context.action {
        // `CREATE TABLE temp.name` shows only as a new row of that schema.
        A::Insert { .. } if context.database_name == Some("temp") => Some("a temporary object"),
        // ALTER TABLE checks the rows against a new column with this pragma.
        A::Pragma { pragma_name: "quick_check", .. } | A::Read { table_name: "pragma_quick_check", .. }
            if is_altering =>
        {
            None
        }
        // After the largest rowid SQLite picks rowids at random, so the sandbox refuses that one in its update hook.
        // SQLite does not call the hook for this table.
        A::Insert { table_name: "sqlite_sequence" }
        | A::Update { table_name: "sqlite_sequence", column_name: "ROWID" } => {
            Some("a new row of sqlite_sequence")
        }
        A::CreateIndex { index_name: name, table_name }
        | A::CreateTrigger { trigger_name: name, table_name } => {
            forbidden_table(name).or_else(|| forbidden_table(table_name))
        }
        A::AlterTable { table_name, .. }
        | A::CreateTable { table_name }
        | A::CreateView { view_name: table_name }
        | A::Delete { table_name }
        | A::DropTable { table_name }
        | A::Insert { table_name }
        | A::Read { table_name, .. }
        | A::Update { table_name, .. } => forbidden_table(table_name),
        A::Function { function_name } => {
            functions::is_refused(function_name).then_some(functions::REFUSED_KIND)
        }
        A::DropIndex { .. } | A::DropTrigger { .. } | A::DropView { .. } | A::Reindex { .. } => None,
        A::Select | A::Recursive => None,
        A::Attach { .. } | A::Detach { .. } => Some("ATTACH"),
        A::Pragma { .. } => Some("PRAGMA"),
        A::Analyze { .. } => Some("ANALYZE"),
        A::Transaction { .. } | A::Savepoint { .. } => Some("a transaction statement"),
        A::CreateVtable { .. } | A::DropVtable { .. } => Some("a virtual table"),
        A::CreateTempIndex { .. }
        | A::CreateTempTable { .. }
        | A::CreateTempTrigger { .. }
        | A::CreateTempView { .. } => Some("a temporary object"),
        _ => Some("this statement"),
    }
}

fn forbidden_table(name: &str) -> Option<&'static str> {
    let name = name.to_ascii_lowercase();
    if name.starts_with(OWN_PREFIX) {
        Some("a name that starts with _iono_")
    } else if name.starts_with("sqlite_stat") {
        Some("ANALYZE")
    } else if name.starts_with("pragma_") || ["dbstat", "fts3tokenize", "fts4aux"].contains(&name.as_str()) {
        Some("a virtual table")
    } else {
        None
    }
}
