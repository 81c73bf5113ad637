/* SPDX-License-Identifier: Apache-2.0 */
/* command_call.h - what a command of the daemon works with: one request, from its
 * arrival to the last part of its answer.
 *
 * A command is a chain of steps. They run one at a time, but not on one thread,
 * and beside the steps of other calls. A step may compute and read the state for
 * as long as it needs, but it never waits for another node or another call. It
 * ends in one of two ways: it answers (answer.h), or it begins something that
 * takes time and names the step that continues after it.
 *
 *   J1  A call waits exactly while somebody owes it one call_wake().
 *   J2  The errno of an answer is the one that a mount gives in the same case.
 *       The exception is EAGAIN: before the cluster is founded, a mount shows
 *       an empty root, while an answer here says that nothing is known yet.
 *   J3  What is streamed comes from one frozen view, so it never mixes old and
 *       new. */
#ifndef FS_SERVER_COMMAND_CALL_H
#define FS_SERVER_COMMAND_CALL_H

#include "fs/control/message.h"
#include "fs/server/control.h"
#include "fs/server/scope/scope.h"
#include "fs/server/watch_set.h"
#include "fs/tree/census.h"
#include "kv/kv.h"

struct command_call;
struct proposal_set;

/* How a step has ended, and when the next one runs. */
enum call_progress {
	CALL_WAITS,   /* after call_wake() */
	CALL_SLEEPS,  /* when an event concerns `watch`, or sooner */
	CALL_ANSWERS, /* after `response` is sent, unless the call has ended */
};

typedef enum call_progress (*call_step)(struct command_call *call);

/* The read barrier that precedes the first step. If it fails, that is the
 * answer. */
enum call_barrier {
	CALL_NO_BARRIER,
	CALL_USUAL_BARRIER, /* as --reads says */
	/* As with --reads fresh. It falls back only after the wait of a change, or on
	 * a node that has diverged. */
	CALL_BACKUP_BARRIER,
	/* As --reads says, but without a leader it waits and fails as a change does. */
	CALL_WRITE_BARRIER,
	/* The same, and it yields no old data with --reads local either. */
	CALL_CHANGE_BARRIER,
};

/* Where the steps run, and which places the calls take (control.c, CS5). */
enum call_lane {
	CALL_COMMAND,
	CALL_WATCH,
	/* On the thread of the socket, without a place. The cost of the command
	 * must be bounded, whatever the tree holds. */
	CALL_AT_ONCE,
};

/* What becomes of a call whose client has left. */
enum call_hangup {
	CALL_ENDS,    /* when its next response cannot be sent */
	CALL_GOES_ON, /* to its end; the responses are dropped */
	/* Its wait is interrupted at once. A client that wants to learn the outcome sends
	 * any further request instead of leaving. */
	CALL_CANCELS,
};

/* Who may use a command through a tunnel (fs/control/tunnel.h). */
enum call_access {
	CALL_NOT_IN_SCOPE,
	CALL_IN_SCOPE,	   /* it obeys call->scope */
	CALL_IN_OLD_SCOPE, /* the same, unless the mount hides the history */
	CALL_IF_BOUNDLESS, /* root, with the whole tree in a writable mount */
};

/* One command; commands/table.h lists them all. */
struct server_command {
	const char *name;
	enum call_lane lane;
	enum call_barrier barrier;
	enum call_hangup hangup;
	enum call_access access;
	bool has_version; /* its path ends with "@..." */
	bool needs_path;  /* a request without an absolute path is refused */
	call_step start;
	size_t state_bytes; /* of call->state, which begins as all zeros */
	/* Release what the state owns; may be nullptr. It is called after any step,
	 * or before the first, because the connection may close at any time. */
	void (*deinit)(struct command_call *call);
};

/* What all calls of one control socket share. */
struct call_env {
	struct control_config config;
	/* The function behind call_wake(). */
	void (*wake)(struct command_call *call);
	struct fs_census *census; /* only for the lane CALL_AT_ONCE */
};

struct command_call {
	const struct call_env *env;
	void *owner; /* for env->wake() */
	struct kv *kv;
	const struct server_command *command; /* nullptr: it is unknown */
	uint32_t uid;			      /* of the user who asks */
	uint32_t gid;
	pid_t pid; /* 0: it has no id here */
	struct scope
		*scope; /* owned; nullptr: it has come through the socket */
	struct fs_caller_fence fence;	/* of the process that asks */
	struct message_request request; /* its data is in `content` */
	struct buffer content;
	void *state;			/* private to the command */
	struct kv_view *view;		/* of call_open_view(), or nullptr */
	uint64_t deadline_ms;		/* of a proposal */
	struct fs_origin origin;	/* zeros before the first proposal */
	struct proposal_set *proposals; /* proposal_set.h; or nullptr */

	/* Both are emptied before each step. */
	struct message_response response;
	struct buffer out; /* the data of the response */

	call_step next;	    /* nullptr: the call has ended */
	bool wants_request; /* `next` is for the connection's next request */
	bool is_lasting;    /* that request may come at any time */
	/* While the call waits: makes its call_wake() come soon; or nullptr. */
	void (*interrupt)(struct command_call *call);
	uint64_t number; /* by which kv knows what the call waits for */
	/* While the call sleeps: what it waits for, and for how long at most; 0:
	 * without a limit. */
	struct waiting_watch watch;
	uint64_t sleep_ms;

	/* Set before call_wake(), for the next step. */
	int status;
	call_step after_barrier;
	bool fell_back; /* the barrier found no quorum: newer data may exist */
	struct fs_result result; /* of call_propose() */
	struct buffer text;	 /* of call_wake_with_text() */
};

/* --- Waiting -------------------------------------------------------------- */

/* Continue with `next` after call_wake() (J1). interrupt may be nullptr. */
enum call_progress call_wait(struct command_call *call, call_step next,
			     void (*interrupt)(struct command_call *call));
/* Any thread, also before the step that waits has returned. The argument is the
 * call, so both functions can be given to kv as callbacks. */
void call_wake(void *call);
void call_wake_with_text(void *call, int status, const char *text);

/* Let other calls run, or the daemon stop, and then continue with `next`. */
enum call_progress call_yield(struct command_call *call, call_step next);
enum call_progress call_pause(struct command_call *call, uint32_t ms,
			      call_step next);
/* A barrier has found no leader. Wait for one as long as a change would, and
 * continue with `next`. If the state is current then, status and fell_back are
 * cleared. */
enum call_progress call_await_leader(struct command_call *call, call_step next);
/* Continue with `next` after a read barrier, which sets status and fell_back. If the
 * node has the tree, it fails for want of a leader only after call_await_leader(). */
enum call_progress call_barrier(struct command_call *call, enum kv_reads reads,
				call_step next);
/* Propose op in the name of the user. `next` finds status and result. */
enum call_progress call_propose(struct command_call *call,
				const struct fs_op *op, call_step next);
/* The same without waiting, for proposal_set.h. As kv_propose(). */
uint64_t call_send_proposal(struct command_call *call, const struct fs_op *op,
			    kv_done done, void *context);
/* Give the next proposal the whole of --timeout. Otherwise that time counts from
 * the arrival of the request. */
void call_renew_deadline(struct command_call *call);

/* --- Reading -------------------------------------------------------------- */

/* Freeze the newest state as call->view, in place of an earlier one (J3). The
 * reader is lent until then, or until the view is closed or the call ends. */
struct kv_reader *call_open_view(struct command_call *call);
void call_close_view(struct command_call *call);
/* Look up the path of the request in the view r. Errors as for fs_resolve() and scope_check(). */
[[nodiscard]] int call_resolve(struct command_call *call, struct kv_reader *r,
			       struct fs_attr *attr);
/* Has this node received the root directory? */
bool call_has_root(const struct command_call *call);
/* Does the path of the request lead through a symbolic link in the tree r? */
bool call_crosses_link(const struct command_call *call, struct kv_reader *r);
/* Return the status of the node; mem_free() it. */
struct kv_status *call_node_status(const struct command_call *call);

#endif
