//! Conditions on JSON documents, such as `$.age > 30 and $.city = "Oslo"`, as SQL with bound parameters.

use std::str::FromStr;

const MAX_BYTES: usize = 1_024;
const MAX_DEPTH: usize = 16;

/// A parsed condition.
#[derive(Debug, Clone, PartialEq)]
pub struct Filter {
    /// Has none of the user's text. `?1` is the document, and the parameters follow.
    pub(crate) sql: String,
    pub(crate) parameters: Vec<Parameter>,
}

#[derive(Debug, Clone, PartialEq)]
pub(crate) enum Parameter {
    Text(String),
    Integer(i64),
    Real(f64),
}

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
        let sql = parser.expression(0).and_then(|sql| {
            if parser.rest.trim().is_empty() { Ok(sql) } else { Err("`and`, `or` or the end") }
        });
        let at = text[..text.len() - parser.rest.trim_start().len()].chars().count() + 1;
        Ok(Self {
            sql: sql.map_err(|wanted| format!("expected {wanted} at character {at}"))?,
            parameters: parser.parameters,
        })
    }
}

impl<'a> Parser<'a> {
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
        let (kind, has_order) = (format!("json_type(?1, {path})"), operator.starts_with(['<', '>']));
        let word = ["true", "false", "null"].into_iter().find(|word| !has_order && self.take(word));
        let test = match word {
            Some(word) => format!("{kind} = '{word}'"),
            None => {
                let value = self.value()?;
                let kinds = if matches!(value, Parameter::Text(_)) { "'text'" } else { "'integer', 'real'" };
                let (value, operator) = (self.bind(value), if has_order { operator } else { "=" });
                format!("{kind} IN ({kinds}) AND json_extract(?1, {path}) {operator} {value}")
            }
        };
        Ok(format!("IFNULL({}({test}), 0)", if operator == "!=" { "NOT " } else { "" }))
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
                    None => self.run(|c| c.is_alphanumeric() || "_-".contains(c)),
                };
                if name.is_empty() || name.contains(['"', '\\', '\0']) {
                    return Err("a field's name without quotes and backslashes in it");
                }
                path += &format!(".\"{name}\"");
            } else if self.take("[") {
                let position: u32 = self.run(|c| c.is_ascii_digit()).parse().map_err(|_| "a position")?;
                path += &self.take("]").then(|| format!("[{position}]")).ok_or("`]`")?;
            } else {
                return Ok(path);
            }
        }
    }

    fn value(&mut self) -> Result<Parameter, &'static str> {
        if let Some(text) = self.quoted()? {
            return Ok(Parameter::Text(text.to_owned()));
        }
        let number = self.run(|c| c.is_ascii_digit() || "+-.eE".contains(c));
        let real = || number.parse().map(Parameter::Real).map_err(|_| "a number or a text in quotes");
        number.parse().map(Parameter::Integer).or_else(|_| real())
    }

    fn quoted(&mut self) -> Result<Option<&'a str>, &'static str> {
        let Some(quote) = ["\"", "'"].into_iter().find(|quote| self.take(quote)) else { return Ok(None) };
        let (text, rest) = self.rest.split_once(quote).ok_or("a text with its closing quote")?;
        self.rest = rest;
        Ok(Some(text))
    }

    fn run(&mut self, belongs: impl Fn(char) -> bool) -> &'a str {
        let (run, rest) = self.rest.split_at(self.rest.find(|c| !belongs(c)).unwrap_or(self.rest.len()));
        self.rest = rest;
        run
    }

    /// Skips spaces, and the token if it is next.
    fn take(&mut self, token: &str) -> bool {
        self.rest = self.rest.trim_start();
        let found =
            self.rest.split_at_checked(token.len()).filter(|(next, _)| next.eq_ignore_ascii_case(token));
        found.inspect(|(_, rest)| self.rest = rest).is_some()
    }

    fn bind(&mut self, parameter: Parameter) -> String {
        self.parameters.push(parameter);
        format!("?{}", self.parameters.len() + 1)
    }
}
