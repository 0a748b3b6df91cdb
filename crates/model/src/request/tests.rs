use super::*;

fn problems_of(body: &str) -> Vec<String> {
    Request::parse(body.as_bytes()).expect_err("a problem")
}

#[test]
fn key_order_and_spaces_do_not_change_the_hash_of_a_request() {
    let a =
        Request::parse(br#"{"subject_id":"a","target_key":"t","action":"grant","attributes":{"x":1,"y":{"b":2,"a":3}}}"#).expect("valid");
    let b =
        Request::parse(br#"{ "priority":0, "attributes":{"y":{"a":3,"b":2},"x":1}, "action":"grant","target_key":"t","subject_id":"a"}"#)
            .expect("valid");
    let c = Request::parse(br#"{"subject_id":"a","target_key":"t","action":"grant","attributes":{"x":2}}"#).expect("valid");
    assert_eq!(a.payload_hash(), b.payload_hash());
    assert_ne!(a.payload_hash(), c.payload_hash());
}

#[test]
fn the_hash_of_a_request_with_files_is_stable() {
    let body = br#"{"subject_id":"a","target_key":"t","action":"grant","change":{"files":[{"path":"b","content":"x"},{"path":"a","delete":true}]}}"#;
    let hash = hex::encode(Request::parse(body).expect("valid").payload_hash());
    assert_eq!(hash, "bbd86f2d8f7ce285879088ccc69a989a487ad0eae8505377e1ec1e2ed56401de");
}

#[test]
fn numbers_keep_their_digits_and_the_hash_is_stable() {
    let attributes = r#"{"policy":1.10,"account":123456789012345678901,"limit":1e3,"level":3}"#;
    let body = format!(r#"{{"subject_id":"a","target_key":"t","action":"grant","attributes":{attributes}}}"#);
    let request = Request::parse(body.as_bytes()).expect("valid");
    let file = request.template_file().replace(char::is_whitespace, "");
    assert!(["1.10", "123456789012345678901", "1e3", "3"].iter().all(|number| file.contains(&format!(":{number}"))), "{file}");
    let rounded = Request { attributes: serde_json::from_str(attributes).expect("JSON"), ..request.clone() };
    assert_eq!(request.payload_hash(), rounded.payload_hash());
    let hash = hex::encode(request.payload_hash());
    assert_eq!(hash, "ec810e90b5f0245af81f1210d0af0274fe1e7e13696a49fe07b7ec0cb3a81d74");
}

#[test]
fn a_stored_request_reads_its_change_by_its_action() {
    for action in ["grant", "revoke", "change"] {
        let change = r#"{"edits":[{"path":"a.yaml","at":["ratio"],"set":1.10}]}"#;
        let body = format!(r#"{{"subject_id":"a","target_key":"t","action":"{action}","change":{change}}}"#);
        let request = Request::parse(body.as_bytes()).expect("valid").keeping(None, None);
        let stored = serde_json::to_string(&request).expect("JSON");
        assert_eq!(serde_json::from_str::<Request>(&stored).expect("a request"), request);
    }
}

#[test]
fn empty_fields_count_as_missing() {
    let plain = Request::parse(br#"{"subject_id":"a","target_key":"t","action":"grant"}"#).expect("valid");
    let form = br#"{"subject_id":"a","target_key":"t","action":"grant","priority":"","attributes":"","approval_ref":null,"change":null}"#;
    assert_eq!(Request::parse(form).expect("valid").payload_hash(), plain.payload_hash());
    let loud = br#"{"subject_id":"a","target_key":"t","action":" GRANT"}"#;
    assert_eq!(Request::parse(loud).expect("valid").payload_hash(), plain.payload_hash());
    let nulls =
        br#"{"subject_id":"a","target_key":"t","action":"grant","priority":null,"attributes":null,"expires_at":null,"approval_ref":""}"#;
    assert_eq!(Request::parse(nulls).expect("valid").approval(), None);
}

#[test]
fn null_counts_as_missing_unless_it_is_the_value_of_an_edit() {
    let read = |members: &str| {
        let change = format!(r#"{{"edits":[{{"path":"a.yaml",{members}}}]}}"#);
        let body = format!(r#"{{"subject_id":"a","action":"change","change":{change}}}"#);
        let request = Request::parse(body.as_bytes()).expect("valid");
        serde_json::json!(request.change.expect("a change").writes().edits[0].edit)
    };
    let options = r#""by":null,"format":null,"document":null,"in_text":null,"create":null,"any_case":null,"order":null,"anchors":null"#;

    for (sent, meant) in [
        (r#""at":["k"],"add":null,"remove":null,"set":2,"unset":null,"was":null,"insist":null"#, r#"{"at":["k"],"set":2}"#),
        (r#""at":["k"],"add":null,"remove":null,"set":2,"was":1"#, r#"{"at":["k"],"set":2,"was":1}"#),
        (r#""at":["k"],"add":null,"remove":null,"set":null,"unset":true,"was":null"#, r#"{"at":["k"],"unset":true}"#),
        (r#""at":null,"add":"x","remove":null,"set":null,"was":null"#, r#"{"add":"x"}"#),
        (r#""remove":"x","was":null"#, r#"{"remove":"x"}"#),
        (r#""at":["k"],"set":null"#, r#"{"at":["k"],"set":null}"#),
        (r#""at":["k"],"set":null,"unset":null,"was":null"#, r#"{"at":["k"],"set":null,"was":null}"#),
        (r#""at":["k"],"set":2,"unset":null,"was":null"#, r#"{"at":["k"],"set":2,"was":null}"#),
    ] {
        let meant: serde_json::Value = serde_json::from_str(meant).expect("JSON");
        assert_eq!(read(sent), meant, "{sent}");
        assert_eq!(read(&format!("{sent},{options}")), meant, "{sent}");
    }
}

#[test]
fn an_error_names_the_wrong_field_and_what_to_send() {
    for (member, said) in [
        (r#""expires_at":"""#, "expires_at is empty; omit it for an access without an end"),
        (r#""priority":"high""#, "priority is \"high\"; send a whole number from 0 to 9"),
        (r#""priority":1.5"#, "priority is 1.5; send a whole number"),
        (r#""attributes":[]"#, "attributes is []; send an object"),
        (r#""attributes":{"role":"a","role":"b"}"#, "attributes.role appears twice"),
        (r#""attributes":{"a":{"b":[{"c":1,"c":2}]}}"#, "attributes.a has the member \"c\" twice"),
        (r#""attributes":{"n":1e999}"#, "attributes.n contains the number 1e999, which is too large"),
        (r#""approval_ref":7"#, "approval_ref is 7; send a text"),
        (r#""approvalRef":"7""#, "approvalRef is not a member of a request"),
        (r#""action":"grant""#, "action appears twice"),
        (r#""change":{"files":[{"path":"x","content":7}]}"#, "change.files[0].content: invalid type"),
        (r#""change":{"edits":["db.password=hunter2"]}"#, "change.edits[0]: invalid type: string, expected a map"),
        (r#""change":{"files":["db.password=hunter2"]}"#, "change.files[0]: invalid type: string, expected"),
        (r#""change":{"edits":[{"path":"x","at":"a.b","set":1}]}"#, r#""at" is not a list; send each key as one item, as in ["image", "#),
        (r#""change":{"edits":[{"path":"x","add":1,"create":"yes"}]}"#, r#""create": invalid type: string, expected a boolean"#),
        (r#""change":{"edits":[{"path":"x","add":1,"order":"up"}]}"#, r#""order": unknown variant `up`"#),
        (r#""change":{"edits":[{"path":"x","at":["a"],"add":null,"set":null}]}"#, "exactly one of"),
        (r#""change":{"edits":[{"path":"x","add":1,"wass":null}]}"#, "unknown field `wass`"),
        (r#""change":"db.password=hunter2""#, "change is of another type; send an object"),
        (r#""change":{"edits":[{"path":"x.yaml","add":"a","add":"b"}]}"#, "change.edits[0] has the member \"add\" twice"),
    ] {
        let all = problems_of(&format!(r#"{{"subject_id":"a","target_key":"t","action":"grant",{member}}}"#));
        assert!(all.len() == 1 && all[0].contains(said), "{member}: {all:?}");
    }
    assert_eq!(problems_of(" [{}]"), ["the body is a list; send one request as an object, or several to /requests/batch"]);
    assert_eq!(problems_of("{}"), ["subject_id is missing", "target_key is missing", "action is missing"]);
}

#[test]
fn a_change_with_a_wrong_action_is_not_asked_for_a_subject() {
    let change = r#""change":{"edits":[{"path":"a.yaml","at":["tag"],"set":"v2"}]}"#;

    assert_eq!(problems_of(&format!("{{{change}}}")), ["action is missing"]);
    assert_eq!(
        problems_of(&format!(r#"{{"action":"set","partition":"prod",{change}}}"#)),
        [r#"action is "set"; send "grant", "revoke" or "change""#]
    );
    for grant in ["grant", r"Grant\n", r"gr\u0061nt"] {
        assert_eq!(problems_of(&format!(r#"{{"action":"{grant}",{change}}}"#)), ["subject_id is missing", "target_key is missing"]);
    }
}

#[test]
fn one_error_lists_every_problem() {
    let all = problems_of(
        r#"{"subject_id":"a\u0007b","target_key":"..","action":"grant","expires_at":"soon","priority":10,"change":{"files":[{"path":"/x","content":"","base":"no"}]}}"#,
    );
    assert_eq!(all.len(), 6, "{all:#?}");
}

#[test]
fn malformed_and_contradictory_requests_are_refused() {
    for bad in [
        "",
        "[]",
        "null",
        "{",
        r#"{"subject_id":"a","target_key":"t","action":"delete"}"#,
        r#"{"subject_id":"a","target_key":"t","action":"grant","extra":1}"#,
        r#"{"subject_id":"a","target_key":"t","action":"grant","change":{"files":[]}}"#,
        r#"{"subject_id":"a","target_key":"t","action":"grant","change":{"files":[{"path":"x"}]}}"#,
        r#"{"subject_id":"a","target_key":"t","action":"grant","change":{"files":[{"path":"x","content":"","delete":true}]}}"#,
        r#"{"subject_id":"a","target_key":"t","action":"grant","change":{"files":[{"path":"x","content":""},{"path":"x/y","content":""}]}}"#,
        r#"{"subject_id":"a","target_key":"t","action":"revoke","expires_at":"2030-01-01T00:00:00Z"}"#,
        r#"{"subject_id":"a","target_key":"t","action":"grant","expires_at":"2030-01-01T00:00:00Z","change":{"files":[{"path":"x","delete":true}]}}"#,
        r#"{"subject_id":"a","target_key":"t","action":"grant","change":{}}"#,
        r#"{"subject_id":"a","target_key":"t","action":"grant","change":{"edits":[]}}"#,
        r#"{"subject_id":"a","target_key":"t","action":"grant","change":{"edits":[{"at":["members"],"add":"a"}]}}"#,
        r#"{"subject_id":"a","target_key":"t","action":"grant","change":{"edits":[{"path":"x.yaml","adds":"a"}]}}"#,
        r#"{"subject_id":"a","target_key":"t","action":"grant","change":{"edits":[{"path":"/x.yaml","add":"a"}]}}"#,
        r#"{"subject_id":"a","target_key":"t","action":"grant","change":{"files":[{"path":"x","content":""}],"edits":[{"path":"x","add":"a"}]}}"#,
    ] {
        problems_of(bad);
    }
}
