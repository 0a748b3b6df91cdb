//! Reads the commits of an answer that is no valid JSON.
//!
//! For a commit that is dated after the year 9999, Gitea writes a key without a value. It then leaves out the end of the answer, but still
//! writes the address of each commit. So the commits themselves are fetched from Git.

use model::moment::Moment;

use super::repository::Repository;
use crate::forge::ForgeResult;
use crate::forge::git::Commit;
use crate::forge::http::reply::Reply;

/// No string in JSON can contain these texts, because of their quotes.
const MISSING_DATE: &str = r#""created":,"#;
const ADDRESS: &str = r#""html_url":""#;
/// The last second of the year 9999.
const LATEST_S: i64 = 253_402_300_799;

impl Repository<'_> {
    /// The commits in the order of the answer. `None`: the answer does not have this fault.
    pub async fn commits_of_broken(&self, reply: &Reply) -> ForgeResult<Option<Vec<Commit>>> {
        let text = String::from_utf8_lossy(&reply.body);
        if !reply.is_success() || !text.contains(MISSING_DATE) {
            return Ok(None);
        }

        let addresses = text.split(ADDRESS).skip(1).filter_map(|rest| Some(rest.split_once('"')?.0));
        let ids: Vec<&str> = addresses.filter_map(|address| Some(address.rsplit_once("/commit/")?.1)).collect();
        if ids.is_empty() {
            return Ok(None);
        }
        let objects = self.fetch_commits(ids.iter().copied().collect()).await?;

        let mut commits = Vec::new();
        for id in ids {
            let content = objects.commit(id).ok_or_else(|| reply.unexpected())?;
            commits.push(commit_of(id, &String::from_utf8_lossy(content)));
        }
        Ok(Some(commits))
    }
}

/// The object has lines such as `author Ann <ann@example.com> 1800000000 +0100`, an empty line, and the message.
fn commit_of(id: &str, object: &str) -> Commit {
    let (header, message) = object.split_once("\n\n").unwrap_or((object, ""));
    let values = |key: &'static str| header.lines().filter_map(move |line| line.strip_prefix(key));
    let author = values("author ").find_map(|value| value.split_once(" <")).map_or("", |(name, _)| name);
    let committed_s = values("committer ").find_map(|value| value.rsplit(' ').nth(1)?.parse::<i64>().ok());
    Commit {
        id: id.to_owned(),
        message: message.to_owned(),
        parents: values("parent ").map(str::to_owned).collect(),
        author: author.to_owned(),
        committed_at: committed_s
            .filter(|seconds| (0..=LATEST_S).contains(seconds))
            .map(|seconds| Moment::EPOCH.plus_us(seconds * 1_000_000)),
    }
}
