//! The calls of a proposal in words. They are decoded from what will be executed, since a title can say anything.
//!
//! `iono` shows these lines when it lists proposals, and before it signs a proposal or a vote. Only the functions that
//! are listed here get words. Any other call is shown as `UNKNOWN` with its raw data, so the functions below return
//! `None` for what they do not understand. `Roles`, `Judges` and the like are the decoded calls of one contract each.

use std::collections::{BTreeMap, BTreeSet};

use alloy::primitives::utils::format_ether;
use alloy::primitives::{Address, U256};
use alloy::rpc::types::Log;
use alloy::sol_types::{SolCall as _, SolInterface as _};
use iono_bindings::IAccessManager::IAccessManagerCalls as Roles;
use iono_bindings::IArbiter::IArbiterCalls as Judges;
use iono_bindings::IChallengeRules::IChallengeRulesCalls as ChallengeRules;
use iono_bindings::IEscrow::setFoundationCall;
use iono_bindings::IGuardian::IGuardianCalls as Guardian;
use iono_bindings::IPaymentTokens::{IPaymentTokensCalls as Payments, TermsSet, setTermsCall};
use iono_bindings::IPriceFeeds::IPriceFeedsCalls as Feeds;
use iono_bindings::IProviderRegistry::{IProviderRegistryCalls as Providers, ProviderProposed};
use iono_bindings::IRewardRules::{IRewardRulesCalls as Rules, RulesSet, setRulesCall};
use iono_bindings::ISlarkLicense::ISlarkLicenseCalls as Licenses;
use iono_bindings::ISlarkRegistry::ISlarkRegistryCalls as LicenseTiers;
use iono_bindings::IStages::IStagesCalls as Stages;
use iono_bindings::price_feeds::NATIVE_TOKEN;
use iono_bindings::{
    AddressBook, IMatchPolicy, IMintLimit, IMintable, IPenalties, IStakingManager, TermsWord, successions,
};
use iono_error::Result;
use iono_primitives::Attributes;
use iono_primitives::money::format_decimal;
use iono_reader::chain::Chain;
use iono_reader::spon::Spon;
use iono_reader::token::Tokens;
use iono_time::format::format_span;

use super::{
    Call, PRICE_DECIMALS, ROLES, WEIGHT_NAMES, economy_changes, era_rules, successor_changes, terms,
};

/// The block for changes that are compared with the present values.
pub(super) const PRESENT: u64 = u64::MAX;

/// The number under which `PaymentTokens` and `RewardRules` list the blocks in which their terms or rules were set.
const SETTINGS_SUBJECT: u64 = 0;
/// The number of the administrator's role in the `AccessManager`.
const ADMINISTRATOR_ROLE: u64 = 0;
/// A policy of matching is one word: eight weights of this many bits, and above them the cap on the stake that counts.
const WEIGHT_BITS: usize = 16;
const STAKE_CAP_SHIFT: usize = 128;

/// Describes calls. It holds what the descriptions need from the chain, such as the values that a call replaces.
pub(super) struct Changes {
    book: AddressBook,
    tokens: Tokens,
    /// Each version of the market's terms, oldest first; empty unless a call sets the terms.
    terms: Vec<(TermsSet, Log)>,
    /// Each version of the rules of eras, oldest first; empty unless a call sets the rules.
    rules: Vec<(RulesSet, Log)>,
    /// The proposals of new providers that the calls approve or reject, by their number.
    applicants: BTreeMap<U256, ProviderProposed>,
}

impl Changes {
    /// Reads what these calls refer to.
    pub(super) async fn load(chain: &Chain, calls: &[Call]) -> Result<Self> {
        let book = chain.book.clone();

        let calls = with_amended_calls(&book, calls);

        // Only the events that these calls need are read. A contract lists the blocks of its events by subject, and
        // without a subject there is nothing to read. The subject of a provider's proposal is its number.
        let sets_terms = has_call(&calls, book.payment_tokens, setTermsCall::SELECTOR);
        let sets_rules = book.reward_rules.is_some_and(|at| has_call(&calls, at, setRulesCall::SELECTOR));
        let terms = sets_terms.then_some(SETTINGS_SUBJECT);
        let rules = sets_rules.then_some(SETTINGS_SUBJECT);
        let rules_at = book.reward_rules.unwrap_or_default();
        let applicants = decided_provider_proposals(&calls, book.provider_registry);
        let (tokens, terms, rules, applicants) = tokio::try_join!(
            Box::pin(Tokens::load(chain)),
            chain.listed_events(book.payment_tokens, terms),
            chain.listed_events(rules_at, rules),
            chain.listed_events::<ProviderProposed>(book.provider_registry, applicants),
        )?;
        let applicants = applicants.into_iter().map(|(event, _)| (event.proposal, event)).collect();
        Ok(Self { book, tokens, terms, rules, applicants })
    }

    /// One line for each call. New terms and rules are compared with those that applied in `block`.
    pub(super) fn describe(&self, calls: &[Call], block: u64) -> Vec<String> {
        calls.iter().map(|call| one_line(&self.describe_call(call, block))).collect()
    }

    /// The words of a known call do not mention ether, so a call that sends some is shown raw, like an unknown one.
    fn describe_call(&self, Call { to, ether, data }: &Call, block: u64) -> String {
        if ether.is_zero()
            && let Some(words) = self.describe_known(*to, data, block)
        {
            return words;
        }
        let name = self.book.name_of(*to).map_or_else(String::new, |name| format!(" ({name})"));
        let ether =
            if ether.is_zero() { String::new() } else { format!("{} ether and ", format_ether(*ether)) };
        format!("UNKNOWN call of {to}{name} with {ether}the data {data}")
    }

    /// A call in words; `None` if it is not understood, so that it is shown as raw data.
    fn describe_known(&self, to: Address, data: &[u8], block: u64) -> Option<String> {
        // The address book also names tokens, by names that they choose themselves. A token must not pass for one of
        // the market's contracts below.
        if to != self.book.spon && self.book.tokens.values().any(|token| *token == to) {
            return None;
        }
        if to == successions::ADDRESS {
            return successor_changes::describe(&self.book, data);
        }
        Some(match self.book.name_of(to)? {
            "paymentTokens" => match Feeds::abi_decode(data) {
                Ok(call) => self.feeds(&call)?,
                Err(_) => self.payments(Payments::abi_decode(data).ok()?, block)?,
            },
            "stages" => stages(Stages::abi_decode(data).ok()?)?,
            "escrow" => format!(
                "make {} the foundation, which gets the fees and a part of the emission",
                setFoundationCall::abi_decode(data).ok()?.account
            ),
            "providerRegistry" => self.providers(Providers::abi_decode(data).ok()?)?,
            "rewardRules" => self.rules(Rules::abi_decode(data).ok()?, block)?,
            "challengeRules" => challenge_rules(&ChallengeRules::abi_decode(data).ok()?)?,
            "slarkLicense" => self.licenses(Licenses::abi_decode(data).ok()?)?,
            "penalties" => punishment(&IPenalties::punishCall::abi_decode(data).ok()?),
            "spon" if data.starts_with(&IMintable::mintCall::SELECTOR) => {
                let call = IMintable::mintCall::abi_decode(data).ok()?;
                format!("mint {} SPON for {}", Spon::from(call.amount).exact(), call.to)
            }
            "spon" => {
                let call = IMintLimit::setMintLimitCall::abi_decode(data).ok()?;
                format!("limit minting to {} SPON in 30 days", Spon::from(call.tokens))
            }
            "stakingManager" => {
                let call = IStakingManager::setTierStakeCall::abi_decode(data).ok()?;
                format!("ask for {} SPON of stake in trust tier {}", Spon::from(call.tokens), call.tier)
            }
            "matchPolicy" => match_policy(IMatchPolicy::addVersionCall::abi_decode(data).ok()?.weights),
            "slarkRegistry" => license_tiers(&LicenseTiers::abi_decode(data).ok()?)?,
            "arbiter" => judges(&Judges::abi_decode(data).ok()?)?,
            "guardian" => guardian(&Guardian::abi_decode(data).ok()?)?,
            "accessManager" => roles(&Roles::abi_decode(data).ok()?)?,
            "amendments" => {
                let (step, calls) = economy_changes::amendment(data)?;
                // Amendments cannot call itself.
                if calls.iter().any(|call| call.to == to) {
                    return None;
                }
                format!("{step}: {}", self.describe(&calls, block).join("; "))
            }
            name => economy_changes::describe(&self.book, &self.tokens, name, data)?,
        })
    }

    fn payments(&self, call: Payments, block: u64) -> Option<String> {
        let token =
            |id: U256| Some(format!("token {id} ({})", self.tokens.by_id(id.saturating_to()).ok()?.symbol));
        let dollars = |price| format_decimal(price, PRICE_DECIMALS);
        Some(match call {
            Payments::enableToken(c) => {
                format!("enable {} as a payment token at ${}", c.asset, dollars(c.price))
            }
            Payments::disableToken(c) => format!("disable {} for deposits and orders", token(c.token)?),
            Payments::setPrice(c) => format!("count {} as ${}", token(c.token)?, dollars(c.price)),
            Payments::setTerms(c) => {
                let [before, after] =
                    [at_block(&self.terms, block)?.terms, c.terms].map(|word| TermsWord::read([word]));
                format!("change the terms of new orders: {}", list(terms::differences(&before, &after)))
            }
            _ => return None,
        })
    }

    fn feeds(&self, call: &Feeds) -> Option<String> {
        let token = |id: U256| match u16::try_from(id).ok()? {
            NATIVE_TOKEN => Some("the native token".to_owned()),
            id => Some(format!("token {id} ({})", self.tokens.by_id(id).ok()?.symbol)),
        };
        Some(match call {
            Feeds::setFeed(c) if c.aggregator.is_zero() => format!("remove the feed of {}", token(c.token)?),
            Feeds::setFeed(c) => format!(
                "price {} by the feed {}, whose answers count for {}",
                token(c.token)?,
                c.aggregator,
                format_span(c.maxAge.into())
            ),
            Feeds::moveCheckpoint(c) => format!("move the checkpoint of {}", token(c.token)?),
            Feeds::readFeed(_) => return None,
        })
    }

    fn providers(&self, call: Providers) -> Option<String> {
        let applicant = |id: U256| {
            let ProviderProposed { owner, record, .. } = self.applicants.get(&id)?;
            Some(format!("provider proposal {id} of {owner} at {}", record.endpoint))
        };
        Some(match call {
            Providers::setAutoApproval(c) if c.on => "approve new providers automatically".to_owned(),
            Providers::setAutoApproval(_) => "let new providers wait for approval".to_owned(),
            Providers::approve(c) => format!("approve {}", applicant(c.proposal)?),
            Providers::reject(c) => format!("reject {}", applicant(c.proposal)?),
            Providers::setTrustTier(c) => format!("move provider {} into trust tier {}", c.provider, c.tier),
            Providers::setSuspended(c) if c.suspended => format!("suspend provider {}", c.provider),
            Providers::setSuspended(c) => format!("end the suspension of provider {}", c.provider),
            _ => return None,
        })
    }

    fn rules(&self, call: Rules, block: u64) -> Option<String> {
        Some(match call {
            Rules::setRules(c) => {
                let before = &at_block(&self.rules, block)?.rules;
                let note = if before.split == c.rules.split {
                    ""
                } else {
                    " (a split in the emission's schedule goes first)"
                };
                format!("change the rules of eras: {}{note}", list(era_rules::differences(before, &c.rules)))
            }
            Rules::setEmission(c) => {
                let steps = c
                    .steps
                    .iter()
                    .map(|step| format!("{} SPON an era from era {}", Spon(step.perEra.to()), step.fromEra));
                format!("replace the future steps of the emission by: {}", list(steps))
            }
            Rules::setSplits(c) => {
                let steps = c.steps.iter().map(|step| match step.split {
                    [0, 0, 0, 0] => format!("that of the rules from era {}", step.fromEra),
                    parts => format!("{parts:?} bp from era {}", step.fromEra),
                });
                format!(
                    "split the future emission among liveness, bonus, licenses and foundation by: {}",
                    list(steps)
                )
            }
            Rules::setMinVersion(c) => {
                format!("penalise providers with software older than version {}", c.version)
            }
            Rules::attest(c) => {
                format!("attest for provider {}: {}", c.provider, Attributes::read(c.attributes.into()))
            }
            _ => return None,
        })
    }

    fn licenses(&self, call: Licenses) -> Option<String> {
        Some(match call {
            Licenses::setSale(c) => {
                let price = self
                    .tokens
                    .0
                    .iter()
                    .find(|token| token.asset == c.sale.asset)?
                    .show(U256::from(c.sale.price));
                format!("sell {} licenses of tier {} at {price} each", c.sale.left, c.tier)
            }
            Licenses::grant(c) => format!("give {} a license of tier {}", c.to, c.tier),
            Licenses::setBanned(c) if c.banned => format!("ban license {}", c.license),
            Licenses::setBanned(c) => format!("end the ban of license {}", c.license),
            _ => return None,
        })
    }
}

/// The calls, after those that they wrap. A call to `Amendments` wraps further calls, which are described too.
fn with_amended_calls(book: &AddressBook, calls: &[Call]) -> Vec<Call> {
    let mut all = Vec::new();
    for call in calls {
        if Some(call.to) == book.amendments
            && let Some((_, wrapped)) = economy_changes::amendment(&call.data)
        {
            all.extend(wrapped);
        }
    }
    all.extend_from_slice(calls);
    all
}

/// Whether any of the calls goes to this function of this contract.
fn has_call(calls: &[Call], contract: Address, selector: [u8; 4]) -> bool {
    calls.iter().any(|call| call.to == contract && call.data.starts_with(&selector))
}

/// The numbers of the new providers' proposals that the calls approve or reject.
fn decided_provider_proposals(calls: &[Call], registry: Address) -> BTreeSet<u64> {
    let to_registry = calls.iter().filter(|call| call.to == registry);
    to_registry
        .filter_map(|call| match Providers::abi_decode(&call.data) {
            Ok(Providers::approve(approval)) => Some(approval.proposal.saturating_to()),
            Ok(Providers::reject(rejection)) => Some(rejection.proposal.saturating_to()),
            _ => None,
        })
        .collect()
}

fn match_policy(word: U256) -> String {
    let weights = WEIGHT_NAMES.iter().enumerate().map(|(index, name)| {
        let weight = (word >> (WEIGHT_BITS * index)).wrapping_to::<u16>();
        format!("{name} {weight}")
    });
    format!("add matching weights: {}, stake cap {}", list(weights), word >> STAKE_CAP_SHIFT)
}

fn license_tiers(call: &LicenseTiers) -> Option<String> {
    Some(match call {
        LicenseTiers::setTier(c) => format!("move license {} into tier {}", c.license, c.tier),
        LicenseTiers::setPlaces(c) => {
            format!("let {} licenses be promoted into tier {}", c.places, c.tier)
        }
        _ => return None,
    })
}

fn judges(call: &Judges) -> Option<String> {
    Some(match call {
        Judges::appoint(c) => format!("appoint {} as a judge, who can slash any provider", c.judge),
        Judges::dismiss(c) => format!("dismiss {} as a judge", c.judge),
        Judges::setSlashLimit(c) => {
            format!("set the slash limit of judges to {}% of a stake", format_decimal(c.bp, 2))
        }
        Judges::giveBack(c) => {
            format!("give the seizures {} to {} back to their stakers", c.first, c.last)
        }
        _ => return None,
    })
}

fn guardian(call: &Guardian) -> Option<String> {
    Some(match call {
        Guardian::setGuardian(c) => format!("make {} the guardian, who can pause entry", c.account),
        Guardian::setFrozen(c) if c.frozen => format!("freeze the judge {}", c.judge),
        Guardian::setFrozen(c) => format!("unfreeze the judge {}", c.judge),
        Guardian::pause(_) => "pause deposits, orders and new providers".to_owned(),
        Guardian::resume(_) => "resume deposits, orders and new providers".to_owned(),
        _ => return None,
    })
}

fn roles(call: &Roles) -> Option<String> {
    Some(match call {
        Roles::grantRole(c)
            if c.account == successions::ADDRESS && c.role == ADMINISTRATOR_ROLE && c.delay == 0 =>
        {
            "let the contract of successions carry out the handover".to_owned()
        }
        Roles::grantRole(c) if c.delay == 0 => {
            format!("give {} the role of the {}", c.account, ROLES.get(c.role as usize)?)
        }
        Roles::revokeRole(c) => {
            format!("take the role of the {} from {}", ROLES.get(c.role as usize)?, c.account)
        }
        _ => return None,
    })
}

fn challenge_rules(call: &ChallengeRules) -> Option<String> {
    Some(match call {
        ChallengeRules::schedule(c) => {
            format!("check providers by version {} of the rules from era {} on", c.version, c.fromEra)
        }
        ChallengeRules::requireSpeed(c) if c.fromEra == 0 => {
            "let providers without a speed keep their puzzles".to_owned()
        }
        ChallengeRules::requireSpeed(c) => {
            format!("suspend providers without a speed from era {} on", c.fromEra)
        }
        _ => return None,
    })
}

fn stages(call: Stages) -> Option<String> {
    Some(match call {
        Stages::announce(c) => format!(
            "announce the stage {}, whose code gets the powers of: {}",
            c.stage,
            list(c.parts.into_iter().map(|part| part.name))
        ),
        Stages::cancel(c) => format!("cancel announcement {} of a stage", c.number),
        _ => return None,
    })
}

fn punishment(call: &IPenalties::punishCall) -> String {
    let harms =
        call.harms.iter().map(|harm| format!("lease {} for {}", harm.lease, format_span(harm.secs.into())));
    let reporter = (!call.reporter.is_zero()).then(|| call.reporter.to_string());
    format!(
        "slash {}% of provider {}; compensated: {}; reporter: {}; evidence: {}",
        format_decimal(call.bp, 2),
        call.provider,
        list(harms),
        list(reporter),
        call.evidence
    )
}

/// The last of the events up to and including this block.
fn at_block<E>(events: &[(E, Log)], block: u64) -> Option<&E> {
    events.iter().rfind(|(_, log)| log.block_number <= Some(block)).map(|(event, _)| event)
}

fn list(items: impl IntoIterator<Item = String>) -> String {
    let items: Vec<String> = items.into_iter().collect();
    if items.is_empty() { "none".to_owned() } else { items.join(", ") }
}

/// Escapes what is not printable, so that a proposer's text cannot add or hide lines.
#[must_use]
pub fn one_line(text: &str) -> String {
    text.escape_debug().to_string().replace("\\'", "'").replace("\\\"", "\"")
}
