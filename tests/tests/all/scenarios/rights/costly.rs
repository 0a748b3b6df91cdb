//! These tests take too long for `make test`.

use super::*;

#[tokio::test]
async fn each_caller_gets_from_each_route_what_the_manual_says() {
    let company = Company::new().await;
    let mut tried = Tried::default();
    Box::pin(reads(&company, &mut tried)).await;
    Box::pin(writes(&company, &mut tried)).await;
    Box::pin(actions(&company, &mut tried)).await;
    assert_eq!(tried.wrong, Vec::<String>::new());
    let mut routes = BTreeSet::from(["POST /ops".to_owned()]);
    for (method, path) in admit::ROUTES {
        let route = format!("{method} {path}");
        assert!(PUBLIC.contains(path) || tried.calls.contains(&route), "this test needs a row for {route}");
        assert_eq!(company.status_without_sign_in(method, &path.replace("{id}", "1")).await != 401, PUBLIC.contains(path), "{route}");
        routes.insert(route);
    }
    let rows = Act::ROWS.iter().flat_map(|(_, _, calls)| *calls).filter(|call| call.contains('/'));
    assert_eq!(rows.map(ToString::to_string).collect::<BTreeSet<_>>(), routes, "the table of rights has exactly the routes");
}
