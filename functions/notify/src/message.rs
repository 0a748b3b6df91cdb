//! Writes events in the form that their receiver reads.

use std::collections::BTreeSet;

use adapters::config::Form;
use model::forge_words::ForgeWords;
use serde_json::{Value, json};

use crate::mention;
use crate::summary::{self, Escape, Summary};

/// Summaries in one message. Teams shows at most six buttons.
const SUMMARIES_MAX: usize = 5;
/// A further summary joins a message only within this length.
const TEXT_BYTES_MAX: usize = 3_500;

pub const SLACK: Escape = Escape { in_text: escape_for_slack, in_code: escape_slack_code, code_mark: "`" };
/// The text of a card has no code.
const TEAMS: Escape = Escape { in_text: escape_markdown, in_code: escape_markdown, code_mark: "" };

/// The body of one POST.
#[derive(Debug)]
pub struct Message {
    /// Positions of its events in the caller's list.
    pub covers: Vec<usize>,
    pub body: Value,
}

/// The messages for these events, in the order in which to post them. Summaries share a message, because a chat accepts few messages.
pub fn of(form: Form, events: &[(usize, &Value)], public_url: Option<&str>) -> Vec<Message> {
    let (escape, write): (Escape, fn(&[Summary<'_>]) -> Value) = match form {
        Form::Json => return events.iter().map(|(at, event)| Message { covers: vec![*at], body: (*event).clone() }).collect(),
        Form::Slack => (SLACK, slack),
        Form::Teams => (TEAMS, teams),
    };
    let news: Vec<_> = events.iter().copied().filter(|(_, event)| !summary::is_superseded(event)).collect();
    let bytes = |summary: &Summary<'_>| summary.lines.concat().len() + summary.mentions.concat().len();
    let mut packs: Vec<Vec<Summary<'_>>> = Vec::new();
    for summary in summary::of(&news, escape, public_url) {
        match packs.last_mut() {
            Some(pack) if pack.len() < SUMMARIES_MAX && pack.iter().chain([&summary]).map(bytes).sum::<usize>() <= TEXT_BYTES_MAX => {
                pack.push(summary);
            }
            _ => packs.push(vec![summary]),
        }
    }
    packs.iter().map(|pack| Message { covers: pack.iter().flat_map(|one| one.covers.clone()).collect(), body: write(pack) }).collect()
}

/// The lines of a summary, with its mentions before the first one.
fn addressed(summary: &Summary<'_>, markup: fn(&str) -> String) -> Vec<String> {
    let mut lines = summary.lines.clone();
    if let Some(first) = lines.first_mut() {
        first.insert_str(0, &summary.mentions.iter().map(|group| markup(group) + " ").collect::<String>());
    }
    lines
}

fn slack(summaries: &[Summary<'_>]) -> Value {
    let text = |summary: &Summary<'_>| {
        let mut lines = addressed(summary, mention::for_slack);
        if let (Some(first), Some(url)) = (lines.first_mut(), summary.page.as_deref().or(summary.merge_request["url"].as_str())) {
            first.push(' ');
            url.chars().filter(|c| !c.is_whitespace()).for_each(|c| escape_entities(c, first));
        }
        lines.join("\n")
    };
    json!({ "text": summaries.iter().map(text).collect::<Vec<_>>().join("\n\n") })
}

fn teams(summaries: &[Summary<'_>]) -> Value {
    let block = |(at, line): (usize, String)| json!({ "type": "TextBlock", "wrap": true, "spacing": if at == 0 { "Medium" } else { "None" }, "text": line });
    let open = |(at, summary): (usize, &Summary<'_>)| {
        if let Some(url) = &summary.page {
            let title = if summaries.len() > 1 { format!("Open no. {} in Muster", at + 1) } else { "Open in Muster".to_owned() };
            return Some(json!({ "type": "Action.OpenUrl", "title": title, "url": url }));
        }
        let url = summary.merge_request["url"].as_str()?;
        let (first, rest) = ForgeWords::of_url(url).merge_request.split_at(1);
        let number = match summary.merge_request["iid"].as_str() {
            Some(iid) if summaries.len() > 1 => format!(" {iid}"),
            _ => String::new(),
        };
        Some(json!({ "type": "Action.OpenUrl", "title": first.to_uppercase() + rest + &number, "url": url }))
    };
    let blocks: Vec<Value> =
        summaries.iter().flat_map(|summary| addressed(summary, mention::for_teams).into_iter().enumerate()).map(block).collect();
    let mut message = json!({
        "type": "message",
        "attachments": [{
            "contentType": "application/vnd.microsoft.card.adaptive",
            "contentUrl": null,
            "content": {
                "$schema": "http://adaptivecards.io/schemas/adaptive-card.json",
                "type": "AdaptiveCard",
                "version": "1.4",
                "body": blocks,
                "actions": summaries.iter().enumerate().filter_map(open).collect::<Vec<_>>(),
            },
        }],
    });
    let groups: BTreeSet<&str> = summaries.iter().flat_map(|summary| &summary.mentions).copied().collect();
    let entities: Vec<Value> = groups.into_iter().filter_map(mention::entity).collect();
    if !entities.is_empty() {
        message["attachments"][0]["content"]["msteams"] = json!({ "entities": entities });
    }
    message
}

/// Slack cannot escape its marks for bold, italic, struck and code text. So a similar character replaces a mark that could start one.
fn escape_for_slack(c: char, line: &mut String) {
    match (c, line.ends_with(|before: char| before.is_ascii_alphanumeric())) {
        ('*', _) => line.push('∗'),
        ('~', _) => line.push('∼'),
        ('`', _) => line.push('\''),
        ('_', false) => line.push('＿'),
        _ => escape_entities(c, line),
    }
}

fn escape_slack_code(c: char, line: &mut String) {
    escape_entities(if c == '`' { '\'' } else { c }, line);
}

fn escape_entities(c: char, line: &mut String) {
    match c {
        '&' => line.push_str("&amp;"),
        '<' => line.push_str("&lt;"),
        '>' => line.push_str("&gt;"),
        _ => line.push(c),
    }
}

/// Escapes the text of users, so that it cannot contain links, mentions or headings.
fn escape_markdown(c: char, line: &mut String) {
    if matches!(c, '\\' | '[' | ']' | '(' | ')' | '*' | '_' | '`' | '#' | '<' | '>' | '~') {
        line.push('\\');
    }
    line.push(c);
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

    fn body(form: Form, event: &Value) -> Value {
        of(form, &[(0, event)], None).remove(0).body
    }

    #[test]
    fn user_text_is_escaped_in_every_message_format() {
        let event = rejected("<!channel>\n[click](http://example.com)");
        assert_eq!(
            body(Form::Slack, &event)["text"],
            "The grant of db for ann is REJECTED, requested by ben: &lt;!channel&gt; [click](http://example.com). http://forge/1"
        );
        let card = &body(Form::Teams, &event)["attachments"][0]["content"];
        assert_eq!(
            card["body"][0]["text"],
            r"The grant of db for ann is REJECTED, requested by ben: \<!channel\> \[click\]\(http://example.com\)."
        );
        assert_eq!(card["actions"][0]["url"], "http://forge/1");
        assert_eq!(body(Form::Json, &event), event);
    }

    #[test]
    fn a_requesters_text_cannot_format_link_or_mention_in_a_message_to_owners() {
        let hostile = "*a* _b_ ~c~ `d`\n# e <!here> @channel <at>f</at> [g](https://h.example) www.i.example www.i.example?@ www.i.example,a@b \u{202e}";
        for kind in ["proposal.opened", "proposal.refused", "request.break_glass"] {
            let mut event = json!({ "type": kind, "proposal_id": "1", "action": "grant", "owners": ["bob_b@example.com"] });
            for name in ["subject_id", "target_key", "role", "requester", "request_reason", "reason"] {
                event[name] = json!(hostile);
            }
            let slack = body(Form::Slack, &event)["text"].as_str().expect("a text").to_owned();
            let card = body(Form::Teams, &event)["attachments"][0]["content"]["body"].take();
            let teams: Vec<&str> = card.as_array().expect("blocks").iter().filter_map(|block| block["text"].as_str()).collect();
            let unescaped = teams.join("\n").split('\\').map(|part| part.chars().skip(1).collect::<String>()).collect::<String>();
            for mark in ["*", " _", "~", "`", "\n#", "<", "@channel", "://", "www.i", "\u{202e}"] {
                assert!(!slack.contains(mark) && !unescaped.contains(mark), "{mark}: {slack}\n{unescaped}");
            }
            assert!(!unescaped.contains('[') && slack.matches("channel").count() == 5, "{slack}\n{unescaped}");
            assert_eq!(slack.contains("bob_b@example.com"), kind != "proposal.refused", "{slack}");
        }
    }

    #[test]
    fn each_chat_gets_the_mentions_of_a_rule_in_its_own_markup() {
        let event = |mention: &[&str]| json!({ "type": "review.overdue", "target_key": "db", "count": 2, "mention": mention });
        let slack = body(Form::Slack, &event(&["SRE", "U024BE7LH", "here", "leads:S0614TZR7"])).to_string();
        assert!(slack.contains("@SRE <@U024BE7LH> <!here> <!subteam^S0614TZR7> The review"), "{slack}");
        let card = body(Form::Teams, &event(&["bob@x.org", "leads:MjQz==", "sre"]))["attachments"][0]["content"].take();
        assert!(card["body"].to_string().contains("<at>bob@x.org</at> <at>leads</at> @sre The review"), "{card}");
        let entities = json!([
            { "type": "mention", "text": "<at>bob@x.org</at>", "mentioned": { "id": "bob@x.org", "name": "bob@x.org" } },
            { "type": "mention", "text": "<at>leads</at>", "mentioned": { "id": "MjQz==", "name": "leads", "type": "tag" } },
        ]);
        assert_eq!(card["msteams"]["entities"], entities);
    }

    #[test]
    fn a_message_names_its_repository_once_and_a_group_in_words() {
        let event = json!({
            "type": "proposal.opened", "action": "change", "target_key": "default-in:infra", "partition": "infra",
            "repository": "acme/infra", "values": [], "owners": ["group:acme:leads"],
        });
        let text = body(Form::Slack, &event).to_string();
        assert!(text.matches("infra").count() == 1 && text.contains("approve: the members of acme:leads."), "{text}");
    }

    #[test]
    fn a_value_can_be_copied_and_cannot_leave_its_code() {
        let event = |kind: &str, new: &str| {
            json!({
                "type": kind, "action": "change", "target_key": "default", "request_reason": "release 1.5.0",
                "values": [{ "path": "a.yaml", "key": "image.tag", "old": "1.4.0", "new": new }],
            })
        };
        for kind in ["proposal.opened", "request.merged"] {
            for value in ["1.5.0", "registry.example/shop:v1.5-rc.a", "@acme/shop"] {
                for form in [Form::Slack, Form::Teams] {
                    let text = body(form, &event(kind, value)).to_string();
                    assert!(text.contains(&format!("a · 1.4.0 → {value}")) && !text.contains('\u{2060}'), "{text}");
                }
            }
        }
        let text = body(Form::Slack, &event("proposal.opened", "~1.* `<!here>\u{202e} https://a")).to_string();
        assert!(text.contains("`a · 1.4.0 → ~1.* '&lt;!here&gt;\u{fffd} https[:]//a`."), "{text}");
    }

    #[test]
    fn many_proposals_of_one_rule_share_a_summary_with_a_link_to_the_page() {
        let opened = |number: usize| {
            json!({
                "id": number.to_string(), "type": "proposal.opened", "proposal_id": number.to_string(), "partition": "hr", "rule": "db",
                "action": "grant", "subject_id": format!("p{number}"), "target_key": "db",
            })
        };
        let texts = |count: usize| {
            let events: Vec<Value> = (0..count).map(opened).collect();
            let messages = of(Form::Slack, &events.iter().enumerate().collect::<Vec<_>>(), Some("http://muster"));
            messages.iter().map(|message| message.body["text"].as_str().expect("a text").to_owned()).collect::<Vec<_>>()
        };
        let one = |number: usize| format!("Approval needed: grant of db for p{number}. http://muster/#/proposals/{number}");
        assert_eq!(texts(2), [format!("{}\n\n{}", one(0), one(1))]);
        let many = texts(1_000);
        assert!(many.len() == 1 && many[0].starts_with("Partition hr: 1000 proposals opened. http://muster/\n"), "{many:?}");
    }

    #[test]
    fn the_link_of_a_card_has_the_word_of_its_forge() {
        for (url, title) in [("http://forge/a/b/-/merge_requests/1", "Merge request"), ("http://forge/a/b/pulls/1", "Pull request")] {
            let card = body(Form::Teams, &json!({ "merge_request": { "url": url } }));
            assert_eq!(card["attachments"][0]["content"]["actions"][0]["title"], title);
        }
    }

    #[test]
    fn long_values_never_make_a_message_too_large_and_each_event_is_in_one_message() {
        let event = |number: usize| {
            let mut event = rejected(&"<".repeat(1024));
            for name in ["subject_id", "target_key", "requested_by"] {
                event[name] = json!("<".repeat(255));
            }
            event["id"] = json!(number.to_string());
            event["batch_id"] = json!((number % 7).to_string());
            event
        };
        let events: Vec<Value> = (0..100).map(event).collect();
        for form in [Form::Slack, Form::Teams] {
            let messages = of(form, &events.iter().enumerate().collect::<Vec<_>>(), None);
            assert!(messages.iter().all(|message| message.body.to_string().len() < 20_000));
            let mut covered: Vec<usize> = messages.into_iter().flat_map(|message| message.covers).collect();
            covered.sort_unstable();
            assert_eq!(covered, (0..100).collect::<Vec<_>>());
        }
    }
}
