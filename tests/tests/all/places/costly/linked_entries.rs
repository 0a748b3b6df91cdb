//! A colleague writes an entry under a linked name. The person ends with the role that the same edit gives under the first name.

use local::gitlab::{PipelinePlan, PipelineStatus};
use pipeline::branch::follow_all;

use super::by_hand::{adopted, commit, listed, team};
use crate::places::*;
use crate::sweep::branches::git;

const END: &str = "2098-01-01T00:00:00Z";
const NAMES: [&str; 2] = ["kim", "kim-gh"];

#[derive(Debug, Clone, Copy)]
enum Layout {
    List,
    OwnFiles,
}

const LAYOUTS: [Layout; 2] = [Layout::List, Layout::OwnFiles];

fn own_file(name: &str) -> String {
    format!("access/core/{name}.json")
}

impl Layout {
    /// The names are linked, and have no access.
    async fn journey(self) -> Journey {
        let journey = match self {
            Self::List => adopted("ben: reader").await,
            Self::OwnFiles => Journey::new().await,
        };
        follow_all(&journey.relay).await;
        let linked = order(&journey, "link", json!({ "subject_id": "kim", "other_names": ["kim-gh"], "is_one_person": true })).await;
        assert_eq!(linked["outcome"], "done", "{linked}");
        journey
    }

    /// One commit leaves the person with only this entry. An own file keeps its other fields.
    async fn write(self, journey: &Journey, name: &str, role: &str) {
        let Self::OwnFiles = self else {
            return commit(journey, &[(CORE, Some(&team(&format!("ben: reader, {name}: {role}"))))]).await;
        };

        let mut content = json!({ "target_key": "core" });
        let mut files = Vec::new();
        for path in NAMES.map(own_file) {
            let Some(text) = journey.file_on_main(&path) else { continue };
            content = serde_json::from_str(&text).expect("JSON");
            if path != own_file(name) {
                files.push((path, None));
            }
        }
        content["subject_id"] = json!(name);
        content["attributes"] = json!({ "role": role });
        files.push((own_file(name), Some(format!("{content:#}\n"))));
        commit(journey, &Vec::from_iter(files.iter().map(|(path, text)| (path.as_str(), text.as_deref())))).await;
    }

    /// The entries of the person on the branch.
    fn entries(self, journey: &Journey) -> Vec<String> {
        let Self::OwnFiles = self else {
            let members = file(journey, CORE);
            let all = members.trim_end().trim_start_matches("members: {").trim_end_matches('}').split(", ");
            return all.filter(|entry| entry.starts_with("kim")).map(str::to_owned).collect();
        };

        let entry = |name: &&str| {
            let content: Value = serde_json::from_str(&journey.file_on_main(&own_file(name))?).expect("JSON");
            assert_eq!(content["subject_id"], *name);
            Some(format!("{name}: {}", content["attributes"]["role"].as_str()?))
        };
        NAMES.iter().filter_map(entry).collect()
    }

    /// Lets each end of the person pass, and compares what stays.
    async fn assert_stays(self, journey: &Journey, entries: &[String]) {
        follow_all(&journey.relay).await;
        for name in NAMES {
            expire(journey, name).await;
        }
        assert_eq!(self.entries(journey), entries);
        journey.world.assert_invariants().await;
    }
}

fn admin_for_a_time(name: &str) -> Request {
    grant_with(name, "core", json!({ "attributes": { "role": "admin" }, "expires_at": END, "temporary": true }))
}

async fn make_writer(journey: &Journey) {
    assert_eq!(ended(journey, grant_with("kim", "core", json!({ "attributes": { "role": "writer" } }))).await, "MERGED");
}

#[tokio::test]
async fn an_edit_during_a_temporary_role_ends_the_same_with_a_rename() {
    // The roles that a colleague writes, of which the one at `renamed_at` comes with the new name, and the role after the end.
    let stories: [(&[&str], usize, &str); 6] = [
        (&["admin"], 0, "writer"),
        (&["reader"], 0, "reader"),
        (&["admin", "reader"], 0, "reader"),
        (&["reader", "reader"], 1, "reader"),
        (&["reader", "admin"], 0, "writer"),
        (&["reader", "admin"], 1, "writer"),
    ];
    for layout in LAYOUTS {
        for (roles, renamed_at, last_role) in stories {
            for new_name in NAMES {
                println!("{layout:?} {roles:?} {renamed_at} {new_name}");
                let journey = layout.journey().await;
                make_writer(&journey).await;
                assert_eq!(ended(&journey, admin_for_a_time("kim")).await, "MERGED");

                for (step, role) in roles.iter().enumerate() {
                    let name = if step < renamed_at { "kim" } else { new_name };
                    if layout.entries(&journey) != [format!("{name}: {role}")] {
                        layout.write(&journey, name, role).await;
                    }
                }
                layout.assert_stays(&journey, &[format!("{new_name}: {last_role}")]).await;
            }
        }
    }
}

#[tokio::test]
async fn a_grant_adds_no_entry_beside_one_that_a_colleague_has_added_meanwhile() {
    for layout in LAYOUTS {
        for is_in_batch in [false, true] {
            println!("{layout:?} {is_in_batch}");
            let journey = layout.journey().await;
            let granted = journey.world.admitted(admin_for_a_time("kim")).await;
            if is_in_batch {
                journey.forge.set_pipeline(PipelinePlan::Hang);
                journey.armed(journey.claimed().await).await;
                journey.forge.set_pipeline(PipelinePlan::pass(std::time::Duration::ZERO));
            }

            layout.write(&journey, "kim-gh", "reader").await;
            finish(&journey).await;
            let refusal = "REJECTED edit_refused: core already has kim-gh, so kim would be a second entry; ask for kim-gh";
            assert!(end_of(&journey, &granted).await.starts_with(refusal));
            assert!(listed(&journey).await.contains(&"kim-gh core reader by dora?".to_owned()));

            assert_eq!(ended(&journey, admin_for_a_time("kim-gh")).await, "MERGED");
            assert_eq!(layout.entries(&journey), ["kim-gh: admin"]);
            layout.assert_stays(&journey, &["kim-gh: reader".to_owned()]).await;
        }
    }
}

#[tokio::test]
async fn a_rebase_brings_no_second_entry_into_the_branch() {
    let journey = Layout::OwnFiles.journey().await;
    let granted = journey.world.admitted(admin_for_a_time("kim")).await;
    journey.forge.set_pipeline(PipelinePlan::Hang);
    journey.armed(journey.claimed().await).await;

    let entry = json!({ "subject_id": "kim-gh", "target_key": "core", "attributes": { "role": "reader" } }).to_string();
    push(&journey, &[(&own_file("kim-gh"), &entry)]).await;
    let branch = format!("refs/heads/{}", journey.forge.merge_requests()[0].source_branch);
    let tree = git(&journey, &["merge-tree", "--write-tree", "main", &branch]);
    let message = git(&journey, &["log", "-1", "--format=%B", &branch]);
    let rebased = git(&journey, &["commit-tree", tree.trim(), "-p", "main", "-m", &message]);
    git(&journey, &["update-ref", &branch, rebased.trim()]);
    until("the new head", async || (journey.forge.merge_requests()[0].sha == rebased.trim()).then_some(())).await;

    finish(&journey).await;
    assert!(end_of(&journey, &granted).await.starts_with("REJECTED edit_refused: core already has kim-gh"));
}

#[tokio::test]
async fn a_copy_of_an_own_file_has_the_end_that_it_names() {
    let journey = Layout::OwnFiles.journey().await;
    make_writer(&journey).await;
    assert_eq!(ended(&journey, admin_for_a_time("kim")).await, "MERGED");

    let copy = file(&journey, &own_file("kim")).replace("kim", "kim-gh").replace("admin", "owner");
    commit(&journey, &[(&own_file("kim-gh"), Some(&copy))]).await;
    assert!(listed(&journey).await.contains(&"kim-gh core owner 2098 by dora?".to_owned()));
}

#[tokio::test]
async fn a_second_entry_in_a_list_ends_like_a_renamed_one() {
    // Whether the person was a writer before, the role of the second entry, and what stays after the end.
    let stories: [(bool, &str, &[&str]); 4] = [
        (true, "reader", &["kim: writer", "kim-gh: reader"]),
        (true, "admin", &["kim: writer", "kim-gh: writer"]),
        (false, "reader", &[]),
        (false, "admin", &[]),
    ];
    for (was_writer, role, stays) in stories {
        println!("{was_writer} {role}");
        let journey = Layout::List.journey().await;
        if was_writer {
            make_writer(&journey).await;
        }
        assert_eq!(ended(&journey, admin_for_a_time("kim")).await, "MERGED");

        commit(&journey, &[(CORE, Some(&team(&format!("ben: reader, kim: admin, kim-gh: {role}"))))]).await;
        Layout::List.assert_stays(&journey, &Vec::from_iter(stays.iter().map(ToString::to_string))).await;
    }
}

#[tokio::test]
async fn a_renamed_own_file_returns_with_its_other_texts() {
    let journey = Layout::OwnFiles.journey().await;
    let attributes = json!({ "role": "skimmer", "sponsor": "kim" });
    assert_eq!(ended(&journey, grant_with("kim", "core", json!({ "attributes": attributes }))).await, "MERGED");
    assert_eq!(ended(&journey, admin_for_a_time("kim")).await, "MERGED");

    Layout::OwnFiles.write(&journey, "kim-gh", "admin").await;
    Layout::OwnFiles.assert_stays(&journey, &["kim-gh: skimmer".to_owned()]).await;
    assert!(file(&journey, &own_file("kim-gh")).contains(r#""sponsor": "kim""#));
}

#[tokio::test]
async fn a_grant_that_does_not_merge_gives_its_end_to_no_entry() {
    for layout in LAYOUTS {
        let journey = layout.journey().await;
        let granted = journey.world.admitted(admin_for_a_time("kim")).await;
        layout.write(&journey, "kim-gh", "reader").await;

        let _ = journey.world.run(&muster_tests::withdraw(&granted)).await;
        assert!(end_of(&journey, &granted).await.starts_with("WITHDRAWN"));
        layout.assert_stays(&journey, &["kim-gh: reader".to_owned()]).await;
    }
}

#[tokio::test]
async fn a_grant_changes_its_own_entry_although_a_linked_name_has_one_too() {
    let list = adopted("ben: reader, kim: writer, kim-gh: reader").await;
    let own_files = Journey::new().await;
    make_writer(&own_files).await;
    assert_eq!(ended(&own_files, grant_with("kim-gh", "core", json!({ "attributes": { "role": "reader" } }))).await, "MERGED");

    for (layout, journey) in [(Layout::List, list), (Layout::OwnFiles, own_files)] {
        order(&journey, "link", json!({ "subject_id": "kim", "other_names": ["kim-gh"], "is_one_person": true })).await;
        assert_eq!(ended(&journey, admin_for_a_time("kim")).await, "MERGED");
        layout.assert_stays(&journey, &["kim: writer", "kim-gh: reader"].map(str::to_owned)).await;
    }
}

#[tokio::test]
async fn the_expiry_of_an_own_change_leaves_an_entry_that_came_before_its_merge() {
    let journey = Layout::List.journey().await;
    let change = json!({ "edits": [{ "path": CORE, "at": ["members", "kim"], "set": "admin", "create": true }] });
    let granted = journey.world.admitted(grant_with("kim", "core", json!({ "change": change, "expires_at": END }))).await;
    Layout::List.write(&journey, "kim-gh", "reader").await;

    finish(&journey).await;
    assert_eq!(end_of(&journey, &granted).await, "MERGED");
    Layout::List.assert_stays(&journey, &["kim-gh: reader".to_owned()]).await;
}

#[tokio::test]
async fn a_rename_between_a_merge_and_its_settlement_keeps_the_end() {
    for layout in LAYOUTS {
        for (was_writer, adopts_at_once) in [(false, false), (true, false), (false, true), (true, true)] {
            println!("{layout:?} {was_writer} {adopts_at_once}");
            let journey = layout.journey().await;
            if was_writer {
                make_writer(&journey).await;
            }
            journey.world.admitted(admin_for_a_time("kim")).await;
            journey.forge.set_pipeline(PipelinePlan::Hang);
            journey.armed(journey.claimed().await).await;

            let pipeline = until("a pipeline", async || journey.forge.merge_requests().pop()?.pipeline).await;
            journey.forge.end_pipeline(pipeline.id, PipelineStatus::Success);
            journey.forge.set_pipeline(PipelinePlan::pass(std::time::Duration::ZERO));
            until("the merge", async || (layout.entries(&journey) == ["kim: admin"]).then_some(())).await;

            layout.write(&journey, "kim-gh", "admin").await;
            if adopts_at_once {
                let answer = adopt(&journey).await;
                assert!(answer["refused"].to_string().contains("a grant for a linked name is in a batch"), "{answer}");
            }

            finish(&journey).await;
            let stays = if was_writer { vec!["kim-gh: writer".to_owned()] } else { Vec::new() };
            layout.assert_stays(&journey, &stays).await;
        }
    }
}
