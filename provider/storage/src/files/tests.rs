use super::*;

#[test]
fn a_damaged_disk_loses_a_piece_and_a_busy_machine_does_not() {
    for errno in [Errno::ENOENT, Errno::EIO, Errno::EUCLEAN] {
        assert!(is_loss(&errno.into()), "{errno}");
    }
    for errno in [Errno::EMFILE, Errno::ENOMEM, Errno::EACCES] {
        assert!(!is_loss(&errno.into()), "{errno}");
    }
}
