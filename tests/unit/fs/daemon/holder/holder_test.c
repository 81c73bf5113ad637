/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: a holder has one daemon at a time, and reads the device only while
 * that does not (protocol.h, HP1). No wrong message, other user or second holder
 * changes that. This file replaces held_mount.c: a socket stands for the
 * device. */
#include <errno.h>
#include <linux/fuse.h>
#include <poll.h>
#include <pthread.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/status.h"
#include "fs/daemon/holder/held_mount.h"
#include "fs/daemon/holder/holder.h"
#include "fs/daemon/holder/holder_socket.h"
#include "fs/daemon/holder/protocol.h"
#include "tests/lib/deadline.h"
#include "tests/lib/unit.h"

enum { CLOSED = 0 };

static int device, kernel;
static _Atomic unsigned made_count, removed_count;
static struct options options;
static char *directory;
static struct buffer problem;

/* --- Fakes ---------------------------------------------------------------- */

static thread_local uid_t uid_offset;
static _Atomic uid_t holder_uid_offset;
static thread_local bool is_holder;

uid_t geteuid(void)
{
	return (uid_t)syscall(SYS_geteuid) +
	       (is_holder ? holder_uid_offset : uid_offset);
}

static void hold(struct held_mount *m, struct takeover_state *state)
{
	*m = (struct held_mount){state, device, {.fd = -1}};
}

int held_mount_make(struct held_mount *m, const struct options *,
		    struct buffer *)
{
	made_count++;
	hold(m, takeover_state_create());
	return 0;
}

int held_mount_adopt(struct held_mount *m, struct descriptors *mount,
		     struct buffer *)
{
	hold(m, takeover_state_open(dup(mount->at[1])));
	descriptors_close(mount);
	return 0;
}

void held_mount_close(struct held_mount *m)
{
	if (m->state != nullptr) {
		takeover_state_close(m->state);
	}
	m->state = nullptr;
}

void held_mount_remove(struct held_mount *m, const struct options *)
{
	removed_count += m->state != nullptr;
	held_mount_close(m);
}

int held_mount_renew(struct held_mount *m, const struct options *o,
		     struct buffer *why)
{
	held_mount_remove(m, o);
	return held_mount_make(m, o, why);
}

struct descriptors held_mount_descriptors(const struct held_mount *m)
{
	return m->state == nullptr
		       ? (struct descriptors){}
		       : (struct descriptors){
				 2, {device, takeover_state_fd(m->state)}};
}

bool held_mount_is(const struct held_mount *, const struct descriptors *)
{
	return false;
}

bool held_mount_has_ended(const struct held_mount *)
{
	return false;
}

int held_mount_probe(const char *)
{
	return -1;
}

/* --- A holder on a thread ------------------------------------------------- */

struct running {
	struct holder *holder;
	pthread_t thread;
	int stop_fd;
};

static void *run(void *context)
{
	struct running *r = context;
	struct buffer ignored = {};

	is_holder = true;
	(void)!holder_run(r->holder, r->stop_fd, &ignored);
	holder_close(r->holder);
	buffer_deinit(&ignored);
	return nullptr;
}

static int open_holder(bool is_stand_in, struct holder **holder)
{
	struct holder_role role = {.is_stand_in = is_stand_in, .guard = -1};

	return holder_open(&options, role, holder, &problem);
}

static void start_holder(struct running *r, bool is_stand_in)
{
	assert_int_equal(open_holder(is_stand_in, &r->holder), 0);
	r->stop_fd = eventfd(0, 0);
	assert_int_equal(pthread_create(&r->thread, nullptr, run, r), 0);
}

static void stop_holder(struct running *r)
{
	assert_int_equal(eventfd_write(r->stop_fd, 1), 0);
	pthread_join(r->thread, nullptr);
	close(r->stop_fd);
}

static int begin(void **)
{
	int ends[2];

	assert_int_equal(socketpair(AF_UNIX, SOCK_SEQPACKET, 0, ends), 0);
	device = ends[0];
	kernel = ends[1];
	made_count = removed_count = holder_uid_offset = 0;
	directory = mkdtemp(mem_strdup("/tmp/raftfs-holder.XXXXXX"));
	options = (struct options){.holder = mem_printf("%s/s", directory),
				   .timeout_ms = 1};
	return 0;
}

/* The directory must be empty again. */
static int end(void **)
{
	int rc = rmdir(directory);

	close(device);
	close(kernel);
	mem_free(directory);
	options_deinit(&options);
	buffer_deinit(&problem);
	return rc;
}

/* --- Clients, and the kernel ---------------------------------------------- */

static int client(void)
{
	int fd;

	assert_int_equal(holder_socket_connect(options.holder, &fd, &problem),
			 0);
	return fd;
}

static char next_letter(int fd)
{
	struct pollfd wait = {.fd = fd, .events = POLLIN};
	struct holder_message m;

	assert_int_equal(poll(&wait, 1, deadline_ms()), 1);
	if (holder_receive(fd, &m) != 0) {
		return CLOSED;
	}
	descriptors_close(&m.mount);
	return m.letter;
}

static char ask(int fd, const char *packet, size_t descriptor_count)
{
	(void)descriptors_send(fd, bytes_of_text(packet),
			       &(struct descriptors){descriptor_count,
						     {device, device}});
	return next_letter(fd);
}

static char ask_once(const char *packet, size_t descriptor_count)
{
	int fd = client();
	char letter = ask(fd, packet, descriptor_count);

	close(fd);
	return letter;
}

static uint64_t last_unique;

static void kernel_sends(void)
{
	const struct fuse_in_header request = {.len = sizeof request,
					       .opcode = FUSE_STATFS,
					       .unique = last_unique += 2};

	assert_int_equal(write(kernel, &request, sizeof request),
			 sizeof request);
}

static void assert_holder_answers(void)
{
	struct pollfd wait = {.fd = kernel, .events = POLLIN};
	struct fuse_out_header reply;

	do {
		assert_int_equal(poll(&wait, 1, deadline_ms()), 1);
		assert_int_equal(read(kernel, &reply, sizeof reply),
				 sizeof reply);
	} while (reply.unique != last_unique);
	assert_int_equal(reply.error, -ETIMEDOUT);
}

/* The holder takes a request of the kernel before it replies to a client. */
static void assert_request_is_unread(void)
{
	struct pollfd wait = {.fd = device, .events = POLLIN};

	assert_int_equal(ask_once("?", 0), HOLDER_REFUSED);
	assert_int_equal(poll(&wait, 1, 0), 1);
}

#define FIXTURE_TEST(name) TEST_WITH(name, begin, end)

/* --- Tests ---------------------------------------------------------------- */

FIXTURE_TEST(it_answers_until_the_daemon_serves)
{
	struct running r;
	int daemon;

	start_holder(&r, false);
	daemon = client();
	assert_int_equal(ask(daemon, "C1", 0), HOLDER_DONE);
	kernel_sends();
	assert_holder_answers();

	assert_int_equal(ask(daemon, "S1 words of a later release", 0),
			 HOLDER_DONE);
	kernel_sends();
	assert_request_is_unread();

	close(daemon);
	assert_holder_answers();
	stop_holder(&r);
	assert_int_equal(removed_count, 1);
}

FIXTURE_TEST(a_second_daemon_waits_for_the_first)
{
	struct running r;
	int first;

	start_holder(&r, false);
	first = client();
	assert_int_equal(ask(first, "S1", 0), HOLDER_DONE);
	kernel_sends();

	assert_int_equal(ask_once("C1", 0), HOLDER_BUSY);
	assert_int_equal(ask_once("S1", 0), HOLDER_BUSY);
	assert_int_equal(ask_once("R", 0), HOLDER_REFUSED);
	assert_int_equal(ask_once("D", 0), HOLDER_REFUSED);
	assert_request_is_unread();

	close(first);
	assert_int_equal(ask_once("C1", 0), HOLDER_DONE);
	stop_holder(&r);
	assert_int_equal(made_count, 1);
}

FIXTURE_TEST(bad_messages_end_no_claim)
{
	static const char *const bad[] = {
		"", "?", "C", "Cx", "C0", "C-1", "S99999999999999999999", "P"};
	char *huge = mem_printf("%*s", 20 * HOLDER_TEXT_BYTES, "");
	struct running r;
	int daemon;

	start_holder(&r, false);
	assert_int_equal(ask_once("C1", 1), HOLDER_REFUSED);
	assert_int_equal(ask_once("C1", 2), HOLDER_REFUSED); /* another mount */
	daemon = client();
	assert_int_equal(ask(daemon, "S1", 0), HOLDER_DONE);
	kernel_sends();

	for (size_t i = 0; i < COUNT_OF(bad); i++) {
		assert_int_equal(ask_once(bad[i], 0), HOLDER_REFUSED);
		assert_int_equal(ask(daemon, bad[i], 0), HOLDER_REFUSED);
	}
	assert_int_equal(ask(daemon, huge, 0), HOLDER_REFUSED);
	assert_int_equal(ask(daemon, "C1", 0), HOLDER_DONE);

	assert_request_is_unread();
	stop_holder(&r);
	close(daemon);
	mem_free(huge);
}

FIXTURE_TEST(silent_clients_keep_no_daemon_out)
{
	struct running r;
	int silent[12];

	start_holder(&r, false);
	for (size_t i = 0; i < COUNT_OF(silent); i++) {
		silent[i] = client();
	}
	assert_int_equal(ask_once("C1", 0), HOLDER_DONE);
	stop_holder(&r);
	for (size_t i = 0; i < COUNT_OF(silent); i++) {
		close(silent[i]);
	}
}

FIXTURE_TEST(other_users_are_refused_both_ways)
{
	struct running r;
	int fd;
	int rc;

	start_holder(&r, false);
	uid_offset = 1;
	rc = holder_socket_connect(options.holder, &fd, &problem);
	uid_offset = 0;
	assert_int_equal(rc, STATUS_DENIED);

	holder_uid_offset = 1;
	assert_int_equal(ask_once("C1", 0), CLOSED);
	stop_holder(&r);
}

FIXTURE_TEST(a_second_holder_is_refused)
{
	struct holder *second;
	struct running r;

	start_holder(&r, false);
	assert_int_equal(open_holder(false, &second), STATUS_BUSY);
	assert_int_equal(open_holder(true, &second), STATUS_BUSY);
	assert_int_equal(ask_once("C1", 0), HOLDER_DONE);
	stop_holder(&r);
	assert_int_equal(made_count, 1);
}

FIXTURE_TEST(a_stand_in_passes_its_mount_on)
{
	struct running stand_in, r;

	start_holder(&stand_in, true);
	start_holder(&r, false);
	stop_holder(&stand_in);

	kernel_sends();
	assert_holder_answers();
	assert_int_equal(made_count, 1);
	assert_int_equal(removed_count, 0);
	stop_holder(&r);
}

FIXTURE_TEST(a_stand_in_leaves_that_to_its_daemon)
{
	struct running stand_in;
	int daemon;

	start_holder(&stand_in, true);
	daemon = client();
	assert_int_equal(ask(daemon, "S1", 0), HOLDER_DONE);

	assert_int_equal(ask_once("P", 0), HOLDER_LEAVING);

	assert_int_equal(next_letter(daemon), HOLDER_LEAVING);
	stop_holder(&stand_in);
	assert_int_equal(removed_count, 0);
	close(daemon);
}

FIXTURE_TEST(it_never_unmounts_under_a_daemon)
{
	struct running r;
	int daemon;

	start_holder(&r, false);
	daemon = client();
	assert_int_equal(ask(daemon, "C1", 0), HOLDER_DONE);

	stop_holder(&r);

	assert_int_equal(next_letter(daemon), HOLDER_LEAVING);
	assert_int_equal(next_letter(daemon), CLOSED);
	assert_int_equal(removed_count, 0);
	close(daemon);
}

FIXTURE_TEST(another_file_is_not_taken_for_its_socket)
{
	struct holder *h;

	assert_int_equal(mkdir(options.holder, 0700), 0);
	assert_int_equal(open_holder(false, &h), STATUS_INVALID);
	assert_int_equal(rmdir(options.holder), 0);
	assert_int_equal(made_count, 0);
}
