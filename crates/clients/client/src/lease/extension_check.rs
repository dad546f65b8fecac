//! Asks a lease's provider, before an extension, whether it would serve the added time. The contract extends a lease
//! without the provider's consent, so the tenant could otherwise pay for time in which nothing runs.

use iono_error::{Error, ErrorKind, Result};
use iono_lease_api::{Problem, ServiceStatus};
use iono_time::format::format_timestamp;

use super::Lease;
use crate::leases::existing_lease;
use crate::offers::ANSWER_TIMEOUT;

impl Lease {
    /// Fails if the lease's provider has said that it will not serve more time, or not before its maintenance is over.
    /// The check passes if the provider does not answer, since the lease must not run out during the provider's outage.
    pub async fn check_more_time_is_served(&self) -> Result<()> {
        let paid_until = existing_lease(self.client.chain(), self.id).await?.end;
        let (notice, services) =
            tokio::join!(self.notice(), tokio::time::timeout(ANSWER_TIMEOUT, self.services()));
        let maintenance_end = notice?.and_then(|notice| notice.end_to_wait_for(paid_until));
        let services = services.ok().and_then(Result::ok).unwrap_or_default();
        refusal(self.id, &services, maintenance_end).map_or(Ok(()), Err)
    }
}

/// `maintenance_end` is the unix time at which short maintenance is expected to be over.
fn refusal(lease: u64, services: &[ServiceStatus], maintenance_end: Option<u64>) -> Option<Error> {
    let refused = |why: &str| Error::new(ErrorKind::Refused, format!("lease {lease} is not extended: {why}"));
    let mut problems = services.iter().filter_map(|service| service.problem.as_ref());
    if let Some(denial) = problems.find(|problem| problem.code == Problem::DENIED) {
        let hint = "nothing was paid; copy your data with `iono cp`, and deploy at another provider";
        return Some(refused(&denial.message).hint(hint));
    }
    let end = format_timestamp(maintenance_end?.saturating_mul(1_000));
    let hint = format!("it is paid for longer than that; extend it after {end}");
    Some(refused("its provider has announced short maintenance").hint(hint))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixtures;

    fn with_problem(code: &str) -> [ServiceStatus; 1] {
        let problem = Problem { code: code.to_owned(), message: "the provider's words".to_owned() };
        [ServiceStatus { problem: Some(problem), ..fixtures::service(1, 1) }]
    }

    #[test]
    fn only_a_denial_or_short_maintenance_stops_an_extension() {
        assert_eq!(refusal(7, &[], None), None);
        assert_eq!(refusal(7, &with_problem(Problem::EXITED), None), None);

        let denied = refusal(7, &with_problem(Problem::DENIED), Some(1_800_000_000)).unwrap();
        assert!(denied.to_string().contains("the provider's words"), "{denied}");

        let hint = refusal(7, &[], Some(1_800_000_000)).unwrap().hint.unwrap();
        assert!(hint.contains("after 2027-01-15"), "{hint}");
    }
}
