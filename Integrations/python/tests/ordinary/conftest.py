# SPDX-License-Identifier: MIT

import pytest


@pytest.fixture(params=[False, True], ids=["correct", "broken"])
def is_broken(request):
    return request.param


@pytest.fixture
def timeout(is_broken):
    """For a condition that the broken client never meets, so that its test needn't wait long."""
    return 1 if is_broken else 120
