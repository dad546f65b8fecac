use iono_client::Address;

use super::*;

fn message(text: &str) -> Message {
    Message { text: text.to_owned(), ..Message::test(Address::ZERO, iono_time::Timestamp::EPOCH) }
}

#[test]
fn the_host_chooses_the_format() {
    for (url, expected) in [
        ("https://hooks.slack.com/services/T/B/secret", WebhookFormat::Slack),
        ("https://discord.com/api/webhooks/1/secret", WebhookFormat::Discord),
        ("https://canary.discordapp.com/api/webhooks/1/secret", WebhookFormat::Discord),
        ("https://notslack.com/hook", WebhookFormat::Json),
        ("http://127.0.0.1:9000/slack.com", WebhookFormat::Json),
    ] {
        assert_eq!(format_of(&url.parse().unwrap()), expected, "{url}");
    }
}

#[test]
fn a_bad_url_is_refused_without_being_shown() {
    for url in ["example.org/secret", "ftp://example.org/secret", "https://secret secret/", ""] {
        let failure = Webhook::new(url, None).err().unwrap();
        assert_eq!(failure.kind, ErrorKind::Usage);
        assert!(!format!("{failure:?}").contains("secret"), "{failure:?}");
    }
}

#[test]
fn the_marks_of_an_editor_are_no_part_of_the_url() {
    let webhook = Webhook::new("\u{feff}http://127.0.0.1:9000/hook\r\n", None).unwrap();
    assert_eq!(webhook.url.as_str(), "http://127.0.0.1:9000/hook");
}

#[test]
fn chats_interpret_nothing_in_a_message() {
    let message = message("``` <!channel> *a* & [b](https://example.org)");
    let slack = body(WebhookFormat::Slack, &message);
    assert_eq!(
        slack["text"],
        "1970-01-01T00:00:00Z info [test] ``` &lt;!channel&gt; *a* &amp; [b](https://example.org)."
    );
    assert_eq!(slack["mrkdwn"], false);
    assert_eq!(slack["blocks"][0]["text"]["type"], "plain_text");
    assert_eq!(
        body(WebhookFormat::Discord, &message),
        json!({
            "content": "```\n1970-01-01T00:00:00Z info [test] ''' <!channel> *a* & [b](https://example.org).\n```",
            "allowed_mentions": { "parse": [] },
            "flags": 4,
        })
    );
}

#[test]
fn a_long_message_fits_discord() {
    let discord = body(WebhookFormat::Discord, &message(&"ü".repeat(5_000)));
    assert!(discord["content"].as_str().unwrap().chars().count() <= 2_000);
}

#[test]
fn only_passing_refusals_are_tried_again_at_once() {
    for (status, header, expected_seconds) in [
        (429, Some("7"), Some(7)),
        (429, Some("3600"), None),
        (503, Some("Fri, 01 Jan 2027 00:00:00 GMT"), Some(0)),
        (500, None, Some(0)),
        (404, None, None),
        (302, None, None),
    ] {
        let delay = retry_after(StatusCode::from_u16(status).unwrap(), header);
        assert_eq!(delay, expected_seconds.map(Duration::from_secs), "{status} {header:?}");
    }
}
