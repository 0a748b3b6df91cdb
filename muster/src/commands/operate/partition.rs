//! `muster partition list`, `set` and `split`.

pub mod arguments;
mod removal;
mod settings;

use api::ops::orders;
use api::ops::partitions::{Advice, PartitionView, SetPartitionAnswer};
use model::settings::required_checks;
use serde_json::Map;

use crate::client::Client;
use crate::client::failure::{Failure, Kind};
use crate::commands::base::phrases::{counted, form, result, sentences};
use crate::commands::base::places_file::PlacesFile;
use crate::commands::base::repository;
use crate::commands::base::send_order::{Done, ask, order, set_partition};
use crate::screen::Screen;
use crate::typed;
use arguments::{Partition, SetPartition, SplitPartition};

pub async fn partition(client: &Client, partition: Partition, screen: &Screen) -> Done {
    match partition {
        Partition::List => ask(client, &orders::ListPartitions {}).await?.print(screen, |list, screen| show_list(&list.partitions, screen)),
        Partition::Set(set) => {
            let mut wish = wish(&set)?;
            let notes = match &set.places {
                Some(path) => add_places(client, PlacesFile::of_option(path)?, &mut wish).await?,
                None => Vec::new(),
            };
            set_partition(client, &wish, &set.signed).await?.print(screen, |answer, screen| {
                show_set(answer, &wish.partition, screen);
                sentences("Note", &notes, screen);
            });
        }
        Partition::Remove(wanted) => removal::remove(client, wanted, screen).await?,
        Partition::Split(wanted) => split(client, wanted, screen).await?,
    }
    Ok(())
}

fn show_list(partitions: &[PartitionView], screen: &Screen) {
    if partitions.is_empty() && screen.is_terminal() {
        return screen.say("There is no partition. `muster setup` or `muster partition set` creates one.");
    }
    let row = |one: &PartitionView| {
        let mut notes = Vec::new();
        match &one.paused {
            Some(pause) if pause.holds => notes.push(format!("paused: {}", pause.reason)),
            _ if one.closed_at.is_some() => notes.push("closed".to_owned()),
            _ => {}
        }
        notes.extend(settings::freeze(one).map(|windows| format!("freeze: {windows}")));
        match one.required_checks.as_deref() {
            Some([]) => notes.push("checks: all that appear".to_owned()),
            Some(names) if required_checks::ignores_checks(names) => notes.push("no checks".to_owned()),
            Some(names) => notes.push(format!("checks: {}", names.join("; "))),
            None => {}
        }
        let mut row = vec![one.partition.clone(), one.project.clone(), one.target_branch.clone()];
        if screen.is_terminal() {
            row.push(settings::folders(&one.allowed_prefixes));
        } else {
            row.extend([one.access_paths().join(", "), one.max_requests.to_string()]);
        }
        row.push(notes.join("; "));
        row
    };
    screen.table(&["PARTITION", "PROJECT", "BRANCH", "MAY CHANGE", ""], partitions.iter().map(row));
}

fn wish(set: &SetPartition) -> Result<orders::SetPartition, Failure> {
    let mut settings = Map::new();
    for pair in &set.settings {
        let (name, value) = typed::pair_of("--set", pair).map_err(|why| Failure::new(Kind::Usage, why))?;
        // Numbers and truth values keep their type; everything else is text.
        settings.insert(name.to_owned(), serde_json::from_str(value).unwrap_or_else(|_| value.into()));
    }
    let given = |list: &[String]| (!list.is_empty()).then(|| list.to_vec());
    Ok(orders::SetPartition {
        partition: set.named.name(),
        project: set.project.clone(),
        target_branch: set.branch.clone(),
        path_template: set.path_template.clone(),
        allowed_prefixes: given(&set.allowed_prefixes),
        labels: given(&set.labels),
        reviewers: given(&set.reviewers),
        generated_paths: given(&set.generated_paths),
        secret_values: given(&set.secret_values),
        plain_values: given(&set.plain_values),
        apply_checks: given(&set.apply_checks),
        required_checks: required_checks::of_options(&set.checks, set.no_checks).map(Some),
        freeze_windows: (set.no_freeze || !set.freeze.is_empty()).then(|| set.freeze.clone()),
        freeze_time_zone: set.time_zone.clone(),
        closed: set.closed,
        settings,
        ..orders::SetPartition::default()
    })
}

/// The file of `--places` replaces the paths that give no access. Returns notes for the operator.
async fn add_places(client: &Client, file: PlacesFile, wish: &mut orders::SetPartition) -> Result<Vec<String>, Failure> {
    let partitions = ask(client, &orders::ListPartitions {}).await?.typed.partitions;
    wish.no_access = Some(file.no_access);
    let has_places = partitions.iter().any(|one| one.partition == wish.partition && one.places.is_some());
    let mut notes = Vec::new();
    if !file.places.is_empty() {
        wish.places = Some(file.places.into());
    } else if has_places && !wish.settings.contains_key("places") {
        notes.push("The file has no places, so the stored places stay in force. `--set places=null` removes them.".to_owned());
    }
    Ok(notes)
}

fn show_set(answer: &SetPartitionAnswer, name: &str, screen: &Screen) {
    let (done, would) = if answer.before.is_some() { ("Changed", "change") } else { ("Created", "create") };
    let lines = answer.after.as_ref().map(|after| settings::changes(answer.before.as_ref(), after)).unwrap_or_default();
    let list = if lines.is_empty() { ".".to_owned() } else { format!(":\n  {}", lines.join("\n  ")) };
    screen.say(&result(
        answer.outcome,
        format!("{done} the partition `{name}`{list}"),
        format!("{would} the partition `{name}`{list}"),
        format!("The partition `{name}` already has these settings."),
    ));
    show_advice(&answer.more, screen);
}

fn show_advice(advice: &Advice, screen: &Screen) {
    sentences("Warning", &advice.warnings, screen);
    sentences("Note", &advice.notes, screen);
}

async fn split(client: &Client, SplitPartition { named, folders, from, signed }: SplitPartition, screen: &Screen) -> Done {
    let name = named.name();
    let from = repository::partition_of_option(client, "--from", from.as_deref()).await?;
    let wish = orders::SplitPartition { partition: name.clone(), folders, from: Some(from.clone()) };
    order(client, &wish, &signed).await?.print(screen, |answer, screen| {
        let Some(after) = &answer.after else { return };
        let folders = settings::folders(&after.allowed_prefixes);
        let requests = match after.moved_requests {
            0 => String::new(),
            count => format!(", with {}", counted(count, "waiting request")),
        };
        let what = format!("{folders} from `{from}` into the new partition `{name}`{requests}.");
        let is = form(after.allowed_prefixes.len(), "is", "are");
        screen.say(&result(
            answer.outcome,
            format!("Moved {what}"),
            format!("move {what}"),
            format!("{folders} {is} already in `{name}`."),
        ));
        if !after.prefixes_of_source.is_empty() {
            screen.say(&format!("`{from}` keeps {}.", settings::folders(&after.prefixes_of_source)));
        }
        show_advice(&answer.more, screen);
    });
    Ok(())
}
