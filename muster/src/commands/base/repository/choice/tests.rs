use api::repositories::Repositories;

use super::super::checkout::Distance;
use super::*;

/// A line has the command, the checkout, and the result: a partition, or `!` and a part of the error.
///
/// In a command, `@PARTITION` is a stored target, and `@new` a new one. A checkout has its repository, and then: `on:BRANCH` for its
/// branch and its upstream, `BRANCH+N` for N commits ahead (`-`: also behind), and whether it `lacks` the files or has `made` them.
/// A `job` has no checkout.
const CASES: &str = "
    set apps/a                  |                                  | !several repositories take apps/a
    set docs/a                  |                                  | default
    set docs/a                  | a/shop on:main job               | default
    set apps/a --branch=main    |                                  | !For a/infra, add --repo a/infra
    set apps/a --branch=staging |                                  | staging
    set apps/a --branch=typo    |                                  | !does not change the branch
    set apps/a --branch=master  |                                  | !--branch takes main, staging
    set apps/a --repo=a/pilot --branch=typo |                      | !has removed the partition pilot
    set apps/a --repo=a/gitops  |                                  | default
    set apps/a --repo=A/Old     |                                  | infra
    set apps/a --repo=a/pilot   |                                  | !has removed the partition pilot
    set apps/a                  | a/gitops on:main                 | default
    set apps/a                  | a/gitops on:staging              | staging
    set apps/a                  | a/gitops on:staging on:main      | staging
    set apps/a                  | a/gitops on:fix on:staging       | staging
    set apps/a                  | a/gitops on:staging lacks        | staging
    set apps/a --repo=a/gitops  | a/gitops on:staging              | staging
    set apps/a --branch=main    | a/gitops on:staging              | default
    set docs/a                  | a/gitops on:staging              | default
    set docs/a                  | a/gitops                         | default
    set apps/a                  | a/gitops on:qa                   | !has removed the partition qa
    set apps/a                  | a/gitops staging+0 main+2        | staging
    set apps/a                  | a/gitops staging+0-              | staging
    set apps/a                  | a/gitops main+0- staging+1       | default
    set apps/a                  | a/gitops main+0 staging+0-       | default
    set apps/a                  | a/gitops main+0 staging+0        | !add --repo a/gitops --branch staging
    set apps/a                  | a/gitops main+0- staging+0       | !add --repo a/gitops --branch main
    set apps/a                  | a/gitops                         | !several branches
    set apps/a                  | a/gitops on:fix main+1 staging+4 | default
    set apps/a                  | a/gitops on:fix main+4 staging+1 | !several branches
    set apps/a                  | a/gitops main+3                  | !several branches
    set apps/a                  | a/gitops on:staging job          | staging
    set apps/a                  | a/gitops on:fix job              | !several repositories take apps/a
    set apps/a                  | a/infra on:main job              | !several repositories take apps/a
    set apps/a                  | a/shop on:staging job            | !several repositories take apps/a
    set apps/a                  | a/shop on:staging lacks          | !several repositories take apps/a
    set apps/a                  | a/shop on:staging made           | !several repositories take apps/a
    set apps/a --branch=staging | a/shop on:main lacks             | staging
    set docs/a                  | a/shop on:main                   | default
    set apps/a                  | a/renamed on:main                | !For a/infra, add --repo a/infra
    set apps/a --repo=a/gitops  | a/renamed on:main                | default
    set apps/a                  | a/old on:main                    | infra
    set apps/a                  | a/infra on:staging               | infra
    set apps/a                  | a/infra on:main lacks            | !two repositories take that path
    set docs/a                  | a/infra on:main lacks            | default
    set apps/a                  | ann/infra on:main                | !may be a fork of a/infra
    set apps/a                  | ann/gitops on:main               | !several repositories take apps/a
    set apps/a                  | ann/gitops on:staging            | !--branch staging
    set apps/a                  | a/pilot on:main                  | !has removed the partition pilot
    set apps/a                  | a/pilot on:main lacks            | !several repositories take apps/a
    set apps/a @default         | a/gitops on:staging              | default
    set apps/a @new             | a/gitops on:staging              | !is new
    set apps/a @infra --branch=staging |                           | !belongs to the branch main
    pause                       |                                  | default
    pause                       | a/gitops on:main                 | default
    pause                       | a/gitops on:staging              | staging
    pause                       | a/gitops on:fix on:staging       | staging
    pause                       | a/gitops staging+0 main+2        | staging
    pause                       | a/gitops main+0 staging+0        | !add --partition staging
    pause                       | a/shop on:staging lacks          | default
    pause                       | a/renamed on:main                | !add --partition infra
    pause                       | a/pilot on:main                  | !has removed
    adopt                       | a/gitops on:staging              | staging
    adopt --branch=main         | a/gitops on:staging              | default
    grant @staging              | a/gitops on:main                 | staging
    grant @default              | a/gitops                         | default
    grant @default              | a/gitops on:staging              | !checkout of a/gitops (branch staging)
    grant @default --branch=main | a/gitops on:staging             | default
    grant @default              | a/infra on:main                  | !checkout of a/infra
    grant @default --repo=a/gitops | a/infra on:main               | default
    grant @default              | a/pilot on:main                  | default
    grant @new                  | a/pilot on:main                  | !is new
    grant @new                  | a/gitops                         | !may belong to staging
    grant @new                  | a/renamed on:main                | !its files fit a/infra
    grant @new                  | a/shop on:main lacks             | default";

const WITHOUT_DEFAULT: &str = "
    set apps/a                |                 | !For a/infra, add --repo a/infra
    set apps/a --repo=a/infra |                 | infra
    set apps/a                | a/infra on:main | infra
    pause                     | a/infra on:main | infra";

fn served(removed: &[&str]) -> Served {
    let part = |(key, repository, branch, folders): (&str, &str, &str, &str)| RepositoryPart {
        partition: key.into(),
        repository: repository.into(),
        former_names: Vec::from_iter((key == "infra").then(|| "a/old".to_owned())),
        is_removed: removed.contains(&key),
        branch: branch.into(),
        folders: folders.split(' ').filter(|_| !removed.contains(&key)).map(str::to_owned).collect(),
        has_accesses: true,
        target_key: Some(if key == "default" { key.into() } else { format!("default-in:{key}") }),
    };
    let all = [
        ("default", "a/gitops", "main", "apps/ docs/"),
        ("staging", "a/gitops", "staging", "apps/"),
        ("qa", "a/gitops", "qa", "apps/"),
        ("infra", "a/infra", "main", "apps/"),
        ("pilot", "a/pilot", "main", "apps/"),
    ];
    Served(Repositories { partitions: all.map(part).into(), ..Repositories::default() })
}

fn checkout(text: &str) -> Option<Checkout> {
    let mut words = text.split_whitespace();
    let remotes = vec![("origin".to_owned(), format!("https://git.example.com/{}", words.next()?))];
    let mut checkout = Checkout { remotes, files: Presence::Own, folders: vec!["apps/".into()], ..Checkout::default() };
    for word in words {
        if let Some(name) = word.strip_prefix("on:") {
            checkout.head.names.push(name.into());
        } else if let Some((branch, ahead)) = word.split_once('+') {
            let distance = Distance { ahead: ahead.trim_end_matches('-').parse().expect("a number"), is_behind: ahead.ends_with('-') };
            checkout.head.distances.insert(branch.into(), distance);
        } else {
            checkout.files = if word == "made" { Presence::Generated } else { Presence::Absent };
            checkout.is_only_job = word == "job";
            checkout.folders.clear();
        }
    }
    Some(checkout)
}

fn result(served: &Served, command: &str, checkout: Option<&Checkout>) -> String {
    let words: Vec<&str> = command.split(' ').collect();
    let after = |start: &str| words.iter().find_map(|word| word.strip_prefix(start));
    let need = match words[0] {
        "set" => Need::Files(Files(&words[1..2])),
        "pause" => Need::Partition("--partition"),
        "adopt" => Need::PartitionWithAccesses,
        _ => Need::Access,
    };
    let named =
        after("@").map(|key| Named { words: "it", partition: Some(if key == "new" { "default" } else { key }), is_new: key == "new" });
    let options = WhichRepository { repo: after("--repo=").map(str::to_owned), branch: after("--branch=").map(str::to_owned) };
    let mut chosen = choose(served, Question { need, named, options: &options, checkout });
    if matches!(chosen, Ok(Choice::Default(_))) {
        chosen = check_one_repository(served, need, &options).and(chosen);
    }
    match chosen {
        Ok(choice) => choice.part().expect("a partition").partition.clone(),
        Err(failure) => format!("!{failure:?}"),
    }
}

#[test]
fn options_and_checkout_give_one_destination_or_an_error() {
    let mut mistakes = Vec::new();
    for (served, cases) in [(served(&["qa", "pilot"]), CASES), (served(&["default"]), WITHOUT_DEFAULT)] {
        for line in cases.trim().lines() {
            let cells: Vec<&str> = line.split('|').map(str::trim).collect();
            let found = result(&served, cells[0], checkout(cells[1]).as_ref());
            if !cells[2].strip_prefix('!').map_or(found == cells[2], |words| found.contains(words)) {
                mistakes.push(format!("{line}\n    gives {found}"));
            }
        }
    }
    assert!(mistakes.is_empty(), "{}", mistakes.join("\n"));
}
