//! Somebody without a terminal rents a container in a browser.

use anyhow::Result;
use iono_e2e::portal::PortalUser;

use crate::figures::PortalFigures;
use crate::story::Story;

impl Story {
    pub(crate) async fn portal(&mut self) -> Result<PortalFigures> {
        self.build(&["iono", "portal"]).await?;
        let rental = PortalUser::new(&mut self.network).await?.rent().await?;
        let note = format!("{} answers {:.1} s after the click", rental.url, rental.seconds);
        self.timeline.step("browser", "rent with a browser wallet in the portal", None, &note);
        let note = format!("{} times until the URL answered", rental.prompts.len());
        self.timeline.step("browser", "confirm in the browser wallet", None, &note);
        self.until_removed(rental.lease).await?;
        Ok(PortalFigures {
            portal_seconds_to_url: rental.seconds,
            portal_prompts: u64::try_from(rental.prompts.len())?,
        })
    }
}
