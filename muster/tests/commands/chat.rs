//! Messages to a chat: a stand-in on this machine records them, on a clock that moves only when the notifier waits.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::{Duration, Instant};

use adapters::config::NotifyConfig;
use axum::Json;
use axum::extract::State;
use axum::http::{HeaderMap, StatusCode};
use axum::routing::post;
use model::ids::Principal;
use muster_tests::deadline::until;
use muster_tests::grant;
use muster_tests::journey::{Journey, stop_at};
use muster_tests::rules::person;
use notify::{Clock, Notifier, SANDBOXES};
use serde_json::{Value, json};
use shared::transactions::command::Command;
use shared::transactions::operate::pause::{Pause, Rounds};

use crate::events::{Receiver, assert_described};
use crate::running::Server;

/// A status, and the header `Retry-After`.
type Answer = (u16, Option<&'static str>);

/// Gives its answers, then 200.
#[derive(Clone)]
struct Chat {
    url: String,
    start: Instant,
    log: Arc<Mutex<Log>>,
}

#[derive(Default)]
struct Log {
    passed: Duration,
    answers: VecDeque<Answer>,
    /// The second and the body of each call.
    calls: Vec<(u64, Value)>,
}

impl Clock for Chat {
    fn now(&self) -> Instant {
        self.start + self.log().passed
    }

    async fn sleep_until(&self, end: Instant) {
        let mut log = self.log();
        log.passed = log.passed.max(end - self.start);
    }
}

impl Chat {
    async fn start(answers: &[Answer]) -> Self {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let url = format!("http://{}/", listener.local_addr().expect("its address"));
        let log = Log { answers: answers.iter().copied().collect(), ..Log::default() };
        let chat = Self { url, start: Instant::now(), log: Arc::new(Mutex::new(log)) };
        let router = axum::Router::new().route("/", post(Self::answer)).with_state(chat.clone());
        tokio::spawn(async move { axum::serve(listener, router).await });
        chat
    }

    async fn answer(State(chat): State<Self>, Json(body): Json<Value>) -> (StatusCode, HeaderMap) {
        let mut log = chat.log();
        let second = log.passed.as_secs();
        log.calls.push((second, body));
        let (status, wait) = log.answers.pop_front().unwrap_or((200, None));
        let mut headers = HeaderMap::new();
        if let Some(wait) = wait {
            headers.insert("retry-after", wait.parse().expect("a header"));
        }
        (StatusCode::from_u16(status).expect("a status"), headers)
    }

    fn log(&self) -> MutexGuard<'_, Log> {
        self.log.lock().expect("no test panics while it holds this")
    }

    fn notifier(&self, form: &str, senders: u32) -> Notifier<Self> {
        let events = "request.merged,request.failed,request.superseded,batch.blocked";
        let settings = [("NOTIFY_URL", self.url.as_str()), ("NOTIFY_FORM", form), ("NOTIFY_EVENTS", events)];
        let config = NotifyConfig::from(&|name| settings.iter().find(|(key, _)| *key == name).map(|(_, value)| (*value).to_owned()));
        Notifier::one_of(senders, config.expect("valid"), self.clone()).expect("a client")
    }

    /// Invokes the function with 27 s to work, and returns the events that go back to the queue.
    async fn invoke(&self, notifier: &Notifier<Self>, events: &[Value]) -> Vec<Value> {
        let records = events.iter().enumerate().map(|(at, event)| json!({ "messageId": at.to_string(), "body": event.to_string() }));
        let records = json!({ "Records": records.collect::<Vec<_>>() });
        let answer = notify::handle(notifier, None, records, self.now() + Duration::from_secs(27)).await.expect("an answer");
        answer.batch_item_failures.iter().map(|one| events[one.item_identifier.parse::<usize>().expect("a position")].clone()).collect()
    }

    fn seconds(&self) -> Vec<u64> {
        self.log().calls.iter().map(|(second, _)| *second).collect()
    }

    fn texts(&self) -> Vec<String> {
        self.log().calls.iter().map(|(_, body)| body["text"].as_str().expect("a text").to_owned()).collect()
    }
}

fn event(kind: &str, batch: usize, person: usize) -> Value {
    json!({
        "id": format!("{kind}:{batch}:{person}"), "type": kind, "status": kind.split_once('.').map(|(_, status)| status.to_uppercase()),
        "partition": "hr", "batch_id": batch.to_string(), "action": "grant", "subject_id": format!("p{person}"), "target_key": "db",
        "merge_request": { "iid": batch.to_string(), "url": format!("http://forge/{batch}") },
    })
}

/// One event in each of these batches.
fn batches(count: usize) -> Vec<Value> {
    (0..count).map(|batch| event("request.merged", batch, 0)).collect()
}

#[tokio::test]
async fn a_thousand_events_are_one_message_with_alarms_and_failures_first() {
    let chat = Chat::start(&[]).await;
    let mut events: Vec<Value> = (0..997).map(|person| event("request.merged", 7, person)).collect();
    events.extend([event("request.merged", 7, 0), event("request.failed", 7, 997), event("batch.blocked", 8, 0)]);
    assert!(chat.invoke(&chat.notifier("slack", 1), &events).await.is_empty());
    let listed: String = (0..9).map(|person| format!("p{person} has access to db.\n")).collect();
    let text = format!(
        "Batch 8 of hr is BLOCKED. http://forge/8\n\nBatch 7 of hr: 1 request failed, 997 requests merged. http://forge/7\n\
         The grant of db for p997 is FAILED.\n{listed}… and 988 more."
    );
    assert_eq!(chat.texts(), [text]);
}

#[tokio::test]
async fn each_form_has_its_pace_which_the_sandboxes_share() {
    for (form, senders, seconds, left) in [
        ("slack", 1, vec![0, 1, 2], 0),
        ("teams", 1, vec![0, 12, 24], 0),
        ("teams", SANDBOXES, vec![0, 24], 1),
        ("json", 1, vec![0; 11], 0),
    ] {
        let chat = Chat::start(&[]).await;
        let again = chat.invoke(&chat.notifier(form, senders), &batches(11)).await;
        assert_eq!((chat.seconds(), again.len()), (seconds, left), "{form}");
    }
    let template = std::fs::read_to_string(local::places::checkout().join("template.yaml")).expect("the template");
    let function = template.split("\n  NotifyFunction:\n").nth(1).expect("the function");
    assert_eq!(function.lines().find_map(|line| line.trim().strip_prefix("MaximumConcurrency: ")), Some(SANDBOXES.to_string().as_str()));
}

#[tokio::test]
async fn a_receiver_is_not_called_while_it_asks_to_wait_and_loses_nothing() {
    for (form, calls) in [("slack", 4), ("json", 8)] {
        let chat = Chat::start(&[(429, Some("7")), (200, None), (503, Some("100"))]).await;
        let notifier = chat.notifier(form, 1);
        let mut left = chat.invoke(&notifier, &batches(6)).await;
        let refused_at = chat.seconds()[2];
        assert_eq!(chat.invoke(&notifier, &left).await, left, "the wait lasts longer than an invocation");
        chat.sleep_until(chat.start + Duration::from_secs(90)).await;
        left = chat.invoke(&notifier, &left).await;
        let seconds = chat.seconds();
        assert_eq!((left.len(), seconds.len(), seconds[1], seconds[3]), (0, calls, 7, refused_at + 100), "{form}");
        let log = chat.log();
        let accepted: String = log.calls[1..2].iter().chain(&log.calls[3..]).map(|(_, body)| body.to_string()).collect();
        assert!((0..6).all(|batch| accepted.matches(&format!("http://forge/{batch}")).count() == 1), "{accepted}");
    }
}

#[tokio::test]
async fn only_the_json_form_reports_a_superseded_request() {
    let events = [event("request.superseded", 1, 1), event("request.merged", 1, 2)];
    let slack = Chat::start(&[]).await;
    let program = Chat::start(&[]).await;
    assert!(slack.invoke(&slack.notifier("slack", 1), &events).await.is_empty());
    assert_eq!(slack.texts(), ["p2 has access to db. http://forge/1"]);
    assert!(program.invoke(&program.notifier("json", 1), &events).await.is_empty());
    assert_eq!(program.log().calls, events.map(|event| (0, event)));
}

#[tokio::test]
async fn events_that_were_refused_together_are_due_together_again() {
    let journey = Journey::new().await;
    for person in 0..8 {
        journey.world.admitted(grant(&format!("p{person}"), "db")).await;
    }
    journey.world.sql("UPDATE outbox SET attempts = 10 WHERE kind = 'publish'", ()).await;
    journey.published.refuse(true);
    assert_eq!(journey.relay.publish_events(stop_at()).await.expect("the database answers").postponed, 8);
    assert_eq!(journey.world.scalar::<u64>("SELECT COUNT(DISTINCT due_at) FROM outbox WHERE kind = 'publish'", ()).await, 1);
}

#[tokio::test]
async fn a_server_tells_the_chat_of_each_request_once_after_a_refusal() {
    let journey = Journey::new().await;
    let people = ["ann", "ben", "eve"];
    for person in people {
        journey.world.admitted(grant(person, "db")).await;
    }
    let chat = Chat::start(&[(429, Some("1"))]).await;
    let server = Server::start(&journey, &[("NOTIFY_URL", &chat.url), ("NOTIFY_FORM", "slack"), ("RUST_LOG", "error")]).await;
    let mentions = || {
        let accepted: String = chat.texts().into_iter().skip(1).collect();
        people.map(|person| accepted.matches(&format!("{person} has access to db")).count())
    };
    until("all three requests", async || (!mentions().contains(&0)).then_some(())).await;
    assert_eq!((server.end().await, mentions()), (Some(0), [1; 3]));
}

#[tokio::test]
async fn people_read_what_waits_for_them_and_in_which_repository() {
    const RULES: &str = "rules: [{name: db, actions: grant, targets: db, callers: everyone, review_every: 1d, mention: [leads:S0614TZR7]}]";
    let journey = Journey::new().await;
    let world = &journey.world;
    journey.forge.push_as("dora", "main", &[(model::rules::FILE, Some(RULES))], "Add rules").await.expect("a push");
    world.admitted(grant("ann", "db")).await;
    journey.settle_until(journey.claimed().await, pipeline::settlement::Progress::Succeeded).await;
    world.age(2).await;
    world.set_rules(RULES).await;
    journey.forge.set_knobs(|knobs| knobs.project.approvals_required = 1);
    let _ = world.ask(&person("ben"), grant("ben", "db")).await;
    journey.claimed().await;
    let rounds = Rounds::Paused { until: None, spares_revokes: false };
    let command = Command::new("pause", Principal::muster(), "a commit is lost");
    let _ = world.run(&Pause { partition: muster_tests::partition_key("default"), rounds, command }).await;
    let events = until("the three events", async || {
        journey.sweep().await;
        let mut events = journey.published.bodies();
        events.retain(|event| event["repository"].is_string());
        (events.len() == 3).then_some(events)
    })
    .await;
    assert_described(&events);

    let (receiver, url) = Receiver::start(&[]).await;
    let config = NotifyConfig::from(&|name| match name {
        "NOTIFY_URL" => Some(url.clone()),
        "NOTIFY_FORM" => Some("slack".to_owned()),
        _ => None,
    });
    let merged =
        json!({ "type": "request.merged", "action": "grant", "subject_id": "cy", "target_key": "vpn", "repository": "acme/infra" });
    let bodies: Vec<_> = events.iter().chain([&merged]).map(|event| ("id".to_owned(), event.to_string())).collect();
    Notifier::new(config.expect("valid")).expect("a client").post(&bodies, stop_at()).await;
    let text = receiver.taken()[0].to_string();
    for part in [
        "\"Muster has paused the partition default of acme/access: a commit is lost.",
        "<!subteam^S0614TZR7> Merge request 2 of acme/access waits for a review: it is merged when",
        "/merge_requests/2",
        "<!subteam^S0614TZR7> 1 access in acme/access is due for review: db.",
        "acme/infra: cy has access to vpn.",
    ] {
        assert!(text.contains(part), "{part}: {text}");
    }
}
