//! `muster holds`: lists the held keys.

use api::holds::Hold;

use super::held::{call, keys};
use crate::client::failure::Failure;
use crate::client::{Answer, Call, Client};
use crate::commands::base::repository::{Label, label_all};
use crate::moment::since;
use crate::screen::Screen;

pub async fn holds(client: &Client, screen: &Screen) -> Result<(), Failure> {
    let mut holds = call(client, Call::get("/holds")).await?;
    label_all(client, &mut holds).await;
    let has_one_partition = holds.iter().all(|hold| hold.partition == holds[0].partition);
    let row = |hold: &Answer<Hold>| {
        let time = if screen.is_terminal() { since(&hold.created_at) } else { hold.created_at.clone() };
        let partition = if screen.is_terminal() && has_one_partition { String::new() } else { hold.partition.clone() };
        let reason = hold.reason.clone().unwrap_or_default();
        let file = if screen.is_terminal() { Label::of(&hold.json).after(&hold.path) } else { hold.path.clone() };
        [file, keys(hold), hold.holder.clone(), reason, time, partition, screen.id(&hold.operation_id).to_owned()]
    };
    screen.answer(&Answer::array(&holds), |screen| {
        screen.table(&["FILE", "KEYS", "HOLDER", "REASON", "SINCE", "PARTITION", "ID"], holds.iter().map(row));
        if screen.is_terminal() {
            for hold in holds.iter().filter(|hold| hold.has_failed) {
                screen.say(&format!("Request {} is FAILED, so its value is not in {}.", screen.id(&hold.operation_id), hold.path));
            }
            screen.say(if holds.is_empty() { "Nothing is held." } else { "\nEnd a hold: muster release FILE" });
        }
    });
    Ok(())
}
