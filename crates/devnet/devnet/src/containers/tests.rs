use super::*;

#[test]
fn only_mounts_within_the_folder_are_found() {
    let mounts = r"/dev/sda1 / ext4 rw 0 0
/dev/sdb1 /my\040home/daemons ext4 rw 0 0
/dev/loop0 /my\040home/daemons/provider-1/data/one ext4 rw 0 0
/dev/loop1 /my\040home/daemons-of-another/two ext4 rw 0 0
/dev/loop2 /my\040home/daemons/provider-2/data/three ext4 rw 0 0
";
    let expected = ["/my home/daemons/provider-2/data/three", "/my home/daemons/provider-1/data/one"];
    assert_eq!(mount_points_below(Path::new("/my home/daemons"), mounts), expected.map(PathBuf::from));
}

#[test]
fn a_devnet_with_damaged_files_claims_no_containers() {
    let home = tempfile::tempdir().unwrap();
    let folder = Folder::new(home.path().to_owned());
    std::fs::write(folder.state(), "{").unwrap();
    assert_eq!(Containers::of(&folder).filters, Vec::<String>::new());
}
