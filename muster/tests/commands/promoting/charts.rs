//! A chart stays valid after a promotion and a rollback. Real Helm makes its lock, and judges it.

use super::Shop;
use super::rendered::{check_out, run_tool, write};

const CHART: &str = "apps/shop/prod/Chart.yaml";
const LOCK: &str = "apps/shop/prod/Chart.lock";
const TWO_ALIASES: [&str; 2] = ["alias: web", "alias: worker"];

type Files = Vec<(String, String)>;

fn library(version: &str) -> (String, String) {
    ("apps/lib/Chart.yaml".to_owned(), format!("apiVersion: v2\nname: lib\nversion: {version}\n"))
}

/// `Chart.yaml` and `Chart.lock`, while the library has this version. The chart has one dependency for each of `members`.
fn chart_with(environment: &str, wanted: &str, version: &str, members: &[&str]) -> Files {
    let dependency = |member: &&str| format!("  - name: lib\n    version: {wanted}\n    repository: file://../../lib\n    {member}\n");
    let chart =
        format!("apiVersion: v2\nname: shop\nversion: 0.1.0\ndependencies:\n{}", members.iter().map(dependency).collect::<String>());
    let [chart_path, lock_path] = ["yaml", "lock"].map(|extension| format!("apps/shop/{environment}/Chart.{extension}"));

    let folder = tempfile::tempdir().expect("a folder");
    let (library_path, library) = library(version);
    write(folder.path(), &[(&library_path, &library), (&chart_path, &chart)]);
    run_tool(folder.path(), &format!("helm dependency update apps/shop/{environment}"));
    let lock = std::fs::read_to_string(folder.path().join(&lock_path)).expect("a lock");
    vec![(chart_path, chart), (lock_path, lock)]
}

fn chart(environment: &str, version: &str) -> Files {
    chart_with(environment, version, version, &["enabled: true"])
}

impl Shop {
    async fn commit_files(&self, files: &[(String, String)]) {
        self.commit(&Vec::from_iter(files.iter().map(|(path, text)| (path.as_str(), text.as_str())))).await;
    }

    /// Muster has read the files.
    async fn with_charts(files: &[Files]) -> Self {
        let shop = Self::new(&[]).await;
        shop.commit_files(&files.concat()).await;
        shop.expect("olga", "adopt -m charts", 0, "").await;
        shop
    }

    /// Helm accepts the lock of production, and takes this version of the library for it.
    fn assert_builds(&self, version: &str) {
        let folder = check_out(self);
        let (path, text) = library(version);
        write(folder.path(), &[(&path, &text)]);
        run_tool(folder.path(), "helm dependency build apps/shop/prod");
        assert!(self.journey.file_on_main(LOCK).expect("the lock").contains(&format!("version: {version}")));
    }
}

#[tokio::test]
async fn the_lock_goes_with_the_dependencies_in_a_promotion_and_its_rollback() {
    for members in [&["enabled: true"][..], &TWO_ALIASES] {
        let old = chart_with("prod", "1.0.0", "1.0.0", members);
        let shop = Shop::with_charts(&[old.clone(), chart_with("staging", "2.0.0", "2.0.0", members)]).await;

        shop.promote("olga", "--all --yes --wait", 0, "Chart.lock digest").await;
        shop.assert_builds("2.0.0");
        shop.expect("olga", &format!("rollback {CHART} --yes --wait"), 0, "2.0.0 → 1.0.0").await;
        assert_eq!(shop.journey.file_on_main(LOCK).expect("the lock"), old[1].1.trim_end());

        shop.expect("olga", &format!("release {CHART}"), 0, "Released").await;
        shop.journey.forge.push_as("dora", "main", &[("apps/shop/staging/Chart.lock", None)], "No lock").await.expect("a push");
        shop.promote("olga", "--all --yes --rolled-back", 1, "apps/shop/prod/Chart.lock would not fit").await;
    }
}

#[tokio::test]
async fn the_lock_of_a_commit_by_hand_returns_with_its_chart() {
    for (members, named) in [(&["enabled: true"][..], "shop --env prod"), (&["enabled: true"], CHART), (&TWO_ALIASES, CHART)] {
        let shop = Shop::with_charts(&[chart_with("prod", "1.0.0", "1.0.0", members), chart("staging", "1.0.0")]).await;
        for version in ["2.0.0", "3.0.0"] {
            shop.commit_files(&chart_with("prod", version, version, members)).await;
        }

        for version in ["2.0.0", "1.0.0"] {
            shop.expect("olga", &format!("rollback {named} --yes --wait"), 0, "Chart.lock digest").await;
            shop.assert_builds(version);
        }
    }
}

#[tokio::test]
async fn a_lock_that_a_bot_has_updated_in_a_later_commit_returns_too() {
    let shop = Shop::with_charts(&[chart("prod", "1.0.0")]).await;
    for file in chart("prod", "2.0.0") {
        shop.commit_files(&[file]).await;
    }
    shop.expect("olga", &format!("rollback {CHART} --yes --wait"), 0, "2.0.0 → 1.0.0").await;
    shop.assert_builds("1.0.0");
}

#[tokio::test]
async fn a_rollback_is_refused_if_no_lock_has_ever_fitted_it() {
    let shop = Shop::with_charts(&[chart("prod", "1.0.0")[..1].to_vec()]).await;
    shop.commit_files(&chart("prod", "2.0.0")).await;
    shop.expect("olga", &format!("rollback {CHART} --yes --wait"), 1, "Chart.lock would not fit the dependencies").await;

    shop.expect("olga", &format!("partition set default --generated {LOCK} -m bot"), 0, "").await;
    shop.expect("olga", &format!("rollback {CHART} --yes --wait"), 0, "2.0.0 → 1.0.0").await;
}

#[tokio::test]
async fn set_is_rejected_only_if_the_lock_would_not_fit() {
    let shop = Shop::with_charts(&[chart("prod", "1.0.0"), chart("staging", "1.0.0")[..1].to_vec()]).await;
    let set =
        async |path: &str, words: &str, code: i32, said: &str| shop.expect("olga", &format!("set {path} {words} --wait"), code, said).await;

    set(CHART, "dependencies[name=lib].version=1.0.0", 0, "").await;
    set(CHART, "version=0.2.0", 0, "").await;
    set("apps/shop/staging/Chart.yaml", "dependencies[name=lib].version=2.0.0", 0, "").await;
    set(CHART, "dependencies[name=lib].version=2.0.0", 1, "Chart.lock would not fit").await;
    shop.assert_builds("1.0.0");
    set(CHART, "dependencies[name=lib].version=2.0.0 --anyway", 0, "").await;
    shop.expect("olga", &format!("set {CHART} dependencies[name=lib].version=3.0.0 --dry-run"), 1, "Chart.lock would not fit").await;

    // The rollback makes the lock fit again.
    shop.expect("olga", &format!("rollback {CHART} --yes --wait"), 0, "2.0.0 → 1.0.0").await;
    shop.assert_builds("1.0.0");
    shop.expect("olga", &format!("release {CHART}"), 0, "Released").await;

    shop.expect("olga", &format!("partition set default --generated {LOCK} -m bot"), 0, "").await;
    set(CHART, "dependencies[name=lib].version=3.0.0", 0, "").await;
}

#[tokio::test]
async fn another_version_in_the_folder_charts_stops_each_command() {
    let unpacked = |version: &str| ("apps/shop/prod/charts/lib/Chart.yaml".to_owned(), library(version).1);
    let archive = |version: &str| (format!("apps/shop/prod/charts/lib-{version}.tgz"), "an archive".to_owned());
    for copy in [&unpacked as &dyn Fn(&str) -> (String, String), &archive] {
        let shop = Shop::with_charts(&[chart("prod", "1.0.0"), chart("staging", "2.0.0")]).await;
        shop.commit_files(&[chart("prod", "2.0.0"), chart("staging", "3.0.0"), vec![copy("2.0.0")]].concat()).await;

        let refusal = "charts/ beside apps/shop/prod/Chart.yaml has another version of lib, and Helm would render that instead of";
        shop.promote("olga", "shop --yes", 1, &format!("{refusal} 3.0.0")).await;
        shop.expect("olga", &format!("rollback {CHART} --yes"), 1, &format!("{refusal} 1.0.0")).await;
        shop.expect("olga", &format!("set {CHART} dependencies[name=lib].version=4.0.0 --wait"), 1, &format!("{refusal} 4.0.0")).await;
        shop.promote("olga", "shop --anyway --dry-run", 0, &format!("Warning: the folder {refusal} 3.0.0")).await;

        shop.expect("olga", "partition set default --generated apps/shop/prod/charts/ -m bot", 0, "").await;
        shop.expect("olga", &format!("rollback {CHART} --dry-run"), 0, "2.0.0 → 1.0.0").await;
        shop.promote("olga", "shop --yes --wait", 0, "Promoted 1 service").await;
    }
}

#[tokio::test]
async fn a_dependency_changes_together_with_its_unpacked_copy() {
    let copy = "apps/shop/prod/charts/lib/Chart.yaml";
    let shop = Shop::with_charts(&[chart("prod", "1.0.0")[..1].to_vec(), vec![(copy.to_owned(), library("1.0.0").1)]]).await;
    shop.expect("olga", &format!("set {copy} version=2.0.0 {CHART} dependencies[name=lib].version=2.0.0 --wait"), 0, "").await;
}

#[tokio::test]
async fn an_old_archive_beside_the_new_one_stops_a_promotion() {
    let archives = ["1.0.0", "2.0.0"].map(|version| (format!("apps/shop/prod/charts/lib-{version}.tgz"), "an archive".to_owned()));
    let shop = Shop::with_charts(&[chart("prod", "1.0.0"), chart("staging", "2.0.0"), archives.to_vec()]).await;
    shop.promote("olga", "shop --yes", 1, "Helm may take its default values for 2.0.0").await;

    shop.journey.forge.push_as("dora", "main", &[(archives[0].0.as_str(), None)], "Remove the old archive").await.expect("a push");
    shop.promote("olga", "shop --yes --wait", 0, "Promoted 1 service").await;
}

#[tokio::test]
async fn locks_that_differ_behind_equal_ranges_are_named() {
    let ranged = |environment: &str, version: &str| chart_with(environment, "~1.2.0", version, &["enabled: true"]);
    let shop = Shop::with_charts(&[ranged("prod", "1.2.0"), ranged("staging", "1.2.1")]).await;
    let done = shop.promote("olga", "shop --yes", 1, "apps/shop/prod/Chart.lock has lib 1.2.0 in prod, and 1.2.1 in staging").await;
    assert!(!done.err.contains("already"), "{done:?}");

    shop.commit_files(&ranged("prod", "1.2.1")).await;
    shop.promote("olga", "shop --yes", 0, "prod has the versions of staging already").await;
    shop.expect("olga", &format!("set {CHART} dependencies[name=lib].version=1.2.1 --wait"), 1, "Chart.lock would not fit").await;
}

#[tokio::test]
async fn a_rollback_does_not_break_a_lock_that_fits() {
    let shop = Shop::with_charts(&[chart("prod", "1.0.0")]).await;
    for version in ["2.0.0", "3.0.0"] {
        shop.expect("olga", &format!("set {CHART} dependencies[name=lib].version={version} --anyway --wait"), 0, "").await;
    }
    shop.expect("olga", &format!("rollback {CHART} --dry-run"), 0, "3.0.0 → 2.0.0").await;

    shop.commit_files(&chart("prod", "4.0.0")).await;
    shop.expect("olga", &format!("rollback {CHART} --yes"), 1, "Chart.lock would not fit the dependencies").await;
}

#[test]
fn muster_and_helm_agree_on_the_digest_of_a_lock() {
    let members = ["alias: web", "condition: lib.enabled\n    tags: [a, b]\n    import-values: [data, {child: a, parent: b}]"];
    for wanted in ["1.2.0", "'>=1.0.0 <2.0.0'", "1.2"] {
        let [(_, chart), (_, lock)] = &chart_with("prod", wanted, "1.2.0", &members)[..] else { panic!("two files") };
        assert!(deploys::charts::fits(lock, chart), "{chart}{lock}");
        assert!(!deploys::charts::fits(lock, &chart.replace("web", "worker")), "{chart}{lock}");
    }
}

#[tokio::test]
async fn an_outdated_lock_of_the_source_is_not_promoted() {
    let shop = Shop::with_charts(&[chart("prod", "1.0.0"), chart("staging", "2.0.0")]).await;
    shop.commit_files(&chart("staging", "3.0.0")[..1]).await;
    shop.promote("olga", "shop --yes", 1, "staging has no lock that fits them").await;

    // Such a team may make its locks when it deploys.
    shop.commit_files(&chart("prod", "1.1.0")[..1]).await;
    shop.promote("olga", "shop --yes --rolled-back", 1, "Chart.lock would not fit the dependencies").await;
    shop.promote("olga", "shop --yes --rolled-back --anyway --wait", 0, "Promoted 1 service").await;
}
