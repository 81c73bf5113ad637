/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: each event is listed once, in its best description, and evicts only its own kind. */
#include <string.h>

#include "base/metrics/metric.h"
#include "base/metrics/recent_events.h"
#include "tests/lib/unit.h"

static size_t count_of(const char *text)
{
	struct recent_event events[RECENT_EVENTS_MAX];
	size_t count = recent_list(events), found = 0;

	for (size_t i = 0; i < count; i++) {
		found += strcmp(events[i].text, text) == 0;
	}
	return found;
}

TEST(a_flapping_link_evicts_no_election)
{
	recent_did(RECENT_ELECTION, 1, "elected");
	for (int i = 0; i < 100; i++) {
		recent_saw(RECENT_LINK, 0, "link");
	}
	assert_int_equal(count_of("elected"), 1);
	assert_int_equal(count_of("link"), 8);
}

TEST(a_report_replaces_an_observation_for_good)
{
	struct recent_event report = {
		.kind = RECENT_ELECTION, .key = 2, .text = "reported"};

	recent_saw(RECENT_ELECTION, 2, "observed");
	recent_merge(&report);
	recent_merge(&report);
	recent_saw(RECENT_ELECTION, 2, "observed");
	assert_int_equal(count_of("reported"), 1);
	assert_int_equal(count_of("observed"), 0);
}

TEST(an_old_report_evicts_nothing_newer)
{
	struct recent_event report = {.kind = RECENT_CATCH_UP,
				      .key = 1,
				      .time_ms = -5,
				      .text = "old"};

	for (int i = 0; i < 8; i++) {
		recent_saw(RECENT_CATCH_UP, 0, "new");
	}
	recent_merge(&report);
	assert_int_equal(count_of("new"), 8);
}

int main(void)
{
	metrics_start();
	return unit_run(nullptr, nullptr);
}
