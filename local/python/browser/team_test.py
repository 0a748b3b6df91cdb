"""Tests in headless Chromium that the page shows what the server knows: about deploys, and about temporary roles.

usage: team_test.py URL TOKENS    TOKENS is a JSON object with a token for each person.

muster/tests/commands/quick/page.rs prepares the rules and the files.
"""

import json
import sys

from browser import chromium
from browser.team_accesses import AccessStory
from browser.team_deploys import DeployStory


def main(arguments: list[str]) -> None:
    if len(arguments) != 2:
        sys.exit(__doc__)
    url, tokens = arguments[0], json.loads(arguments[1])
    with chromium.started() as browser:
        deploys = DeployStory(browser, url, tokens)
        deploys.tell(
            deploys.activity_lists_and_finds_a_commit_by_hand,
            deploys.a_first_override_waits_in_its_cell_and_its_notice_follows_it,
            deploys.the_rollback_to_an_inherited_version_can_be_undone,
            deploys.a_notice_does_not_outlast_a_rejection,
            deploys.an_owner_decides_once_for_a_promotion_of_two_services,
            deploys.a_withdrawal_names_the_older_value_and_keeps_its_title,
            deploys.a_rollback_and_its_withdrawal_say_what_they_do_and_a_success_ends,
            deploys.the_notice_of_an_outage_is_as_new_as_the_values,
        )
        accesses = AccessStory(browser, url, tokens)
        accesses.tell(
            accesses.the_form_marks_what_is_required_and_takes_any_length,
            accesses.the_requester_sees_her_approved_request_until_it_is_in_git,
            accesses.a_merge_between_two_reads_shows_no_request_beside_its_access,
            accesses.an_extension_keeps_the_role_that_returns,
            accesses.a_person_ends_only_her_temporary_role,
            accesses.a_role_for_another_person_can_return_too,
            accesses.a_denial_stays_in_view_and_a_refused_approval_is_not_green,
            accesses.a_decision_on_a_withdrawn_request_shows_that_it_has_ended,
            accesses.the_second_owner_learns_that_the_first_has_decided,
            accesses.a_person_without_the_right_reads_that,
            accesses.a_notice_ends_with_the_session,
        )


if __name__ == "__main__":
    main(sys.argv[1:])
