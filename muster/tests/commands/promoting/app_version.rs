//! An empty tag stands for `appVersion`. Real Helm makes each chart by `helm create`, and judges the results.

use local::gitlab::PipelinePlan;
use model::paths::SERVICES_FILE;

use super::Shop;
use super::rendered::{check_out, run_tool};

const CHART: &str = "apps/shop/Chart.yaml";
const STAGING: &str = "apps/shop/values-staging.yaml";
const PROD: &str = "apps/shop/values-prod.yaml";
const ENTRY: &str = "- files: ['apps/{service}/values.yaml', 'apps/{service}/values-{environment}.yaml']";
const NO_TAG: &str = "replicaCount: 2\n";
const EMPTY_TAG: &str = "image:\n  tag: \"\"\n";

fn tag(version: &str) -> String {
    format!("image:\n  tag: {version}\n")
}

/// The files that `helm template` needs of a new chart in this folder.
fn created(folder: &str, app_version: &str) -> Vec<(String, String)> {
    let made = tempfile::tempdir().expect("a folder");
    run_tool(made.path(), "helm create shop");
    let file = |name: &str| {
        let text = std::fs::read_to_string(made.path().join("shop").join(name)).expect("a file");
        (format!("{folder}/{name}"), text.replace("appVersion: \"1.16.0\"", &format!("appVersion: \"{app_version}\"")))
    };
    Vec::from(["Chart.yaml", "values.yaml", "templates/_helpers.tpl", "templates/deployment.yaml"].map(file))
}

impl Shop {
    async fn with_created(entry: Option<&str>, mut files: Vec<(String, String)>, own: &[(&str, &str)]) -> Self {
        files.extend(entry.map(|entry| (SERVICES_FILE.to_owned(), format!("environments: [staging, prod]\nservices:\n{entry}\n"))));
        let mut all = Vec::from_iter(files.iter().map(|(path, text)| (path.as_str(), text.as_str())));
        all.extend(own);

        let shop = Self::new(&[]).await;
        shop.commit(&all).await;
        shop.expect("olga", "adopt -m chart", 0, "").await;
        shop
    }

    async fn following(app_version: &str, staging: &str, production: &str) -> Self {
        Self::with_created(Some(ENTRY), created("apps/shop", app_version), &[(STAGING, staging), (PROD, production)]).await
    }

    async fn set_app_version(&self, version: &str, code: i32) {
        self.expect("olga", &format!("set {CHART} appVersion={version} --wait"), code, "").await;
    }

    /// The tag that Helm renders with these arguments.
    fn renders(&self, arguments: &str) -> String {
        let rendered = run_tool(check_out(self).path(), &format!("helm template {arguments}"));
        rendered.split_once("image: \"nginx:").and_then(|(_, rest)| rest.split('"').next()).expect("an image").to_owned()
    }

    fn runs_in(&self, environment: &str) -> String {
        self.renders(&format!("apps/shop -f apps/shop/values-{environment}.yaml"))
    }
}

#[tokio::test]
async fn a_rollback_writes_and_holds_the_app_version_that_ran() {
    for production in [NO_TAG, EMPTY_TAG] {
        let shop = Shop::following("1.1.0", &tag("1.2.0"), production).await;
        let listed = shop.expect("olga", "deploys", 0, &format!("shop\tprod\t1.1.0\t{CHART}\tappVersion")).await;
        assert_eq!(listed.out.lines().count(), 2, "{listed:?}");

        shop.promote("olga", "shop --yes --wait", 0, "image.tag 1.1.0 → 1.2.0").await;
        assert_eq!(shop.runs_in("prod"), "1.2.0");
        shop.set_app_version("1.3.0", 0).await;

        shop.expect("olga", "rollback shop --env prod --yes --wait", 0, "image.tag 1.2.0 → 1.1.0").await;
        shop.set_app_version("1.2.0", 0).await;
        assert_eq!(shop.runs_in("prod"), "1.1.0");
        shop.expect("olga", "rollback shop --env prod --yes", 4, "no earlier value").await;
    }
}

#[tokio::test]
async fn the_first_promotion_passes_the_app_version_of_a_new_chart() {
    for production in [NO_TAG, EMPTY_TAG] {
        let shop = Shop::following("1.16.0", &tag("0.2.0"), production).await;
        shop.promote("olga", "--all --yes --wait", 0, "Promoted 1 service").await;
        assert_eq!(shop.runs_in("prod"), "0.2.0");
    }
}

#[tokio::test]
async fn a_source_that_follows_the_chart_is_promoted_rolled_back_and_held() {
    for staging in [NO_TAG, EMPTY_TAG] {
        let shop = Shop::following("1.4.0", staging, &tag("1.4.0")).await;
        shop.promote("olga", "shop --yes", 0, "prod has the versions of staging already").await;
        shop.set_app_version("1.5.0", 0).await;

        shop.promote("olga", "shop --yes --wait", 0, "image.tag 1.4.0 → 1.5.0").await;
        shop.expect("olga", "rollback shop --env staging --yes --wait", 0, "appVersion 1.5.0 → 1.4.0").await;
        shop.expect("olga", &format!("set {STAGING} image.tag=1.4.0 --create --wait"), 8, "staging gets a held value").await;
        shop.expect("olga", &format!("set {PROD} image.tag=1.6.0 --wait"), 0, "").await;
        assert_eq!([shop.runs_in("staging"), shop.runs_in("prod")], ["1.4.0", "1.6.0"]);
    }
}

#[tokio::test]
async fn a_held_empty_tag_protects_the_app_version() {
    let shop = Shop::following("1.1.0", &tag("1.2.0"), &tag("1.2.0")).await;
    shop.expect("olga", &format!("set {PROD} image.tag- --hold --wait"), 0, "").await;
    shop.set_app_version("1.2.0", 8).await;
    assert_eq!(shop.runs_in("prod"), "1.1.0");
}

#[tokio::test]
async fn environments_with_their_own_charts_keep_their_empty_tags() {
    let files = [created("apps/shop/staging", "2.0.0"), created("apps/shop/prod", "1.0.0")].concat();
    let shop = Shop::with_created(Some("- files: 'apps/{service}/{environment}/values.yaml'"), files, &[]).await;

    let promoted = shop.promote("olga", "shop --yes --wait", 0, "prod/Chart.yaml appVersion 1.0.0 → 2.0.0").await;
    assert!(shop.renders("apps/shop/prod") == "2.0.0" && !promoted.err.contains("image.tag"), "{promoted:?}");
    shop.expect("olga", "rollback shop --env prod --yes --wait", 0, "2.0.0 → 1.0.0").await;
    assert_eq!(shop.renders("apps/shop/prod"), "1.0.0");

    shop.expect("olga", "release shop --env prod", 0, "Released").await;
    shop.commit(&[("apps/shop/prod/templates/deployment.yaml", r#"image: shop:{{ .Values.image.tag | default "latest" }}"#)]).await;
    shop.promote("olga", "shop --yes --rolled-back", 1, "may not stand for the appVersion of apps/shop/prod/Chart.yaml").await;
}

#[tokio::test]
async fn a_chart_elsewhere_in_the_folder_of_the_service_counts_too() {
    let own = [(STAGING, EMPTY_TAG), (PROD, "image: {tag: 1.0.0}\n")];
    let shop =
        Shop::with_created(Some("- files: 'apps/{service}/values-{environment}.yaml'"), created("apps/shop/chart", "2.0.0"), &own).await;
    shop.promote("olga", "shop --yes --wait", 0, "1.0.0 → 2.0.0").await;
    assert_eq!(shop.renders(&format!("apps/shop/chart -f {PROD}")), "2.0.0");
}

#[tokio::test]
async fn without_the_chart_an_empty_tag_is_neither_promoted_nor_restored() {
    for earlier in [NO_TAG, EMPTY_TAG] {
        let shop = Shop::with_created(None, created("apps/shop", "1.1.0"), &[(STAGING, earlier), (PROD, earlier)]).await;
        for (path, version) in [(STAGING, "1.2.0"), (PROD, "1.2.0")] {
            shop.expect("olga", &format!("set {path} image.tag={version} --create --wait"), 0, "").await;
        }
        shop.expect("olga", &format!("rollback {PROD} --yes --wait"), 1, "appVersion").await;
        assert_eq!(shop.runs_in("prod"), "1.2.0");

        shop.commit(&[(STAGING, earlier)]).await;
        shop.promote("olga", "--all --yes", 1, "Helm takes the appVersion of the chart").await;

        shop.commit(&[(STAGING, &tag("1.3.0")), (PROD, earlier)]).await;
        let (code, said) = if earlier == NO_TAG { (1, "declare both files in muster-services.yaml") } else { (0, "Promoted 1 service") };
        shop.promote("olga", "--all --yes --wait", code, said).await;
    }
}

#[tokio::test]
async fn a_broken_chart_and_a_subchart_give_an_empty_tag_no_version() {
    let shop = Shop::following("1.5.0", NO_TAG, &tag("1.4.0")).await;
    shop.commit(&[(CHART, "name: shop\nappVersion: [1.5.0\n")]).await;
    shop.promote("olga", "shop --yes --anyway", 1, &format!("the appVersion of {CHART}, which Muster cannot read")).await;

    let umbrella = "name: shop\nappVersion: 1.5.0\ndependencies: [{name: db, version: 1.0.0}]\n";
    shop.commit(&[(CHART, umbrella), (STAGING, "db: {image: {tag: ''}}\n"), (PROD, "db: {image: {tag: 9.0.0}}\n")]).await;
    shop.promote("olga", "shop --yes", 1, "db.image.tag is 9.0.0 in prod, and staging has no such value").await;
}

#[tokio::test]
async fn a_second_empty_tag_may_stand_for_the_first_one() {
    let with_worker = |version: &str| format!("{}worker:\n  image:\n    tag: \"\"\n", tag(version));
    let shop = Shop::following("1.16.0", &with_worker("1.4.0"), &with_worker("1.3.0")).await;
    shop.promote("olga", "shop --yes --wait", 0, "Promoted 1 service").await;

    shop.expect("olga", &format!("set {PROD} worker.image.tag=1.3.0 --wait --anyway"), 0, "").await;
    shop.expect("olga", "rollback shop --env prod --yes", 1, "worker.image.tag would have no value").await;
}

#[tokio::test]
async fn undeclared_charts_with_other_app_versions_are_not_the_same() {
    let files = [created("envs/staging/shop", "2.0.0"), created("envs/prod/shop", "1.0.0")].concat();
    let values = format!("{EMPTY_TAG}redis: {{image: {{tag: 7.0.0}}}}\n");
    let mut files = Vec::from_iter(files.into_iter().filter(|(path, _)| path.ends_with("Chart.yaml")));
    files.extend(["staging/shop", "prod/shop"].map(|service| (super::path(service), values.clone())));

    let shop = Shop::with_created(None, files, &[]).await;
    shop.promote("olga", "--all --yes", 1, "the empty tags stand for the appVersion of envs/staging/shop/Chart.yaml").await;
}

#[tokio::test]
async fn an_empty_tag_is_no_app_version_if_the_template_takes_another_default() {
    let mut files = created("apps/shop", "1.1.0");
    for (_, text) in &mut files {
        *text = text.replace("tag | default .Chart.AppVersion", r#"tag | default (printf "v%s" .Chart.AppVersion)"#);
    }
    let shop = Shop::with_created(Some(ENTRY), files, &[(STAGING, NO_TAG), (PROD, &tag("v1.0.0"))]).await;
    let cause = "an empty image.tag may not stand for the appVersion of apps/shop/Chart.yaml";
    assert_eq!(shop.runs_in("staging"), "v1.1.0");
    shop.promote("olga", "shop --yes", 1, cause).await;
    let listed = shop.expect("olga", "deploys", 0, "do not show that an empty image.tag stands for its appVersion").await;
    assert!(!listed.out.contains("1.1.0"), "{listed:?}");

    shop.expect("olga", "set shop --env staging v1.2.0 --wait", 0, "").await;
    shop.expect("olga", "rollback shop --env staging --yes", 1, cause).await;
    shop.promote("olga", "shop --yes --wait", 0, "Promoted 1 service").await;
    assert_eq!(shop.runs_in("prod"), "v1.2.0");
}

#[tokio::test]
async fn a_first_override_of_the_app_version_waits_in_its_cell() {
    let shop = Shop::following("1.16.0", NO_TAG, NO_TAG).await;
    shop.expect("olga", "pause -m freeze", 0, "").await;
    shop.send("olga", &format!("set {PROD} image.tag=v5 --create")).await;
    shop.expect("olga", "deploys shop", 0, "v5 waits").await;
}

#[tokio::test]
async fn each_command_refuses_a_tag_that_no_template_reads() {
    const TEMPLATE: &str = "apps/shop/templates/deployment.yaml";
    let mut files = created("apps/shop", "1.1.0");
    let usual = files.iter().find(|(path, _)| path == TEMPLATE).expect("a template").1.clone();
    for (_, text) in &mut files {
        *text = text.replace(".Values.image.tag | default .Chart.AppVersion", ".Chart.AppVersion");
    }
    let shop = Shop::with_created(Some(ENTRY), files, &[(STAGING, &tag("1.3.0")), (PROD, &tag("1.2.0"))]).await;
    let cause = format!("no template of its chart reads {PROD} image.tag");

    for line in [format!("set {PROD} image.tag=1.4.0 --dry-run"), "set shop --env prod 1.4.0 --wait".to_owned()] {
        shop.expect("olga", &line, 1, &cause).await;
    }
    shop.promote("olga", "shop --yes", 1, &cause).await;
    shop.expect("olga", &format!("set {PROD} image.tag=1.4.0 --wait --anyway"), 0, "").await;
    assert_eq!(shop.runs_in("prod"), "1.1.0");

    shop.commit(&[(TEMPLATE, &usual)]).await;
    shop.expect("olga", &format!("set {PROD} image.tag=1.5.0 --wait"), 0, "").await;
    assert_eq!(shop.runs_in("prod"), "1.5.0");
}

#[tokio::test]
async fn the_templates_of_a_library_in_the_repository_count() {
    let chart = "apiVersion: v2\nname: shop\nversion: 1.0.0\nappVersion: 1.1.0\ndependencies: [{name: lib, version: 1.0.0}]\n";
    let helper = "apps/shop/charts/lib/templates/_image.tpl";
    let image = r#"{{ define "lib.image" }}{{ with .Values.image }}nginx:{{ .tag | default $.Chart.AppVersion }}{{ end }}{{ end }}"#;
    let files = [
        (CHART, chart),
        ("apps/shop/values.yaml", EMPTY_TAG),
        ("apps/shop/templates/pod.yaml", "kind: Pod\nimage: {{ include \"lib.image\" . | quote }}\n"),
        ("apps/shop/charts/lib/Chart.yaml", "apiVersion: v2\nname: lib\nversion: 1.0.0\ntype: library\n"),
        (helper, image),
        (STAGING, NO_TAG),
        (PROD, "image: {tag: 1.0.0}\n"),
    ];
    let shop = Shop::with_created(Some(ENTRY), Vec::new(), &files).await;
    shop.expect("olga", "deploys", 0, "shop\tstaging\t1.1.0").await;
    shop.promote("olga", "shop --yes --wait", 0, "1.0.0 → 1.1.0").await;
    assert_eq!([shop.runs_in("staging"), shop.runs_in("prod")], ["1.1.0", "1.1.0"]);

    shop.commit(&[(helper, &image.replace("$.Chart.AppVersion", "\"latest\""))]).await;
    let warns = async || shop.run("olga", "deploys").await.err.contains("set a tag to see a version").then_some(());
    muster_tests::deadline::until("a warning about the templates", warns).await;
}

#[tokio::test]
async fn a_promotion_copies_no_number_that_helm_prints_in_another_form() {
    let shop = Shop::following("1.0.0", NO_TAG, &tag("v1")).await;
    for (number, printed) in [("1.10", "1.1"), ("1234567", "1.234567e+06")] {
        shop.commit(&[(STAGING, &tag(number))]).await;
        assert_eq!(shop.runs_in("staging"), printed);
        shop.promote("olga", "shop --yes", 1, "put the tag of the source in quotes").await;
        let listed = shop.expect("olga", "deploys", 0, &format!("Helm prints image.tag of {STAGING} in another form")).await;
        assert!(!listed.out.contains(number), "{listed:?}");
    }

    shop.commit(&[(STAGING, &tag("812"))]).await;
    shop.promote("olga", "shop --yes --wait", 0, "").await;
    assert_eq!(shop.runs_in("prod"), "812");
}

#[tokio::test]
async fn a_key_that_the_templates_prefer_stops_each_command_and_passes_no_hold() {
    let mut files = created("apps/shop", "1.1.0");
    for (_, text) in &mut files {
        *text = text.replace(".Values.image.tag | default", "(.Values.global).imageTag | default .Values.image.tag | default");
    }
    let defaults = files[1].1.clone();
    let shop = Shop::with_created(Some(ENTRY), files, &[(STAGING, &tag("1.3.0")), (PROD, &tag("1.2.0"))]).await;
    shop.expect("olga", &format!("set {PROD} image.tag=1.2.1 --hold --wait"), 0, "").await;
    let global = "set apps/shop/values.yaml global.imageTag=2.0.0 --create --wait";
    shop.expect("olga", global, 8, "prod gets a held value").await;
    shop.expect("olga", &format!("set {PROD} image.repository=nginx:2.0.0 --create --wait"), 8, "prod gets a held value").await;
    shop.expect("olga", &format!("set {PROD} image.pullPolicy=Always --create --wait"), 0, "").await;
    assert_eq!(shop.runs_in("prod"), "1.2.1");

    shop.expect("olga", "release shop --env prod", 0, "Released").await;
    shop.expect("olga", global, 0, "").await;
    let cause = format!("prefer global.imageTag to {PROD} image.tag");
    for line in [format!("set {PROD} image.tag=1.4.0 --wait"), format!("rollback {PROD} image.tag --yes")] {
        shop.expect("olga", &line, 1, &cause).await;
    }
    shop.promote("olga", "shop --yes", 1, &cause).await;
    let listed = shop.expect("olga", "deploys", 0, "prefer global.imageTag, which has a value").await;
    assert!(listed.out.contains("prod\t2.0.0") && !listed.out.contains("1.2.1") && shop.runs_in("prod") == "2.0.0", "{listed:?}");

    shop.commit(&[("apps/shop/values.yaml", &format!("{defaults}global:\n  imageTag: \"\"\n"))]).await;
    shop.promote("olga", "shop --yes --wait --rolled-back", 0, "1.2.1 → 1.3.0").await;
    shop.expect("olga", "set shop --env staging 1.4.0 --wait", 0, "").await;
    assert_eq!([shop.runs_in("staging"), shop.runs_in("prod")], ["1.4.0", "1.3.0"]);
}

#[tokio::test]
async fn a_preferred_key_with_any_name_counts_beside_a_subchart_and_a_helper() {
    let mut files = created("apps/shop", "1.1.0");
    for (_, text) in &mut files {
        *text = text.replace(".Values.image.tag | default", "(.Values.global).release | default .Values.image.tag | default");
    }
    let helper = ("apps/shop/templates/note.yaml", "# {{ keys .Values.image | len }}\n");
    let subchart = ("apps/shop/charts/db/Chart.yaml", "apiVersion: v2\nname: db\nversion: 1.0.0\n");
    let shop = Shop::with_created(Some(ENTRY), files, &[helper, subchart, (STAGING, &tag("1.3.0")), (PROD, &tag("1.2.0"))]).await;
    shop.expect("olga", &format!("set {PROD} image.tag=1.2.1 --wait"), 0, "").await;
    shop.expect("olga", "deploys", 0, "prod\t1.2.1").await;

    for (release, code, runs) in [("2.0.0", 1, "2.0.0"), ("''", 0, "1.4.0")] {
        shop.commit(&[(PROD, &format!("{}global: {{release: {release}}}\n", tag("1.2.1")))]).await;
        shop.expect("olga", &format!("set {PROD} image.tag=1.4.0 --wait"), code, if code == 1 { "prefer global.release" } else { "" })
            .await;
        let listed = shop.expect("olga", "deploys", 0, "staging\t1.3.0").await;
        assert_eq!([listed.err.contains("prefer global.release"), !listed.out.contains("prod\t1.")], [code == 1; 2], "{listed:?}");
        assert_eq!(shop.runs_in("prod"), runs);
    }
}

#[tokio::test]
async fn the_first_change_of_a_new_service_is_checked_by_its_chart() {
    let shop = Shop::with_created(Some(ENTRY), created("apps/old", "1.1.0"), &[("apps/old/values-prod.yaml", NO_TAG)]).await;
    let pod = ("apps/shop/templates/pod.yaml", "image: nginx:{{ .Values.release | default .Values.image.tag }}\n");
    let own = format!("{}release: 5.0.0\n", tag("1.2.0"));
    shop.commit(&[(CHART, "apiVersion: v2\nname: shop\nversion: 1.0.0\n"), pod, (PROD, &own)]).await;
    shop.expect("olga", &format!("set {PROD} image.tag=1.4.0 --wait"), 1, "prefer release").await;
}

#[tokio::test]
async fn a_commit_to_a_template_or_to_the_edited_file_can_end_an_open_batch() {
    let pod = "apps/shop/templates/pod.yaml";
    let image = "image: nginx:{{ .Values.release | default .Values.image.tag }}\n";
    let values = |more: &str| format!("{}a: 1\nb: 1\nc: 1\nd: 1\n{more}", tag("1.2.0"));
    for (path, text, cause) in [
        (pod, format!("{image}# a remark\n"), ""),
        (pod, "image: nginx:{{ .Values.image.name }}\n".to_owned(), "no template of its chart reads"),
        (PROD, values("e: 1\n"), ""),
        (PROD, values("release: 2.0.0\n"), "prefer release"),
    ] {
        let chart = (CHART, "apiVersion: v2\nname: shop\nversion: 1.0.0\n");
        let files = [chart, ("apps/shop/values.yaml", EMPTY_TAG), (pod, image), (PROD, &values(""))];
        let shop = Shop::with_created(Some(ENTRY), Vec::new(), &files).await;
        let forge = &shop.journey.forge;
        forge.set_pipeline(PipelinePlan::Hang);
        let request = shop.send("olga", &format!("set {PROD} image.tag=1.4.0")).await;
        let pipeline = muster_tests::deadline::until("a pipeline", async || forge.merge_requests().first()?.pipeline.clone()).await;

        shop.commit(&[(path, &text)]).await;
        if cause.is_empty() {
            shop.journey.sweep().await;
            forge.end_pipeline(pipeline.id, local::gitlab::PipelineStatus::Success);
        }
        shop.expect("olga", &format!("watch {request}"), i32::from(!cause.is_empty()), cause).await;
        assert_eq!(forge.merge_requests().len(), 1, "{text}");
    }
}

#[tokio::test]
async fn a_library_outside_the_folders_of_muster_is_read_again_after_a_commit() {
    let chart =
        "apiVersion: v2\nname: shop\nversion: 1.0.0\nappVersion: 1.1.0\ndependencies: [{name: lib, repository: file://../../lib}]\n";
    let helper = "lib/templates/_image.tpl";
    let image = r#"{{ define "lib.image" }}nginx:{{ .Values.image.tag | default .Chart.AppVersion }}{{ end }}"#;
    let pod = ("apps/shop/templates/pod.yaml", "image: {{ include \"lib.image\" . }}\n");
    let files = [(CHART, chart), ("apps/shop/values.yaml", EMPTY_TAG), pod, (helper, image), (STAGING, NO_TAG)];
    let shop = Shop::with_created(Some(ENTRY), Vec::new(), &files).await;
    shop.expect("olga", "deploys", 0, "shop\tstaging\t1.1.0").await;

    shop.commit(&[(helper, &image.replace(".Chart.AppVersion", "\"latest\""))]).await;
    let warns = async || shop.run("olga", "deploys").await.err.contains("set a tag to see a version").then_some(());
    muster_tests::deadline::until("a warning about the templates", warns).await;
}

#[tokio::test]
async fn a_person_adds_the_key_that_an_open_batch_would_add() {
    for by_hand in ["v5", "v6"] {
        let shop = Shop::following("1.0.0", NO_TAG, NO_TAG).await;
        let forge = &shop.journey.forge;
        forge.set_pipeline(PipelinePlan::Hang);
        let request = shop.send("olga", &format!("set {PROD} image.tag=v5 --create")).await;
        muster_tests::deadline::until("a pipeline", async || forge.merge_requests().pop()?.pipeline).await;

        shop.commit(&[(PROD, &tag(by_hand))]).await;
        shop.expect("olga", &format!("watch {request}"), i32::from(by_hand != "v5"), "").await;
        let history = async || Some(shop.run("olga", &format!("history {PROD} image.tag")).await.out).filter(|out| out.contains("dora"));
        let history = muster_tests::deadline::until("the commit in the history", history).await;
        assert_eq!(history.matches("dora").count(), 1, "{history}");
        shop.expect("olga", "deploys", 0, &format!("prod\t{by_hand}")).await;
    }
}

#[tokio::test]
async fn a_hold_stops_the_own_tag_of_one_container_that_gets_the_held_value() {
    let pod = r#"{{ define "tag" }}{{ default .Chart.AppVersion .Values.image.tag }}{{ end }}
kind: Pod
containers:
- image: "nginx:{{ default (include "tag" .) .Values.server.image.tag }}"
- image: "nginx:{{ include "tag" . }}"
"#;
    let defaults = ("apps/shop/values.yaml", "image: {tag: ''}\nserver: {image: {tag: ''}}\n");
    let chart = (CHART, "apiVersion: v2\nname: shop\nversion: 1.0.0\n");
    let shop =
        Shop::with_created(Some(ENTRY), Vec::new(), &[chart, defaults, ("apps/shop/templates/pod.yaml", pod), (PROD, &tag("1.0.0"))]).await;
    shop.expect("olga", "set shop --env prod 1.1.0 --hold --wait", 0, "").await;

    let own = format!("set {PROD} server.image.tag=2.0.0 --create --wait");
    shop.expect("olga", &own, 8, "prod gets a held value").await;
    shop.expect("olga", "release shop --env prod", 0, "Released").await;
    shop.expect("olga", &own, 0, "").await;
    shop.expect("olga", &format!("set {PROD} image.tag=1.2.0 --wait"), 0, "").await;
    assert_eq!(shop.runs_in("prod"), "2.0.0");
}
