//! The processor time of the server for ten times the images, and for ten times the services. It leaves out MySQL and the forge,
//! unless a test says otherwise.

use std::time::Instant;

use muster_tests::goals;

use super::Shop;

const RATIO_MAX: u64 = 12;

impl Shop {
    /// The clock ticks of the server for so many runs of a command.
    async fn ticks_for(&self, runs: u64, line: &str, said: &str) -> u64 {
        self.expect("olga", line, 0, said).await;
        let before = self.server.processor_ticks();
        for _ in 0..runs {
            self.expect("olga", line, 0, said).await;
        }
        self.server.processor_ticks() - before
    }
}

/// The small case runs ten times as often, so both take many ticks.
async fn compare(what: &str, small: usize, ticks: impl AsyncFn(usize, u64) -> u64) {
    let [few, many] = [ticks(small, 30).await, ticks(small * 10, 3).await];
    let tenths = many * 100 / few.max(1);
    let measured = format!("{}.{} ({} and {} ms)", tenths / 10, tenths % 10, few * 10 / 30, many * 10 / 3);
    goals::report(what, &measured, &RATIO_MAX.to_string(), tenths <= RATIO_MAX * 10);
    assert!(tenths <= RATIO_MAX * 10, "{what}: {measured}");
}

#[tokio::test]
#[ignore = "it measures times: make bench-growth"]
async fn the_time_for_the_images_of_one_file_reaches_its_goal() {
    let ticks = async |images: usize, runs: u64| {
        let items: String = (0..images).map(|number| format!("  - name: acme/app-{number}\n    newTag: VERSION\n")).collect();
        let file = ("apps/ENV/kustomization.yaml", &*format!("images:\n{items}"));
        let shop = Shop::with_entries("- files: 'apps/{environment}/kustomization.yaml'", &[file]).await;
        shop.ticks_for(runs, "promote --all --from staging --to prod --dry-run", &format!("would promote {images} services")).await
    };
    compare("processor time of `promote --all` for 300 images in one file, against 30", 30, ticks).await;
}

#[tokio::test]
#[ignore = "it measures times: make bench-growth"]
async fn the_time_for_the_table_of_all_services_reaches_its_goal() {
    let ticks = async |services: usize, runs: u64| {
        let paths = (0..services).flat_map(|number| ["values", "values-ENV"].map(|name| format!("apps/app-{number}/{name}.yaml")));
        let paths = Vec::from_iter(paths);
        let files = Vec::from_iter(paths.iter().map(|path| (path.as_str(), "image:\n  tag: VERSION\n")));
        let shop = Shop::with_entries("- files: ['apps/{service}/values.yaml', 'apps/{service}/values-{environment}.yaml']", &files).await;
        shop.ticks_for(runs, "deploys", &format!("app-{}\tprod", services - 1)).await
    };
    compare("processor time of `deploys` for 800 services, against 80", 80, ticks).await;
}

#[tokio::test]
#[ignore = "it measures times: make bench-growth"]
async fn the_time_for_the_aliases_of_one_file_reaches_its_goal() {
    let ticks = async |aliases: usize, runs: u64| {
        let items: String = (0..aliases).map(|number| format!("job-{number}:\n  <<: *base\n")).collect();
        let text = format!("base: &base\n  image:\n    repository: acme/shop\n    tag: VERSION\n{items}");
        let shop = Shop::with_entries("- name: shop\n  files: 'apps/{environment}/values.yaml'", &[("apps/ENV/values.yaml", &text)]).await;
        shop.ticks_for(runs, "promote shop --from staging --to prod --anchors --dry-run", "would promote").await
    };
    compare("processor time of `promote` for 1,000 aliases in one file, against 100", 100, ticks).await;
}

/// Each service has a shared file, and one for each environment.
async fn with_services(count: usize) -> Shop {
    let paths = (0..count).flat_map(|number| ["base", "ENV"].map(|folder| format!("envs/{folder}/app-{number}/values.yaml")));
    let paths = Vec::from_iter(paths);
    let files = Vec::from_iter(paths.iter().map(|path| (path.as_str(), "image:\n  tag: VERSION\n")));
    // The intervals of a real server. Each sweep reads all open proposals, so one each second would count their number twice.
    let shop = Shop::with_settings(&[], &[("SWEEP_EVERY_S", "60"), ("ROUND_EVERY_S", "60")]).await;
    shop.after_entries("- files: ['envs/base/{service}/values.yaml', 'envs/{environment}/{service}/values.yaml']", &files).await
}

#[tokio::test]
#[ignore = "it measures times: make bench-growth"]
async fn the_time_for_a_deploy_by_name_reaches_its_goal() {
    let ticks = async |services: usize, runs: u64| {
        with_services(services).await.ticks_for(runs, "set app-7 --env staging 3.0.0 --dry-run", "envs/staging/app-7/values.yaml").await
    };
    compare("processor time of a deploy by name among 1,000 services, against 100", 100, ticks).await;
}

#[tokio::test]
#[ignore = "it measures times: make bench-growth"]
async fn the_time_for_a_promotion_with_its_approval_reaches_its_goal() {
    // A promotion cannot be repeated. The pause keeps the rounds out of the time.
    let ticks = async |services: usize, runs: u64| {
        let shop = with_services(services).await;
        shop.expect("olga", "pause -m measure", 0, "").await;
        let before = shop.server.processor_ticks();
        let id = shop.promotion("ann", "--all").await;
        shop.expect("bob", &format!("approve {id} --yes"), 0, "").await;
        let ticks = shop.server.processor_ticks() - before;
        assert_eq!(shop.journey.world.count("merge_batch_request").await.to_string(), services.to_string());
        ticks * runs
    };
    compare("processor time of `promote --all` and its approval for 1,000 services, against 100", 100, ticks).await;
}

#[tokio::test]
#[ignore = "it measures times: make bench-growth"]
async fn the_time_for_an_earlier_table_reaches_its_goal() {
    let ticks = async |services: usize, runs: u64| {
        let shop = with_services(services).await;
        let line = format!("deploys --at {}", shop.watched_time().await);
        shop.ticks_for(runs, &line, &format!("app-{}\tprod", services - 1)).await
    };
    compare("processor time of `deploys --at` for 1,000 services, against 100", 100, ticks).await;
}

/// MySQL does most of this work, so the test takes the whole time of the command.
#[tokio::test]
#[ignore = "it measures times: make bench-growth"]
async fn the_time_for_the_accesses_of_a_day_reaches_its_goal() {
    let ticks = async |services: usize, runs: u64| {
        let shop = Shop::new(&[]).await;
        let paths = Vec::from_iter((0..services).map(|number| format!("access/app-{number}/ann.json")));
        shop.commit(&Vec::from_iter(paths.iter().map(|path| (path.as_str(), "{}\n")))).await;
        let line = format!("accesses --at {:.10}", shop.watched_time().await);

        let begun = Instant::now();
        for _ in 0..runs {
            assert_eq!(shop.expect("olga", &line, 0, "").await.out.lines().count(), services);
        }
        u64::try_from(begun.elapsed().as_millis() / 10).expect("a short time")
    };
    compare("time of `accesses --at DAY` for the accesses to 1,000 services, against 100", 100, ticks).await;
}
