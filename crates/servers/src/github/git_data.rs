//! Git's objects and references, as the REST API shows them.

use anyhow::Result;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value, json};

use super::server::{Call, StatusAndBody, not_found, refused, text};
use super::world::World;
use crate::gitlab::tree::{Entry, Files};

/// GitHub has no fixed limit. Its users report time-outs from this size on.
const NEW_ENTRIES_MAX: usize = 200;
const COMPARED_FILES_MAX: usize = 300;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Listing {
    Flat,
    Recursive,
}

impl World {
    async fn has_object(&self, id: &str) -> Result<bool> {
        Ok(self.repo.attempt(&["cat-file", "-e", id], b"", &[]).await?.status.success())
    }

    pub(super) async fn reference(&self, status: u16, branch: &str) -> Result<StatusAndBody> {
        let Some(sha) = self.repo.branch(branch).await? else { return Ok(not_found()) };
        let object = json!({ "type": "commit", "sha": sha, "url": self.url });
        Ok((status, json!({ "ref": format!("refs/heads/{branch}"), "node_id": "ref", "url": self.url, "object": object })))
    }

    pub(super) async fn make_reference(&self, name: &str, sha: &str) -> Result<StatusAndBody> {
        let branch = name.trim_start_matches("refs/heads/");
        if self.has_rule(branch, "creation") {
            return Ok(refused(422, "Repository rule violations found\n\nCannot create ref due to creations being restricted."));
        }
        if self.repo.move_ref(name, sha, None).await? {
            self.reference(201, branch).await
        } else {
            Ok(refused(422, "Reference already exists"))
        }
    }

    pub(super) async fn blob(&self, id: &str) -> Result<StatusAndBody> {
        let Ok(content) = self.repo.run(&["cat-file", "blob", id]).await else { return Ok(not_found()) };
        let lines: String = content.chunks(45).map(|line| STANDARD.encode(line) + "\n").collect();
        Ok((200, json!({ "content": lines, "encoding": "base64", "url": self.url, "sha": id, "size": content.len(), "node_id": "blob" })))
    }

    pub(super) async fn tree(&self, status: u16, id: &str, listing: Listing) -> Result<StatusAndBody> {
        let recursive = listing == Listing::Recursive;
        if !self.has_object(id).await? {
            return Ok(not_found());
        }
        let all = self.repo.entries_below(id, "", recursive).await?;
        let shown = all.iter().take(if recursive { self.tree_entries_max } else { usize::MAX });
        let tree: Vec<Value> = shown.map(|one| json!({ "path": one.path, "mode": one.mode, "type": one.kind, "sha": one.id })).collect();
        Ok((status, json!({ "sha": id, "url": self.url, "truncated": tree.len() < all.len(), "tree": tree })))
    }

    pub(super) async fn make_tree(&self, body: &Value) -> Result<StatusAndBody> {
        let base = body["base_tree"].as_str();
        let entries = body["tree"].as_array().map(Vec::as_slice).unwrap_or_default();
        if entries.len() >= NEW_ENTRIES_MAX {
            return Ok(refused(422, "Sorry, your request timed out. It's likely that your input was too large to process."));
        }
        let contents: Vec<Vec<u8>> = entries.iter().filter_map(|entry| entry["content"].as_str()).map(Vec::from).collect();
        let mut written = self.repo.write_blobs(&contents).await?.into_iter();
        let mut removed = Vec::new();
        let mut added = Files::new();
        for entry in entries {
            let path = text(&entry["path"]);
            match if entry["content"].is_string() { written.next() } else { entry["sha"].as_str().map(str::to_owned) } {
                Some(id) => drop(added.insert(path.into(), Entry { mode: text(&entry["mode"]).to_owned(), id })),
                None if self.has_object(&format!("{}:{path}", base.unwrap_or_default())).await? => removed.push(path.into()),
                None => return Ok(refused(422, "GitRPC::BadObjectState")),
            }
        }
        self.tree(201, &self.repo.write_tree(base, &removed, &added).await?, Listing::Flat).await
    }

    /// The commits that `git log` lists with these arguments.
    pub(super) async fn commits(&self, args: &[&str]) -> Result<Vec<Value>> {
        let log = self.repo.text(&[&["log", "-z", "--format=%H%n%T%n%P%n%an%n%cI%n%B"][..], args].concat()).await?;
        let url = &self.url;
        let commit = |one: &str| {
            let [sha, tree, parents, name, date, message] = one.splitn(6, '\n').collect::<Vec<_>>()[..] else { return None };
            let parents: Vec<Value> = parents.split_whitespace().map(|sha| json!({ "sha": sha, "url": url, "html_url": url })).collect();
            let person = json!({ "name": name, "email": format!("{name}@example.com"), "date": date });
            let inner = json!({
                "url": url, "author": person, "committer": person, "message": message.trim_end(), "comment_count": 0,
                "tree": { "sha": tree, "url": url },
            });
            Some(json!({
                "sha": sha, "node_id": "commit", "url": url, "html_url": url, "comments_url": url, "commit": inner, "author": null,
                "committer": null, "parents": parents,
            }))
        };
        Ok(log.split('\0').filter_map(commit).collect())
    }

    pub(super) async fn git_commit(&self, status: u16, id: &str) -> Result<StatusAndBody> {
        let Some(outer) = self.commits(&["-1", id]).await.ok().and_then(|mut found| found.pop()) else { return Ok(not_found()) };
        let url = &self.url;
        let inner = &outer["commit"];
        let commit = json!({
            "sha": outer["sha"], "node_id": "commit", "url": url, "html_url": url, "author": inner["author"], "committer": inner["committer"],
            "message": inner["message"], "tree": inner["tree"], "parents": outer["parents"],
            "verification": { "verified": false, "reason": "unsigned", "signature": null, "payload": null, "verified_at": null },
        });
        Ok((status, commit))
    }

    pub(super) async fn ancestors(&self, call: &Call) -> StatusAndBody {
        let number = |name: &str, default: usize| call.query.get(name).and_then(|value| value.parse().ok()).unwrap_or(default).max(1);
        let size = number("per_page", 30).min(100);
        let skip = format!("--skip={}", (number("page", 1) - 1) * size);
        let tip = call.query.get("sha").map_or("main", String::as_str);
        let size = format!("-{size}");
        let mut args = vec![size.as_str(), &skip, "--end-of-options", tip, "--"];
        args.extend(call.query.get("path").map(String::as_str));
        let listed = self.commits(&args).await;
        listed.map_or_else(|_| not_found(), |commits| (200, json!(commits)))
    }

    /// Without the id of its content and the numbers of its lines.
    fn compared_file(&self, (letter, old, new): &(char, String, String)) -> Value {
        let status = match letter {
            'A' => "added",
            'D' => "removed",
            'R' => "renamed",
            _ => "modified",
        };
        let mut file = json!({
            "sha": "", "filename": new, "status": status, "additions": 0, "deletions": 0, "changes": 0, "blob_url": self.url,
            "raw_url": self.url, "contents_url": self.url,
        });
        if old != new {
            file["previous_filename"] = json!(old);
        }
        file
    }

    pub(super) async fn compare(&self, range: &str, call: &Call) -> Result<StatusAndBody> {
        let (base, head) = range.split_once("...").unwrap_or_default();
        let Some(common) = self.repo.merge_base(&[base, head]).await? else { return Ok(not_found()) };
        let ahead = self.commits(&["--reverse", "--topo-order", &format!("{base}..{head}")]).await?;
        let behind: usize = self.repo.text(&["rev-list", "--count", &format!("{head}..{base}")]).await?.parse()?;
        let status = match (ahead.len(), behind) {
            (0, 0) => "identical",
            (0, _) => "behind",
            (_, 0) => "ahead",
            _ => "diverged",
        };
        let number = |name: &str, default: usize| call.query.get(name).and_then(|value| value.parse().ok()).unwrap_or(default).max(1);
        let url = &self.url;
        let page = ahead.chunks(number("per_page", 250)).nth(number("page", 1) - 1).unwrap_or_default();
        let base_commit = self.commits(&["-1", base]).await?.pop();
        let merge_base = self.commits(&["-1", &common]).await?.pop();
        let files: Vec<Value> =
            self.repo.differences(&common, head).await?.iter().take(COMPARED_FILES_MAX).map(|one| self.compared_file(one)).collect();
        let comparison = json!({
            "url": url, "html_url": url, "permalink_url": url, "diff_url": url, "patch_url": url, "base_commit": base_commit,
            "merge_base_commit": merge_base, "status": status, "ahead_by": ahead.len(), "behind_by": behind, "total_commits": ahead.len(),
            "commits": page, "files": files,
        });
        Ok((200, comparison))
    }
}
