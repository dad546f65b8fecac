//! Starts or updates a service, with its controller on this machine or in a lease, its *host*.
//!
//! Both ways take the same steps. They make a *draft* of the service's description, which says what the owner wants,
//! from the request and the previous description. They plan the *funding* of the service's spending key, and have it
//! approved. Only then do they pay, and give the description to the controller. A hosted service also needs a *survey*
//! of the host that it has, and a *plan* of how it gets one that runs the description.

use iono_client::spending_keys::GasBalance;
use iono_client::token::Token;
use iono_client::{Error, ErrorKind, Result, U256};
use iono_controller::setup::{Draft, Funded, Funding, HostNeeds, Payer, Request, Start, hand_over, install};
use iono_controller::{Control, Description, Folder, ServiceKey, Status};
use iono_hosted::{GasNeed, Host, HostOptions, OwnedHost, Owner, Plan, Survey};
use iono_storage::InitOptions;
use schemars::JsonSchema;
use serde::Serialize;

use crate::tenant::Tenant;
use crate::vault;

/// What [`up`] needs beside its request.
pub struct UpOptions<'a> {
    /// Who starts a controller on this machine.
    pub start: Start,
    /// Whether the controller is to run in a lease. One that does so already stays there.
    pub is_hosted: bool,
    /// The options of the lease in which a hosted controller runs.
    pub host: HostOptions,
    /// The vault for snapshots, if it has to be created.
    pub vault: InitOptions,
    /// Approves the money that the service can spend. Is asked before anything is paid. An error stops the command.
    pub approve: &'a (dyn Fn(&Commitment<'_>) -> Result<()> + Sync),
}

/// The money that a service can spend after [`up`], in the token's smallest unit.
pub struct Commitment<'a> {
    /// The token of its spending key.
    pub token: &'a Token,
    /// The key's free balance until now; `None` if it has no key yet.
    pub free: Option<U256>,
    /// What goes from the tenant's account to that key.
    pub deposit: U256,
}

/// A service whose controller has got its description. Its replicas may still be starting.
pub struct Installed {
    /// The description that the controller has got.
    pub description: Description,
    controller: Controller,
    is_changed: bool,
    changes: Vec<String>,
    api_key: Option<String>,
    funded: Option<Funded>,
}

enum Controller {
    Local { folder: Folder, service: Box<ServiceKey> },
    Hosted(Box<OwnedHost>),
}

/// A service after it was started or updated.
#[derive(Serialize, JsonSchema)]
#[schemars(rename = "StartedService")]
pub struct Started {
    /// How the service is doing.
    #[serde(flatten)]
    pub status: Status,
    /// Whether the service's description or its limits are new.
    pub changed: bool,
    /// One line for each thing in which its description differs from the one before.
    pub changes: Vec<String>,
    /// A new API key, which is shown only here.
    pub api_key: Option<String>,
    /// What has gone from the tenant's account to the service.
    pub funded: Option<Funded>,
}

impl Installed {
    /// The handle by which commands reach the controller.
    pub fn control(&self) -> &dyn Control {
        match &self.controller {
            Controller::Local { folder, .. } => folder,
            Controller::Hosted(host) => &**host,
        }
    }

    /// The API key that was made for the service, if any.
    pub fn api_key(&self) -> Option<&str> {
        self.api_key.as_deref()
    }

    /// The service as it is now.
    pub async fn started(self) -> Result<Started> {
        let status = match &self.controller {
            Controller::Hosted(owned) => owned.host.report().await?,
            Controller::Local { folder, service } => {
                let mut status = match folder.status().await? {
                    Some(status) => status,
                    None => service.status_on_chain().await?,
                };
                status.url.get_or_insert_with(|| self.description.listener.url());
                status
            }
        };
        Ok(Started {
            status,
            changed: self.is_changed,
            changes: self.changes,
            api_key: self.api_key,
            funded: self.funded,
        })
    }
}

/// Funds a service, and gives its controller the description. It reads what exists, so it can be repeated.
pub async fn up(tenant: &dyn Tenant, request: Request, options: &UpOptions<'_>) -> Result<Installed> {
    let client = tenant.client().await?;
    let folder = tenant.folder_of(&request.name)?;
    let _lock = folder.lock_for_change().await?;
    let payer = Payer::find(client, tenant.signer().await?, &request.name, &request.money).await?;
    let host = match payer.service() {
        Some(service) => Host::find(client, service).await?,
        None => None,
    };
    let setup = Setup { tenant, options, folder };
    if options.is_hosted || host.is_some() {
        Box::pin(setup.in_a_lease(request, payer, host)).await
    } else {
        Box::pin(setup.on_this_machine(&request, payer)).await
    }
}

/// What the steps of one [`up`] share.
struct Setup<'a> {
    tenant: &'a dyn Tenant,
    options: &'a UpOptions<'a>,
    folder: Folder,
}

impl Setup<'_> {
    async fn on_this_machine(self, request: &Request, payer: Payer) -> Result<Installed> {
        let client = self.tenant.client().await?;
        let previous = self.folder.read_description()?;
        let mut draft = self.draft(request, &payer, previous.as_ref()).await?;
        let funding = Funding::plan(payer, &draft, &request.money, HostNeeds::default()).await?;
        let changes = draft.changes(previous.as_ref());
        self.approve_and_announce(&draft, &changes, &funding).await?;

        draft.save_images(client, &self.folder).await?;
        vault::provide(self.tenant, &self.options.vault, &mut draft.description).await?;
        let service = funding.carry_out().await?;
        let secret = funding.local_signer(&service).await?;
        // A dry run that had no transaction to show ends here.
        client.sender().await?.finish()?;
        draft.description.wallet = service.wallet;
        let is_changed = draft.count_attempt(previous.as_ref(), self.folder.status().await?.as_ref());
        install(&self.folder, &draft.description, &secret, self.options.start, client.signers_cache())
            .await?;

        self.tenant.note(&who_runs_the_controller(self.options.start, &request.name, &self.folder));
        Ok(Installed {
            description: draft.description,
            controller: Controller::Local { folder: self.folder, service: Box::new(service) },
            is_changed: is_changed || funding.changes_limits(),
            changes,
            api_key: draft.api_key,
            funded: funding.payments(),
        })
    }

    async fn in_a_lease(self, mut request: Request, payer: Payer, host: Option<Host>) -> Result<Installed> {
        require_fitting_options(&request, self.options.start, &payer)?;
        request.listener.starts_here = false;
        let Self { tenant, options, folder } = &self;
        let progress = |step: &str| tenant.note(step);
        let client = tenant.client().await?;
        let account = tenant.signer().await?;

        let survey = match host {
            Some(host) => Survey::of(&OwnedHost::new(host, &account, folder)?, &progress).await?,
            None => Survey::default(),
        };
        let previous = survey.description.clone().or(folder.read_description()?);
        let mut draft = self.draft(&request, &payer, previous.as_ref()).await?;
        let status_of_host = survey.status().cloned();
        let has_no_status = status_of_host.is_none();
        let plan = Plan::new(
            client,
            folder,
            payer.token(),
            survey,
            &mut draft.description,
            &options.host,
            &progress,
        );
        let plan = Box::pin(plan).await?;
        let funding = Funding::plan(payer, &draft, &request.money, plan.needs()).await?;
        plan.require_way_to_send(&draft.description, funding.gas())?;
        let changes = draft.changes(previous.as_ref());
        self.approve_and_announce(&draft, &changes, &funding).await?;
        if has_no_status {
            self.tell_how_long_gas_lasts(&draft.description, &funding).await?;
        }

        vault::provide(*tenant, &options.vault, &mut draft.description).await?;
        let service = funding.carry_out().await?;
        draft.description.wallet = service.wallet;
        let is_changed = draft.count_attempt(previous.as_ref(), status_of_host.as_ref());
        let owner = Owner { service: &service, account: &account, gas: funding.gas() };
        let owned = Box::pin(plan.carry_out(&owner, &mut draft.description, &progress)).await?;
        // This stops a controller on this machine, since the hosted one has taken its place.
        hand_over(folder).await?;
        Ok(Installed {
            description: draft.description,
            controller: Controller::Hosted(Box::new(owned)),
            is_changed: is_changed || has_no_status || funding.changes_limits(),
            changes,
            api_key: draft.api_key,
            funded: funding.payments(),
        })
    }

    async fn tell_how_long_gas_lasts(&self, description: &Description, funding: &Funding) -> Result<()> {
        let chain = self.tenant.client().await?.chain();
        let signer = GasBalance::holding(chain, funding.gas().clone()).await?;
        if let Some(days) = GasNeed::of(&description.replicas).days(&signer, chain.gas_costs().await?) {
            let note =
                format!("at today's price, the money for gas lasts about {days} days; `up` fills it again");
            self.tenant.note(&note);
        }
        Ok(())
    }

    async fn draft(&self, request: &Request, payer: &Payer, previous: Option<&Description>) -> Result<Draft> {
        let draft = Box::pin(Draft::new(request, payer, previous, &self.folder)).await?;
        // A description without snapshots has no volumes, so it would delete the data that an existing service has.
        if let Some(service) = payer.service()
            && draft.description.snapshots.is_none()
        {
            let has_description = previous.is_some();
            vault::require_no_data(self.tenant, service, has_description).await?;
        }
        Ok(draft)
    }

    /// Has the payment approved, and tells the tenant of it.
    async fn approve_and_announce(&self, draft: &Draft, changes: &[String], funding: &Funding) -> Result<()> {
        let payer = funding.payer();
        let free = match payer.service() {
            Some(service) => Some(service.key.info().await?.free),
            None => None,
        };
        (self.options.approve)(&Commitment { token: payer.token(), free, deposit: funding.deposit() })?;
        draft.warnings.iter().for_each(|warning| self.tenant.warn(warning));
        funding.warning().into_iter().for_each(|warning| self.tenant.warn(warning));
        changes.iter().for_each(|line| self.tenant.note(line));
        funding.announcements().iter().for_each(|line| self.tenant.note(line));
        Ok(())
    }
}

fn who_runs_the_controller(start: Start, name: &str, folder: &Folder) -> String {
    match start {
        Start::ByOwner => {
            let path = folder.path().to_string_lossy();
            // The default home of macOS has a space in its path.
            let shell_word = shlex::try_quote(&path).unwrap_or_else(|_| path.clone());
            format!("`iono service run --folder {shell_word}` runs the controller")
        }
        Start::InBackground => format!(
            "the controller runs in the background, and the service needs it: after a reboot, run `iono service up {name}`"
        ),
    }
}

/// Refuses a payer or options that do not fit a hosted service.
fn require_fitting_options(request: &Request, start: Start, payer: &Payer) -> Result<()> {
    if !payer.is_owner() {
        let why = "a host gets a signer of its own, which only the spending key's owner can name";
        return Err(Error::new(ErrorKind::Usage, why).hint("run this command with the owner's key"));
    }
    let listener = &request.listener;
    let for_own_machines = [
        ("--no-start", start == Start::ByOwner),
        ("--listen", listener.listen.is_some()),
        ("--https", listener.https.is_some()),
        ("--certificate", listener.certificate.is_some()),
        ("--acme-directory", listener.acme_directory.is_some()),
        ("--acme-contact", listener.acme_contact.is_some()),
    ];
    let Some((option, _)) = for_own_machines.into_iter().find(|(_, is_given)| *is_given) else {
        return Ok(());
    };
    let why = format!(
        "{option} does not apply to a hosted service, whose provider has its address and certificate"
    );
    Err(Error::new(ErrorKind::Usage, why)
        .hint(format!("leave it out; a service is hosted until `iono service down {}`", request.name)))
}
