//! A held environment keeps its value from the held key, whichever file or partition a change comes from.

use std::time::Duration;

use local::gitlab::{Fault, FaultEffect, PipelinePlan};
use muster_tests::deadline::until;

use super::layouts::INHERITING;
use super::{Shop, path};

const HELD: &str = "prod gets a held value";

fn set(service: &str, words: &str) -> String {
    format!("set {} {words} --create", path(service))
}

impl Shop {
    /// Returns the request. Its pipeline does not end, and later pipelines pass.
    async fn leave_open(&self, line: &str) -> String {
        let forge = &self.journey.forge;
        let earlier = forge.merge_requests().len();
        forge.set_pipeline(PipelinePlan::pass(Duration::from_secs(3_600)));
        let request = self.send("olga", line).await;
        until("an armed merge request", async || forge.merge_requests().get(earlier).filter(|open| open.auto_merge).map(drop)).await;
        forge.set_pipeline(PipelinePlan::pass(Duration::from_millis(50)));
        request
    }
}

#[tokio::test]
async fn no_override_takes_an_environment_out_of_a_hold() {
    let shop = Shop::declaring(&INHERITING).await;
    shop.expect("olga", &set("base/cart", "image.tag=v0 --hold --wait"), 0, "").await;

    for words in ["image.tag=v0", "image:=null", "image=a/cart:v9"] {
        shop.expect("olga", &set("prod/cart", &format!("{words} --wait")), 8, HELD).await;
    }

    shop.expect("olga", &set("prod/cart", "replicas=6 --wait"), 0, "").await;
    shop.expect("olga", &set("staging/cart", "image.tag=v3 --wait"), 0, "").await;
    assert_eq!(shop.text("prod/cart"), "replicas: 6");
    shop.expect("olga", &set("prod/cart", "image.pullPolicy=Always --wait"), 0, "").await;
}

#[tokio::test]
async fn a_hold_stops_the_open_batch_of_another_partition() {
    for (words, code, said) in [("image.tag=v2", 8, HELD), ("replicas=6", 0, "")] {
        let shop = Shop::declaring(&INHERITING).await;
        shop.expect(
            "olga",
            "partition set default --allow access/ --allow envs/base/ --allow envs/staging/ --allow envs/prod/ -m split",
            0,
            "",
        )
        .await;
        shop.expect("olga", "partition split prod --folder envs/prod/ -m split", 0, "").await;
        let open = shop.leave_open(&set("prod/cart", words)).await;

        shop.expect("olga", &set("base/cart", "image.tag=v0 --hold --wait"), 0, "").await;

        shop.expect("olga", &format!("watch {open}"), code, said).await;
        assert!(!shop.text("prod/cart").contains("tag"));
    }
}

#[tokio::test]
async fn a_released_rollback_passes_no_hold() {
    let shop = Shop::declaring(&INHERITING).await;
    shop.expect("olga", &set("base/cart", "image.tag=v3 --wait"), 0, "").await;
    shop.expect("olga", &set("staging/cart", "image.tag- --hold --wait"), 0, "").await;
    shop.expect("olga", "pause -m wait", 0, "").await;
    let rollback = shop.send("olga", &format!("rollback {} --yes", path("base/cart"))).await;
    shop.expect("olga", &format!("release {} image.tag", path("base/cart")), 0, "").await;
    shop.expect("olga", "resume -m go", 0, "").await;

    shop.expect("olga", &format!("watch {rollback}"), 8, "staging gets a held value").await;
}

#[tokio::test]
async fn the_removal_of_a_partition_fails_while_its_merge_request_can_merge() {
    let shop = Shop::declaring(&INHERITING).await;
    shop.leave_open(&set("prod/cart", "replicas=6")).await;
    shop.journey.forge.inject(Fault::new("PUT", "/merge_requests/", FaultEffect::Cut { after_effect: false }).times(1_000));

    shop.expect("olga", "partition remove default -m over --yes", 1, "it can still merge").await;
}
