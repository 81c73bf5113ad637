/* SPDX-License-Identifier: Apache-2.0 */
/* The commands status, health and metrics. They need no quorum. */
#include "base/mem.h"
#include "fs/server/answer.h"
#include "fs/server/commands/table.h"
#include "fs/status/health/health_check.h"
#include "fs/status/health/usage_report.h"
#include "fs/status/metrics.h"
#include "fs/status/node/status.h"
#include "kv/status/status.h"

static enum call_progress start_status(struct command_call *call)
{
	CLEANUP(mem_release) struct kv_status *status = call_node_status(call);
	enum kv_reads reads = call->env->config.reads;

	if (call->request.json) {
		status_json(status, reads, &call->out);
	} else {
		status_text_lines(status, reads, &call->out);
	}
	return answer_done(call);
}

const struct server_command server_status = {
	.name = "status",
	.lane = CALL_AT_ONCE,
	.start = start_status,
};

static enum call_progress start_health(struct command_call *call)
{
	CLEANUP(mem_release) struct kv_status *status = call_node_status(call);
	CLEANUP(mem_release) struct health *health = mem_zalloc(sizeof *health);
	struct kv_reader *view = call_open_view(call);

	health_of_daemon(call->kv, status, view, health);
	usage_report_health(view, call->env->census, health);
	call_close_view(call);
	if (call->request.keeps_letters) {
		health_json_with_letters(health, &call->out);
	} else if (call->request.json) {
		health_json(health, &call->out);
	} else {
		health_text(health, &call->out);
	}
	call->response.exit_code = (int)health_severity(health);
	health_deinit(health);
	return answer_done(call);
}

const struct server_command server_health = {
	.name = "health",
	.lane = CALL_AT_ONCE,
	.start = start_health,
};

static enum call_progress start_metrics(struct command_call *call)
{
	metrics_file(call->kv, call->env->config.reads, &call->out);
	return answer_done(call);
}

const struct server_command server_metrics = {
	.name = "metrics",
	.lane = CALL_AT_ONCE,
	.start = start_metrics,
};
