//! The subjects by which the bindings are divided. Each becomes a module with a `sol!` block of its own.

/// Interfaces that belong together, mostly those of one folder in `contracts/src`.
pub(crate) struct Subject {
    /// The name of its module.
    pub(crate) name: &'static str,
    /// The first line of its module.
    pub(crate) summary: &'static str,
    pub(crate) interfaces: &'static [&'static str],
}

/// Every interface in `contracts/src/interfaces` has to be in one of these.
pub(crate) const SUBJECTS: &[Subject] = &[
    Subject {
        name: "market",
        summary: "Orders, leases, ratings and their arbiter.",
        interfaces: &[
            "IArbiter",
            "IEventBlocks",
            "ILeaseAccess",
            "ILeaseBook",
            "IMarketLens",
            "IOrderBook",
            "IRatings",
        ],
    },
    Subject {
        name: "payment",
        summary: "Escrow accounts, payment tokens and their prices.",
        interfaces: &["IAggregatorV3", "IEscrow", "IFaucet", "IPaymentTokens", "IPriceFeeds"],
    },
    Subject {
        name: "keys",
        summary: "Spending keys, and the renewals of their leases.",
        interfaces: &["ISpendingKey", "ISpendingKeys"],
    },
    Subject {
        name: "providers",
        summary: "Providers, their light nodes and their subnets.",
        interfaces: &[
            "IFizzRegistry",
            "IFizzShares",
            "IProviderAccount",
            "IProviderRegistry",
            "ISubnetGovernor",
        ],
    },
    Subject {
        name: "staking",
        summary: "Stakes of providers and operators, and the foundation's delegations.",
        interfaces: &["IFoundationDelegation", "IStakeRegistry", "IStakingManager"],
    },
    Subject {
        name: "matching",
        summary: "The score of bids, the seeds of blocks, and matches by a quorum.",
        interfaces: &["IDrandRandomness", "IMatchPolicy", "IMatchTaskManager", "IRandomness"],
    },
    Subject {
        name: "operators",
        summary: "Sets of operators, and the verification of their signatures.",
        interfaces: &["IBlsVerifier", "IOperatorRegistry", "IOperatorSets", "IRestakingSource"],
    },
    Subject {
        name: "slark",
        summary: "Slark nodes, their licenses, and their checks of providers.",
        interfaces: &[
            "IChallengeManager",
            "IChallengeRules",
            "IMeasurements",
            "ISlarkLicense",
            "ISlarkRegistry",
        ],
    },
    Subject {
        name: "rewards",
        summary: "The rules and records of eras, with the rewards and penalties that follow.",
        interfaces: &[
            "IClassRewards",
            "IEraManager",
            "ILicenseRewards",
            "IMintLimit",
            "IPenalties",
            "IRewardRules",
            "IStakeRewards",
        ],
    },
    Subject {
        name: "usage",
        summary: "Billing by use, and prizes for traffic.",
        interfaces: &["INominalPrice", "ITrafficPool", "IUsageBook"],
    },
    Subject {
        name: "functions",
        summary: "Functions with their nodes, budgets and calls.",
        interfaces: &["IFunctionBook", "IFunctionJudge", "IFunctionReceiver", "IGasMeter"],
    },
    Subject {
        name: "exchange",
        summary: "The split of call fees, the reserve for swaps, and limit orders.",
        interfaces: &[
            "ICallFees",
            "ILimitOrders",
            "ISwapReserve",
            "IUniswapFactory",
            "IUniswapPair",
            "IUniswapRouter",
        ],
    },
    Subject {
        name: "committees",
        summary: "Committees, and the cases on which they vote.",
        interfaces: &[
            "IAppMining",
            "ICases",
            "ICommittees",
            "IComplaints",
            "IFunctionFlags",
            "IFund",
            "IHeldDeposits",
            "IPool",
        ],
    },
    Subject {
        name: "governance",
        summary: "Amendments, the council, the guardian, and the stages of a market.",
        interfaces: &["IAmendments", "ICouncil", "IEntryPause", "IGuardian", "IStages"],
    },
];
