//! Reads and writes commits with the real `git`.

use std::path::PathBuf;
use std::process::Stdio;

use tokio::io::AsyncWriteExt;
use tokio::process::Command;

use super::files::Files;

/// A bare repository.
pub struct Git(pub PathBuf);

impl Git {
    pub async fn run(&self, words: &[&str], input: &str) -> String {
        let mut git = Command::new("git");
        git.env_clear().env("PATH", local::environment::variable("PATH").unwrap_or_default()).env("GIT_CONFIG_NOSYSTEM", "1");
        git.arg("--git-dir").arg(&self.0).args(words).stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
        let mut git = git.spawn().expect("git starts");
        git.stdin.take().expect("a pipe").write_all(input.as_bytes()).await.expect("git reads its input");
        let ended = git.wait_with_output().await.expect("git ends");
        assert!(ended.status.success(), "git has failed: {}", String::from_utf8_lossy(&ended.stderr));
        String::from_utf8(ended.stdout).expect("text")
    }

    pub async fn files(&self, commit: &str) -> Files {
        let mut files = Files::default();
        // One process prints each line of each file, as `COMMIT:PATH\0LINE`.
        for found in self.run(&["grep", "--threads=1", "--null", "-e", "", commit], "").await.split_inclusive('\n') {
            let (path, line) = found[commit.len() + 1..].split_once('\0').expect("a path and a line");
            files.0.entry(path.to_owned()).or_default().push_str(line);
        }
        files
    }

    /// Makes a person's commit that is on no branch yet, and returns its id.
    pub async fn commit(&self, parents: &[&str], files: &Files, message: &str, date_s: u64) -> String {
        let mut input = format!("commit refs/people/work\nmark :1\ncommitter Paula <paula@example.com> {date_s} +0000\n");
        input += &format!("data {}\n{message}\n", message.len());
        for (word, parent) in ["from", "merge"].iter().zip(parents) {
            input += &format!("{word} {parent}\n");
        }
        input += "deleteall\n";
        for (path, text) in &files.0 {
            input += &format!("M 100644 inline {path}\ndata {}\n{text}\n", text.len());
        }
        input += "\nget-mark :1\n";
        self.run(&["-c", "core.fsync=none", "fast-import", "--quiet", "--force"], &input).await.trim().to_owned()
    }
}
