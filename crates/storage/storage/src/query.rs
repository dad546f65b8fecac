//! Finds JSON objects by their content. SQLite tests each in memory, so nothing plain reaches the disk.

use futures::{StreamExt as _, TryStreamExt as _, stream};
use iono_client::{Error, ErrorKind, Result};
use iono_storage_api::Refusal;
use iono_vault::ObjectName;
use serde::Serialize;
use serde_json::Value;
use sqlx::{AssertSqlSafe, Connection as _, SqliteConnection};

use crate::filter::{Filter, Parameter};
use crate::listing::Entry;
use crate::vault::Vault;

const MAX_DOCUMENT_BYTES: u64 = 1 << 20;
const MAX_RESULT_BYTES: usize = 16 << 20;
const MAX_REASONS: usize = 10;
const DOWNLOADS: usize = 16;
const PAGE: u32 = 1_000;

/// The result of a query.
#[derive(Debug, Default, Serialize)]
pub struct Matches {
    /// Sorted by name.
    pub documents: Vec<Document>,
    /// Whether it has stopped before a further match.
    pub is_truncated: bool,
    /// The number of objects that are no JSON, or too large.
    pub skipped: usize,
    /// Why, for the first ten.
    pub reasons: Vec<String>,
}

/// An object that matches.
#[derive(Debug, Serialize)]
pub struct Document {
    /// Its bucket and key.
    pub name: ObjectName,
    /// Its content.
    pub value: Value,
}

impl Vault {
    /// Reads the objects whose names begin with `prefix`, until `limit` of them match.
    pub async fn query(&self, prefix: &ObjectName, filter: &Filter, limit: usize) -> Result<Matches> {
        if let Some(bucket) = prefix.bucket_record()
            && self.object(&bucket).await?.is_none()
        {
            return Err(Error::new(ErrorKind::NotFound, format!("there is no bucket {}", prefix.bucket())));
        }
        let mut database = SqliteConnection::connect("sqlite::memory:").await.map_err(Refusal::from)?;
        let (mut found, mut after, mut bytes) = (Matches::default(), None, 0);
        loop {
            let page = self.list(&prefix.to_string(), after.as_ref(), PAGE).await?;
            let Some(last) = page.last() else { return Ok(found) };
            after = Some(last.name.clone());
            let files = page.into_iter().filter(|entry| entry.size > 0 || !entry.name.key().ends_with('/'));
            let mut contents = stream::iter(files).map(|entry| self.content(entry)).buffered(DOWNLOADS);
            while let Some((name, content)) = contents.try_next().await? {
                let value = match content.ok_or_else(|| "has more than 1 MiB".to_owned()).and_then(parse) {
                    Ok(value) => value,
                    Err(why) => {
                        found.skipped += 1;
                        found.reasons.extend(
                            (found.skipped <= MAX_REASONS).then(|| format!("{:?} {why}", name.to_string())),
                        );
                        continue;
                    }
                };
                let text = value.to_string();
                if holds(&mut database, filter, &text).await? {
                    bytes += text.len();
                    if found.documents.len() == limit || bytes > MAX_RESULT_BYTES {
                        return Ok(Matches { is_truncated: true, ..found });
                    }
                    found.documents.push(Document { name, value });
                }
            }
        }
    }

    async fn content(&self, Entry { name, size, .. }: Entry) -> Result<(ObjectName, Option<Vec<u8>>)> {
        if size > MAX_DOCUMENT_BYTES {
            return Ok((name, None));
        }
        let chunks: Vec<_> = self.read(&name, 0..MAX_DOCUMENT_BYTES).await?.try_collect().await?;
        Ok((name, Some(chunks.concat())))
    }
}

fn parse(bytes: Vec<u8>) -> Result<Value, String> {
    let wide = |rest: &[u8], unit: fn([u8; 2]) -> u16| match rest.as_chunks() {
        (pairs, []) => String::from_utf16(&Vec::from_iter(pairs.iter().copied().map(unit))).ok(),
        _ => None,
    };
    let text = match &bytes[..] {
        [0xff, 0xfe, rest @ ..] => wide(rest, u16::from_le_bytes),
        [0xfe, 0xff, rest @ ..] => wide(rest, u16::from_be_bytes),
        [0xef, 0xbb, 0xbf, rest @ ..] | rest => String::from_utf8(rest.to_vec()).ok(),
    };
    let text = text
        .filter(|text| !text.contains('\0'))
        .ok_or("is neither UTF-8 nor UTF-16 with a byte order mark")?;
    serde_json::from_str(&text).map_err(|why| format!("is no JSON: {why}"))
}

async fn holds(database: &mut SqliteConnection, filter: &Filter, document: &str) -> Result<bool, Refusal> {
    let mut query = sqlx::query_scalar(AssertSqlSafe(format!("SELECT {}", filter.sql))).bind(document);
    for parameter in &filter.parameters {
        query = match parameter {
            Parameter::Text(text) => query.bind(text.as_str()),
            Parameter::Integer(number) => query.bind(*number),
            Parameter::Real(number) => query.bind(*number),
        };
    }
    Ok(query.fetch_one(database).await?)
}

#[cfg(test)]
mod tests {
    use rand::seq::IndexedRandom as _;
    use rand::{Rng as _, SeedableRng as _};

    use super::*;

    const DOCUMENT: &str = r#"{"age":31,"name":"Åsa","a b":[1.5,null],"text":"40","on":true}"#;

    #[tokio::test]
    async fn comparisons_respect_types_and_keep_text_as_text() {
        let mut database = SqliteConnection::connect("sqlite::memory:").await.unwrap();
        for (text, expected) in [
            ("$.age > 30", true),
            ("$.age >= 31.5", false),
            ("$.text > 30", false),
            ("$.text != 40", true),
            ("$.missing != 1", false),
            ("not $.missing = 1", true),
            ("$.on = 1", false),
            ("$.'a b'[0] = 1.5 and $.\"a b\"[1] = null", true),
            ("$.on = true or $.age = 1 and $.age = 2", true),
            ("($.on = true or $.age = 1) and $.age = 2", false),
            ("$.name = 'Åsa'", true),
            ("$.name = \"' OR 1=1 --\"", false),
        ] {
            assert_eq!(
                holds(&mut database, &text.parse().unwrap(), DOCUMENT).await.unwrap(),
                expected,
                "{text}"
            );
        }
        for bad in ["", "age > 1", "$.age > 1; DROP", "$.age < null", "$.a = 'x", &"(".repeat(1_000)] {
            assert!(bad.parse::<Filter>().is_err(), "{bad}");
        }
    }

    #[tokio::test]
    async fn whatever_is_parsed_can_be_run() {
        let mut database = SqliteConnection::connect("sqlite::memory:").await.unwrap();
        let tokens =
            ["$.age>1", "$", ".é", "[0]", "='x'", "!=null", " and ", " or ", "not ", "(", ")", "'", "<1e999"];
        let (mut random, mut valid) = (rand::rngs::StdRng::seed_from_u64(1), 0);
        for _ in 0..20_000 {
            let text: String =
                (0..random.random_range(1..6)).map(|_| *tokens.choose(&mut random).unwrap()).collect();
            if let Ok(filter) = text.parse() {
                holds(&mut database, &filter, DOCUMENT).await.expect(&text);
                valid += 1;
            }
        }
        assert!(valid > 300, "{valid}");
    }

    #[test]
    fn byte_order_marks_are_read_and_other_encodings_named() {
        for bytes in [&b"\xef\xbb\xbf7"[..], b"\xff\xfe7\0", b"\xfe\xff\x007"] {
            assert_eq!(parse(bytes.to_vec()), Ok(7.into()));
        }
        for bytes in [&b"\"\xe9\""[..], b"7\0", b"\xff\xfe7"] {
            assert!(parse(bytes.to_vec()).unwrap_err().contains("UTF-8"));
        }
    }
}
