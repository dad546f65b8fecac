//! Reads the public items of the crates that clients use from their source. A line has a path by which a user's
//! program names an item, and its signature: `iono_client::Client::lease: fn(&self, u64) -> Lease`. It does not
//! depend on files, folders, private modules, or the names of parameters.

mod item;
mod listing;
mod names;
mod signature;
mod sources;

use std::path::Path;

use anyhow::Result;
use iono_testkit::repo_root;

use self::listing::Listing;
use self::sources::Sources;
use super::Interface;

/// The crates that a user's program links. docs/reference/compatibility.md names the same.
const CLIENT_CRATES: [&str; 9] = [
    "iono_client",
    "iono_economy",
    "iono_functions",
    "iono_jobs",
    "iono_lease_api",
    "iono_manifest",
    "iono_primitives",
    "iono_storage",
    "iono_vpn",
];

/// Lists the public items of the client crates, and the types of other crates that their signatures name.
///
/// # Errors
/// When a crate is not in the workspace, or a file cannot be parsed.
pub fn read() -> Result<Interface> {
    read_crates(&repo_root()?, &CLIENT_CRATES)
}

fn read_crates(workspace: &Path, crates: &[&str]) -> Result<Interface> {
    let sources = Sources::load(workspace, crates)?;
    Ok(Listing::of(&sources, crates))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Lists the crate `shop`, which is in `folder` and depends on the crate `money`.
    fn list_shop(folder: &str, sources: &[(&str, &str)]) -> Interface {
        list_shop_with_money(folder, sources, "pub struct Cents(pub u64); pub struct Unused;", "")
    }

    /// Does the same with a given source of `money`, and of the crate `coins` on which that depends.
    fn list_shop_with_money(folder: &str, sources: &[(&str, &str)], money: &str, coins: &str) -> Interface {
        let workspace = tempfile::tempdir().unwrap();
        let write = |name: &str, text: &str| {
            let file = workspace.path().join(name);
            std::fs::create_dir_all(file.parent().unwrap()).unwrap();
            std::fs::write(file, text).unwrap();
        };
        let crates = format!("shop.path = '{folder}'\nmoney.path = 'money'\ncoins.path = 'coins'");
        write("Cargo.toml", &format!("[workspace.dependencies]\n{crates}"));
        write("coins/Cargo.toml", "");
        write("coins/src/lib.rs", coins);
        write("money/Cargo.toml", "[dependencies]\ncoins.workspace = true");
        write("money/src/lib.rs", money);
        write(&format!("{folder}/Cargo.toml"), "[dependencies]\nmoney.workspace = true");
        for (name, text) in sources {
            write(&format!("{folder}/src/{name}"), text);
        }
        read_crates(workspace.path(), &["shop"]).unwrap()
    }

    const IN_ONE_FILE: &str = "
        #[derive(Clone)]
        pub struct Cart { pub items: Vec<String>, secret: u8 }
        impl Cart {
            pub fn add<'a>(mut self, item: &'a str) -> Self { self }
            pub fn total(&self) -> money::Cents { money::Cents(0) }
            pub(crate) fn clear(&mut self) {}
        }
        pub enum State { Open, Paid { cents: u64 } }
        pub trait Till { fn ring(&self); }
        #[doc(hidden)]
        pub fn hidden() {}";

    #[test]
    fn public_items_become_lines() {
        let mut wanted = Interface::default();
        for line in [
            "money::Cents: type",
            "money::Cents.0: u64",
            "shop::Cart: type",
            "shop::Cart: impl Clone",
            "shop::Cart.items: Vec<String>",
            "shop::Cart::add: fn(self, &str) -> Cart",
            "shop::Cart::total: fn(&self) -> Cents",
            "shop::State: type",
            "shop::State::Open: variant",
            "shop::State::Paid: variant",
            "shop::State::Paid.cents: u64",
            "shop::Till: trait",
            "shop::Till: trait needs ring",
            "shop::Till::ring: fn(&self)",
        ] {
            wanted.add(line);
        }
        assert_eq!(list_shop("shop", &[("lib.rs", IN_ONE_FILE)]), wanted);
    }

    #[test]
    fn a_foreign_type_may_move_if_its_earlier_crate_re_exports_it() {
        let released = list_shop("shop", &[("lib.rs", IN_ONE_FILE)]);
        let coins = "pub struct Cents(pub u64); pub struct Unused;";

        let money = "pub use coins::{Cents, Unused};";
        let re_exported = list_shop_with_money("shop", &[("lib.rs", IN_ONE_FILE)], money, coins);
        assert_eq!(re_exported.breaking_changes_since(&released), Vec::<String>::new());
        assert!(re_exported.has("coins::Cents.0: u64"));
        assert!(!re_exported.has("money::Unused: type"));

        let only_imported =
            list_shop_with_money("shop", &[("lib.rs", IN_ONE_FILE)], "use coins::Cents;", coins);
        assert_eq!(
            only_imported.breaking_changes_since(&released),
            ["no longer offered: money::Cents.0: u64", "no longer offered: money::Cents: type"]
        );
    }

    #[test]
    fn folders_files_imports_and_parameter_names_do_not_matter() {
        let root = "mod cart; mod rest; pub use cart::Cart; pub use self::rest::*;";
        let cart = "mod methods; #[derive(Clone)] pub struct Cart { pub items: Vec<std::string::String> }";
        let methods = "
            use money::Cents as Price;
            impl super::Cart {
                pub fn add(self, name: &str) -> crate::Cart { self }
                pub fn total(&self) -> Price { Price(0) }
            }";
        let rest = "pub enum State { Paid { cents: u64 }, Open } pub trait Till { fn ring(&self); }";
        let split =
            [("lib.rs", root), ("cart.rs", cart), ("cart/methods.rs", methods), ("rest/mod.rs", rest)];
        assert_eq!(list_shop("crates/shop", &split), list_shop("shop", &[("lib.rs", IN_ONE_FILE)]));
    }
}
