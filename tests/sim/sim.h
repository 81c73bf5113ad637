/* SPDX-License-Identifier: Apache-2.0 */
/* sim.h - runs a whole cluster in one thread, from one seed, in virtual time.
 *
 * The daemon's code runs unmodified. Its threads become tasks, which are small
 * coroutines. The simulator replaces its clocks, random numbers, files, sockets
 * and memory at link time (sim.mk). A process has one run at a time. Every
 * function here refers to that run and is called from its only thread.
 *
 * The simulator uses these terms:
 *
 *   life    one process of a node, from its start to its end
 *   world   everything outside the nodes: the simulator and the oracles
 *   wrong   said of a replica that a silent change has altered (state_faults.h)
 *   oracle  code that observes a run and checks it
 *   draw    to take a pseudorandom value that depends only on the seed
 *
 * It guarantees:
 *
 *   S1  Every decision outside the code under test is drawn. Equal seeds give
 *       equal traces (sim_hash()) in any process. A seed is valid for one commit:
 *       any change to the daemon or to the simulator may change its run.
 *   S2  A node's memory, file descriptors, tasks and connections belong to one
 *       life and end with it. A life can end wherever tasks can be switched.
 *       The disk survives.
 *   S3  Oracles only observe. Their hooks run as the world, do not wait, and do
 *       not draw from the simulator's random streams.
 *
 * Code runs either as a node, in one of its tasks, or as the world. That
 * decides who owns the memory it allocates (mem_*, malloc, a growing buffer). A
 * node's memory is freed when the node dies. The callbacks of kv (kv_done,
 * kv_ready, ...) run as the node. If they need memory that outlives the node,
 * they allocate it between sim_enter(SIM_WORLD) and sim_leave(). The world's
 * memory is freed after the run, so oracles need not free anything.
 *
 * A run draws its settings and then has three phases:
 *
 *   SIM_FOUNDING  The nodes found the cluster.
 *   SIM_FAULTS    Faults of all kinds are injected for a drawn time.
 *   SIM_RECOVERY  A connected quorum is healed, and the other nodes keep their
 *                 faults. The run fails unless the oracle is satisfied in
 *                 time. */
#ifndef TESTS_SIM_SIM_H
#define TESTS_SIM_SIM_H

#include "kv/kv.h"
#include "raft/core/raft.h"
#include "tests/sim/coverage_marks.h"
#include "tests/sim/run_features.h"

enum { SIM_NODES_MAX = 9, SIM_WORLD = -1 };
/* The world, where it plays the disk or the store of the node whose task runs. What it
 * allocates there belongs to an image of that machine (machine_image.h). */
enum { SIM_DEVICE = -2 };
constexpr uint64_t SIM_MS = 1000000; /* in the unit of sim_now() */
constexpr uint64_t SIM_S = 1000000000;

/* --- A run ---------------------------------------------------------------- */

struct round;
struct sim_oracle;
struct sim_plan;
struct verdict;

struct sim_options {
	uint64_t seed;
	uint32_t demanded; /* features (run_features.h) */
	/* All events carry a text for the reports, which is slower. */
	bool has_texts;
	/* Return the oracle for the plan of the run. */
	const struct sim_oracle *(*oracle_of)(const struct sim_plan *plan);
};

struct sim_result {
	bool failed;
	char failure[512];
	uint32_t features;
	uint64_t hash; /* of the whole trace */
	uint64_t virtual_ns;
	uint64_t hits[MARK_COUNT];
};

/* Run one seed, and free everything that the run has used. */
void sim_run(const struct sim_options *options, struct sim_result *result);

/* --- During a run --------------------------------------------------------- */

enum sim_phase { SIM_FOUNDING, SIM_FAULTS, SIM_RECOVERY };

/* The drawn settings that oracles may need. */
struct sim_plan {
	uint64_t seed;
	uint32_t features;   /* run_features.h */
	unsigned nodes;	     /* founders; named n1, n2, ... */
	unsigned spares;     /* nodes that may join; numbered after those */
	uint32_t timeout_ms; /* the timeout of kv */
	uint32_t session_ms;
	uint32_t heartbeat_ms;
	uint32_t election_ms;
	uint32_t disk_stall_ms;
	uint32_t reference_bytes_min; /* 0: as shipped */
	uint32_t entry_bytes_max;     /* an operation must not be larger */
	uint32_t segment_bytes, message_bytes, cut_tail_entries, log_bytes;
	uint32_t flush_entries, flush_ms;
	unsigned faults_ms;
	bool lossless;	      /* only frames of the Raft core can be lost */
	uint32_t hard_nodes;  /* bit i: the mount of node i is hard */
	uint64_t verify_rate; /* as in struct kv_backend */
};
const struct sim_plan *sim_plan(void);
/* Has the run one of these features? */
bool sim_has_feature(uint32_t features);
enum sim_phase sim_phase(void);
uint64_t sim_now(void); /* virtual, ns since the run began */
uint64_t sim_hash(void);
/* Add to the trace hash. */
void sim_trace(uint64_t value);
/* Fail the run and end it. Only the first failure is recorded. If a node or any
 * task calls this function, it does not return. */
[[gnu::format(printf, 1, 2)]]
void sim_fail(const char *format, ...);
bool sim_failed(void);

/* A private stream of random numbers. Each call of sim_stream() begins another one. */
struct sim_random {
	uint64_t state;
};
struct sim_random sim_stream(void);
uint64_t sim_draw(struct sim_random *r);		  /* 64 bits */
uint64_t sim_below(struct sim_random *r, uint64_t bound); /* [0, bound) */
bool sim_chance(struct sim_random *r, unsigned of_a_million);

/* --- Tasks ---------------------------------------------------------------- */

/* Start a task that runs main(context). The task is a thread of the node's
 * process and dies with it. The node must be up. With SIM_WORLD, the task
 * belongs to the world. name is lent for ever. */
void sim_spawn(int node, const char *name, void (*main)(void *context),
	       void *context);

/* A queue of waiting tasks, which is empty when zeroed. It must outlive the
 * tasks that wait in it. */
struct sim_wait {
	struct sim_task *first, *last;
};
/* Wait at most ns, or for ever with UINT64_MAX. Return true if the task was
 * woken, and false on a timeout. */
bool sim_wait(struct sim_wait *w, uint64_t ns);
void sim_wake(struct sim_wait *w); /* wakes all; any code may call it */
void sim_sleep(uint64_t ns);
/* Let other tasks run. */
void sim_yield(void);

/* Run main(context) as a thread of the node's process, and wait until it
 * returns. This is how a task of the world calls kv as the node. Return false
 * if the node was not up or has died meanwhile. */
bool sim_call(int node, void (*main)(void *context), void *context);

/* Run as the world until the result is passed to sim_leave(). who is SIM_WORLD or
 * SIM_DEVICE. Tasks are not switched meanwhile, so nothing else happens. */
int sim_enter(int who);
void sim_leave(int was);
int sim_who(void);

/* --- Nodes ---------------------------------------------------------------- */

enum sim_state {
	SIM_DOWN,
	SIM_STARTING, /* kv_open() is in progress */
	SIM_UP,
	SIM_PAUSED, /* up, but its tasks do not run */
	SIM_STOPPING,
	SIM_REFUSED, /* did not start, or ended, for a valid reason */
};

/* Why a life ended. */
enum sim_death {
	SIM_KILLED,	 /* kill -9 */
	SIM_POWER_CUT,	 /* data that was not synced may be lost */
	SIM_STOPPED,	 /* kv_close() */
	SIM_FATAL,	 /* log_fatal(), after a fault that allows it */
	SIM_NOT_STARTED, /* kv_open() refused, after a fault that allows it */
	SIM_DENIED,	 /* kv called failed() */
};

enum sim_state sim_state(int node);
/* The number of the node's latest life. The first life is 1. */
unsigned sim_life(int node);
unsigned sim_nodes(void); /* numbers are 0 ... sim_nodes() - 1 */
const char *sim_name(int node);
bool sim_is_hard(int node); /* has it a hard mount? */
/* Return the node's kv, or nullptr. It is available in SIM_UP and SIM_PAUSED, and
 * during a clean stop as long as a call is in progress. Only the node's tasks
 * may call it (sim_call()), but the world may also read kv_newest(). */
struct kv *sim_kv(int node);
/* The node's Raft core, for inspection. nullptr: it has none. */
const struct raft *sim_core(int node);
/* Is id among the ids? */
static inline bool sim_has(const raft_id *ids, uint32_t count, raft_id id)
{
	uint32_t i = 0;

	while (i < count && ids[i] != id) {
		i++;
	}
	return i < count;
}
/* Kill the node at a later switch point, unless its end is planned already. */
void sim_kill_soon(int node, unsigned points);
raft_id sim_id(int node);	 /* incarnation; 0: not known yet */
uint64_t sim_clock_ms(int node); /* the node's CLOCK_BOOTTIME */
/* Return what sim_now() is when that clock reaches clock_ms; 0: it has. */
uint64_t sim_time_of(int node, uint64_t clock_ms);
/* The node's disk is stalled until sim_now() reaches this time. */
uint64_t sim_stalled_until(int node);
uint64_t sim_parts_sent(void); /* of data that had to wait, on all links */
/* Return the open batch, which the hook applied() may read. Return nullptr if
 * there is none, or if the state is not in memory (FEATURE_ROCKSDB). */
struct kv_reader *sim_batch(int node);
/* Can frames pass now? They can if the link is not cut and both machines have
 * power. */
bool sim_reaches(int from, int to);
/* In SIM_RECOVERY: does the node belong to the healed quorum? */
bool sim_healed(int node);

/* --- State faults (state_faults.h) ---------------------------------------- */

/* Does the node's state differ from the right one at its index? While a node
 * installs a snapshot, both of its states count. */
bool sim_is_wrong(int node);
bool sim_has_rot(int node);
bool sim_is_faulty(int node); /* either of these */
/* Has the node been wrong at any time since sim_now() was since_ns? */
bool sim_was_wrong(int node, uint64_t since_ns);
/* Return what identifies the database that the node has opened last. */
const void *sim_database(int node);
/* The database with which the node has begun its round, and whether that was
 * wrong then. */
const void *sim_scanned_database(int node);
bool sim_scanned_wrong(int node);
/* Has a verdict made the node decide on its repair? */
bool sim_is_leaving(int node);

/* --- Events and oracles --------------------------------------------------- */

enum sim_event_kind {
	SIM_EV_LOG,	/* a log line; text without time and name */
	SIM_EV_SENT,	/* frame `number` leaves `node` for `other` */
	SIM_EV_ARRIVED, /* has the same fields as its SIM_EV_SENT */
	SIM_EV_LOST,
	SIM_EV_DUPLICATED,
	SIM_EV_LINK,  /* connection node -> other opened or broke */
	SIM_EV_CUT,   /* a partition; text says what is cut */
	SIM_EV_DISK,  /* stall, full, failed sync, corrupt, torn */
	SIM_EV_LIFE,  /* start, up, end, pause, ...; text says which */
	SIM_EV_CLOCK, /* wall clock set */
	SIM_EV_PHASE,
	SIM_EV_CLIENT, /* sim_note() */
	SIM_EV_FAILED,
};

/* The event and its text are borrowed for the call. For the frequent kinds,
 * text is "" unless options.has_texts is set. */
struct sim_event {
	enum sim_event_kind kind;
	uint64_t time_ns;
	int node;  /* SIM_WORLD: none */
	int other; /* the other side; else SIM_WORLD */
	uint64_t number;
	const char *text;
};
/* Emit an event of the oracle (SIM_EV_CLIENT). It is passed to the hook event()
 * and added to the trace hash. */
[[gnu::format(printf, 2, 3)]]
void sim_note(int node, const char *format, ...);

/* All hooks run as the world. All but begin() and satisfied() may be nullptr. */
struct sim_oracle {
	/* The settings are drawn and no node runs yet. Spawn clients here. */
	void (*begin)(void);
	void (*event)(const struct sim_event *event);
	/* raft_init() has made a core from what the node found on its disk. */
	void (*booted)(int node, const struct raft *core,
		       const struct raft_boot *boot);
	/* A core has stepped; its acts are not carried out yet. */
	void (*stepped)(int node, const struct raft *core,
			const struct raft_event *event, int rc,
			const struct raft_out *out);
	/* A core's message leaves the node. Others may see it from now on, so
	 * the state that it reports must be on the sender's disk
	 * (tests/PITFALLS.md, 2). */
	void (*sent)(int node, const struct raft_msg *msg);
	/* The state machine has applied an operation in the open batch. After a
	 * crash, the next life may apply it again. It is not called for a
	 * wrong replica. SIM_WORLD is reference_replica.h. */
	void (*applied)(int node, const struct kv_at *at,
			struct bytes operation, struct bytes result);
	/* A node that is not wrong, or reference_replica.h, applies the end of
	 * at->session. */
	void (*session_ended)(const struct kv_at *at);
	/* The batch was not committed because the disk is full. The state is
	 * still at this index, and the later entries will be applied again. */
	void (*dropped)(int node, raft_index applied);
	/* The node has drawn a verdict. It does so again at each tick. */
	void (*judged)(int node, const struct round *r,
		       const struct verdict *v);
	/* The node has saved its marks. Is it sure to start as suspect? */
	void (*marked)(int node, bool is_suspect);
	/* The node is about to request its repair, because of a verdict or a
	 * state fault. */
	void (*discards)(int node, bool by_verdict);
	/* The node offers a snapshot to another. */
	void (*offers)(int node, bool has_rot);
	/* Return what the node's next life inherits. This runs as the node. */
	struct kv_session_resume (*inheritance)(int node);
	/* kv_open() has returned. The node can be watched and read now. */
	void (*up)(int node);
	/* Called in SIM_STOPPING: is a task of the node still inside a call of
	 * kv? kv_close() is delayed until none is. */
	bool (*busy)(int node);
	/* A life has ended. Its tasks no longer run, and its clients get no
	 * more answers. line is its last message. */
	void (*died)(int node, enum sim_death why, const char *line);
	/* The recovery phase begins. No more faults are injected. */
	void (*recovery)(void);
	/* Polled in the recovery phase: has everything happened that must
	 * happen? If not, the hook describes in problem what is missing. When
	 * the time is up, the run fails with that text. */
	bool (*satisfied)(struct buffer *problem);
	/* The run is over and has not failed. The nodes are not torn down
	 * yet. */
	void (*end)(void);
};

#endif
