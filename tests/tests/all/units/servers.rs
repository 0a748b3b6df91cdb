//! The CI program for Gitea, and the faults, pages and signatures of the GitLab stand-in.

use local::gitea::check;
use local::gitlab::pages::{ProjectPage, escaped, place};
use local::gitlab::signing::{another, signature};
use local::gitlab::{Chaos, Sending};
use serde_json::{Value, json};

fn chaos_of(settings: Value) -> Chaos {
    serde_json::from_value(settings).expect("the settings of a scenario")
}

#[test]
fn files_must_parse_and_must_not_give_the_forbidden_role() {
    let forbidden = Some("the role superuser is forbidden");
    for (path, content, problem) in [
        ("a.json", r#"{"role": "reader", "note": "no superuser"}"#, None),
        ("a.yaml", "# superuser\nmembers: [ann]\n---\nmembers: []\n", None),
        ("a.yaml", "", None),
        ("a.md", "superuser", None),
        ("a.json", "role: reader", Some("invalid JSON")),
        ("a.yml", "members: [ann", Some("invalid YAML")),
        ("a.json", r#"{"attributes": {"role": "superuser"}}"#, forbidden),
        ("a.yaml", "a: 1\n---\nroles:\n  - superuser: [ann]\n", forbidden),
    ] {
        assert_eq!(check(path, content.as_bytes()).err().map(|error| error.to_string()).as_deref(), problem, "{content}");
    }
}

fn sendings(seed: u64) -> Vec<Sending> {
    let mut chaos = chaos_of(json!({ "seed": seed, "webhooks_dropped": 0.2, "webhooks_doubled": 0.3, "webhooks_reordered": 0.1 }));
    (0..1_000).map(|_| chaos.webhook()).collect()
}

#[test]
fn one_seed_gives_the_same_faults_at_the_requested_rates() {
    assert_eq!(sendings(7), sendings(7));
    assert_ne!(sendings(7), sendings(8));
    for (sending, share) in [(Sending::Dropped, 200), (Sending::Doubled, 300), (Sending::Reordered, 100), (Sending::Sent, 400)] {
        let count = sendings(7).into_iter().filter(|one| *one == sending).count();
        assert!(count.abs_diff(share) < 60, "{sending:?}: {count} of 1,000");
    }
    assert!((0..100).all(|_| Chaos::default().call().is_none()), "no faults by default");
}

#[test]
fn invalid_fault_rates_are_refused() {
    assert!(chaos_of(json!({ "lost": 0.5, "slow": 0.5 })).check().is_ok());
    assert!(chaos_of(json!({ "lost": 0.6, "slow": 0.5 })).check().is_err());
    assert!(chaos_of(json!({ "webhooks_dropped": -0.1 })).check().is_err());
}

#[test]
fn an_address_identifies_one_page_of_the_project() {
    let of = |path: &str| place(path, "acme/access");
    assert_eq!(of("/acme/access"), Some(ProjectPage::Project));
    assert_eq!(of("/acme/access/-/merge_requests/3"), Some(ProjectPage::MergeRequest(3)));
    assert_eq!(of("/acme/access/-/merge_requests/3/close"), Some(ProjectPage::Button(3, "close".to_owned())));
    assert_eq!(of("/acme/access/-/pipelines/1001"), Some(ProjectPage::Pipeline(1001)));
    for other in ["/", "/acme", "/acme/accessory", "/acme/access/-/merge_requests/x", "/acme/access/-/issues/1"] {
        assert_eq!(of(other), None, "{other}");
    }
}

#[test]
fn user_text_is_escaped_in_html() {
    assert_eq!(escaped("<b title=\"x\">'&'"), "&lt;b title=&quot;x&quot;&gt;&#39;&amp;&#39;");
}

#[test]
fn the_example_of_the_specification_gets_its_signature() {
    // From the documentation of Standard Webhooks.
    let secret = "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw";
    let signed = signature(secret, "msg_p5jXN8AQM9LWM0D4loKWxJek", "1614265330", "{\"test\": 2432232314}");
    assert_eq!(signed.as_deref(), Some("v1,g0hM9SsE+OTPJTGt/tmIKtSyZlE3uFJELVlNIOLJ1OE="));
    assert_eq!(signature("plain", "a", "b", "c"), None);
    assert!(another("plain") != "plain" && another(secret).starts_with("whsec_"));
}
