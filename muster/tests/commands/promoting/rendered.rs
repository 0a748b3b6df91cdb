//! Real Kustomize and Helm judge Deploys, a promotion and its rollback, in each repository of `repositories.yaml`.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::process::Command;

use model::paths::SERVICES_FILE;
use serde::Deserialize;

use super::Shop;

const REPOSITORIES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/commands/promoting/repositories.yaml");
const CHART: [(&str, &str); 2] = [
    ("chart/Chart.yaml", "apiVersion: v2\nname: any\nversion: 0.1.0\n"),
    ("chart/templates/all.yaml", "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: all}\ndata:\n  values: {{ toJson .Values | quote }}\n"),
];

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Repository {
    /// The source, the destination and any others. `VERSION` in a file with `ENV` in its path is the value here.
    environments: Vec<(String, String)>,
    layout: String,
    files: BTreeMap<String, String>,
    /// For each environment, its commands. `ENV` stands for each.
    renders: BTreeMap<String, Vec<String>>,
    /// The other environments that the promotion changes.
    #[serde(default)]
    followers: Vec<String>,
}

/// The output of each environment.
type Rendered = BTreeMap<String, String>;

pub(super) fn run_tool(folder: &Path, line: &str) -> String {
    let [kustomize, helm] = local::tools::renderers().expect("the programs");
    let (program, rest) = line.split_once(' ').expect("a command");
    let mut command = Command::new(if program == "helm" { helm } else { kustomize });
    let done = command.args(rest.split(' ')).current_dir(folder).env("HOME", folder).output().expect("it starts");
    assert!(done.status.success(), "{line}: {}", String::from_utf8_lossy(&done.stderr));
    String::from_utf8_lossy(&done.stdout).into_owned()
}

pub(super) fn write(folder: &Path, files: &[(&str, &str)]) {
    for (path, text) in files {
        std::fs::create_dir_all(folder.join(path).parent().expect("a folder")).expect("a folder");
        std::fs::write(folder.join(path), text).expect("a file");
    }
}

pub(super) fn check_out(shop: &Shop) -> tempfile::TempDir {
    let folder = tempfile::tempdir().expect("a folder");
    let archive = folder.path().join("main.tar");
    shop.journey.forge.git(&["archive", "-o", archive.to_str().expect("a path"), "main"]).expect("an archive");
    assert!(Command::new("tar").args(["xf", "main.tar"]).current_dir(&folder).status().expect("tar runs").success());
    write(folder.path(), &CHART);
    folder
}

/// Each `N.N.N`.
fn versions(text: &str) -> BTreeSet<&str> {
    text.split(|c: char| !c.is_ascii_digit() && c != '.')
        .filter(|run| run.split('.').filter(|part| !part.is_empty()).count() == 3)
        .collect()
}

fn without_versions(text: &str) -> String {
    let mut longest_first = Vec::from_iter(versions(text));
    longest_first.sort_by_key(|version| std::cmp::Reverse(version.len()));
    longest_first.into_iter().fold(text.to_owned(), |text, version| text.replace(version, "VERSION"))
}

fn is_in(name: &str, environment: &str) -> bool {
    name.split('/').next() == Some(environment)
}

impl Repository {
    fn named(name: &str) -> Self {
        let mut all: BTreeMap<String, Self> =
            serde_saphyr::from_str(&std::fs::read_to_string(REPOSITORIES).expect("a file")).expect("YAML");
        all.remove(name).expect("such a repository")
    }

    async fn shop(&self, layout: Option<&str>) -> Shop {
        let mut files = BTreeMap::new();
        for (path, text) in self.files.iter().filter(|(path, _)| path.contains("ENV")) {
            for (name, version) in &self.environments {
                files.insert(path.replace("ENV", name), text.replace("ENV", name).replace("VERSION", version));
            }
        }
        files.extend(self.files.clone().into_iter().filter(|(path, _)| !path.contains("ENV")));
        files.extend(layout.map(|text| (SERVICES_FILE.to_owned(), text.to_owned())));

        let shop = Shop::new(&[]).await;
        shop.commit(&Vec::from_iter(files.iter().map(|(path, text)| (path.as_str(), text.as_str())))).await;
        shop
    }

    fn render(&self, shop: &Shop) -> Rendered {
        let folder = check_out(shop);
        let mut rendered = Rendered::new();
        for (name, lines) in &self.renders {
            let names = if name == "ENV" { self.environments.iter().map(|(name, _)| name).collect() } else { vec![name] };
            for name in names {
                rendered.insert(name.clone(), lines.iter().map(|line| run_tool(folder.path(), &line.replace("ENV", name))).collect());
            }
        }
        rendered
    }

    fn promotion(&self) -> String {
        format!("promote --all --from {} --to {} --yes --wait", self.environments[0].0, self.environments[1].0)
    }

    fn has_arrived(&self, rendered: &Rendered) -> bool {
        let source = rendered.iter().find(|(name, _)| is_in(name, &self.environments[0].0)).expect("the source").1;
        rendered.iter().filter(|(name, _)| is_in(name, &self.environments[1].0)).all(|(_, text)| versions(text) == versions(source))
    }
}

async fn assert_deploys_show(shop: &Shop, rendered: &Rendered) {
    let listed = shop.expect("olga", "deploys", 0, "").await.out;
    for (name, text) in rendered {
        let cells = listed.lines().map(|line| Vec::from_iter(line.split('\t'))).filter(|cells| cells[1] == name);
        assert_eq!(cells.flat_map(|cells| versions(cells[2])).collect::<BTreeSet<_>>(), versions(text), "{name}:\n{listed}");
    }
}

async fn with_layout(repository: &Repository) {
    assert!(repository.layout.lines().count() < 20);
    let shop = repository.shop(Some(&repository.layout)).await;
    pipeline::branch::follow_all(&shop.journey.relay).await;
    let before = repository.render(&shop);
    assert!(!repository.has_arrived(&before));
    // The order waits for a reader of the server that has taken the new commit.
    shop.expect("olga", &repository.promotion().replace("--yes --wait", "--dry-run"), 0, "would promote").await;
    assert_deploys_show(&shop, &before).await;

    let promoted = shop.expect("olga", &repository.promotion(), 0, "Promoted").await;
    assert!(!promoted.out.contains("may still differ"), "{promoted:?}");
    let after = repository.render(&shop);
    assert!(repository.has_arrived(&after), "{promoted:?} {after:#?}");
    assert_deploys_show(&shop, &after).await;
    for (name, text) in &after {
        assert_eq!(without_versions(text), without_versions(&before[name]), "{name}");
        let follows = repository.followers.contains(name);
        assert_eq!(*text != before[name], follows || is_in(name, &repository.environments[1].0), "{name}");
        assert_eq!(promoted.err.contains(&format!("also reaches {name}")), follows, "{promoted:?}");
    }

    shop.undo(&promoted).await;
    assert_eq!(repository.render(&shop), before);
    assert_deploys_show(&shop, &before).await;
}

async fn without_layout(repository: &Repository) {
    let shop = repository.shop(None).await;
    let done = shop.run("olga", &repository.promotion()).await;
    let says_so = done.code != Some(0) || done.out.contains("may still differ");
    assert!(says_so || repository.has_arrived(&repository.render(&shop)), "{done:?}");
}

macro_rules! judged {
    ($($name:ident)+) => {$(
        #[tokio::test]
        async fn $name() {
            let repository = Repository::named(stringify!($name));
            with_layout(&repository).await;
            without_layout(&repository).await;
        }
    )+};
}

judged! {
    a_patch_of_flux_without_its_chart
    the_fields_of_argo_cd
    inline_patches_of_kustomize
    a_version_beside_an_image_and_a_declared_one
    inherited_values_of_helm
    a_pin_and_a_tag_that_wins_over_a_patch
    an_inherited_chart_and_container
    one_of_two_containers_with_the_same_image
    a_new_name_without_a_tag
    a_program_and_its_migration
    one_kustomization_with_all_images
    environments_with_other_names_in_folders_and_files
    documents_that_name_their_environment
    regions_of_production
    production_in_the_plain_values
    two_parts_with_the_same_key
    equal_names_below_two_teams
    another_file_name_in_each_environment
}
