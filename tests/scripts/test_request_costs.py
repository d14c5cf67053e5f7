"""Holds the bytecodes of the everyday requests to those of a fixed release."""

import subprocess
import sys

import pytest

from scripts.tools.benchmarks import request_costs


@pytest.mark.system
def test_no_everyday_request_costs_much_more_than_in_the_fixed_release():
    command = [sys.executable, "-m", request_costs.__name__]
    result = subprocess.run(command, cwd=request_costs.ROOT, capture_output=True, text=True, check=False)
    advice = f"`python -m {request_costs.__name__} --where REQUEST` shows which functions have grown."
    assert result.returncode == 0, f"{result.stdout}{result.stderr}{advice}"


@pytest.mark.parametrize(
    ("released", "current", "verdict"),
    [
        (8000, 8239, "ok"),
        (8000, 8241, "over the limit of 1.03"),
        (8000, 4000, "ok"),
        (8000, 0, "the counter is blind"),
        (0, 0, "the counter is blind"),
    ],
)
def test_request_over_its_limit_or_a_blind_counter_is_reported(released, current, verdict):
    assert request_costs.verdict(released, current) == verdict
