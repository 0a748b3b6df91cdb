//! The help: the commands in groups, and an example for each.

use clap::{Command, CommandFactory};

use super::Cli;

/// Every command has one group.
const GROUPS: [(&str, &str); 5] = [
    ("Start", "setup serve login whoami logout page init"),
    ("Deploy", "set get submit deploys promote history rollback holds release"),
    ("Access", "grant revoke accesses inbox approve deny review import offboard unlock bind link unlink forget adopt drift"),
    ("Follow", "status list show watch why withdraw batches log"),
    (
        "Operate",
        "pause resume doctor audit round plan unblock accept abort requeue reopen recover rules partition target backup migrate token \
         completions man",
    ),
];
/// The commands of the short help.
const FIRST: &str = "setup serve login set get grant revoke inbox approve status why offboard";
/// A summary begins with this if only operators can use the command.
const OF_OPERATORS: &str = "Operators: ";
const OTHER_COMMANDS: &str = "`muster --help` lists all commands.\n`muster COMMAND --help` shows the options and an example.";
const LEGEND: &str = "* Only for operators.\n`muster COMMAND --help` shows the options and an example.";
/// Columns of the narrowest usual terminal.
const WIDTH: usize = 80;

/// Each line begins with the name of its command. They work on `muster serve --demo --samples`, with its ids.
const EXAMPLES: &str = "\
setup
setup --allow apps/ --check lint --yes
setup --stack muster
setup --team
serve
serve --demo --samples
login --url https://muster.example.com
whoami
logout
page
init --yes
set apps/shop.yaml image.tag=v42 --sequence 42 --wait
set apps/shop.yaml replicas:=3 --dry-run
set apps/shop.yaml image.tag=v41 --hold -m 'INCIDENT-8: checkout fails'
get apps/shop.yaml image.tag
submit apps/reports.yaml --wait
deploys cart
promote cart --from staging --to production --dry-run
history apps/production/cart.yaml image.tag
rollback apps/production/cart.yaml image.tag -m 'INCIDENT-9: the cart is empty' --yes
holds
release apps/search.yaml image.tag -m 'the repair is built'
grant alice@example.com billing-db --role reader --for 8h --wait
revoke hana@example.com billing-db --wait
accesses --target billing-db
inbox
approve 4acf1b2e --yes
deny 4acf1b2e -m 'use the dashboard' --yes
review billing-db
import changes.csv --dry-run
offboard dana@example.com -m 'ticket 4711'
unlock dana@example.com -m 'she is back'
bind chen@example.com --issuer https://id.example.com --sub 1042 -m 'new account'
link chen@example.com chen-gh -m 'login on GitHub'
unlink chen-gh -m 'another person has this login'
forget emil@example.com -m 'ticket 4712' --dry-run
adopt -m 'people have edited the files'
drift
status
list --status FAILED
show 4acf1b2e
watch 4acf1b2e --timeout 30m
why 4acf1b2e
withdraw 4acf1b2e
batches --partition apps -n 3
log --action pause
pause --partition apps --until 2h -m 'release freeze'
resume --partition apps -m 'the release is out'
doctor
audit --newest
round --partition apps
plan --partition apps
unblock 17 -m 'the token is renewed'
accept 17 -m 'the branch is right' --yes
abort 17 -m 'the requests are wrong' --yes
requeue 17 -m 'a person pushed to the branch' --yes
reopen 17 -m 'closed by mistake'
recover 4acf1b2e --to waiting -m 'the check is repaired'
rules check
rules show
rules on --partition default -m 'the rules are reviewed'
rules off --partition default -m 'the rules are wrong' --dry-run
partition list
partition set apps --freeze Sat-Sun --time-zone Europe/Berlin -m weekends --dry-run
partition split production --from apps --folder apps/production/ -m reviews --dry-run
partition remove apps -m 'the pilot is over' --dry-run
target list
target set warehouse --capacity 20 -m '20 licences'
backup /backups/muster-monday
migrate --database mysql://admin@db.example.com:3306/muster
token deploy-jobs
completions bash
man /usr/local/share/man/man1";

/// The command line with its help.
pub fn command() -> Command {
    let command = with_examples(Cli::command(), "");
    let first = listed(&command, |name| FIRST.split(' ').any(|first| first == name));
    let all = listed(&command, |_| true);
    command
        .help_template("{about}\n\n{usage-heading} {usage}\n\n{before-help}Options:\n{options}{after-help}")
        .before_help(first.replace(" *\n", "\n") + OTHER_COMMANDS)
        .before_long_help(all + LEGEND)
        .arg_required_else_help(true)
}

/// The groups with these of their commands.
fn listed(command: &Command, is_shown: impl Fn(&str) -> bool) -> String {
    let mut text = String::new();
    for (group, names) in GROUPS {
        let members = names.split_whitespace().filter(|name| is_shown(name)).filter_map(|name| command.find_subcommand(name));
        let lines: String = members.map(|member| format!("  {:<12} {}\n", member.get_name(), summary(member))).collect();
        if !lines.is_empty() {
            text += &format!("{group}:\n{lines}\n");
        }
    }
    text
}

fn summary(command: &Command) -> String {
    let about = command.get_about().map(ToString::to_string).unwrap_or_default();
    match about.strip_prefix(OF_OPERATORS).and_then(|rest| rest.split_at_checked(1)) {
        Some((first, rest)) => format!("{}{rest} *", first.to_uppercase()),
        None => about,
    }
}

/// `path` has the words of the command, each followed by a space.
fn with_examples(command: Command, path: &str) -> Command {
    if command.has_subcommands() {
        return command.mut_subcommands(|below| {
            let path = format!("{path}{} ", below.get_name());
            with_examples(below, &path)
        });
    }
    let own: Vec<String> = EXAMPLES.lines().filter(|line| format!("{line} ").starts_with(path)).map(continued).collect();
    let heading = if own.len() == 1 { "Example" } else { "Examples" };
    let notes = command.get_after_help().map(|notes| format!("{notes}\n\n")).unwrap_or_default();
    command.after_help(format!("{notes}{heading}:\n{}", own.join("\n")))
}

/// An example within [`WIDTH`]. It continues before an option, with a backslash as in a shell.
fn continued(example: &str) -> String {
    let line = format!("  muster {example}");
    if line.len() <= WIDTH {
        return line;
    }
    let fitting = line.match_indices(" -").map(|(at, _)| at).take_while(|at| at + " \\".len() <= WIDTH).last();
    fitting.map_or_else(|| line.clone(), |at| format!("{} \\\n   {}", &line[..at], &line[at..]))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_command_is_in_exactly_one_group() {
        let mut grouped: Vec<&str> = GROUPS.iter().flat_map(|(_, names)| names.split_whitespace()).collect();
        let command = Cli::command();
        let mut all: Vec<&str> = command.get_subcommands().map(Command::get_name).collect();
        grouped.sort_unstable();
        all.sort_unstable();
        assert_eq!(grouped, all);
    }

    #[test]
    fn lists_and_examples_need_no_more_than_80_columns() {
        let mut open = vec![command()];
        let mut too_long = Vec::new();
        while let Some(one) = open.pop() {
            let texts = [one.get_before_help(), one.get_before_long_help(), one.get_after_help(), one.get_after_long_help()];
            for text in texts.into_iter().flatten().map(ToString::to_string) {
                too_long.extend(text.lines().filter(|line| line.chars().count() > WIDTH).map(str::to_owned));
            }
            open.extend(one.get_subcommands().cloned());
        }
        assert!(too_long.is_empty(), "{too_long:#?}");
    }

    #[test]
    fn every_example_is_a_valid_command_line() {
        for example in EXAMPLES.lines() {
            let mut words = vec!["muster"];
            for (position, part) in example.split('\'').enumerate() {
                if position % 2 == 1 { words.push(part) } else { words.extend(part.split_whitespace()) }
            }
            assert_eq!(command().try_get_matches_from(words).err().map(|error| error.to_string()), None, "{example}");
        }
    }
}
