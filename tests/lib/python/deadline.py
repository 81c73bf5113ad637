# SPDX-License-Identifier: Apache-2.0
"""How long tests wait. tests/lib/sh/deadline.sh explains these values, and exports them."""
import os

DEADLINE: int = int(os.environ["DEADLINE"])
WORK_DEADLINE: int = int(os.environ["WORK_DEADLINE"])
SLOW: int = int(os.environ["SLOW"])
