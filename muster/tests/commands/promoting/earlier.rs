//! `muster deploys --at`, and the words of `muster accesses` about the past.

use model::paths::SERVICES_FILE;
use serde_json::{Value, json};

use super::layouts::{INHERITING, LAYOUT};
use super::{Shop, path};

impl Shop {
    async fn now(&self) -> String {
        self.journey.world.scalar("SELECT DATE_FORMAT(CURRENT_TIMESTAMP(6), '%Y-%m-%dT%H:%i:%s.%fZ')", ()).await
    }

    /// A time between two reads of the branch that find the same head.
    pub(super) async fn watched_time(&self) -> String {
        self.expect("olga", "adopt -m read", 0, "").await;
        let time = self.now().await;
        // Only a sweep stores the time of a read that finds nothing new.
        let world = &self.journey.world;
        let is_read = format!("branch_position WHERE read_at > '{}'", time.trim_end_matches('Z'));
        muster_tests::deadline::until("a later read", async || {
            world.sql("UPDATE branch_position SET swept_at = NULL", ()).await;
            self.journey.sweep().await;
            (world.count(&is_read).await > 0).then_some(())
        })
        .await;
        time
    }

    fn head(&self) -> String {
        self.journey.forge.git(&["rev-parse", "main"]).expect("a head").trim().to_owned()
    }

    async fn branch_at(&self, person: &str, time: &str) -> Value {
        self.expect(person, &format!("deploys --at {time} --json"), 0, "").await.json()["branches"][0].clone()
    }
}

#[tokio::test]
async fn an_earlier_table_has_the_files_and_the_layout_of_its_commit() {
    let shop = Shop::declaring(&[INHERITING[0], INHERITING[1], INHERITING[2], ("prod/mail", "imageTag: v7\n")]).await;
    let (then, commit) = (shop.watched_time().await, shop.head());
    let table = shop.expect("olga", "deploys", 0, "inherited").await.out;

    shop.expect("olga", "set cart --env prod v9 --hold -m slow --wait", 0, "").await;
    let mail = path("prod/mail");
    let without_prod = LAYOUT.replace("staging, prod", "dev, staging");
    let later = [(mail.as_str(), None), (SERVICES_FILE, Some(without_prod.as_str()))];
    shop.journey.forge.push_as("dora", "main", &later, "By hand").await.expect("a push");
    shop.expect("olga", "adopt -m read", 0, "").await;

    let earlier = shop.expect("olga", &format!("deploys --at {then}"), 0, &format!("the branch was at commit {commit:.12}.")).await;
    assert_eq!(earlier.out, table);
    shop.expect("olga", &format!("deploys mail --at {then}"), 0, "mail\tprod\tv7").await;
    shop.expect("olga", &format!("deploys male --at {then}"), 4, "mail").await;

    // The shared file is not his, so he cannot tell what prod had inherited.
    let of_cy = shop.branch_at("cy", &then).await;
    let only = json!({ "environment": "staging", "path": path("staging/cart"), "key": "image.tag", "value": "v2", "is_inherited": false });
    assert_eq!(json!([of_cy["commit"], of_cy["rows"][0]["values"], of_cy["rows"][1]]), json!([commit, [only], null]));
    shop.expect("eve", &format!("deploys --at {then}"), 4, "no service that you may read").await;
}

#[tokio::test]
async fn a_date_of_a_commit_counts_only_between_two_reads() {
    let shop = Shop::new(&[("prod/cart", "imageTag: v1\n")]).await;
    let first = shop.head();
    shop.push("prod/cart", "imageTag: v2\n").await;
    let second = shop.head();
    let world = &shop.journey.world;
    shop.watched_time().await;

    // Muster saw the first commit long ago, and the second one only after a stop.
    world.sql("DELETE FROM branch_head WHERE head_sha <> ?", (&second,)).await;
    let long_ago = "INSERT INTO branch_head (project, target_branch, head_sha, at) SELECT project, target_branch, ?, '2020-01-01' FROM branch_position";
    world.sql(long_ago, (&first,)).await;
    world.sql("UPDATE branch_head SET earlier_sha = ?, earlier_at = '2020-02-01' WHERE head_sha = ?", (&first, &second)).await;
    let seen =
        world.scalar::<String>("SELECT DATE_FORMAT(MAX(at) - INTERVAL 1 MICROSECOND, '%Y-%m-%dT%H:%i:%s.%fZ') FROM branch_head", ()).await;

    for (time, commit, doubt) in
        [("2020-01-15", &first, None), ("2020-03-01", &first, Some(&second)), (seen.as_str(), &second, Some(&second))]
    {
        let branch = shop.branch_at("olga", time).await;
        assert_eq!(json!([branch["commit"], branch["unseen_move"]["to_commit"]]), json!([commit, doubt]), "{time}");
    }
    shop.expect("olga", "deploys --at 2020-03-01", 0, "Muster is not sure: it saw").await;

    let before = shop.expect("olga", "deploys cart --at 2019-01-01", 0, "Its records begin later, at 2020-01-01 00:00 UTC").await;
    assert_eq!(before.out, "");
    shop.expect("olga", "deploys --at 2999-01-01", 2, "is in the future").await;

    shop.expect("olga", "accesses --at 2999-01-01", 2, "--at: the time is in the future").await;
    shop.expect("olga", "accesses --target bd --since 1h", 0, "Muster knows no target bd").await;
    let unknown = shop.expect("olga", "accesses --target bd --at 2019-01-01 --json", 4, "").await.json();
    assert_eq!(json!([unknown["is_unknown_target"], unknown["gaps"][0]["partition"]]), json!([true, "default"]));
    assert_eq!(shop.expect("olga", "accesses --target bd --json", 0, "").await.json(), json!([]));
    shop.expect("olga", "accesses --since 2999-01-01 --until 2999-01-01", 2, "--since: the time is in the future").await;
    shop.expect("olga", "accesses --at 2019-01-01 --csv", 0, "NOT COMPLETE: The records of the partition default").await;
    shop.expect("olga", &format!("deploys --at {seen:.10}"), 0, "cart\tprod\tv2").await;
}

#[tokio::test]
async fn the_records_of_a_target_are_complete_only_from_its_adoption() {
    let shop = Shop::new(&[]).await;
    shop.journey.world.sql("UPDATE merge_partition SET created_at = '2020-01-01'", ()).await;
    // Muster has not seen the commit of this entry.
    shop.journey.world.sql("UPDATE merge_partition SET allowed_prefixes = '[\"envs/\"]'", ()).await;
    shop.commit(&[("access/db/ann.json", "{}\n")]).await;
    shop.watched_time().await;
    shop.journey.world.sql("UPDATE merge_partition SET allowed_prefixes = '[\"access/\", \"envs/\"]'", ()).await;
    let adopted = shop.watched_time().await;

    shop.expect("olga", "accesses --target db --at 2021-01-01", 0, "are complete only from").await;
    let today = shop.expect("olga", &format!("accesses --target db --at {adopted:.10}"), 0, "ann\tdb\tACTIVE").await;
    assert_eq!(today.out.split('\t').count(), 12, "a day has the column for the end");
    let since = shop.expect("olga", &format!("accesses --target db --since {adopted}"), 0, "ann\tdb").await;
    assert!(!since.err.contains("complete"), "{since:?}");

    let listed = async |options: &str| shop.expect("olga", &format!("accesses --target db {options} --json"), 0, "").await.json();
    assert_eq!(listed("--since 2021-01-01").await[0]["gaps"][0]["partition"], "default");
    assert_eq!(listed(&format!("--since {adopted}")).await[0]["gaps"], Value::Null);
    assert_eq!(listed(&format!("--since {adopted} --person bo")).await, json!([]));
}

#[tokio::test]
async fn a_secret_pattern_for_the_new_path_of_a_file_hides_its_past() {
    let shop = Shop::new(&[("prod/cart", "imageTag: v1\n"), ("prod/mail", "imageTag: v7\n")]).await;
    let request = shop.send("olga", &format!("set {} imageTag=v4711 --wait", path("prod/cart"))).await;
    let then = shop.watched_time().await;
    let (old, new, text) = (path("prod/cart"), path("prod/basket"), "imageTag: v4711\n");
    shop.journey.forge.push_as("dora", "main", &[(old.as_str(), None), (new.as_str(), Some(text))], "Move").await.expect("a push");
    shop.expect("olga", "adopt -m read", 0, "").await;
    let readers = [format!("deploys --at {then}"), format!("show {request}"), "log".to_owned()];
    for line in &readers {
        shop.expect("olga", line, 0, "v4711").await;
    }

    shop.expect("olga", &format!("partition set default --secret {new}:imageTag -m hide"), 0, "").await;

    for line in &readers {
        let done = shop.expect("olga", &format!("{line} --json"), 0, "").await;
        assert!(!done.out.contains("v4711"), "{line}: {done:?}");
    }
    shop.expect("olga", &readers[0], 0, "mail\tprod\tv7").await;
}
