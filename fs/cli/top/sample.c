/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/cli/top/sample.h"

#include <poll.h>
#include <string.h>

#include "base/clock.h"
#include "base/mem.h"
#include "fs/cli/client.h"
#include "fs/cli/health_fetch.h"
#include "fs/cli/top/letters.h"
#include "fs/cli/top/recent_changes.h"

/* The pauses while members answer. They double, and add up to half a second. */
enum { PAUSE_MS_MIN = 2, PAUSE_MS_MAX = 256 };

static json_t *consume_json(struct buffer *text)
{
	json_t *value = json_loads(buffer_text(text), 0, nullptr);

	buffer_reset(text);
	return value;
}

void sample_take(struct sample *s, const struct arguments *a,
		 const char *socket)
{
	unsigned timeout_s = a->command->timeout_s;
	struct arguments as_json = *a;
	CLEANUP(buffer_deinit) struct buffer text = {};

	as_json.json = true;
	as_json.keeps_letters = letters_are_enabled();
	*s = (struct sample){.severity = health_fetch(&as_json, socket, &text)};
	s->health = consume_json(&text);
	if (!sample_has_problem(s, "daemon") &&
	    client_fetch(socket, timeout_s, "status", &text) == 0) {
		s->status = consume_json(&text);
		(void)client_fetch(socket, timeout_s, "metrics", &text);
	}
	s->metrics = mem_strdup(buffer_text(&text));
	s->taken_ms = clock_ms();
}

static json_t *fetch_overview(const char *socket, unsigned timeout_s, bool asks)
{
	struct message_request request = {.command = "overview",
					  .args = {"ask"},
					  .arg_count = asks ? 1 : 0};
	struct message_response response = {};
	CLEANUP(buffer_deinit) struct buffer text = {};
	json_t *overview = nullptr;

	if (client_ask(socket, timeout_s, &request, &response, &text) == 0 &&
	    response.error == 0) {
		overview = consume_json(&text);
	}
	return overview;
}

void sample_add_activity(struct sample *s, const struct arguments *a,
			 const char *socket)
{
	unsigned timeout_s = a->command->timeout_s;

	if (s->status == nullptr) {
		return;
	}
	s->overview = fetch_overview(socket, timeout_s, true);
	for (int pause_ms = PAUSE_MS_MIN;
	     pause_ms <= PAUSE_MS_MAX && sample_flag(s->overview, "awaited");
	     pause_ms *= 2) {
		(void)poll(nullptr, 0, pause_ms);
		json_decref(s->overview);
		s->overview = fetch_overview(socket, timeout_s, false);
	}
	s->changes = recent_changes_fetch(socket, timeout_s,
					  sample_text(s->status, "cluster"));
}

void sample_deinit(struct sample *s)
{
	json_decref(s->health);
	json_decref(s->status);
	json_decref(s->overview);
	json_decref(s->changes);
	mem_free(s->metrics);
	*s = (struct sample){};
}

bool sample_has_problem(const struct sample *s, const char *about)
{
	const json_t *problems = json_object_get(s->health, "problems");

	for (size_t i = 0; i < json_array_size(problems); i++) {
		const json_t *problem = json_array_get(problems, i);

		if (strcmp(sample_text(problem, "about"), about) == 0) {
			return true;
		}
	}
	return false;
}

const char *sample_text(const json_t *object, const char *key)
{
	const char *text = json_string_value(json_object_get(object, key));

	return text != nullptr ? text : "";
}

long long sample_number(const json_t *object, const char *key)
{
	return json_integer_value(json_object_get(object, key));
}

bool sample_flag(const json_t *object, const char *key)
{
	return json_is_true(json_object_get(object, key));
}
