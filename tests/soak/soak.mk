# SPDX-License-Identifier: Apache-2.0
# soak.mk - the soak test. tests.mk includes this file.
soak: all ## two hours of load and killed leaders: nothing is lost or grows; HOURS= or MINUTES=
	@BUILD=$(BUILD) tests/soak/soak.sh
.PHONY: soak
