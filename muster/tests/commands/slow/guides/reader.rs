//! Follows a guide block by block, in a checkout of the repository.
//!
//! - A block whose first line is `# PATH` is a file that the repository has at the start.
//! - A block `sh` runs in a shell, and must succeed. In any other block, such as a CI job, each line that starts with `muster` runs.
//! - The lines of a block `diff` must be in the last change of the target branch.
//! - A block `console` is a part of what the block before it prints on the demo.
//! - REQUEST and BATCH stand for the newest request and batch.

use std::collections::VecDeque;
use std::path::Path;

use muster_tests::World;
use muster_tests::journey::Journey;
use tempfile::TempDir;
use tokio::process::Command;

use crate::running::{Done, Server, run};

pub struct Block {
    pub heading: String,
    language: String,
    text: String,
}

pub struct Reader {
    pub journey: Journey,
    pub server: Server,
    /// The environment of the shell, besides the address of the server.
    pub variables: Vec<(&'static str, &'static str)>,
    checkout: TempDir,
    blocks: VecDeque<Block>,
}

impl Block {
    pub fn is_output(&self) -> bool {
        self.language == "console"
    }

    /// The first word of this block that `printed` lacks, in their order. Ids, times and addresses differ in each run, so words with
    /// digits do not count, and neither does the unit `s`. `…` stands for omitted text.
    pub fn word_missing_in(&self, printed: &str) -> Option<&str> {
        let mut rest = printed.split_whitespace();
        let varies = |word: &str| word == "s" || word.contains(|one: char| one.is_ascii_digit() || one == '…');
        let mut shown = self.text.split_whitespace().filter(|word| !varies(word));
        shown.find(|word| !rest.any(|one| one == *word))
    }

    pub fn commands(&self) -> Vec<String> {
        let text = self.text.replace("\\\n", " ");
        text.lines().filter(|line| self.language == "sh" || line.starts_with("muster ")).map(str::to_owned).collect()
    }
}

pub fn blocks_of(guides: &[&str]) -> VecDeque<Block> {
    guides.iter().copied().flat_map(blocks_of_one).collect()
}

fn blocks_of_one(guide: &str) -> VecDeque<Block> {
    let guide = std::fs::read_to_string(local::places::checkout().join("docs/guides").join(guide)).expect("the guide");
    let mut blocks = VecDeque::new();
    let mut heading = "";
    let parts: Vec<&str> = guide.split("```").collect();
    for pair in parts.chunks_exact(2) {
        heading = pair[0].lines().rev().find_map(|line| line.strip_prefix("## ")).unwrap_or(heading);
        let (language, text) = pair[1].split_once('\n').expect("a block has lines");
        blocks.push_back(Block { heading: heading.to_owned(), language: language.to_owned(), text: text.to_owned() });
    }
    blocks
}

/// The database of the tests does not flush its log, which `doctor` reports.
pub fn has_succeeded(done: &Done) -> bool {
    let wrong: Vec<&str> = done.out.lines().filter_map(|line| line.strip_prefix("wrong\t")?.split('\t').next()).collect();
    done.code == Some(0) || (done.code == Some(1) && wrong == ["server.durable"])
}

impl Reader {
    /// Starts a server on this database, with a repository that has the files of these guides.
    pub async fn of(guides: &[&str], world: World) -> Self {
        let blocks = blocks_of(guides);
        let journey = Journey::with_world(world).await;
        for block in blocks.iter().filter(|block| block.language != "sh") {
            if let Some((path, content)) = block.text.strip_prefix("# ").and_then(|rest| rest.split_once('\n')) {
                journey.forge.push_as("ann", "main", &[(path, Some(content))], "Add a file").await.expect("a commit");
            }
        }
        let checkout = tempfile::tempdir().expect("a folder");
        let mut clone = Command::new("git");
        clone.arg("clone").arg(journey.forge.repository()).arg(checkout.path());
        assert_eq!(run(clone).await.code, Some(0));
        let server = Server::start(&journey, &[]).await;
        Self { journey, server, variables: Vec::new(), checkout, blocks }
    }

    /// Follows the guide up to this heading, so that the test can cause what the next section is about.
    pub async fn follow_up_to(&mut self, heading: &str) -> Vec<(String, Done)> {
        let count = self.blocks.iter().position(|block| block.heading == heading);
        self.follow(count.unwrap_or_else(|| panic!("the guide has no block under {heading:?}"))).await
    }

    pub async fn follow_to_the_end(&mut self) -> Vec<(String, Done)> {
        self.follow(self.blocks.len()).await
    }

    /// Returns each script that ran, with its result.
    async fn follow(&mut self, count: usize) -> Vec<(String, Done)> {
        let mut results = Vec::new();
        for block in self.blocks.drain(..count).collect::<Vec<_>>() {
            let Block { heading, language, text } = &block;
            if language == "yaml" {
                serde_saphyr::from_str::<serde_json::Value>(text).unwrap_or_else(|why| panic!("{heading}: {why}"));
            } else if language == "diff" {
                let landed = self.journey.forge.git(&["diff", "main~", "main"]).expect("a diff");
                assert!(text.lines().all(|line| landed.lines().any(|one| one == line)), "{heading}: {text} is not in {landed}");
            }
            // One command at a time, because it may name the request of the command before it.
            for command in block.commands() {
                let done = self.shell(&command).await;
                assert!(has_succeeded(&done), "{heading}: {command}: {done:?}");
                results.push((command, done));
            }
        }
        results
    }

    pub async fn shell(&self, command: &str) -> Done {
        let mut command = command.to_owned();
        for (word, newest) in
            [(" REQUEST", "SELECT MAX(operation_id) FROM operation"), (" BATCH", "SELECT CAST(MAX(id) AS CHAR) FROM merge_batch")]
        {
            if command.contains(word) {
                command = command.replace(word, &format!(" {}", self.journey.world.scalar::<String>(newest, ()).await));
            }
        }
        let programs = Path::new(env!("CARGO_BIN_EXE_muster")).parent().expect("a folder");
        let path = format!("{}:{}", programs.display(), local::environment::variable("PATH").unwrap_or_default());
        let mut shell = Command::new("/bin/sh");
        shell.args(["-ec", &command]).current_dir(&self.checkout).env_clear().stdin(std::process::Stdio::null()).kill_on_drop(true);
        shell.env("PATH", path).env("MUSTER_URL", &self.server.url).envs(self.variables.iter().copied());
        run(shell).await
    }
}
