use axum::http::header::CONTENT_TYPE;

use super::*;

#[tokio::test]
async fn each_kind_has_its_content_type_and_body() {
    let status = StatusCode::GONE;
    let cases = [
        (
            ErrorResponse::new(status, "used", "why"),
            "application/json",
            r#"{"error":"used","message":"why"}"#,
        ),
        (ErrorResponse::json(status, &json!({ "error": "why" })), "application/json", r#"{"error":"why"}"#),
        (ErrorResponse::text(status, "why\n"), "text/plain; charset=utf-8", "why\n"),
    ];
    for (error, content_type, body) in cases {
        let response = error.into_response();
        assert_eq!(response.status(), status);
        assert_eq!(response.headers()[CONTENT_TYPE], content_type);
        assert_eq!(axum::body::to_bytes(response.into_body(), usize::MAX).await.unwrap(), body);
    }
}
