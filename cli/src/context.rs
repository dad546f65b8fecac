//! What every command needs: options, configuration and, on request, the client and the key. `main` makes one
//! `Context` and passes it to the command. It connects to the chain and decrypts the key only when they are first used.
//!
//! A market is named by its address book, a file with the addresses of its contracts. Global options such as `--rpc`
//! win over the configuration. The key that signs is the one of `--key`, else the signer of a spending key from the
//! environment, else the default key of the keystore. `wallet` in the configuration is the number of an escrow account.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use alloy::primitives::Address;
use alloy::signers::local::PrivateKeySigner;
use async_trait::async_trait;
use iono_client::account::{Account, AccountSource};
use iono_client::chain::{Chain, load_book};
use iono_client::spending_keys::Credential;
use iono_client::{AddressBook, Client, ClientBuilder, Error, ErrorKind, Event, LocalAccount, Result};
use tokio::sync::OnceCell;
use url::Url;

use crate::args::Global;
use crate::home::{Config, Home, NetworkChoice};
use crate::keys::{self, KeyFile};
use crate::output::Output;

/// Options, configuration and key of one command.
pub(crate) struct Context {
    pub(crate) global: Global,
    pub(crate) output: Output,
    pub(crate) home: Home,
    pub(crate) config: Config,
    key: Arc<ChosenKey>,
    /// The secret of a spending key's signer from the environment. If it is set, it signs in place of the keystore's
    /// key.
    credential: Option<Credential>,
    client: OnceCell<Client>,
}

/// The key that options and configuration choose. It is decrypted at its first use, because that is slow.
struct ChosenKey {
    home: Home,
    /// The name that `--key` gives.
    name: Option<String>,
    /// The key file that the configuration names.
    configured_file: Option<PathBuf>,
    passphrase_file: Option<PathBuf>,
    max_tip_gwei: u64,
    /// The decrypted key. With a spending key, it is that key's signer from the start, and no key file is read.
    unlocked: OnceCell<PrivateKeySigner>,
    /// What sends the transactions. [`Context::for_account`] sets it from the start; otherwise it is made from the key.
    account: OnceCell<Arc<dyn Account>>,
}

impl Context {
    pub(crate) fn new(global: Global, output: Output) -> Result<Self> {
        Self::load(global, None, output)
    }

    /// A context for an account whose key is not in the keystore.
    pub(crate) fn for_account(global: Global, account: Arc<dyn Account>, output: Output) -> Result<Self> {
        Self::load(global, Some(account), output)
    }

    fn load(global: Global, account: Option<Arc<dyn Account>>, output: Output) -> Result<Self> {
        let home = Home::find(global.home.as_deref())?.for_network(network_choice(&global)?)?;
        #[cfg(feature = "devnet")]
        if home.is_on_devnet() {
            home.devnet().share_clock();
        }
        let config = home.config()?;
        // The key of the devnet's tenant has a passphrase of its own, whichever the user has for other keys.
        let devnet_passphrase = if global.key.is_none() { home.devnet_passphrase() } else { None };
        let names_account = global.key.is_some() || account.is_some();
        let credential: Option<Credential> = if names_account { None } else { keys::SPENDING_KEY.read()? };
        let key = Arc::new(ChosenKey {
            home: home.clone(),
            name: global.key.clone(),
            configured_file: config.keystore.clone(),
            passphrase_file: devnet_passphrase.or_else(|| global.passphrase_file.clone()),
            max_tip_gwei: global.max_tip_gwei,
            unlocked: OnceCell::new_with(credential.as_ref().map(|credential| credential.signer().clone())),
            account: OnceCell::new_with(account),
        });
        Ok(Self { global, output, home, config, key, credential, client: OnceCell::new() })
    }

    /// The spending key of the environment, unless the command names another key.
    pub(crate) fn credential(&self) -> Option<&Credential> {
        self.credential.as_ref()
    }

    /// The chain's RPCs: the requested ones, else the configured ones.
    pub(crate) fn rpc(&self) -> &[Url] {
        if self.global.rpc.is_empty() { &self.config.rpc } else { &self.global.rpc }
    }

    /// The address book: the requested one, else the configured one.
    pub(crate) fn address_book(&self) -> Option<&Path> {
        self.global.address_book.as_deref().or(self.config.address_book.as_deref())
    }

    /// A client's builder as options and configuration say, without an account.
    pub(crate) fn builder(&self) -> Result<ClientBuilder> {
        let urls = self.rpc();
        let Some(book) = self.address_book().filter(|_| !urls.is_empty()) else {
            let missing = if urls.is_empty() { "no RPC" } else { "no address book" };
            return Err(Error::new(ErrorKind::Setup, format!("{missing} is configured"))
                .hint(
                "`iono devnet` starts a network on this machine; `iono init --rpc URL --address-book FILE` joins another one",
            ));
        };
        let book = load_book(book)?;
        #[cfg(feature = "devnet")]
        self.join_if_devnet(book.chain_id)?;
        let configured_wallet = self.configured_wallet(&book);
        let mut builder = self.builder_of_market(urls, book);
        if !self.global.bundlers.is_empty() {
            builder = builder.bundlers(self.global.bundlers.clone());
        }
        if let Some(token) = &self.config.token {
            builder = builder.token(token);
        }
        if let Some(wallet) = configured_wallet {
            builder = builder.wallet(wallet);
        }
        Ok(builder)
    }

    fn builder_of_market(&self, rpc: &[Url], book: AddressBook) -> ClientBuilder {
        Client::builder(rpc.to_vec(), book)
            .store(self.home.store())
            .cache(self.home.cache())
            .receipt_timeout(self.global.receipt_timeout)
            .dry_run(self.global.dry_run)
    }

    /// A client of any market with the key that signs. The configured token and escrow account do not apply to it.
    pub(crate) async fn client_of_market(&self, rpc: &[Url], mut book: AddressBook) -> Result<Client> {
        // A book that is read from the chain has no paymaster, and one serves all markets of its chain.
        let configured = &self.client().await?.chain().book;
        if book.paymaster.is_none() && book.chain_id == configured.chain_id {
            book.paymaster.clone_from(&configured.paymaster);
        }
        let output = self.output.clone();
        let builder = self.builder_of_market(rpc, book).account_source(self.key.clone());
        builder.on_event(move |event| output.event(&event)).connect().await
    }

    /// The configured escrow account, if it is one of this market. On another market its number is a stranger's.
    pub(crate) fn configured_wallet(&self, market: &AddressBook) -> Option<u64> {
        let wallet = self.config.wallet?;
        let Some(path) = &self.config.address_book else { return Some(wallet) };
        let configured_market = load_book(path).ok()?;
        configured_market.is_same_market(market).then_some(wallet)
    }

    /// If this is the chain of the home's devnet, takes its clock and checks that it runs. The chain's id also reveals a
    /// devnet that the user has joined with `iono init`.
    #[cfg(feature = "devnet")]
    fn join_if_devnet(&self, chain_id: u64) -> Result<()> {
        let devnet = self.home.devnet();
        if devnet.chain_id() != Some(chain_id) {
            return Ok(());
        }
        devnet.share_clock();
        if devnet.is_running() {
            return Ok(());
        }
        Err(Error::new(ErrorKind::Rpc, "the devnet is not running").hint("`iono devnet` starts it again"))
    }

    /// The client, which connects at its first use.
    pub(crate) async fn client(&self) -> Result<&Client> {
        let connect = || async {
            let output = self.output.clone();
            let client = self.client_with(move |event| output.event(&event)).await?;
            if let Some(succession) = client.succession_to_announce().await {
                self.output.warn(&succession.to_string());
            }
            Ok(client)
        };
        self.client.get_or_try_init(connect).await
    }

    /// The client, if the command has used it.
    pub(crate) fn connected_client(&self) -> Option<&Client> {
        self.client.get()
    }

    /// A new client with its own handler of progress.
    pub(crate) async fn client_with(
        &self,
        on_event: impl Fn(Event) + Send + Sync + 'static,
    ) -> Result<Client> {
        let mut builder = self.builder()?;
        if let Some(credential) = self.credential() {
            builder = builder.credential(credential)?;
        }
        let client = builder.account_source(self.key.clone()).on_event(on_event).connect().await?;
        if let Some(path) = self.address_book() {
            self.keep_start_block(path, client.chain().book.start_block);
        }
        Ok(client)
    }

    /// Saves a start block that the client has looked up in the address book's file, and leaves the file's other
    /// entries as they are. The start block is the first that can have events of the market, so reads of logs begin
    /// there.
    pub(crate) fn keep_start_block(&self, path: &Path, block: u64) {
        if block == 0 || self.global.dry_run {
            return;
        }
        match iono_launch::set_start_block(path, block) {
            Ok(true) => {
                self.output.note(&format!("corrected the start block in {} to {block}", path.display()))
            }
            Ok(false) => {}
            Err(failure) => self.output.warn(&format!("{}; set its startBlock to {block}", failure.message)),
        }
    }

    /// The client's chain.
    pub(crate) async fn chain(&self) -> Result<Chain> {
        Ok(self.client().await?.chain().clone())
    }

    /// The file of the key that signs.
    pub(crate) fn key(&self) -> Result<KeyFile> {
        self.key.file()
    }

    /// The key that signs, decrypted.
    pub(crate) async fn signer(&self) -> Result<PrivateKeySigner> {
        self.key.signer().await
    }

    /// The access to the vault of this name, by the key that signs.
    #[cfg(feature = "vaults")]
    pub(crate) async fn vault_access(&self, name: String) -> Result<iono_storage::Access> {
        let client = self.client().await?.clone();
        let wallet = self.signer().await?;
        Ok(iono_storage::Access {
            client,
            wallet,
            name,
            folder: self.vault_caches(),
            slice_mib: crate::args::vaults::DEFAULT_SLICE_MIB,
        })
    }

    /// The folder that has the caches of vaults.
    #[cfg(feature = "vaults")]
    pub(crate) fn vault_caches(&self) -> PathBuf {
        self.home.root().join("storage")
    }

    /// The passes of this machine.
    #[cfg(feature = "vpn")]
    pub(crate) fn vpn(&self, client: &Client) -> iono_vpn::Vpn {
        iono_vpn::Vpn::new(client, self.vpn_folder())
    }

    /// The folder that has the passes of this machine.
    #[cfg(feature = "vpn")]
    pub(crate) fn vpn_folder(&self) -> PathBuf {
        self.home.root().join("vpn")
    }

    /// The address of the account; needs the passphrase only when the key file does not contain the address.
    pub(crate) async fn address(&self) -> Result<Address> {
        self.key.address().await
    }
}

fn network_choice(global: &Global) -> Result<NetworkChoice> {
    let names_network = !global.rpc.is_empty() || global.address_book.is_some();
    match (global.devnet, names_network) {
        (true, true) => Err(Error::new(ErrorKind::Usage, "--devnet has its own RPC and address book")
            .hint("leave out either --devnet (and IONO_DEVNET), or --rpc and --address-book")),
        (true, false) => Ok(NetworkChoice::Devnet),
        (false, true) => Ok(NetworkChoice::Named),
        (false, false) => Ok(NetworkChoice::None),
    }
}

impl ChosenKey {
    fn file(&self) -> Result<KeyFile> {
        keys::choose(&self.home, self.name.as_deref(), self.configured_file.as_deref())
    }

    async fn signer(&self) -> Result<PrivateKeySigner> {
        let unlock = || async {
            let key = self.file()?;
            let passphrase = keys::passphrase(&self.home, self.passphrase_file.as_deref())?;
            keys::unlock(&key, &passphrase).await
        };
        self.unlocked.get_or_try_init(unlock).await.cloned()
    }
}

#[async_trait]
impl AccountSource for ChosenKey {
    async fn address(&self) -> Result<Address> {
        if let Some(account) = self.account.get() {
            return Ok(account.as_ref().address());
        }
        if let Some(signer) = self.unlocked.get() {
            return Ok(signer.address());
        }
        match keys::address(&self.file()?)? {
            Some(address) => Ok(address),
            None => Ok(self.signer().await?.address()),
        }
    }

    async fn account(&self) -> Result<Arc<dyn Account>> {
        let unlock = || async {
            let account = LocalAccount::new(self.signer().await?).max_tip_gwei(self.max_tip_gwei);
            Ok(Arc::new(account) as Arc<dyn Account>)
        };
        self.account.get_or_try_init(unlock).await.cloned()
    }
}
