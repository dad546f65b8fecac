use super::*;

#[tokio::test]
async fn each_code_has_its_released_name_and_status() {
    let cases = [
        (Code::Invalid, "invalid", 400),
        (Code::Forbidden, "forbidden", 403),
        (Code::UnknownVault, "unknown_vault", 404),
        (Code::UnknownPiece, "unknown_piece", 404),
        (Code::UnknownPass, "unknown_pass", 404),
        (Code::Damaged, "damaged", 404),
        (Code::ReceiptNeeded, "receipt_needed", 402),
        (Code::Behind, "behind", 409),
        (Code::Conflict, "conflict", 409),
        (Code::Unpaid, "unpaid", 402),
        (Code::Full, "full", 507),
        (Code::Unavailable, "unavailable", 503),
    ];
    for (code, name, status) in cases {
        let response = code.because("why").into_response();
        assert_eq!(response.status().as_u16(), status, "{name}");
        let body = axum::body::to_bytes(response.into_body(), usize::MAX).await.unwrap();
        assert_eq!(body, format!(r#"{{"error":"{name}","message":"why"}}"#));
    }
}

#[test]
fn only_a_disk_without_room_is_full() {
    let cases = [
        (io::ErrorKind::StorageFull, Code::Full),
        (io::ErrorKind::QuotaExceeded, Code::Full),
        (io::ErrorKind::PermissionDenied, Code::Unavailable),
    ];
    for (kind, code) in cases {
        assert_eq!(ServiceError::from(io::Error::from(kind)).code, code, "{kind}");
    }
}

#[test]
fn a_caller_never_sees_why_the_chain_failed() {
    let error = ServiceError::from(iono_error::Error::new(ErrorKind::Rpc, "https://rpc.example/secret"));
    assert_eq!(error.code, Code::Unavailable);
    assert_eq!(error.message, "the chain or a provider cannot be read");
}

#[test]
fn a_client_can_tell_a_debt_and_a_lack_of_room_from_other_failures() {
    let cases = [
        (Code::Unpaid, ErrorKind::Funds, false),
        (Code::Full, ErrorKind::Provider, true),
        (Code::ReceiptNeeded, ErrorKind::Provider, false),
    ];
    for (code, kind, is_no_room) in cases {
        let error = iono_error::Error::from(code.because("why"));
        assert_eq!(error.kind, kind, "{code:?}");
        assert_eq!(ServiceError::is_no_room(&error), is_no_room, "{code:?}");
    }
}
