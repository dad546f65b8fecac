//! How people name a snapshot.

use std::fmt;
use std::str::FromStr;

use iono_client::Client;
use iono_client::lease::check_name;

/// `db/3` is the third snapshot of the series `db`, and `db` is its latest.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SnapshotName {
    /// The name of the series.
    pub series: String,
    /// The snapshot's number in its series; `None` for the latest.
    pub number: Option<u32>,
}

/// The series of a lease's snapshots unless the tenant names another: the lease's name, or `lease-N`.
pub async fn default_series(client: &Client, lease: u64) -> iono_client::Result<String> {
    let own_name = client.lease_name(lease).await?.filter(|name| check_name(name).is_ok());
    Ok(own_name.unwrap_or_else(|| format!("lease-{lease}")))
}

impl FromStr for SnapshotName {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        const FORM: &str = "write NAME or NAME/NUMBER, as `iono snapshot ls` shows them";
        let (series, number) = match text.split_once('/') {
            Some((series, number)) => (series, Some(number.parse().map_err(|_| FORM)?)),
            None => (text, None),
        };
        check_name(series).map_err(|_| FORM)?;
        Ok(Self { series: series.to_owned(), number })
    }
}

impl fmt::Display for SnapshotName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.number {
            Some(number) => write!(f, "{}/{number}", self.series),
            None => f.write_str(&self.series),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_has_a_series_and_may_have_a_number() {
        for text in ["db", "db/3", "lease-12/4294967295"] {
            assert_eq!(text.parse::<SnapshotName>().unwrap().to_string(), text);
        }
        for text in ["", "/3", "db/", "db/3/4", "../db", "db/-1", "d b", "12"] {
            assert!(text.parse::<SnapshotName>().is_err(), "{text}");
        }
    }
}
