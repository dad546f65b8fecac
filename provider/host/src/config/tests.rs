#![allow(clippy::unwrap_used)]

use std::assert_matches;

use super::*;
use crate::values::Dollars;

fn parse(text: &str, environment: &[(&str, &str)], set: &[&str]) -> Result<Config, ConfigError> {
    let environment = environment.iter().map(|(k, v)| (k.to_string(), v.to_string()));
    let set: Vec<String> = set.iter().map(ToString::to_string).collect();
    Config::parse(Role::Provider, "provider.toml", text, environment, &set)
}

#[test]
fn the_template_is_a_valid_config_with_the_defaults() {
    let config = parse(template::TEMPLATE, &[], &[]).unwrap();
    let defaults = Config {
        listen: Listen::default(),
        reserve: Reserve::default(),
        bidding: Bidding::default(),
        leases: Leases::default(),
        money: Money::default(),
        ..config.clone()
    };
    assert_eq!(toml::to_string(&config).unwrap(), toml::to_string(&defaults).unwrap());
}

#[test]
fn an_unknown_key_is_refused_with_its_line() {
    let error = parse(&format!("sped = 1\n{}", template::TEMPLATE), &[], &[]).unwrap_err().to_string();
    assert!(error.contains("line 1") && error.contains("sped"), "{error}");
    let open = "[store]\nurl = \"postgres://ann:hunter2@db/provider\n";
    let error = parse(open, &[], &[]).unwrap_err().to_string();
    assert!(error.contains("line 2") && !error.contains("hunter2"), "{error}");
    let error = parse(template::TEMPLATE, &[("IONO_PROVIDER__CHAIN__RCP", "x")], &[]).unwrap_err();
    assert!(error.to_string().contains("rcp"), "{error}");
    assert_matches!(parse(template::TEMPLATE, &[], &["nonsense"]), Err(ConfigError::Settings(_)));
}

#[test]
fn flags_win_over_the_environment_and_that_over_the_file() {
    let environment = [
        ("IONO_PROVIDER__PRICES__CPU", "0.5"),
        ("IONO_PROVIDER__BIDDING__MAX_LEASES", "7"),
        ("IONO_PROVIDER__CHAIN__RPC", "[\"http://a.example/\", \"http://b.example/\"]"),
    ];
    let config = parse(template::TEMPLATE, &environment, &["bidding.max_leases=9"]).unwrap();
    assert_eq!(config.prices.cpu, Dollars::parse("0.5").unwrap());
    assert_eq!(config.bidding.max_leases, 9);
    assert_eq!(config.chain.rpc.len(), 2);
}

#[test]
fn values_that_cannot_work_are_named() {
    for (set, key) in [
        ("public.endpoint=nohost", "public.endpoint"),
        ("public.domain=UPPER.example", "public.domain"),
        ("public.tokens=[48]", "public.tokens"),
        ("public.compute=fast", "basic, general, hpc"),
        ("public.attributes=3", "attributes"),
        ("certificate=[{host=\"a b\",chain=\"/c\",key=\"/k\"}]", "certificate.host"),
        ("chain.rpc=[]", "chain.rpc"),
        ("pricing.spon_price=0", "at least 0.00000001 dollars"),
        ("pricing.expression=tabel * 2", "Undefined variable: tabel (line 1, position 1)"),
        ("pricing.script=[\"price.py\"]", "absolute path"),
        ("pricing={script=[\"/bin/true\"],expression=\"table\"}", "pricing.script: name either"),
    ] {
        let error = parse(template::TEMPLATE, &[], &[set]).unwrap_err().to_string();
        assert!(error.contains(key), "{set}: {error}");
    }
}

#[test]
fn tokens_are_named_by_symbol_or_number_or_all_at_once() {
    let tokens = |value: &str| {
        parse(template::TEMPLATE, &[], &[&format!("public.tokens={value}")])
            .map(|config| config.public.tokens)
    };
    assert_eq!(parse(template::TEMPLATE, &[], &[]).unwrap().public.tokens, AcceptedTokens::All);
    let named = vec![TokenName::Number(0), TokenName::Text("TESTUSD".to_owned())];
    assert_eq!(tokens("[0, 'TESTUSD']").unwrap(), AcceptedTokens::Named(named));
    for wrong in ["[]", "SPON", "[true]", "[-1]"] {
        let error = tokens(wrong).unwrap_err().to_string();
        assert!(error.contains("public.tokens"), "{wrong}: {error}");
    }
}

#[test]
fn a_size_without_a_unit_gets_a_warning() {
    for (set, warned) in [
        ("offer.memory=8", true),
        ("offer.storage=500", true),
        ("reserve.memory='2'", true),
        ("offer.memory=8Gi", false),
        ("offer.memory=8589934592", false),
        ("reserve.storage=0", false),
    ] {
        let warnings = parse(template::TEMPLATE, &[], &[set]).unwrap().warnings();
        let (key, _) = set.split_once('=').unwrap();
        assert_eq!(warnings.len(), usize::from(warned), "{set}");
        assert!(warnings.iter().all(|warning| warning.starts_with(key)), "{warnings:?}");
    }
}

#[test]
fn a_provider_is_for_this_machine_alone_if_it_listens_and_is_announced_on_the_loopback() {
    for (listen, endpoint, expected) in [
        ("127.0.0.1:8443", "127.0.0.1:8443", true),
        ("127.0.0.1:8443", "provider.example.org:8443", false),
        ("0.0.0.0:8443", "127.0.0.1:8443", false),
    ] {
        let listen = format!("listen.lease_api={listen}");
        let endpoint = format!("public.endpoint={endpoint}");
        let config = parse(template::TEMPLATE, &[], &[&listen, &endpoint]).unwrap();
        assert_eq!(config.is_for_this_machine_alone(), expected, "{listen} {endpoint}");
    }
}
