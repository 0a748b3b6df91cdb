//! Releases as they are: `muster set` with several files and all its places, wrong edits, `muster get`, and the text of the commit.

use muster_tests::journey::Journey;
use serde_json::json;

use crate::issuer::Issuer;
use crate::running::{Done, Server, muster, run};

const TWO: &str = "kind: App\nmetadata: {name: kiosk}\nimage: {repo: k}\n---\nkind: App\nmetadata: {name: ledger}\nimage: {tag: v7}\n";
const SOPS: &str = "tag: v1\npassword: ENC[AES256_GCM,data:x]\nsops: {mac: m}\n";
const PARTLY_SIGNED: &str = "tag: v1\npassword: ENC[AES256_GCM,data:x]\nsops: {mac: m, mac_only_encrypted: true}\n";
const PINNED: &str = "images:\n  - name: k\n    newTag: v1\n    digest: sha256:aa\n";
const RESOURCES: &str = "resources:\n  - ../base\n  - https://g.test/a//x?ref=aaa&timeout=9\n  # more\n  - extra.yaml  # ours\n";

/// Tries a command on one file, whose name is its first word. Returns the file afterwards, or the refusal.
async fn tried(before: &str, line: &str) -> Result<String, String> {
    let words: Vec<&str> = line.split(' ').map(|word| word.trim_matches('\'')).collect();
    tried_with(before, &words).await
}

async fn tried_with(before: &str, words: &[&str]) -> Result<String, String> {
    let folder = tempfile::tempdir().expect("a folder");
    let name = words[0].split('#').next().expect("a name");
    std::fs::write(folder.path().join(name), before).expect("a file");
    let mut command = muster(&[&["set", "--dry-run", "--json"], words].concat());
    command.current_dir(&folder);
    let done = run(command).await;
    if done.code != Some(0) {
        return Err(done.err);
    }
    let mut sent = done.json()["request"]["change"]["edits"].take();
    for edit in sent.as_array_mut().expect("edits") {
        edit.as_object_mut().expect("an edit").remove("insist");
    }
    let edits: Vec<model::request::FileEdit> = serde_json::from_value(sent).expect("edits");
    let mut edits: Vec<edits::Edit> = edits.into_iter().map(|file| file.edit).collect();
    let keep_type: Vec<usize> = serde_json::from_value(done.json()["request"]["change"]["keep_type"].clone()).unwrap_or_default();
    for position in keep_type {
        edits[position] = edits::with_kept_types(name, before, &[&edits[position]]).remove(0);
    }
    let after = edits::apply(name, Some(before), std::slice::from_ref(&edits)).text.expect("the file");
    // After the merge, Muster checks the branch in this way.
    assert_eq!(edits::holds(name, Some(&after), &edits::lasting(&edits)), Ok(true), "{words:?}");
    Ok(after)
}

#[tokio::test]
async fn the_examples_of_the_manual_give_their_results() {
    let manual = std::fs::read_to_string(local::places::checkout().join("docs/reference/CLI.md")).expect("the manual");
    let table = manual.split("| the file afterwards |\n").nth(1).and_then(|rest| rest.split("\n\n").next()).expect("the table");
    let file = |cell: &str| cell.split("<br>").map(|line| line.trim_matches('`').to_owned() + "\n").collect::<String>();
    assert!(table.lines().count() > 12);
    for row in table.lines().skip(1) {
        let cells: Vec<String> = row.trim_matches('|').split(" | ").map(|cell| cell.trim().replace("\\|", "|")).collect();
        assert_eq!(tried(&file(&cells[2]), cells[1].trim_matches('`')).await, Ok(file(&cells[3])), "{row}");
    }
}

#[tokio::test]
async fn an_edit_changes_only_its_value() {
    let beside =
        "kind: Service\nmetadata: {name: k}\nspec: {port: 1}\n---\nkind: Deployment\nmetadata: {name: k}\nspec: {replicas: 1}\n---\n";
    let mut wrong = Vec::new();
    for (before, line, old, new) in [
        (TWO, "a.yaml image.tag=v2 --document App/kiosk", "repo: k}", "repo: k, tag: v2}"),
        (TWO, "a.yaml#ledger image.tag=v2", "v7", "v2"),
        (TWO, "a.yaml#ledger image.tag-", "{tag: v7}", "{}"),
        ("image: ${REGISTRY:-r}/k:v1\n", "a.yaml image.|tag=v2", "v1", "v2"),
        ("image: k:v1\n", "a.yaml image=k2 --was k:v1", "k:v1", "k2"),
        ("image: a/k\ndigest: sha256:aa\n", "a.yaml image=mirror:5000/k", "a/k", "mirror:5000/k"),
        ("run: get g.test/a?ref=v1 --fast\n", "a.yaml run.|ref=v2", "v1", "v2"),
        ("source: g.test/a?ref=release/v1//m\n", "a.yaml source.|ref=v2", "release/v1", "v2"),
        (beside, "a.yaml spec.replicas:=2", "replicas: 1", "replicas: 2"),
        (PARTLY_SIGNED, "a.yaml tag=v2", "v1", "v2"),
        (PINNED, "a.yaml images[name=k].newTag=v2 images[name=k].digest-", "v1\n    digest: sha256:aa", "v2"),
        (
            PINNED,
            "a.yaml images[name=k].newTag=v2 images[name=k].digest=sha256:bb",
            "v1\n    digest: sha256:aa",
            "v2\n    digest: sha256:bb",
        ),
        (RESOURCES, "a.yaml resources[^=https://g.test/a].|ref=bbb --was aaa", "aaa", "bbb"),
        ("{\"args\": [\"-a\", \"-v=1\"]}\n", "a.json args[^=-v=]=-v=2", "=1", "=2"),
        ("args = [\"-a\", \"-v=1\"]\n", "a.toml args[^=-v=]=-v=2", "=1", "=2"),
        ("module \"m\" {\n  source = \"git::https://g.test/m?ref=v1\"\n}\n", "a.tf module.m.source.|ref=v2", "v1", "v2"),
        ("image: 'r:5000/k:v1@sha256:aa' # c\n", "a.yaml image.|tag=v2@sha256:bb", "v1@sha256:aa", "v2@sha256:bb"),
        ("v: |\n  image: k:v1\n", "a.yaml v.|yaml.image.|tag=v2", "v1", "v2"),
        ("tag: &unused v1\n", "a.yaml tag=v2", "v1", "v2"),
        ("tag: 41\n", "a.yaml tag=42 --was 41", "41", "\"42\""),
        ("tag: v1\n", "a.yaml tags=v2 --create", "v1\n", "v1\ntags: v2\n"),
        ("tag: v1\n", "a.yaml repo=k", "v1\n", "v1\nrepo: k\n"),
        ("t: 1\n", "a.yaml \"app.io/config\"=conf/b.yaml", "1\n", "1\napp.io/config: conf/b.yaml\n"),
        ("notes:\n  t: 1\n", "a.yaml notes.team/config=conf/b.yaml", "1\n", "1\n  team/config: conf/b.yaml\n"),
        ("t: 1\n", "a.yaml team/repo=acme/shop", "1\n", "1\nteam/repo: acme/shop\n"),
        ("t: 1\n", "a.yaml config=conf/b.yaml", "1\n", "1\nconfig: conf/b.yaml\n"),
        ("apps/env: a.yaml\n", "a.yaml apps/env=prod/v.yaml", "a.yaml", "prod/v.yaml"),
        ("apps/cart: 1\n", "a.yaml apps/shop=shop/v.yaml", "1\n", "1\napps/shop: shop/v.yaml\n"),
        ("t: 1\n", "a.yaml apps/env=prod/v.yaml --was apps/env:=null", "1\n", "1\napps/env: prod/v.yaml\n"),
        ("host: a\n", "a.yaml host=${GITHUB_ORG}.${DOMAIN}", " a", " ${GITHUB_ORG}.${DOMAIN}"),
        ("tag: v1\n", "a.yaml tag=${APP_VERSION}", "v1", "${APP_VERSION}"),
        ("tag: v1\n", "a.yaml tag:=\"$CI_COMMIT_SHA\"", "v1", "$CI_COMMIT_SHA"),
        ("tag: $CI_COMMIT_SHA\n", "a.yaml tag=v2 --was $CI_COMMIT_SHA", "$CI_COMMIT_SHA", "v2"),
        ("start: [--config, /etc/a, serve]\n", "a.yaml start[+]=all", "serve", "serve, all"),
        ("resources: [a.yaml, c.yaml, d.yaml]\n", "a.yaml resources[+]=b.yaml", "c.yaml", "b.yaml, c.yaml"),
        ("prefix: a\n", "a.yaml prefix=cache:", " a", " \"cache:\""),
        ("# c\r\nexport A=\"${R}/k:v1\" # d\r\nB='x\r\nA=1'\r\n", ".env.prod A.|tag=v2", "v1", "v2"),
        ("export A=1\nB=\nC=3", "prod.env B=$(id) C- D=4", "B=\nC=3", "B='$(id)'\nD=4"),
        ("tag: v1\n", "prod.env tag=v2 --format yaml", "v1", "v2"),
        ("ARG V=1\nFROM x\nARG V\nARG U=a\nARG U=a\narg A=1 \\\n  B=\"2\"\n", "api.Dockerfile B=3 V=1", "\"2\"", "\"3\""),
        ("1.9", "version.txt .=1.10 --was 1.9", "1.9", "1.10"),
    ] {
        let found = tried(before, line).await;
        wrong.extend((found != Ok(before.replace(old, new))).then(|| format!("{line}: {found:?}")));
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[tokio::test]
async fn a_wrong_edit_is_refused_with_the_option_that_helps() {
    let mut wrong = Vec::new();
    for (before, line, cause) in [
        (TWO, "a.yaml image.tag=v2", "with the number of one, counted from 0, or with its kind and name: App/kiosk, App/"),
        (TWO, "a.yaml image.tag=v2 --document App/kisok", "0 documents of the file are"),
        (TWO, "a.yaml image.tag=v2 --document App", "2 documents of the file are"),
        (TWO, "a.yaml image.tag-", "command line: --document"),
        ("image: ${IMAGE:-k:v1}\n", "a.yaml image.|tag=v2", "has no tag"),
        ("run: start k:v1 --fast\n", "a.yaml run.|tag=v2", "has no tag"),
        ("url: http://k:80\n", "a.yaml url.|tag=v2", "has no tag"),
        ("image: k:v1\n", "a.yaml image=v2", "its tag is image.|tag"),
        ("image: k:v1\ndigest: sha256:aa\n", "a.yaml image=k:v2", "(command line: KEY-)"),
        ("version: v1\ndigest: sha256:aa\n", "a.yaml version=v2", "(command line: KEY-)"),
        ("labels: {app.io/version: v1}\n", "a.yaml labels.app.io/version=v2 --create", "(command line: keep its double quotes"),
        (TWO, "a.yaml#App/ image.tag=v2", "is empty"),
        (TWO, "a.yaml#kiosk metadata.name=other", "selects its document"),
        (
            "image: {tag: v1}\n",
            "a.yaml image.tga=v2",
            "but there is \"tag\"; correct the key, or send \"create\" (command line: --create) if it is right",
        ),
        ("tag: v1\n", "a.yaml apps/env=prod/v.yaml tag=v2", "command line: write ./ before it"),
        ("tag: v1\n", "a.yaml apps/env=prod/v.yaml tag=v2 --create", "command line: --was KEY:=null"),
        ("tag: v1\n", "a.yaml apps/v1.2/env=prod/v.yaml#Job/b tag=v2 --create", "looks like the path"),
        ("tag: v1\n", "a.yaml tag=v2 apps/env=prod/.env TAG=v2 --create", "looks like the path"),
        ("tag: v1\n", "values apps/env=prod/values tag=v2 --format yaml", "looks like the path"),
        ("newTag: v1\n", "a.yaml new_tag=v2", "but there is \"newTag\""),
        ("image: k:v1\n", "a.yaml image|tag=v2", "but there is \"image\""),
        (PINNED, "a.yaml images[name=k].digets-", "but there is \"digest\""),
        ("KIOSK_TAG=v1\n", ".env KIOSK_TGA=v2", "but there is"),
        ("tag: v1\n", "a.yaml tag=$TAG", "was not replaced"),
        ("app: v1\n", "a.yaml app=k:${CI_COMMIT_SHA}", "the variable CI_COMMIT_SHA"),
        ("app: v1\n", "a.yaml app=$(Build.BuildId)", "the variable Build.BuildId"),
        ("image: {tag: v1}\n", "a.yaml image.tag=v2,replicas=3", "a space between two keys"),
        ("image: {tag: v1}\n", "a.yaml image.tag=“v2”", "must be ASCII"),
        ("imageTag: v1\n", "a.yaml imageTag=“v2”", "must be ASCII"),
        ("image_tag: v1\n", "a.yaml image_tag=‘v2’", "must be ASCII"),
        ("initImage: {tag: v1}\n", "a.yaml initImage.tag=“v2”", "must be ASCII"),
        ("image: k:v1\n", "a.yaml image.|tag=v２", "must be ASCII"),
        ("images: [{name: k, newTag: v1}]\n", "a.yaml images[name=k].newTag=v2–rc1", "must be ASCII"),
        ("all: []\n", "a.yaml all[+]=pr-${{github.run_id}}", "was not replaced"),
        ("v: |\n  a\n", "a.yaml v=b\nc", "as JSON: KEY:="),
        ("on: true\n", "a.yaml on=0", "command line: KEY:=true or KEY:=false"),
        ("canary = true\n", "a.toml canary=No", "is a boolean"),
        ("apiVersion: v1\nreplicas: 2\n", "a.yaml replicas:=\"3\"", "command line: KEY:=NUMBER"),
        ("image: {tag: v1}\n", "a.yaml image.tag={{.Tag}}", "has a template, which was not replaced"),
        ("image: k:v1\n", "a.yaml image=k:{{.Tag}}", "has a template"),
        ("image: k:v1\n", "a.yaml image.|name=k:v2", "can be a name"),
        (PINNED, "a.yaml images[name=kk].newTag=v2", "but the list has [name=k]"),
        ("image: a\n", "a.yaml image=reg.test/kiosk:", "is empty"),
        ("app: kiosk:v1\n", "a.yaml app=kiosk:", "is empty"),
        ("image: a\n", "a.yaml image=:v2", "is empty"),
        ("source: a\n", "a.yaml source=https://g.test/a?ref=", "is empty"),
        (PINNED, "a.yaml images[name=k].newTag=v2", "(command line: KEY-)"),
        ("image: k:v1@sha256:aa\n", "a.yaml image.|tag=v2", "has a digest"),
        (SOPS, "a.yaml tag=v2", "SOPS"),
        (SOPS, "a.yaml password-", "SOPS"),
        (PARTLY_SIGNED, "a.yaml password=plain", "encrypted"),
        (PARTLY_SIGNED, "a.yaml token=plain", "encrypted"),
        ("TAG=v1\nsops_mac=ENC[x]\n", ".env TAG=v2", "SOPS"),
        ("a: &t v1\nb: *t\n", "a.yaml a=v2", "command line: --anchors"),
        ("a: &t v1\nb: *t\n", "a.yaml b=v2 --anchors", "name the place with the anchor"),
        ("values: |\n  image:\n    tag: v1\n", "a.yaml values=v2", "values.|yaml.KEY"),
        ("image: k:v1\n", "a.yaml image.tag=v2", "image.|tag"),
        ("image: r:5000/k\n", "a.yaml image.|tag=v2", "has no tag"),
        ("image: k:v1\n", "a.yaml image.|tag=k:v2", "can be a tag"),
        ("image:\n", "a.yaml image.|tag=v2 --create", "needs a text"),
        (RESOURCES, "a.yaml resources[^=git@].|ref=b --create", "the file has no resources"),
        (RESOURCES, "a.yaml resources[^=extra]=other.yaml", "must have the beginning"),
        ("tag: \"41\"\n", "a.yaml tag=42 --was tag:=41", "the value is the text \"41\", not 41 as the request expects"),
        (
            "tag: v1\n",
            "prod.env tag=v2",
            "line 1 is not of the form NAME=VALUE; for a file with another format, send \"format\" (command line: --format",
        ),
        ("A=1\nA=2\n", ".env A=3", "more than once"),
        ("FROM x\nARG V\n", "Dockerfile V=2", "only the default value"),
        ("tag: v1\n", "values .=v2", "it has keys"),
        ("tag: v1\n", "a.yaml .=v2", "not a file with one value"),
        ("1\n", "VERSION 2", ".=TEXT"),
        ("a: 1\n", "a.yaml note=two words a=2", "put a value with spaces in quotes"),
        ("a: 1\n", "a.conf a=2", "command line: --format"),
    ] {
        let found = tried(before, line).await;
        wrong.extend((!found.as_ref().is_err_and(|why| why.contains(cause))).then(|| format!("{line}: {found:?}")));
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[tokio::test]
async fn two_keys_in_one_argument_do_not_become_a_version() {
    let before = "image: {tag: v1}\ninitImage: k:v1\nversion: v1\noptions: a\n";
    for word in [
        "image.tag=v2 replicas=3",
        "image.tag=v2 image.digest-",
        "initImage=k:v2 a=b",
        "version=v2 replicas:=3",
        "image.tag=${TAG} replicas=3",
        "image.tag=${TAG},replicas=3",
        "version={{ env default=1 }} replicas=3",
        "version=>=1.2 replicas=3",
        "initImage=k:v2,replicas=3",
    ] {
        let found = tried_with(before, &["a.yaml", word]).await;
        assert!(found.as_ref().is_err_and(|why| why.contains("its own line in a job")), "{word}: {found:?}");
    }

    for (word, kept) in [
        ("image.tag=${TAG:-a b}", "${TAG:-a b}"),
        ("image.tag=%{tag}", "%{tag}"),
        ("version=1.2, python>=3 os==linux", "1.2, python>=3 os==linux"),
        ("version=api=1,web=2", "api=1,web=2"),
        ("version=>= 1.2 <=2", ">= 1.2 <=2"),
        ("version={{ env default=1 }}", "{{ env default=1 }}"),
        ("options=a=1 b=2", "a=1 b=2"),
        ("version:=\"v2 a=b\"", "v2 a=b"),
    ] {
        let found = tried_with(before, &["a.yaml", word]).await;
        assert!(found.as_ref().is_ok_and(|after| after.contains(kept)), "{word}: {found:?}");
    }
}

#[tokio::test]
async fn an_image_or_a_branch_does_not_become_a_tag() {
    let before = "image: {tag: v1}\nnewTag: v1\nimage_tag: reg/k:v1\nimageStream: {tag: v1}\n";
    for word in
        ["image.tag=reg.test/k:v2", "newTag=k:v2", "image.tag=feature/login", "image.tag==v2", "image_tag=-abc", "image.tag=sha256:"]
    {
        let found = tried_with(before, &["a.yaml", word]).await;
        assert!(found.as_ref().is_err_and(|why| why.contains("give only the tag")), "{word}: {found:?}");
    }

    for (key, kept) in [
        ("image.tag", "v2@sha256:aa"),
        ("image.tag", "sha256:aa"),
        ("image.tag", ":v2"),
        ("image.tag", "ref+vault://shop/tag"),
        ("image_tag", "reg/k:v2"),
        ("imageStream.tag", "node:18"),
        ("image.tag", "<path:secret/${ENV}#tag>"),
    ] {
        let found = tried(before, &format!("a.yaml {key}={kept}")).await;
        assert!(found.as_ref().is_ok_and(|after| after.contains(kept)), "{key}={kept}: {found:?}");
    }
}

async fn journey_with(files: &[(&str, &str)]) -> Journey {
    let journey = Journey::new().await;
    journey.world.sql(r#"UPDATE merge_partition SET allowed_prefixes = '["access/", "apps/"]'"#, ()).await;
    let files: Vec<_> = files.iter().map(|(path, content)| (*path, Some(*content))).collect();
    journey.forge.push_as("ann", "main", &files, "Add the applications").await.expect("a commit");
    journey
}

/// Runs a command outside a checkout, and checks its exit code.
async fn ran(server: &Server, token: Option<String>, words: &[&str], code: i32) -> Done {
    let mut command = muster(&[&["--url", &server.url], words].concat());
    command.current_dir("/").envs(token.map(|token| ("MUSTER_TOKEN", token)));
    let done = run(command).await;
    assert_eq!(done.code, Some(code), "{words:?}: {done:?}");
    done
}

#[tokio::test]
async fn the_rejection_of_a_misspelled_path_names_the_file() {
    let journey = journey_with(&[("apps/shop.yaml", "tag: v1\n"), ("apps/staging/cart.yaml", "tag: v1\n")]).await;
    let server = Server::start(&journey, &[]).await;
    for (path, said) in [
        ("apps/shop.yml", "Did you mean apps/shop.yaml?"),
        ("apps/stagign/cart.yaml", "Did you mean apps/staging/cart.yaml?"),
        ("apps/stagign/mail.yaml", "the file does not exist; send"),
    ] {
        let refused = ran(&server, None, &["set", path, "tag=v2", "--wait"], 1).await;
        assert!(refused.err.contains(said), "{said}: {refused:?}");
    }
}

#[tokio::test]
async fn many_files_change_together_or_not_at_all_and_the_log_says_how() {
    let paths: Vec<String> = (0..61).map(|number| format!("apps/{number}.yaml")).collect();
    let mut files: Vec<(&str, &str)> = paths.iter().map(|path| (path.as_str(), "tag: v1\ndigest: old\n")).collect();
    files.push(("apps/secret.yaml", SOPS));
    let journey = journey_with(&files).await;
    let server = Server::start(&journey, &[]).await;
    let head = || journey.forge.git(&["rev-parse", "main"]).expect("a head");
    let before = head();
    let refused = ran(&server, None, &["set", &paths[0], "repo=k", &paths[1], "tga=v2", "--wait"], 1).await;
    assert!(refused.err.contains("apps/1.yaml: tga:") && refused.err.contains("command line: --create") && head() == before, "{refused:?}");
    let all: Vec<&str> = ["set"].into_iter().chain(paths.iter().map(String::as_str)).chain(["tag=v2", "digest-", "--wait"]).collect();
    ran(&server, None, &all, 0).await;
    assert_eq!(journey.forge.git(&["grep", "-h", "", "main", "--", "apps/[0-9]*"]).expect("the files"), ["tag: v2"; 61].join("\n"));
    let log = journey.forge.git(&["log", "-1", "--format=%B", "main", "--", "apps/60.yaml"]).expect("a log");
    assert!(log.starts_with("Change 61 files: tag = v2, − digest\n") && log.contains("\n- apps/60.yaml: tag = v2, − digest\n"), "{log}");
}

#[tokio::test]
async fn a_caller_who_is_no_operator_adds_a_key_and_reads_it() {
    let (journey, issuer) = tokio::join!(journey_with(&[("apps/a.yaml", "image: {tag: 1.9}\n"), ("b.yaml", "tag: v1\n")]), Issuer::start());
    let server = Server::start(&journey, &[("JWT_ISSUER", issuer.url.as_str()), ("JWT_AUDIENCE", "muster")]).await;
    let token = issuer.sign(&json!({ "sub": "ann" }));
    let line = async |line: &str, code| ran(&server, Some(token.clone()), &line.split(' ').collect::<Vec<_>>(), code).await;
    let done = line("set apps/a.yaml image.tag:=1.10 image.repo=k --wait", 0).await;
    assert!(done.err.contains("has been added: apps/a.yaml: image.repo") && !done.err.contains("image.tag"), "{done:?}");
    for (place, code, printed) in
        [("apps/a.yaml image.tag", 0, "1.10\n"), ("apps/a.yaml none", 4, ""), ("apps/a.yaml image", 1, ""), ("b.yaml tag", 3, "")]
    {
        assert_eq!(line(&format!("get {place}"), code).await.out, printed);
    }
}

#[tokio::test]
async fn a_partition_for_deploys_needs_no_layout() {
    let journey = journey_with(&[("apps/shop/values.json", "{\"tag\": \"v1\"}\n")]).await;
    journey.forge.git(&["branch", "deploy", "main"]).expect("a branch");
    let server = Server::start(&journey, &[]).await;
    let line = async |line: &str, code| ran(&server, None, &line.split(' ').collect::<Vec<_>>(), code).await;
    let said = line("partition set deploy --reason first", 2).await.err;
    assert!(["--project is missing", "--branch is missing", "--allow is missing"].iter().all(|part| said.contains(part)), "{said}");
    line("partition set deploy --project acme/access --branch deploy --allow apps/ --reason first", 0).await;
    line("partition set deploy --set max_requests=9 --reason second", 0).await;
    line("target set shop --partition deploy --reason first", 0).await;
    line("set apps/shop/values.json tag=v2 --target shop --wait", 0).await;
    assert_eq!(line("get apps/shop/values.json tag --target shop", 0).await.out, "v2\n");
    let grant = server.run(&["grant", "ann", "shop"]).await;
    assert!(grant.code != Some(0) && grant.err.contains("keeps no accesses"), "{grant:?}");
    for checks in ["audit", "drift deploy", "offboard ann --reason left"] {
        line(checks, 0).await;
    }
}
