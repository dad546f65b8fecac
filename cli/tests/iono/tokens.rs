//! Common tokens with special behaviour: DAI has its own form of permit; USDT has none, refuses to change an
//! allowance that is not zero, and returns nothing.

use alloy::primitives::{Address, U256};
use iono_bindings::IERC20;
use iono_testkit::Devnet;
use serde_json::Value;

use crate::fake_provider::compile_and_deploy;
use crate::person::{HELLO, Person, quick_market};

pub(crate) const DAI: &str = r#"// SPDX-License-Identifier: MIT
pragma solidity ^0.8.0;
contract Dai {
    string public constant name = "Dai Stablecoin"; string public constant symbol = "DAI";
    string public constant version = "1"; uint8 public constant decimals = 18;
    uint256 public totalSupply; bytes32 public immutable DOMAIN_SEPARATOR;
    mapping(address => uint256) public balanceOf; mapping(address => uint256) public nonces;
    mapping(address => mapping(address => uint256)) public allowance;
    bytes32 constant PERMIT =
        keccak256("Permit(address holder,address spender,uint256 nonce,uint256 expiry,bool allowed)");
    constructor() {
        bytes32 domain = keccak256("EIP712Domain(string name,string version,uint256 chainId,address verifyingContract)");
        DOMAIN_SEPARATOR =
            keccak256(abi.encode(domain, keccak256(bytes(name)), keccak256(bytes(version)), block.chainid, address(this)));
    }
    function mint(address to, uint256 amount) external { balanceOf[to] += amount; totalSupply += amount; }
    function approve(address spender, uint256 amount) external returns (bool) {
        allowance[msg.sender][spender] = amount; return true;
    }
    function transfer(address to, uint256 amount) external returns (bool) { return transferFrom(msg.sender, to, amount); }
    function transferFrom(address from, address to, uint256 amount) public returns (bool) {
        require(balanceOf[from] >= amount, "Dai/insufficient-balance");
        if (from != msg.sender && allowance[from][msg.sender] != type(uint256).max) {
            require(allowance[from][msg.sender] >= amount, "Dai/insufficient-allowance");
            allowance[from][msg.sender] -= amount;
        }
        balanceOf[from] -= amount; balanceOf[to] += amount; return true;
    }
    function permit(
        address holder, address spender, uint256 nonce, uint256 expiry, bool allowed, uint8 v, bytes32 r, bytes32 s
    ) external {
        bytes32 hash = keccak256(abi.encode(PERMIT, holder, spender, nonce, expiry, allowed));
        bytes32 digest = keccak256(abi.encodePacked("\x19\x01", DOMAIN_SEPARATOR, hash));
        require(holder != address(0) && holder == ecrecover(digest, v, r, s), "Dai/invalid-permit");
        require(expiry == 0 || block.timestamp <= expiry, "Dai/permit-expired");
        require(nonce == nonces[holder]++, "Dai/invalid-nonce");
        allowance[holder][spender] = allowed ? type(uint256).max : 0;
    }
}"#;

const USDT: &str = r#"// SPDX-License-Identifier: MIT
pragma solidity ^0.8.0;
contract Tether {
    string public name = "Tether USD"; string public symbol = "USDT"; uint8 public decimals = 6;
    uint256 public totalSupply;
    mapping(address => uint256) public balanceOf; mapping(address => mapping(address => uint256)) public allowance;
    function mint(address to, uint256 amount) external { balanceOf[to] += amount; totalSupply += amount; }
    function approve(address spender, uint256 amount) external {
        require(amount == 0 || allowance[msg.sender][spender] == 0);
        allowance[msg.sender][spender] = amount;
    }
    function transfer(address to, uint256 amount) external { balanceOf[msg.sender] -= amount; balanceOf[to] += amount; }
    function transferFrom(address from, address to, uint256 amount) external {
        allowance[from][msg.sender] -= amount; balanceOf[from] -= amount; balanceOf[to] += amount;
    }
}"#;

alloy::sol! {
    interface IMint {
        function mint(address to, uint256 amount) external;
    }
}

/// Deploys a token, enables it at a price of one dollar and mints 100 of it to `to`.
async fn deploy_token(devnet: &Devnet, source: &str, name: &str, decimals: u8, to: Address) -> Address {
    let token = compile_and_deploy(&devnet.anvil, source, name).await;
    let admin = Person::admin(devnet);
    admin.json(&["admin", "token", "enable", &token.to_string(), "--price", "1.00"]);
    let amount = U256::from(100) * U256::from(10).pow(U256::from(decimals));
    devnet.send(&devnet.admin(), token, IMint::mintCall { to, amount }).await.unwrap();
    token
}

fn steps(result: &Value) -> Vec<&str> {
    let sent = result["transactions"].as_array().unwrap();
    sent.iter().map(|transaction| transaction["step"].as_str().unwrap()).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn dai_is_approved_because_its_permit_differs() {
    let devnet = quick_market().await;
    let ann = Person::funded(&devnet);
    let dai = deploy_token(&devnet, DAI, "Dai", 18, ann.address()).await;
    let plan = ann.json(&["deposit", "20", "--token", "DAI", "--dry-run"]);
    assert_eq!(steps(&plan), ["create_wallet", "approve", "deposit"]);
    let deposit = ann.json(&["deposit", "20", "--token", "DAI"]);
    assert_eq!(
        (steps(&deposit), &deposit["free"]),
        (vec!["create_wallet", "approve", "deposit"], &"20".into())
    );
    let dai = IERC20::new(dai, devnet.anvil.provider());
    let allowance = dai.allowance(ann.address(), devnet.book.escrow).call().await.unwrap();
    assert_eq!(allowance, U256::ZERO, "no more was approved than was needed");

    // An order's deposit is paid in the same way. No blocks are mined here, so the order waits.
    let file = ann.write("hello.yaml", HELLO);
    let message = ann.fails(
        9,
        &["deploy", file.to_str().unwrap(), "--token", "DAI", "--max-rate", "20", "--timeout", "1s"],
    );
    assert!(message.contains("order 1"), "{message}");
    let wallets = ann.json(&["wallets"]);
    let held = wallets[0]["balances"].as_array().unwrap().iter().find(|held| held["token"] == "DAI").unwrap();
    assert_ne!(held["reserved"], "0", "{wallets}");
}

#[tokio::test(flavor = "multi_thread")]
async fn usdt_is_approved_anew_only_after_its_allowance_is_taken_back() {
    let devnet = quick_market().await;
    let key = devnet.anvil.key(5);
    let ann = Person::with_key(&devnet, &key);
    let usdt = deploy_token(&devnet, USDT, "Tether", 6, key.address()).await;
    let approve = async |amount: u64| {
        let call = IERC20::approveCall { spender: devnet.book.escrow, amount: U256::from(amount) };
        devnet.send(&key, usdt, call).await.unwrap();
    };
    approve(3).await;
    let deposit = ann.json(&["deposit", "5", "--token", "USDT"]);
    assert_eq!(steps(&deposit), ["create_wallet", "revoke_approval", "approve", "deposit"]);
    assert_eq!(steps(&ann.json(&["deposit", "5", "--token", "USDT"])), ["approve", "deposit"]);
    approve(7_000_000).await;
    let deposit = ann.json(&["deposit", "7", "--token", "USDT"]);
    assert_eq!(
        (steps(&deposit), &deposit["free"]),
        (vec!["deposit"], &"17".into()),
        "it was allowed already"
    );

    let bob = Address::repeat_byte(0xb0).to_string();
    assert_eq!(ann.json(&["send", "2.5", "--token", "USDT", "--to", &bob])["balance"], "80.5");
    assert_eq!(ann.json(&["withdraw", "all", "--token", "USDT"])["withdrawn"], "17");
}
