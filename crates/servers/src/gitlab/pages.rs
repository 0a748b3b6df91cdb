//! Web pages for the addresses in the API's answers, with buttons for a person's actions.

use std::{fmt::Write as _, sync::Arc};

use axum::{
    extract::State,
    http::{HeaderMap, Method, StatusCode, Uri, header},
    response::{Html, IntoResponse, Redirect, Response},
};

use super::{
    app::App,
    merge_request::{MergeParams, MrState, Person},
    pipeline::RunsOn,
    routes_close, views,
};

/// Longest part of a diff that is shown, in bytes.
const DIFF_MAX: usize = 200_000;

/// The user who presses the buttons.
const PERSON: &str = "alice";

const STYLE: &str = "body{font:16px/1.5 sans-serif;max-width:60rem;margin:2rem auto;padding:0 1rem}pre{background:#f4f4f4;padding:1rem;\
    overflow:auto}form{display:inline}td{padding:.2rem 1rem .2rem 0}";

/// Subject of an address of the project.
#[derive(Debug, PartialEq, Eq)]
pub enum ProjectPage {
    Project,
    MergeRequest(u64),
    Pipeline(u64),
    /// A button of a merge request's page.
    Button(u64, String),
}

pub fn place(path: &str, project: &str) -> Option<ProjectPage> {
    let rest = path.strip_prefix('/')?.strip_prefix(project)?;
    let parts: Vec<&str> = rest.split('/').filter(|part| !part.is_empty()).collect();
    match parts[..] {
        [] if rest.is_empty() || rest == "/" => Some(ProjectPage::Project),
        ["-", "merge_requests", iid] => Some(ProjectPage::MergeRequest(iid.parse().ok()?)),
        ["-", "merge_requests", iid, verb] => Some(ProjectPage::Button(iid.parse().ok()?, verb.to_owned())),
        ["-", "pipelines", id] => Some(ProjectPage::Pipeline(id.parse().ok()?)),
        ["-", "jobs", id] => Some(ProjectPage::Pipeline(id.parse::<u64>().ok()? / 100)),
        _ => None,
    }
}

/// Answers paths that the API does not have: with a page, or with 404 if there is none.
pub(crate) async fn answer(State(app): State<Arc<App>>, method: Method, uri: Uri, headers: HeaderMap) -> Response {
    let found = match (place(uri.path(), &app.project.path), method) {
        (Some(ProjectPage::Project), Method::GET) => Some(project(&app)),
        (Some(ProjectPage::MergeRequest(iid)), Method::GET) => merge_request(&app, iid).await,
        (Some(ProjectPage::Pipeline(id)), Method::GET) => pipeline(&app, id),
        // Another site must not press a button for this user.
        (Some(ProjectPage::Button(..)), Method::POST) if headers.get("sec-fetch-site").is_some_and(|site| site == "cross-site") => {
            return StatusCode::FORBIDDEN.into_response();
        }
        (Some(ProjectPage::Button(iid, verb)), Method::POST) => return press(&app, iid, &verb).await,
        _ => None,
    };
    match found {
        Some(page) => ([(header::CACHE_CONTROL, "no-store")], Html(page)).into_response(),
        None => super::routes::unknown().await,
    }
}

async fn press(app: &Arc<App>, iid: u64, verb: &str) -> Response {
    let by = Person::named(PERSON);
    if !app.world().merge_requests.contains_key(&iid) {
        return super::routes::unknown().await;
    }
    let done = match verb {
        "merge" => app.merge(iid, MergeParams::default(), by).await.map(drop).map_err(Into::into),
        "close" => routes_close::close(app, iid, &by).await,
        "reopen" => routes_close::reopen(app, iid, &by).await,
        "approve" => {
            app.approve(iid, by);
            Ok(())
        }
        _ => return super::routes::unknown().await,
    };
    match done {
        Ok(()) => Redirect::to(&views::merge_request_url(app, iid)).into_response(),
        Err(error) => error.into_response(),
    }
}

fn page(title: &str, body: &str) -> String {
    let title = escaped(title);
    format!(
        "<!doctype html><html lang=\"en\"><head><meta charset=\"utf-8\"><title>{title}</title><style>{STYLE}</style></head>\
         <body><h1>{title}</h1>{body}</body></html>"
    )
}

pub fn escaped(text: &str) -> String {
    let mut safe = String::with_capacity(text.len());
    for character in text.chars() {
        match character {
            '&' => safe.push_str("&amp;"),
            '<' => safe.push_str("&lt;"),
            '>' => safe.push_str("&gt;"),
            '"' => safe.push_str("&quot;"),
            '\'' => safe.push_str("&#39;"),
            other => safe.push(other),
        }
    }
    safe
}

fn link(url: &str, text: &str) -> String {
    format!("<a href=\"{}\">{}</a>", escaped(url), escaped(text))
}

fn project(app: &App) -> String {
    let world = app.world();
    let mut rows = String::new();
    for found in world.merge_requests.values().rev() {
        let name = format!("!{} {}", found.iid, found.title);
        let _ = write!(rows, "<tr><td>{}</td><td>{}</td></tr>", link(&views::merge_request_url(app, found.iid), &name), found.state.name());
    }
    page(&app.project.path, &format!("<h2>Merge requests</h2><table>{rows}</table>"))
}

async fn merge_request(app: &App, iid: u64) -> Option<String> {
    let found = app.world().merge_requests.get(&iid).cloned()?;
    // After a merge the target contains the head, so the comparison uses the merge base from before the merge.
    let from = found.base.clone().unwrap_or_else(|| found.target_head.clone());
    let mut diff = match app.repo.run(&["diff", "--no-color", &from, &found.head]).await {
        Ok(diff) => String::from_utf8_lossy(&diff).into_owned(),
        Err(error) => format!("the diff cannot be shown: {error:#}"),
    };
    if diff.len() > DIFF_MAX {
        diff.truncate(diff.floor_char_boundary(DIFF_MAX));
        diff.push_str("\n… the rest is left out");
    }
    let world = app.world();
    let mut state = format!("<p>{}", found.state.name());
    if found.state == MrState::Opened {
        let _ = write!(state, ", {}", world.detailed_status(&found));
    }
    if found.auto_merge.is_some() {
        state.push_str(", merges when its pipeline passes");
    }
    let _ = write!(state, ". From <code>{}</code> into <code>{}</code>.", escaped(&found.source_branch), escaped(&found.target_branch));
    if let Some(pipeline) = world.head_pipeline(&found) {
        let name = format!("Pipeline {}", pipeline.id);
        let _ = write!(state, " {}: {}.", link(&views::pipeline_url(app, pipeline.id), &name), pipeline.status.name());
    }
    state.push_str("</p>");
    let verbs: &[&str] = match found.state {
        MrState::Opened => &["merge", "close", "approve"],
        MrState::Closed => &["reopen"],
        MrState::Locked | MrState::Merged => &[],
    };
    for verb in verbs {
        let url = format!("{}/{verb}", views::merge_request_url(app, iid));
        let _ = write!(state, "<form method=\"post\" action=\"{}\"><button>{verb}</button></form> ", escaped(&url));
    }
    let body = format!("{state}<pre>{}</pre><h2>Changes</h2><pre>{}</pre>", escaped(&found.description), escaped(&diff));
    Some(page(&format!("!{iid} {}", found.title), &body))
}

fn pipeline(app: &App, id: u64) -> Option<String> {
    let world = app.world();
    let found = world.pipelines.get(&id)?;
    let mut body = format!("<p>{} of <code>{}</code> at {}.</p>", found.status.name(), escaped(&found.reference()), escaped(&found.sha));
    if let RunsOn::MergeRequest(iid) | RunsOn::Train(iid) = found.runs_on {
        let _ = write!(body, "<p>{}</p>", link(&views::merge_request_url(app, iid), &format!("Merge request !{iid}")));
    }
    for run in &found.failed_runs {
        let _ = write!(body, "<p>Job {} failed: {}.</p>", run.id, escaped(&run.reason));
    }
    if let Some(log) = &found.log
        && !found.failed_runs.is_empty()
    {
        let _ = write!(body, "<pre>{}</pre>", escaped(log));
    }
    Some(page(&format!("Pipeline {id}"), &body))
}
