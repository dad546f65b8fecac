//! Conditions on JSON documents, such as `$.age > 30 and $.city = "Oslo"`, as SQL with bound parameters.

use std::str::FromStr;

const MAX_BYTES: usize = 1_024;
const MAX_DEPTH: usize = 16;

/// A parsed condition.
#[derive(Debug, Clone, PartialEq)]
pub struct Filter {
    /// The SQL has none of the user's text. `?1` is the document, and the parameters follow.
    pub(crate) sql: String,
    pub(crate) parameters: Vec<Parameter>,
}

#[derive(Debug, Clone, PartialEq)]
pub(crate) enum Parameter {
    Text(String),
    Integer(i64),
    Real(f64),
}

/// Each method reads one construct, and returns its SQL or says what it expected.
struct Parser<'a> {
    rest: &'a str,
    parameters: Vec<Parameter>,
}

impl FromStr for Filter {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        if text.len() > MAX_BYTES {
            return Err("a condition has at most 1,024 bytes".to_owned());
        }
        let mut parser = Parser { rest: text, parameters: Vec::new() };
        match parser.whole_text() {
            Ok(sql) => Ok(Self { sql, parameters: parser.parameters }),
            Err(expected) => {
                let parsed_bytes = text.len() - parser.rest.trim_start().len();
                let position = text[..parsed_bytes].chars().count() + 1;
                Err(format!("expected {expected} at character {position}"))
            }
        }
    }
}

impl<'a> Parser<'a> {
    fn whole_text(&mut self) -> Result<String, &'static str> {
        let sql = self.expression(0)?;
        if self.rest.trim().is_empty() { Ok(sql) } else { Err("`and`, `or` or the end") }
    }

    /// SQL has the same precedence: `not`, `and`, `or`.
    fn expression(&mut self, depth: usize) -> Result<String, &'static str> {
        let mut sql = self.operand(depth)?;
        while let Some(word) = ["AND", "OR"].into_iter().find(|word| self.take(word)) {
            sql = format!("{sql} {word} {}", self.operand(depth)?);
        }
        Ok(sql)
    }

    fn operand(&mut self, depth: usize) -> Result<String, &'static str> {
        if depth > MAX_DEPTH {
            Err("at most 16 levels")
        } else if self.take("not") {
            Ok(format!("NOT {}", self.operand(depth + 1)?))
        } else if self.take("(") {
            let inner = self.expression(depth + 1)?;
            if self.take(")") { Ok(format!("({inner})")) } else { Err("`)`") }
        } else {
            self.comparison()
        }
    }

    /// False where the field is missing. Values of different types are unequal, and have no order.
    fn comparison(&mut self) -> Result<String, &'static str> {
        let path = self.path()?;
        let path = self.bind(Parameter::Text(path));
        let operators = ["==", "!=", "<=", ">=", "=", "<", ">"];
        let operator =
            operators.into_iter().find(|operator| self.take(operator)).ok_or("=, !=, <, <=, > or >=")?;
        let is_ordering = operator.starts_with(['<', '>']);
        let json_type = format!("json_type(?1, {path})");
        let keyword = if is_ordering {
            None
        } else {
            ["true", "false", "null"].into_iter().find(|word| self.take(word))
        };
        let test = match keyword {
            Some(keyword) => format!("{json_type} = '{keyword}'"),
            None => {
                let value = self.value()?;
                let types = if matches!(value, Parameter::Text(_)) { "'text'" } else { "'integer', 'real'" };
                let value = self.bind(value);
                let sql_operator = if is_ordering { operator } else { "=" };
                format!("{json_type} IN ({types}) AND json_extract(?1, {path}) {sql_operator} {value}")
            }
        };
        let negation = if operator == "!=" { "NOT " } else { "" };
        // A missing field makes the test NULL, with or without the negation.
        Ok(format!("IFNULL({negation}({test}), 0)"))
    }

    fn path(&mut self) -> Result<String, &'static str> {
        if !self.take("$") {
            return Err("a path such as $.age");
        }
        let mut path = "$".to_owned();
        loop {
            if self.take(".") {
                let name = match self.quoted()? {
                    Some(name) => name,
                    None => self.take_while(|c| c.is_alphanumeric() || "_-".contains(c)),
                };
                if name.is_empty() || name.contains(['"', '\\', '\0']) {
                    return Err("a field's name without quotes and backslashes in it");
                }
                path += &format!(".\"{name}\"");
            } else if self.take("[") {
                let position: u32 =
                    self.take_while(|c| c.is_ascii_digit()).parse().map_err(|_| "a position")?;
                if !self.take("]") {
                    return Err("`]`");
                }
                path += &format!("[{position}]");
            } else {
                return Ok(path);
            }
        }
    }

    fn value(&mut self) -> Result<Parameter, &'static str> {
        if let Some(text) = self.quoted()? {
            return Ok(Parameter::Text(text.to_owned()));
        }
        let number = self.take_while(|c| c.is_ascii_digit() || "+-.eE".contains(c));
        if let Ok(integer) = number.parse() {
            return Ok(Parameter::Integer(integer));
        }
        number.parse().map(Parameter::Real).map_err(|_| "a number or a text in quotes")
    }

    fn quoted(&mut self) -> Result<Option<&'a str>, &'static str> {
        let Some(quote) = ["\"", "'"].into_iter().find(|quote| self.take(quote)) else { return Ok(None) };
        let (text, rest) = self.rest.split_once(quote).ok_or("a text with its closing quote")?;
        self.rest = rest;
        Ok(Some(text))
    }

    fn take_while(&mut self, belongs: impl Fn(char) -> bool) -> &'a str {
        let end = self.rest.find(|c| !belongs(c)).unwrap_or(self.rest.len());
        let (taken, rest) = self.rest.split_at(end);
        self.rest = rest;
        taken
    }

    /// Skips spaces, and the token if it is next.
    fn take(&mut self, token: &str) -> bool {
        self.rest = self.rest.trim_start();
        let Some((next, rest)) = self.rest.split_at_checked(token.len()) else { return false };
        let is_next = next.eq_ignore_ascii_case(token);
        if is_next {
            self.rest = rest;
        }
        is_next
    }

    /// Returns the parameter's placeholder.
    fn bind(&mut self, parameter: Parameter) -> String {
        self.parameters.push(parameter);
        format!("?{}", self.parameters.len() + 1)
    }
}
