//! The stored copy of `muster-services.yaml`.

use model::paths::SERVICES_FILE;
use model::settings::PartitionWish;
use muster_tests::commands::{partition_key, principal};
use muster_tests::journey::Journey;
use pipeline::branch::{follow, followed};
use pipeline::service_layouts::ServiceLayouts;
use shared::read::sweep::unread::{self, WorkKind};
use shared::transactions::command::{Command, CommandOutcome};
use shared::transactions::operate::set_partition::SetPartition;
use shared::transactions::values::record_layout::{FoundLayout, RecordLayout};

#[tokio::test]
async fn a_slow_reader_does_not_replace_a_later_layout() {
    let journey = Journey::new().await;
    let store = &journey.relay.store;
    let project = followed(store).await.expect("the branches").remove(0);
    follow(&journey.relay, &project).await.expect("a head");
    let layout = "environments: [pre, prd]\nservices:\n  - files: 'access/{environment}.yaml'\n";
    journey.forge.push_as("dora", "main", &[(SERVICES_FILE, Some(layout))], "Declare").await.expect("a push");
    follow(&journey.relay, &project).await.expect("a head");

    let id = |name: &str| journey.forge.git(&["rev-parse", name]).expect("an id");
    let has_layout_after = async |head: &str, file: Option<&str>| {
        let removal = RecordLayout {
            project: project.path.clone(),
            branch: project.target_branch.clone(),
            read_head: Some(id(head)),
            read_blob_id: file.map(id),
            found: FoundLayout::File { blob_id: None, layout: None, problem: None },
        };
        store.run(&removal).await.expect("an outcome");
        ServiceLayouts::read(store).await.expect("the layouts").of("default").is_some()
    };

    let file = format!("main:{SERVICES_FILE}");
    assert!(has_layout_after("main~1", Some(&file)).await);
    assert!(has_layout_after("main", None).await);
    assert!(!has_layout_after("main", Some(&file)).await);
}

#[tokio::test]
async fn a_new_folder_asks_for_all_files_only_on_a_branch_with_a_layout() {
    let journey = Journey::new().await;
    let store = &journey.relay.store;
    let project = followed(store).await.expect("the branches").remove(0);
    let work_after_adding = async |folder: &str| {
        follow(&journey.relay, &project).await.expect("a head");
        let wish = PartitionWish { allowed_prefixes: Some(vec!["access/".into(), folder.into()]), ..PartitionWish::default() };
        let outcome = store
            .run(&SetPartition {
                partition: partition_key("default"),
                wish,
                command: Command::new("set_partition", principal("ann"), "why"),
            })
            .await;
        assert!(matches!(outcome, Ok(CommandOutcome::Done { .. })), "{outcome:?}");
        let rows = unread::of_branch(store, &project.path, &project.target_branch).await.expect("the rows");
        Vec::from_iter(rows.iter().map(|row| row.work.kind))
    };
    assert_eq!(work_after_adding("envs/").await, []);

    let layout = "environments: [prd]\nservices:\n  - files: 'apps/{environment}.yaml'\n";
    journey.forge.push_as("dora", "main", &[(SERVICES_FILE, Some(layout))], "Declare").await.expect("a push");
    assert_eq!(work_after_adding("apps/").await, [WorkKind::AllFiles]);
}
