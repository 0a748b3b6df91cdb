//! Writes an event in the form that its receiver reads.

use adapters::config::Form;
use serde_json::{Value, json};
use shared::forge_words::ForgeWords;

/// The body of the POST.
pub fn of(form: Form, event: &Value) -> Value {
    match form {
        Form::Json => event.clone(),
        Form::Slack => {
            let plain = |text: &str| text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;");
            let url = merge_request(event).map(|url| format!(" {}", plain(url))).unwrap_or_default();
            json!({ "text": format!("{}{url}", sentence(event, plain)) })
        }
        Form::Teams => {
            let open = |url| json!({ "type": "Action.OpenUrl", "title": link_title(url), "url": url });
            json!({
                "type": "message",
                "attachments": [{
                    "contentType": "application/vnd.microsoft.card.adaptive",
                    "contentUrl": null,
                    "content": {
                        "$schema": "http://adaptivecards.io/schemas/adaptive-card.json",
                        "type": "AdaptiveCard",
                        "version": "1.4",
                        "body": [{ "type": "TextBlock", "wrap": true, "text": sentence(event, without_markdown) }],
                        "actions": merge_request(event).map(open).into_iter().collect::<Vec<_>>(),
                    },
                }],
            })
        }
    }
}

fn merge_request(event: &Value) -> Option<&str> {
    event["merge_request"]["url"].as_str()
}

fn link_title(url: &str) -> String {
    let (first, rest) = ForgeWords::of_url(url).merge_request.split_at(1);
    first.to_uppercase() + rest
}

/// Escapes the text of users, so that it cannot contain links, mentions or headings.
fn without_markdown(text: &str) -> String {
    let mut plain = String::with_capacity(text.len());
    for c in text.chars() {
        if matches!(c, '\\' | '[' | ']' | '(' | ')' | '*' | '_' | '`' | '#' | '<' | '>' | '~') {
            plain.push('\\');
        }
        plain.push(c);
    }
    plain
}

/// One line, also if a value contains line breaks.
fn sentence(event: &Value, escape: impl Fn(&str) -> String) -> String {
    let text = |name: &str| escape(&event[name].as_str().unwrap_or_default().split_whitespace().collect::<Vec<_>>().join(" "));
    let after = |mark: &str, name: &str| if text(name).is_empty() { String::new() } else { format!("{mark}{}", text(name)) };
    let why = match text("explanation") {
        explanation if explanation.is_empty() => after(": ", "reason"),
        explanation => format!(": {explanation} ({})", text("reason")),
    };
    let (subject, target, status) = (text("subject_id"), text("target_key"), text("status"));
    let news = match (event["type"].as_str().unwrap_or_default(), event["action"].as_str().unwrap_or_default()) {
        ("request.merged", "revoke") => format!("{subject} no longer has access to {target}"),
        ("request.merged", _) => format!("{subject} has access to {target}"),
        ("request.admitted", "revoke") => format!("{subject} is to lose access to {target}"),
        ("request.admitted", _) => format!("{subject} is to get access to {target}"),
        (kind, action) if kind.starts_with("request.") => format!("The {} of {target} for {subject} is {status}", escape(action)),
        (_, _) => return format!("Batch {} of {} is {status}{why}.", text("batch_id"), text("partition")),
    };
    format!("{news}{}{why}.", after(", requested by ", "requested_by"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn rejected(reason: &str) -> Value {
        json!({
            "type": "request.rejected", "action": "grant", "subject_id": "ann", "target_key": "db", "status": "REJECTED",
            "requested_by": "ben", "reason": reason, "merge_request": { "iid": "1", "url": "http://forge/1" },
        })
    }

    #[test]
    fn user_text_is_escaped_in_every_message_format() {
        let event = rejected("<!channel>\n[click](http://example.com)");
        assert_eq!(
            of(Form::Slack, &event)["text"],
            "The grant of db for ann is REJECTED, requested by ben: &lt;!channel&gt; [click](http://example.com). http://forge/1"
        );
        let card = &of(Form::Teams, &event)["attachments"][0]["content"];
        assert_eq!(
            card["body"][0]["text"],
            r"The grant of db for ann is REJECTED, requested by ben: \<!channel\> \[click\]\(http://example.com\)."
        );
        assert_eq!(card["actions"][0]["url"], "http://forge/1");
        assert_eq!(of(Form::Json, &event), event);
    }

    #[test]
    fn each_event_type_has_its_own_message() {
        let said = |event: Value| of(Form::Slack, &event)["text"].as_str().map(str::to_owned).unwrap_or_default();
        let request = |kind: &str, action: &str| json!({ "type": kind, "action": action, "subject_id": "ann", "target_key": "db" });
        assert_eq!(said(request("request.merged", "grant")), "ann has access to db.");
        assert_eq!(said(request("request.merged", "revoke")), "ann no longer has access to db.");
        assert_eq!(said(request("request.admitted", "grant")), "ann is to get access to db.");
        let blocked = json!({ "type": "batch.blocked", "batch_id": "7", "partition": "default", "status": "BLOCKED",
            "requested_by": "schedule", "reason": "a foreign commit" });
        assert_eq!(said(blocked.clone()), "Batch 7 of default is BLOCKED: a foreign commit.");
        let mut explained = blocked;
        (explained["reason"], explained["explanation"]) = (json!("foreign_head"), json!("somebody pushed"));
        assert_eq!(said(explained), "Batch 7 of default is BLOCKED: somebody pushed (foreign_head).");
    }

    #[test]
    fn the_link_of_a_card_has_the_word_of_its_forge() {
        for (url, title) in [("http://forge/a/b/-/merge_requests/1", "Merge request"), ("http://forge/a/b/pulls/1", "Pull request")] {
            let card = of(Form::Teams, &json!({ "merge_request": { "url": url } }));
            assert_eq!(card["attachments"][0]["content"]["actions"][0]["title"], title);
        }
    }
}
