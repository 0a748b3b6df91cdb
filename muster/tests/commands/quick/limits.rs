//! Each text and list at 1, 10 and 1,000 times its limit, for a server with little memory. `SEED=7` chooses other texts and another order.

use model::paths::SERVICES_FILE;
use muster_tests::deadline::until;
use muster_tests::grant;
use muster_tests::journey::Journey;
use rand::rngs::StdRng;
use rand::seq::{IndexedRandom, SliceRandom};
use rand::{RngExt, SeedableRng};
use reqwest::Client;
use serde_json::{Value, json};

use crate::running::Server;

const KIB: usize = 1024;
const MEMORY_MIB: u32 = 400;
/// The server reads no larger body, and closes the connection of its sender. So larger inputs get the largest size below it.
const INPUT_BYTES_MAX: usize = 5 * KIB * KIB;
/// The HTTP client sends no longer address.
const ADDRESS_BYTES_MAX: usize = 60 * KIB;
const SIZE_WORDS: [&str; 4] = ["the limit", "more than", "longer than", "may have"];

enum Input {
    Request(String),
    Batch(String),
    Order(String),
    Query(String),
    Rules(String),
    Layout(String),
}

impl Input {
    /// How many inputs of this size the largest one holds.
    fn room(&self) -> usize {
        match self {
            Self::Query(text) => ADDRESS_BYTES_MAX / text.len(),
            Self::Request(text) | Self::Batch(text) | Self::Order(text) | Self::Rules(text) | Self::Layout(text) => {
                INPUT_BYTES_MAX / text.len()
            }
        }
    }
}

/// The name, the limit, and the input with so many bytes, items or levels. The text is one random letter.
type Case = (&'static str, usize, fn(usize, &str) -> Input);

fn items(item: &str, count: usize) -> String {
    format!("{item},").repeat(count - 1) + item
}

/// `#` in the item becomes its number.
fn numbered(item: &str, count: usize) -> String {
    Vec::from_iter((0..count).map(|number| item.replace('#', &number.to_string()))).join(",")
}

fn nested(levels: usize) -> String {
    "[".repeat(levels) + &"]".repeat(levels)
}

fn access(members: &str) -> Input {
    Input::Request(format!(r#"{{"action":"grant","target_key":"db",{members}}}"#))
}

fn change(members: &str) -> Input {
    Input::Request(format!(r#"{{"action":"change","change":{{{members}}}}}"#))
}

fn edit(path: &str, at: &str, value: &str) -> Input {
    change(&format!(r#""edits":[{{"path":"access/{path}.yaml","at":[{at}],"set":{value},"create":true}}]"#))
}

fn beside_edit(name: &str, list: &str) -> Input {
    change(&format!(r#""edits":[{{"path":"access/{name}.yaml","at":["a"],"set":"v1","create":true}}],"{name}":[{list}]"#))
}

fn read(action: &str, members: &str) -> Input {
    Input::Order(format!(r#"{{"action":"{action}","target_key":"default",{members}}}"#))
}

fn rules(name: &str, members: &str) -> Input {
    Input::Rules(format!("rules:\n- {{name: {name}, actions: grant, callers: everyone, {members}}}\n"))
}

fn layout(environments: &str, files: &str) -> Input {
    Input::Layout(format!("environments: [{environments}]\nservices:\n- files: [{files}]\n"))
}

const CASES: &[Case] = &[
    ("subject", 128, |n, x| access(&format!(r#""subject_id":"{}""#, x.repeat(n)))),
    ("reason", 1_000, |n, x| access(&format!(r#""subject_id":"reason","reason":"{}""#, x.repeat(n)))),
    ("approval", 255, |n, x| access(&format!(r#""subject_id":"approval","approval_ref":"{}""#, x.repeat(n)))),
    ("attribute", 255 * KIB, |n, x| access(&format!(r#""subject_id":"text","attributes":{{"a":"{}"}}"#, x.repeat(n)))),
    ("attributes", 20_000, |n, _| access(&format!(r#""subject_id":"list","attributes":{{"a":[{}]}}"#, items("1000000000", n)))),
    ("levels of attributes", 32, |n, _| access(&format!(r#""subject_id":"deep","attributes":{{"a":{}}}"#, nested(n)))),
    ("path", 1_000, |n, x| edit(&vec![x.repeat(19); n / 20].join("/"), r#""a""#, r#""v1""#)),
    ("folders", 64, |n, x| edit(&vec![x; n].join("/"), r#""a""#, r#""v1""#)),
    ("steps", 100, |n, x| edit("steps", &items(&format!("{x:?}"), n), r#""v1""#)),
    ("steps into lists", 49, |n, x| edit("lists", &(items(&format!(r#"{x:?},{{"name":"a"}}"#), n) + r#","a""#), r#""v1""#)),
    ("steps into texts", 49, |n, x| edit("texts", &(items(&format!(r#"{x:?},"|yaml""#), n) + r#","a""#), r#""v1""#)),
    ("key", 255 * KIB, |n, x| edit("key", &format!("{:?}", x.repeat(n)), r#""v1""#)),
    ("value", 255 * KIB, |n, x| edit("value", r#""a""#, &format!("{:?}", x.repeat(n)))),
    ("levels of a value", 31, |n, _| edit("levels", r#""a""#, &nested(n))),
    ("edits", 250, |n, _| {
        change(&format!(r#""edits":[{}]"#, numbered(r#"{"path":"access/e.yaml","at":["k#"],"set":1,"create":true}"#, n)))
    }),
    ("files", 50, |n, _| change(&format!(r#""files":[{}]"#, numbered(r#"{"path":"access/f#","content":""}"#, n)))),
    ("expects", 1_000, |n, _| beside_edit("expects", &numbered(r#"{"path":"access/x.yaml","at":["k#"],"unset":true}"#, n))),
    ("keep_type", 250, |n, _| beside_edit("keep_type", &items("0", n))),
    ("keep_form", 250, |n, _| beside_edit("keep_form", &items("0", n))),
    ("written_in", 250, |n, _| beside_edit("written_in", &items(r#"{"path":"a","key":"a","commit":"a"}"#, n))),
    ("requests of a call", 1_000, |n, _| Input::Batch(format!(r#"{{"requests":[{}]}}"#, items("{}", n)))),
    ("text of an order", 64 * KIB, |n, x| read("get", &format!(r#""path":"access/key.yaml","at":["{}"]"#, x.repeat(n)))),
    ("list of an order", 10_000, |n, x| read("get", &format!(r#""path":"access/steps.yaml","at":[{}]"#, items(&format!("{x:?}"), n)))),
    ("levels of an order", 30, |n, _| read("get", &format!(r#""path":"access/a.yaml","at":[{{"a":{}}},"a"]"#, nested(n)))),
    ("services", 10_000, |n, _| read("plan_promotion", &format!(r#""from":"a","to":"b","services":[{}]"#, numbered(r#""s#""#, n)))),
    ("change of an order", 255 * KIB, |n, x| read("try_rollback", &format!(r#""change":"{}""#, x.repeat(n)))),
    ("key in a query", 8_000, |n, x| Input::Query(format!("/values/history?path=access/steps.yaml&key={}", vec![x; n].join(".")))),
    ("path in a query", 8_000, |n, x| Input::Query(format!("/values/rollback?path={}", vec![x; n].join("/")))),
    ("parameters", 8_000, |n, x| Input::Query(format!("/requests?{}", vec![x; n].join("&")))),
    ("id", 16_000, |n, x| Input::Query(format!("/requests/{}", x.repeat(n)))),
    ("name of a rule", 64, |n, x| rules(&x.repeat(n), "targets: db")),
    ("text of a rule", 255 * KIB, |n, x| rules("a", &format!("targets: {}", x.repeat(n)))),
    ("list of a rule", 15_000, |n, _| rules("a", &format!("targets: [{}]", numbered("some-target#", n)))),
    ("levels of a rule", 250, |n, _| rules("a", &format!("targets: {}", nested(n)))),
    ("aliases of a rule", 1_000, |n, x| rules("a", &format!("targets: [&a {},{}]", x.repeat(1_000), items("*a", n)))),
    ("environments", 50, |n, _| layout(&numbered("e#", n), "'access/{service}/{environment}.yaml'")),
    ("name of an environment", 64, |n, x| layout(&x.repeat(n), "'access/{service}/{environment}.yaml'")),
    ("paths of a layout", 100, |n, _| layout("a,b", &numbered("'access/{service}/#/{environment}.yaml'", n))),
    ("path of a layout", 60, |n, x| layout("a,b", &format!("'{}{{service}}/{{environment}}.yaml'", format!("{x}/").repeat(n)))),
];

/// The status and the text of the answer.
async fn send(journey: &Journey, server: &Server, client: &Client, key: u64, input: Input) -> reqwest::Result<(u16, String)> {
    let post =
        |path: &str, body: String| client.post(format!("{}{path}", server.url)).header("Content-Type", "application/json").body(body);
    let order = |action: &str, flag: &str, is_dry_run: bool| {
        post("/ops", json!({ "action": action, "partition": "default", flag: true, "dry_run": is_dry_run, "reason": "test" }).to_string())
    };
    let push = async |path: &str, text: &str| journey.forge.push_as("dora", "main", &[(path, Some(text))], "Test").await.expect("a push");

    let call = match input {
        Input::Request(body) => post("/requests", body).header("Idempotency-Key", key.to_string()),
        Input::Batch(body) => post("/requests/batch", body),
        Input::Order(body) => post("/ops", body),
        Input::Query(address) => client.get(format!("{}{address}", server.url)),
        Input::Rules(text) => {
            push(model::rules::FILE, &text).await;
            order("set_rules", "on", true)
        }
        Input::Layout(text) => {
            push(SERVICES_FILE, &text).await;
            order("adopt", "only_values", false).send().await?;
            client.get(format!("{}/values", server.url))
        }
    };
    let answer = call.send().await?;
    Ok((answer.status().as_u16(), answer.text().await?))
}

#[tokio::test]
async fn the_server_survives_each_input_past_its_limit() {
    let seed = local::environment::variable("SEED").map_or(1, |seed| seed.parse().expect("a number"));
    let mut random = StdRng::seed_from_u64(seed);
    let journey = Journey::new().await;
    let server = Server::start_capped(MEMORY_MIB, &journey).await;
    let client = Client::new();

    let mut runs = Vec::from_iter(CASES.iter().flat_map(|case| [1, 10, 1_000].map(|factor| (case, factor))));
    runs.shuffle(&mut random);
    let mut wrong = Vec::new();
    for ((name, limit, make), factor) in runs {
        let letter = ["a", "k", "Z"].choose(&mut random).expect("a letter");
        let mut times = factor.min(make(*limit, letter).room());
        let mut input = make(limit * times, letter);
        while input.room() == 0 {
            times = times * 3 / 4;
            input = make(limit * times, letter);
        }

        let sent = send(&journey, &server, &client, random.random(), input).await;
        let (status, text) = sent.unwrap_or_else(|why| panic!("seed {seed}: no answer to {factor} times the limit of {name}: {why}"));

        let problems = problems(status, &text);
        // An input at its limit can have other mistakes than its size.
        let is_right = if factor == 1 { !SIZE_WORDS.iter().any(|words| problems.contains(words)) } else { !problems.is_empty() };
        if status >= 500 || !is_right {
            wrong.push(format!("{name} × {factor}: {status} {text:.300}"));
        }
    }
    assert!(wrong.is_empty(), "seed {seed}: {wrong:#?}");

    // The same process also renders all that it has accepted.
    let last = journey.world.admitted(grant("last", "db")).await;
    until("the end of all requests", async || (journey.world.count("operation WHERE status IN (1, 2)").await == 0).then_some(())).await;
    assert_eq!(journey.status_of(&last).await, "MERGED");
    assert_eq!(server.end().await, Some(0));
}

/// Why the answer refuses its input. Empty if it does not.
fn problems(status: u16, answer: &str) -> String {
    let answer: Value = serde_json::from_str(answer).expect("JSON");
    let words = match status {
        400 | 413 => &answer["detail"],
        _ if answer["action"] == "set_rules" && answer["outcome"] == "refused" => &answer["reason"],
        // Its other problems are only warnings.
        _ if answer["layout_problems"].to_string().contains("Until that is corrected") => &answer["layout_problems"][0],
        _ => &Value::Null,
    };
    words.as_str().unwrap_or_default().to_owned()
}
