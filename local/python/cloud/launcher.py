"""Starts MiniStack, shortens two of its delays, and corrects one of its checks.

Its Lambda runtime API sends headers and body in two packets. With Nagle's algorithm and delayed acknowledgements,
each call takes 40 ms longer. Its scheduler checks the time every 10 s, which is too slow for a demonstration.
It asks for the right sqs:SendMessageBatch, which AWS does not have: there, the right for one message also allows a batch.
"""

import socketserver
import sys
from typing import Any

socketserver.StreamRequestHandler.disable_nagle_algorithm = True

import ministack.core.iam_actions as iam_actions  # noqa: E402
import ministack.services.scheduler as scheduler  # noqa: E402

scheduler._SCHEDULE_TICK_INTERVAL = 1
action_by_name = iam_actions.extract_iam_action


def action_as_on_aws(*call: Any) -> str | None:
    action: str | None = action_by_name(*call)
    return action.removesuffix("Batch") if action and action.startswith("sqs:") else action


iam_actions.extract_iam_action = action_as_on_aws

from ministack.app import main  # noqa: E402

sys.argv = ["ministack"]
main()
