//! Promotions that were sent. Commands that take the id of a request or a proposal also take that of a promotion.

use api::sent_promotions::{RolledBack, SentPromotion, SentService};
use uuid::{Uuid, Version};

use super::describe;
use crate::client::failure::{Failure, Kind};
use crate::client::{Answer, Call, Client};
use crate::moment::at;
use crate::screen::{SHORT_ID, Screen};

pub fn path(id: &str) -> String {
    format!("/promotions/{id}")
}

pub async fn read(client: &Client, id: &str) -> Result<Answer<SentPromotion>, Failure> {
    client.read(Call::get(path(id))).await
}

/// `None`: this is neither the whole nor the short id of a promotion that the caller may see.
pub async fn find(client: &Client, typed: &str) -> Result<Option<Answer<SentPromotion>>, Failure> {
    if let Ok(id) = Uuid::parse_str(typed) {
        let is_of_promotion = id.get_version() == Some(Version::Custom);
        return if is_of_promotion { read(client, &id.to_string()).await.map(Some) } else { Ok(None) };
    }
    if typed.len() != SHORT_ID || !typed.bytes().all(|byte| byte.is_ascii_hexdigit()) {
        return Ok(None);
    }
    match read(client, typed).await {
        Err(failure) if failure.kind() == Kind::NotFound => Ok(None),
        found => found.map(Some),
    }
}

pub fn show(promotion: &SentPromotion, screen: &Screen) {
    let mut reasons: Vec<String> = promotion.services.iter().filter_map(|service| service.reason.clone()).collect();
    reasons.dedup();
    screen.facts(&[
        ("promotion", Some(promotion.promotion_id.clone())),
        ("from", Some(promotion.from.clone())),
        ("to", Some(promotion.to.clone())),
        ("asked by", Some(promotion.requester.clone())),
        ("reason", describe::joined(&reasons, "; ")),
        ("asked", Some(at(&promotion.created_at))),
        ("hash", promotion.hash.clone()),
    ]);

    for service in &promotion.services {
        screen.say(&format!("\n{}", state(service, screen)));
        for line in service.values.iter().map(describe::changed_value).chain(service.changes.iter().cloned()) {
            screen.say(&format!("  {line}"));
        }
        if !service.approved_by.is_empty() {
            screen.say(&format!("  approved by {}", service.approved_by.join(", ")));
        }
    }
}

/// Such as `cart (5be01c77) is OPEN, with 0 of 1 approvals; its approvers: bob`.
pub fn state(service: &SentService, screen: &Screen) -> String {
    let state = format!("{} ({}) is {}", service.service, screen.id(service.id()), service.status);
    match (&service.approvals, &service.why) {
        (Some(approvals), _) => {
            format!(
                "{state}, with {} of {} approvals; its approvers: {}",
                approvals.given,
                approvals.needed,
                approvals.approvers.join(", ")
            )
        }
        (None, Some(why)) => format!("{state}: {why}"),
        (None, None) => match &service.rolled_back {
            Some(rollback) => format!("{state}, and was {}", rolled_back(rollback)),
            None => state,
        },
    }
}

/// Such as `rolled back by olga on 2027-01-31 09:00 UTC`.
pub fn rolled_back(rollback: &RolledBack) -> String {
    let by = rollback.by.as_ref().map(|name| format!(" by {name}")).unwrap_or_default();
    format!("rolled back{by} on {}", at(&rollback.at))
}

/// A failure that names each of these services, if there is one. The answer is printed already.
pub fn none_of<'s>(what: &str, services: impl Iterator<Item = &'s SentService>, screen: &Screen) -> Result<(), Failure> {
    let lines: Vec<String> = services.map(|service| state(service, screen)).collect();
    if lines.is_empty() { Ok(()) } else { Err(Failure::new(Kind::No, format!("{what}:\n- {}", lines.join("\n- "))).shown()) }
}
