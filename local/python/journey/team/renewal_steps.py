"""How the page keeps and ends Cy's sign-in. The page is the same in both deployments, so these steps run against one."""

import contextlib
import re
import urllib.parse
from collections.abc import Callable, Iterator

from playwright.sync_api import Route, expect

from browser.chromium import look
from journey.shell import eventually, same
from journey.team.company import Person
from journey.team.site import Team

ALL: list[Callable[[Team], None]] = []
step = ALL.append

TOKEN_ENDPOINT = "**/login/oauth/access_token"
CORS = {"Access-Control-Allow-Origin": "*"}


@contextlib.contextmanager
def provider_answers(person: Person, answer: Callable[[Route], None]) -> Iterator[None]:
    person.page.context.route(TOKEN_ENDPOINT, answer)
    yield
    person.page.context.unroute(TOKEN_ENDPOINT)


@step
def tabs_use_each_refresh_token_only_once(team: Team) -> None:
    """GitLab requires that. Gitea does not, so this step gives each of its refresh tokens a number."""
    cy = team.person("cy")
    used: list[int] = []

    def with_numbers(route: Route) -> None:
        grant = dict(urllib.parse.parse_qsl(route.request.post_data))
        grant["refresh_token"], _, number = grant["refresh_token"].partition("#")
        used.append(int(number or 0))
        tokens = route.fetch(post_data=urllib.parse.urlencode(grant)).json()
        route.fulfill(headers=CORS, json=tokens | {"refresh_token": f"{tokens['refresh_token']}#{int(number or 0) + 1}"})

    others = [cy.in_tab(cy.page.context.new_page()) for _ in range(2)]
    for tab in others:
        tab.page.goto(f"{team.url}/#/accesses")
        expect(tab.heading).to_have_text("My accesses")
    awake, away = others
    away.leave()
    with provider_answers(cy, with_numbers):
        for tab in (cy, awake):
            tab.end_token()
        for tab in (cy, awake):
            tab.page.evaluate("location.hash = '#/requests'")
        for tab in (cy, awake):
            expect(tab.heading).to_have_text("My requests")
        # This tab has heard of neither renewal.
        away.end_token()
        away.page.goto(f"{team.url}/#/requests")
        expect(away.heading).to_have_text("My requests")
    same(used, [0, 1, 2])
    for tab in others:
        tab.page.close()


@step
def a_form_survives_an_outage_of_the_provider_and_the_end_of_the_session(team: Team) -> None:
    cy = team.person("cy")
    cy.page.goto(f"{team.url}/#/ask/archive")
    cy.page.get_by_label("Reason").fill("I need the old reports.")
    alert = cy.main.get_by_role("alert")
    # A laptop wakes up before its network does.
    with provider_answers(cy, lambda route: route.abort("internetdisconnected")):
        cy.end_token()
        cy.button("Send request").click()
        expect(alert).to_contain_text("The page cannot call")
    with provider_answers(cy, lambda route: route.fulfill(status=503, headers=CORS, json={"error": "temporarily_unavailable"})):
        cy.button("Send request").click()
        expect(alert).to_contain_text("answers 503")
    with provider_answers(cy, lambda route: route.fulfill(status=400, headers=CORS, json={"error": "invalid_grant"})):
        cy.button("Send request").click()
        expect(alert).to_contain_text("Sign in again")
    cy.errors[:] = [error for error in cy.errors if not re.search("ERR_INTERNET_DISCONNECTED|status of (503|400)", error)]
    look(cy.page, "form after the end of the session")
    with cy.page.context.expect_page() as opened:
        alert.get_by_role("link", name="Sign in again").click()
    other = cy.in_tab(opened.value)
    other.press_sign_in()
    eventually("the new token in the first tab", lambda: cy.token() == other.token())
    other.page.close()
    cy.button("Send request").click()
    expect(cy.heading).to_contain_text("waits for approval")
    expect(cy.main).to_contain_text("I need the old reports.")
    cy.button("Withdraw").click()
    cy.confirm("Withdraw")
    expect(cy.heading).to_contain_text("withdrawn")


@step
def a_sign_out_reaches_a_tab_that_is_away(team: Team) -> None:
    cy = team.person("cy")
    away = cy.in_tab(cy.page.context.new_page())
    away.page.goto(f"{team.url}/#/accesses")
    expect(away.heading).to_have_text("My accesses")
    away.leave()
    with cy.page.expect_event("load"):
        cy.button("Sign out").click()
    away.page.goto(f"{team.url}/#/accesses")
    for tab in (away, cy):
        expect(tab.heading).to_have_text("Sign in")
        same(tab.page.evaluate("sessionStorage.length"), 0)
