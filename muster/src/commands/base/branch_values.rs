//! The part of `muster adopt` and `muster setup` that records what is deployed.

use api::ops::branch::AdoptedValues;
use api::ops::orders::AdoptValues;

use super::orders::Signed;
use super::paged::{InParts, all_parts};
use super::phrases::counted;
use crate::client::Client;
use crate::client::failure::Failure;
use crate::screen::Screen;

/// Returns the number of new values, and says it unless it is zero.
pub async fn adopt_values(client: &Client, partitions: &[String], signed: &Signed, screen: &Screen) -> Result<usize, Failure> {
    let mut count = 0;
    for partition in partitions {
        let order = AdoptValues { partition: partition.clone(), only_values: true, after: None };
        count += all_parts(client, order, Some(signed), screen).await?.typed.new_values;
    }

    if count > 0 && !screen.is_json() {
        let verb = if signed.dry_run { "The command would record" } else { "Recorded" };
        screen.say(&format!("{verb} {} of images and charts.", counted(count, "version")));
    }
    Ok(count)
}

impl InParts for AdoptValues {
    fn after(&mut self) -> &mut Option<String> {
        &mut self.after
    }

    fn next(answer: &AdoptedValues) -> Option<&String> {
        answer.next.as_ref()
    }

    fn add(answer: &mut AdoptedValues, earlier: AdoptedValues) {
        answer.new_values += earlier.new_values;
    }

    fn progress(sum: &AdoptedValues) -> String {
        format!("So far {} of images and charts", counted(sum.new_values, "version"))
    }
}
