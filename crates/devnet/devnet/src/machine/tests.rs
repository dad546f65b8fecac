use super::*;

#[test]
fn a_user_is_warned_of_what_providers_cannot_do() {
    assert_eq!(warnings(true, true), Vec::<String>::new());

    let without_iptables = warnings(true, false);
    assert_eq!(without_iptables.len(), 1);
    assert!(without_iptables[0].starts_with("without iptables, containers can reach"));

    let without_root = warnings(false, false);
    assert!(without_root[0].starts_with("without root, containers can reach"));
    assert!(without_root[1].contains("no size limit"));
}

#[test]
fn only_a_user_who_is_not_root_is_told_of_dockers_group() {
    assert!(docker_remedy(false).contains("usermod -aG docker"));
    assert!(!docker_remedy(true).contains("usermod"));
}

#[test]
fn a_devnet_needs_linux_with_proc() {
    assert!(judge_system(true, true).is_ok());
    assert!(judge_system(false, false).is_err_and(|error| error.message.contains("only on Linux")));
    assert!(judge_system(true, false).is_err_and(|error| error.message.contains("/proc")));
}
