//! Rolls back the merged services of a promotion. A repeated command goes on with those that are left.

use api::sent_promotions::{SentPromotion, SentService};
use serde_json::json;

use super::{Rollback, roll_back_named};
use crate::client::Client;
use crate::client::failure::{Failure, Kind};
use crate::commands::base::{describe, promotions};
use crate::screen::Screen;

pub(super) async fn rollback(client: &Client, rollback: Rollback, promotion: &SentPromotion, screen: &Screen) -> Result<(), Failure> {
    let id = screen.id(&promotion.promotion_id);
    let merged: Vec<&SentService> = promotion.services.iter().filter(|service| service.is_merged()).collect();
    if merged.is_empty() {
        let next = format!("See its services: muster show {id}\nStop those that wait: muster withdraw {id}");
        return Err(Failure::new(Kind::NotFound, "no service of this promotion has merged").then(&next));
    }

    let mut left = Vec::new();
    for service in merged {
        match service.rolled_back.as_ref().filter(|earlier| earlier.is_in_force) {
            Some(earlier) => screen.progress(&format!("{} was already {}.", service.service, promotions::rolled_back(earlier))),
            None => left.push(service),
        }
    }
    let rolled_back = roll_back_services(client, rollback, &left, format!("muster release {id}"), screen).await;

    let underway = promotion.others_underway + promotion.services.iter().filter(|service| service.is_underway).count();
    if underway == 0 {
        return rolled_back;
    }
    let can_land = format!(
        "{} of this promotion can still land. Its sender or an operator can stop that: muster withdraw {id}",
        describe::counted(underway, "service")
    );
    Err(rolled_back.map_or_else(|failure| failure.then(&can_land), |()| Failure::new(Kind::No, can_land.clone()).shown()))
}

async fn roll_back_services(
    client: &Client,
    rollback: Rollback,
    services: &[&SentService],
    release: String,
    screen: &Screen,
) -> Result<(), Failure> {
    let mut ids = services.iter().map(|service| service.id().to_owned());
    let Some(named) = ids.next() else {
        screen.answer(&json!({ "rollbacks": [] }), |screen| screen.say("Nothing was sent, because the rollback is done."));
        return Ok(());
    };
    let only_key = ids.next();

    // The name is part of an idempotency key, so two requests must not share it.
    let has_own_name = |service: &&&SentService| services.iter().filter(|other| other.service == service.service).count() == 1;
    let names = services.iter().filter(has_own_name).map(|service| (service.id().to_owned(), service.service.clone())).collect();
    let rollback = Rollback { named, only_key, more: ids.collect(), release: Some(release), services: names, ..rollback };
    Box::pin(roll_back_named(client, rollback, screen)).await
}
