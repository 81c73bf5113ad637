/* SPDX-License-Identifier: Apache-2.0 */
/* sim_internal.h - the interfaces between the parts of the simulator.
 *
 *   main.c          the program, which runs one seed or many
 *   run.c           one run
 *   run_features.c  what a run contains
 *   coverage_marks.c  what the runs must reach
 *   plan.c          the settings that are drawn before a run
 *   random.c        streams of random numbers, and the trace hash
 *   events.c        log lines, events and failures
 *
 *   arena.c         memory, grouped by owner
 *   fiber.c         stack switching
 *   task.c          tasks, the scheduler and virtual time
 *   thread.c        pthreads as tasks
 *   clock.c         the clocks of each node
 *   files.c         the files of each node
 *   disk.c          disk space and power cuts
 *   system_call.c   what the system calls on those files share
 *   net.c           frames in flight
 *   uplink.c        TCP over home lines
 *   stream.c        libuv's streams over the simulated network
 *   loop.c          libuv's event loop
 *   state.c         the store below kv
 *   life.c          a node from its start to its end
 *   verifier_hooks.c  what its verifier decides
 *
 *   fault.c         which faults are injected, and when
 *   quorums.c       which faults the cluster can survive
 *   rollbacks.c     machines that go back in time with their memory
 *   state_faults.c  silent changes and rot
 *   round_requests.c  rounds of verification
 *   bulk_writer.c   background writes
 *   slow_lines.c    large copies instead of faults
 *   member_churn.c  membership changes and marks
 *   upgrade.c       old and new releases
 *   heal.c          the recovery phase */
#ifndef TESTS_SIM_SIM_INTERNAL_H
#define TESTS_SIM_SIM_INTERNAL_H

#include <stdarg.h>

#include "kv/kv_internal.h"
#include "raft/configuration/level.h"
#include "tests/sim/sim.h"

enum {
	SIM_STEPS_MAX = 40000000, /* a run with more steps counts as endless */
	SIM_STACK_BYTES = 512 << 10,
};

/* --- Drawn rates (plan.c) ------------------------------------------------- */

/* Chances are in parts per million. */
struct sim_rates {
	/* Scheduling. */
	unsigned yield;	   /* chance of a task switch in task_point() */
	unsigned nap;	   /* chance of a short sleep there */
	uint64_t nap_ns;   /* the longest such sleep */
	unsigned spurious; /* chance of a spurious wake-up */
	uint64_t step_ns;  /* the duration of one step of a task */
	/* The network. Chances are per frame or per connection. */
	uint64_t delay_ns, jitter_ns; /* of a good link */
	bool is_slow;		      /* too slow for elections */
	unsigned lose, duplicate, reorder, corrupt, tear;
	unsigned lose_other; /* for frames that are not from a core */
	unsigned refuse;
	unsigned short_read, short_write;
	uint64_t late_ns; /* longest delay of a duplicate or reordering */
	uint32_t window_bytes;
	/* The disk. The values are per call. */
	uint64_t write_ns, sync_ns; /* mean durations */
	unsigned slow_sync;	    /* chance of a delay up to slow_ns */
	uint64_t slow_ns;
	/* The mean time between two faults of each kind (fault.c). 0 disables
	 * the kind. */
	uint32_t kill_ms, power_ms, stop_ms, pause_ms, cut_ms, break_ms;
	uint32_t stall_ms, full_ms, sync_fail_ms, corrupt_ms, jump_ms, all_ms;
	uint32_t wipe_ms, change_ms, rot_ms, lapse_ms;
	unsigned aim;	   /* chance to target a leader or candidate */
	uint32_t churn_ms; /* mean time between changes of members; 0: none */
	uint32_t down_ms, outage_ms; /* how long a node stays down */
	unsigned outage;	     /* chance that outage_ms applies */
};

/* --- Memory (arena.c) ----------------------------------------------------- */

void arena_reset(int owner);
uint64_t arena_used(int owner); /* the peak, in bytes */
void *arena_alloc(int owner, size_t size);
void arena_free(void *block);
/* The owner of a node's files and databases in a run with rollbacks. */
#define ARENA_DEVICES(node) (SIM_NODES_MAX + (node))
/* Give all new blocks to the node's devices, until this is called with SIM_WORLD. */
void arena_use_devices(int node);

/* --- Stacks (fiber.c) ----------------------------------------------------- */

struct fiber {
	void *pointer;
	void *bottom; /* nullptr: the thread's own stack */
	size_t bytes;
	void *fake; /* the fake stack of AddressSanitizer */
};
/* Make f so that the first switch to it calls entry(), which never returns. */
void fiber_make(struct fiber *f, void (*entry)(void));
void fiber_drop(struct fiber *f); /* its stack may be used again */
void fiber_switch(struct fiber *from, struct fiber *to);
void fiber_begun(struct fiber *f); /* entry() must call this first */

/* --- Tasks and time (task.c) ---------------------------------------------- */

enum task_state { TASK_READY, TASK_WAITING, TASK_DONE };

struct sim_task {
	struct fiber fiber;
	uint64_t number;
	int node;
	const char *name;
	void (*main)(void *context);
	void *context;
	enum task_state state;
	size_t place; /* index in the ready list; SIZE_MAX: not in it */
	struct sim_wait *waits;
	struct sim_task *next, *previous; /* in the queue `waits` */
	uint64_t waiting; /* counts waits, to detect stale timers */
	uint64_t due_ns;  /* when the wait times out; UINT64_MAX: never */
	bool woken;
	int saved_errno;
	int who;
	struct sim_wait over; /* the tasks that wait for its end */
	bool is_joined;
	bool is_in_image; /* so its stack is not used again when it ends */
	void *(*start)(void *context); /* of a pthread */
	void *result;
	struct sim_task *next_of_all; /* last, because no image includes it */
};

typedef void (*sim_due)(void *context, uint64_t number);
void task_at(uint64_t time_ns, sim_due due, void *context, uint64_t number);
void task_after(uint64_t ns, sim_due due, void *context, uint64_t number);

struct sim_task *task_new(int node, const char *name, void (*main)(void *),
			  void *context);
/* Mark a switch point: here another task may run, or the node may die. */
void task_point(void);
/* Wait like sim_wait(). sim_who() is the same afterwards. */
bool task_wait(struct sim_wait *w, uint64_t ns);
void task_wake_one(struct sim_wait *w);
void task_kill_all(int node);
void task_hold(int node, bool hold); /* pauses or resumes the node */
[[noreturn]] void task_exit(void);
/* Switch to the scheduler and never run again. A dying node does this. */
[[noreturn]] void task_abandon(void);
struct sim_task *task_current(void); /* nullptr: the scheduler */
/* Run the scheduler until sim.over is set. */
void task_run(void);
void task_reset(void);

/* --- Nodes (life.c) ------------------------------------------------------- */

struct files;
struct listener;

struct host {
	char name[16];
	char address[32];
	char directory[32];
	enum sim_state state;
	unsigned life;
	bool on;	/* the machine has power (net.h, N4) */
	bool is_held;	/* paused */
	unsigned calls; /* calls of sim_call() in progress */
	struct kv *kv;
	struct node *node; /* from node_open() on */
	raft_id id;
	uint64_t points;      /* switch points passed in this life */
	uint64_t death_point; /* the life ends at this point; 0: never */
	enum sim_death death_kind;
	bool may_end;	 /* a fault allows the node to end itself */
	bool is_damaged; /* damaged, and not known to be repaired */
	bool repairs;	 /* this life began with a repair */
	/* If this life began on a full disk, it may have applied less than an
	 * earlier life has shown. This is then the index to reach, else 0. */
	raft_index shown_applied;
	raft_index
		first_change_index; /* committed at its first change; 0: none */
	/* This life began before that index or as no member, and has read nothing. */
	bool is_new;
	unsigned freed_life;   /* the life in which a full disk last got room */
	bool is_repairing;     /* the repair is not known to have ended */
	bool is_refused;       /* cannot be repaired and must be replaced */
	unsigned damaged_life; /* the life in which it was damaged */
	uint64_t
		turn_until; /* a snapshot has repaired it, but its turn may follow */
	char last_line[256];
	uint64_t warnings; /* log lines of that level */
	const struct verifier
		*verifier; /* of this life; nullptr: not known yet */
	/* See state_faults.h. */
	bool is_change_due;
	bool is_wrong;
	bool is_rotten;
	uint64_t wrong_until; /* when it last stopped being wrong; 0: never */
	/* Clocks: see clock.c. */
	int64_t rate_ppm;
	uint64_t boot_ns;
	int64_t wall_ns;
	/* Disk: see disk.c. */
	struct files *files;
	uint64_t disk_rate;	  /* bytes per second; 0: unlimited */
	uint64_t disk_busy_until; /* ns */
	uint64_t unflushed_bytes; /* of applied operations */
	uint64_t foreign;	  /* bytes that other programs use */
	/* Other programs take any free space beyond this. 0: they do not. */
	uint64_t free_bytes_max;
	uint64_t stalled_until; /* ns */
	unsigned sync_fails;	/* this many of the next syncs fail */
	bool lost_pages;	/* a sync failed in this life */
	struct listener *listener;
	void *store;  /* state.c */
	void *client; /* rollback_client.c */
	/* Faults. */
	bool is_founded;     /* it has had a core */
	bool in_use;	     /* false: never started, or removed */
	bool joins;	     /* it starts by joining, not by founding */
	bool is_lost;	     /* it has lost its data and is not replaced yet */
	bool may_leave;	     /* it may be told that it is no member */
	bool avoids_leading; /* it starts with that option */
	uint64_t back_at;    /* the time of its next start; 0: none */
};

const struct sim_oracle *life_oracle(void);
void life_reset(void);
void life_start(int node);
/* End the life of a node now. If one of the node's own tasks calls this
 * function, it does not return. */
void life_end(int node, enum sim_death death, const char *line);
void life_stop(int node); /* begin a clean stop */
bool life_is(int node, unsigned life);
/* The scheduler calls this to finish the lives that their own tasks ended. */
void life_reap(void);
/* The block is being freed. If it is a core, sim_core() no longer returns it. */
void life_on_free(const void *block);
/* A task of a node calls this when the daemon's code ends the process. */
[[noreturn]] void life_fatal(const char *line);

/* --- Releases (upgrade.c) ------------------------------------------------- */

void upgrade_begin(void);
/* Draw which release the node starts, and set tuning accordingly. */
void upgrade_start(int node, struct node_config *tuning);
/* The node's data directory has a higher level than its release knows. Switch
 * to the next release. Return false if the run has none, or the node already had it. */
bool upgrade_needed(int node, struct node_config *tuning);
void upgrade_saw(uint32_t level); /* an operation is applied at this level */
/* Does the peer refuse the node for its release? A level counts once it is in the peer's log. */
bool upgrade_is_too_old(int node, int peer);
void upgrade_recover(int node); /* the node is being healed */

/* --- Clocks (clock.c) ----------------------------------------------------- */

void clock_check_cluster_time(int node, const struct kv_at *at);
void clock_begin(int node);
uint64_t clock_boot_ns(int node);
/* The virtual time in which the node's clock advances by ns. */
uint64_t clock_world_ns(int node, uint64_t ns);

/* --- Disk (disk.c) -------------------------------------------------------- */

constexpr uint64_t SIM_DISK_BYTES = 1ULL << 30; /* files have no overhead */

void disk_begin(int node);
void disk_power_cut(int node); /* loses some of the unsynced data */
void disk_wipe(int node);
uint64_t disk_free(int node); /* bytes */
/* A disk with a limited rate writes in the background, in the order of the calls. */
void disk_queue(int node, uint64_t bytes);
/* Wait until all that is queued now has been written. */
void disk_drain(int node);
/* Flip a bit in a synced file of the log or the state. Return false if no
 * suitable byte was found. */
bool disk_corrupt(int node);
/* Is the file `repair` gone from the disk, even after a power cut? */
bool disk_is_repaired(int node);
bool disk_has_damaged_state(int node); /* the node has marked it so */

/* --- Open files (system_call.c) ------------------------------------------- */

void descriptors_reset(void);
void descriptors_life_over(int node);

/* --- Network (net.c, stream.c, loop.c) ------------------------------------ */

struct net_links {
	bool cut[SIM_NODES_MAX][SIM_NODES_MAX]; /* from, to */
	uint64_t delay_ns[SIM_NODES_MAX][SIM_NODES_MAX];
	/* The bandwidth in bytes per second. 0: unlimited. */
	uint64_t rate[SIM_NODES_MAX][SIM_NODES_MAX];
	/* For uplink.h, which replaces those rates in runs with slow lines. */
	uint64_t uplink_rate[SIM_NODES_MAX];
	uint64_t buffer_ns;
	unsigned segment_loss; /* parts per million */
};
void net_reset(void);
void net_cut(int from, int to, bool cut);
/* The node has no connections. Their frames stop occupying its slow links. */
void net_drop_backlog(int node);
/* While a sender stays busy, a wrong size is noticed only when the whole frame has
 * arrived. That can take minutes. */
void net_break_wrong_sizes(void);
void net_break(int from, int to); /* resets connections, as a router can */
/* Close the node's connections. The peers are notified, as when a process ends,
 * unless silent is set for a power cut. */
void net_life_over(int node, bool silent);

/* --- State (state.c) ------------------------------------------------------ */

void state_begin(int node);
int state_open(void *context, const char *path, struct store **store,
	       struct buffer *problem);
int state_peek(void *context, const char *path, struct store **store,
	       struct buffer *problem);
void state_life_over(int node);
void state_wipe(int node);
void state_end(int node);
/* The newest state of a node that is up, for the world. */
struct kv_reader *state_newest(int node);
/* Let that database rot. Reads of the key fail, unless it is empty. The key is
 * lent for ever. */
void state_rot(int node, struct bytes key);
/* The node begins a round with the state of its last commit. */
void state_round_begins(int node);
/* Was the node's last snapshot made of a database with rot? */
bool state_has_rotten_copy(int node);

/* --- Events (events.c) ---------------------------------------------------- */

[[noreturn]] void __real_abort(void);
[[noreturn]] void __real_exit(int code);
/* Describe a frame in words, for a report. */
void describe_frame(struct bytes frame, char *text, size_t size);
void emit_event(enum sim_event_kind kind, int node, int other, uint64_t number,
		const char *text);
[[gnu::format(printf, 3, 4)]]
void report(enum sim_event_kind kind, int node, const char *format, ...);

/* --- The run -------------------------------------------------------------- */

struct sim_run {
	struct sim_options options;
	const struct sim_oracle *oracle;
	struct sim_result *result;
	struct sim_plan plan;
	struct sim_rates rates;
	struct sim_random streams; /* from which the others begin */
	/* These are separate, so that a small change to the daemon leaves most of the faults
	 * of a seed as they were. */
	struct sim_random schedule, net, disk, nodes, plan_random, fault,
		stores;
	enum sim_phase phase;
	uint64_t now;
	uint64_t hash;
	bool over;
	int who;
	struct host hosts[SIM_NODES_MAX];
	bool healed[SIM_NODES_MAX];
	bool has_damaged_quorum; /* the sound voters have been too few */
	struct net_links links;
	uint64_t hits[MARK_COUNT];
	uint64_t commits; /* the highest index applied anywhere */
};
extern struct sim_run sim;

enum { JUMP_MAX_MS = 30000 }; /* of a wall clock, in either direction */

void plan_draw(void);
void bulk_begin(void);
void bulk_committed(struct bytes operation); /* of any client */
/* When its last write has succeeded, or taken effect although it was given up. */
uint64_t bulk_written_ns(void);
void churn_begin(void);
void round_requests_begin(void);
void recovery_begin(void);
void recovery_await(void); /* waits until the oracle is satisfied */
/* Give slow links the least bandwidth with which a cluster must make progress. */
void heal_bandwidth(void);
void fault_main(void *context); /* the task that directs the run */
void fault_died(int node, enum sim_death death);
void fault_start_due(void);
/* No quorum has its data any more. End the run without a recovery phase. */
void fault_give_up(void);

#endif
