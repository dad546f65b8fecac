//! Costs as CSV. A spreadsheet takes a cell for a formula, a number or a date even within quotes, so a name that could
//! be one gets an apostrophe.

use iono_reader::amount::Amount;

use super::report::{CostReport, CostRow};

const HEADER: &str =
    "day,service,name,token,usage,fees,total,gas,gas_in_token,gas_dollars,total_dollars,kind\n";
const MONTHS: [&str; 12] = [
    "january",
    "february",
    "march",
    "april",
    "may",
    "june",
    "july",
    "august",
    "september",
    "october",
    "november",
    "december",
];
/// The length of the shortest abbreviation of a month.
const MIN_MONTH_LETTERS: usize = 3;

impl CostReport {
    /// The rows below a header, without totals, so that a column can be summed.
    pub fn to_csv(&self) -> String {
        std::iter::once(HEADER.to_owned()).chain(self.rows.iter().map(line)).collect()
    }
}

fn line(row: &CostRow) -> String {
    let cells = [
        row.day.map(|day| day.to_string()),
        row.service.map(|service| service.to_string()),
        row.name.as_deref().map(text_cell),
        row.token.as_deref().map(text_cell),
        row.usage.as_ref().map(Amount::plain),
        row.fees.as_ref().map(Amount::plain),
        row.total.as_ref().map(Amount::plain),
        Some(row.gas.plain()),
        row.gas_in_token.as_ref().map(Amount::plain),
        Some(row.gas_dollars.plain()),
        Some(row.total_dollars.plain()),
        row.kind.map(|kind| kind.to_string()),
    ];
    cells.map(Option::unwrap_or_default).join(",") + "\n"
}

fn text_cell(text: &str) -> String {
    let mark = if stays_text(text) { "" } else { "'" };
    // Where the semicolon separates cells, a new one begins after it in spite of the quotes.
    let text = text.replace(char::is_control, " ").replace(';', ";'");
    if text.contains([',', ';', '"']) {
        format!("\"{mark}{}\"", text.replace('"', "\"\""))
    } else {
        format!("{mark}{text}")
    }
}

fn stays_text(text: &str) -> bool {
    let text = text.to_lowercase();
    let word: String = text.chars().take_while(|letter| letter.is_alphabetic()).collect();
    let is_month = word.len() >= MIN_MONTH_LETTERS && MONTHS.iter().any(|month| month.starts_with(&word));
    !(word.is_empty() || is_month || text == "true" || text == "false")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_stay_text() {
        for (name, cell) in [
            ("hello", "hello"),
            ("market-2", "market-2"),
            ("=1+1", "'=1+1"),
            ("+1", "'+1"),
            ("-1", "'-1"),
            ("@SUM(A1)", "'@SUM(A1)"),
            ("\t=1", "' =1"),
            ("＝1", "'＝1"),
            ("0012e345", "'0012e345"),
            ("Sept-2", "'Sept-2"),
            ("TRUE", "'TRUE"),
            ("a\r\n=1", "a  =1"),
            ("a;=1", "\"a;'=1\""),
            ("a\",=1", "\"a\"\",=1\""),
        ] {
            assert_eq!(text_cell(name), cell);
        }
    }
}
