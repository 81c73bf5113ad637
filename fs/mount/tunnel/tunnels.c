/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/tunnel/tunnels.h"

#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/param.h>
#include <sys/random.h>
#include <sys/socket.h>
#include <sys/uio.h>
#include <unistd.h>
#include <uthash.h>

#include "base/os/descriptors.h"
#include "base/thread.h"
#include "fs/status/local/holdings.h"

enum { EVENTS_MAX = 64, NO_HANDLE = 0 };

struct tunnel {
	uint64_t handle;
	uint32_t uid;
	struct tunnel_token token;
	int fd;
	/* The server has these two after the first TUNNEL_SEND. */
	int far_fd;
	struct visitor *visitor;
	size_t sent_bytes; /* since the last answer (TU2) */

	struct request *waiter;
	uint64_t due_ms;
	bool is_ready;
	UT_hash_handle hh;
};

struct tunnels {
	int epoll, wake;
	pthread_mutex_t lock; /* protects the rest */
	struct tunnel *by_handle;
	pthread_t thread;
	bool has_thread, is_stopping;
};

static struct tunnel *find(const struct tunnels *all, uint64_t handle)
{
	struct tunnel *t;

	HASH_FIND(hh, all->by_handle, &handle, sizeof handle, t);
	return t;
}

/* Take the lock, and return the tunnel of the request, or nullptr. */
static struct tunnel *lock_tunnel(const struct request *r)
{
	struct tunnels *all = r->mount->tunnels;
	struct tunnel *t;

	pthread_mutex_lock(&all->lock);
	t = find(all, r->handle->id);
	return t != nullptr && t->uid == fuse_req_ctx(r->req)->uid ? t
								   : nullptr;
}

static void unlock(const struct request *r)
{
	pthread_mutex_unlock(&r->mount->tunnels->lock);
}

/* --- Waiting -------------------------------------------------------------- */

static void wake(struct tunnels *all)
{
	(void)eventfd_write(all->wake, 1);
}

static void on_interrupt(fuse_req_t, void *all)
{
	wake(all);
}

static void end_wait(struct request *r, int error)
{
	fuse_req_interrupt_func(r->req, nullptr, nullptr);
	if (error != 0) {
		request_reply_error(r, error);
	} else {
		request_reply_ioctl(r, nullptr, 0);
	}
}

/* EINPROGRESS: the call goes on waiting. */
static int outcome_of(const struct tunnels *all, const struct tunnel *t,
		      uint64_t now_ms)
{
	return all->is_stopping			      ? ECONNRESET
	       : t->is_ready			      ? 0
	       : fuse_req_interrupted(t->waiter->req) ? EINTR
	       : now_ms >= t->due_ms		      ? EAGAIN
						      : EINPROGRESS;
}

/* Answer the calls whose wait is over, and get the timeout for epoll_wait(2). False: stop. */
static bool answer_waiters(struct tunnels *all,
			   const struct epoll_event *events, int count,
			   int *timeout_ms)
{
	STAILQ_HEAD(, request) ended = STAILQ_HEAD_INITIALIZER(ended);
	uint64_t now_ms = clock_ms(), due_ms = UINT64_MAX;
	struct request *r;
	bool goes_on;

	pthread_mutex_lock(&all->lock);
	for (int i = 0; i < count; i++) {
		struct tunnel *t = find(all, events[i].data.u64);

		if (t != nullptr) {
			t->is_ready = true;
		}
	}
	for (struct tunnel *t = all->by_handle; t != nullptr; t = t->hh.next) {
		if (t->waiter == nullptr) {
			continue;
		}
		t->waiter->error = outcome_of(all, t, now_ms);
		if (t->waiter->error == EINPROGRESS) {
			due_ms = MIN(due_ms, t->due_ms);
		} else {
			STAILQ_INSERT_TAIL(&ended, t->waiter, queue);
			t->waiter = nullptr;
		}
	}
	goes_on = !all->is_stopping;
	pthread_mutex_unlock(&all->lock);
	while ((r = STAILQ_FIRST(&ended)) != nullptr) {
		STAILQ_REMOVE_HEAD(&ended, queue);
		end_wait(r, r->error);
	}
	*timeout_ms = due_ms == UINT64_MAX ? -1 : (int)(due_ms - now_ms);
	return goes_on;
}

static void *serve(void *context)
{
	struct tunnels *all = context;
	struct epoll_event events[EVENTS_MAX];
	int count = 0, timeout_ms;

	while (answer_waiters(all, events, count, &timeout_ms)) {
		count = epoll_wait(all->epoll, events, EVENTS_MAX, timeout_ms);
		(void)eventfd_read(all->wake, &(eventfd_t){});
	}
	return nullptr;
}

static int start_thread(struct tunnels *all)
{
	struct epoll_event event = {EPOLLIN, {.u64 = NO_HANDLE}};

	all->epoll =
		all->epoll >= 0 ? all->epoll : epoll_create1(EPOLL_CLOEXEC);
	all->wake = all->wake >= 0 ? all->wake
				   : eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
	if (all->epoll < 0 || all->wake < 0 ||
	    (epoll_ctl(all->epoll, EPOLL_CTL_ADD, all->wake, &event) != 0 &&
	     errno != EEXIST)) {
		return errno;
	}
	all->has_thread = thread_try_start(&all->thread, "raftfs-tunnels",
					   serve, all) == 0;
	return all->has_thread ? 0 : EAGAIN;
}

/* EINPROGRESS: the thread will answer r. */
static int begin_wait(struct tunnels *all, struct tunnel *t, struct request *r,
		      struct tunnel_wait wait)
{
	struct pollfd now = {.fd = t->fd,
			     .events = wait.sends ? POLLOUT : POLLIN};
	struct epoll_event event = {EPOLLONESHOT |
					    (wait.sends ? EPOLLOUT : EPOLLIN),
				    {.u64 = t->handle}};

	if (poll(&now, 1, 0) > 0) {
		return 0;
	}
	if (t->waiter != nullptr) {
		return EBUSY;
	}
	if (epoll_ctl(all->epoll, EPOLL_CTL_MOD, t->fd, &event) != 0) {
		return errno;
	}
	t->waiter = r;
	t->is_ready = false;
	t->due_ms = wait.timeout_ms < 0
			    ? UINT64_MAX
			    : clock_ms() + (uint64_t)wait.timeout_ms;
	wake(all);
	return EINPROGRESS;
}

void tunnels_wait(struct request *r, const void *argument)
{
	struct tunnels *all = r->mount->tunnels;
	struct tunnel_wait wait;
	struct tunnel *t;
	int error;

	memcpy(&wait, argument, sizeof wait);
	r->began_ns = 0; /* its wait does not count as latency */
	pending_forget_replays(&r->pending);
	fuse_req_interrupt_func(r->req, on_interrupt, all);
	t = lock_tunnel(r);
	error = t == nullptr || all->is_stopping ? ECONNRESET
						 : begin_wait(all, t, r, wait);
	pthread_mutex_unlock(&all->lock);
	if (error != EINPROGRESS) {
		end_wait(r, error);
	}
}

/* --- Moving bytes --------------------------------------------------------- */

static void forget_sent(struct tunnel *t)
{
	if (t->sent_bytes > TUNNEL_PART_BYTES) {
		holding_release(HOLDING_DRAFT_BYTES, t->uid, LIMIT_WRITE_BYTES);
	}
	t->sent_bytes = 0;
}

static int send_part(const struct mount_config *config, struct tunnel *t,
		     const void *data, uint32_t *size)
{
	ssize_t sent;

	if (t->visitor != nullptr) {
		config->serve_tunnel(config->server, t->far_fd, t->visitor);
		t->far_fd = -1;
		t->visitor = nullptr;
	}
	if (t->sent_bytes <= TUNNEL_PART_BYTES &&
	    t->sent_bytes + *size > TUNNEL_PART_BYTES &&
	    !holding_take(HOLDING_DRAFT_BYTES, t->uid, LIMIT_WRITE_BYTES)) {
		return ENOBUFS;
	}
	t->sent_bytes += *size;
	sent = send(t->fd, data, *size, MSG_NOSIGNAL);
	*size = (uint32_t)MAX(sent, 0);
	return sent >= 0 || errno == EAGAIN ? 0 : ECONNRESET;
}

void tunnels_send(struct request *r, const void *argument)
{
	const char *data =
		(const char *)argument + offsetof(struct tunnel_part, data);
	struct tunnel *t = lock_tunnel(r);
	uint32_t size;
	int error;

	memcpy(&size, argument, sizeof size);
	error = t == nullptr ? ECONNRESET
		: size > TUNNEL_PART_BYTES
			? EINVAL
			: send_part(&r->mount->config, t, data, &size);
	unlock(r);
	if (error != 0) {
		request_reply_error(r, error);
	} else {
		request_reply_ioctl(r, &size, sizeof size);
	}
}

void tunnels_receive(struct request *r, const void *)
{
	struct tunnel *t = lock_tunnel(r);
	struct tunnel_part part;
	struct iovec room = {part.data, sizeof part.data};
	ssize_t size = t != nullptr ? readv(t->fd, &room, 1) : 0;
	bool has_ended = size == 0 || (size < 0 && errno != EAGAIN);

	if (size > 0) {
		forget_sent(t);
	}
	unlock(r);
	part.size = (uint32_t)MAX(size, 0);
	if (has_ended) {
		request_reply_error(r, ECONNRESET);
	} else {
		request_reply_ioctl(r, &part,
				    offsetof(struct tunnel_part, data) +
					    part.size);
	}
}

/* --- Opening and closing -------------------------------------------------- */

static void tunnel_free(struct tunnel *t)
{
	if (t->waiter != nullptr) { /* the kernel has aborted the connection */
		end_wait(t->waiter, ECONNRESET);
	}
	forget_sent(t);
	descriptors_close_one(&t->fd);
	descriptors_close_one(&t->far_fd);
	visitor_free(t->visitor);
	holding_release(HOLDING_TUNNELS, t->uid, 1);
	mem_free(t);
}

/* The token begins with the handle, by which the tunnel is found. */
static int add(struct tunnels *all, struct tunnel *t)
{
	struct epoll_event idle = {EPOLLONESHOT, {.u64 = t->handle}};
	uint64_t secret;
	int ends[2];
	int error = all->is_stopping		      ? ECONNRESET
		    : find(all, t->handle) != nullptr ? EALREADY
		    : all->has_thread		      ? 0
						      : start_thread(all);

	if (error != 0) {
		return error;
	}
	if (getrandom(&secret, sizeof secret, 0) != sizeof secret ||
	    socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0,
		       ends) != 0) {
		return errno;
	}
	t->fd = ends[0];
	t->far_fd = ends[1];
	if (epoll_ctl(all->epoll, EPOLL_CTL_ADD, t->fd, &idle) != 0) {
		return errno;
	}
	(void)snprintf(t->token.text, sizeof t->token.text,
		       TUNNEL_TOKEN_PREFIX "%" PRIx64 "-%" PRIx64, t->handle,
		       secret);
	HASH_ADD(hh, all->by_handle, handle, sizeof t->handle, t);
	return 0;
}

int tunnels_open(struct tunnels *all, uint64_t handle, struct visitor *visitor,
		 struct tunnel_token *token)
{
	struct tunnel *t;
	int error;

	if (!holding_take(HOLDING_TUNNELS, visitor->uid, 1)) {
		visitor_free(visitor);
		return EAGAIN;
	}
	t = mem_alloc(sizeof *t);
	*t = (struct tunnel){.handle = handle,
			     .uid = visitor->uid,
			     .fd = -1,
			     .far_fd = -1,
			     .visitor = visitor};
	pthread_mutex_lock(&all->lock);
	error = add(all, t);
	*token = t->token;
	pthread_mutex_unlock(&all->lock);
	if (error != 0) {
		tunnel_free(t);
	}
	return error;
}

void tunnels_close(struct tunnels *all, uint64_t handle)
{
	struct tunnel *t;

	pthread_mutex_lock(&all->lock);
	t = find(all, handle);
	if (t != nullptr) {
		HASH_DEL(all->by_handle, t);
	}
	pthread_mutex_unlock(&all->lock);
	if (t != nullptr) {
		tunnel_free(t);
	}
}

int tunnels_amend(struct tunnels *all, const char *token, uint32_t uid,
		  int (*change)(struct visitor *v, const void *argument),
		  const void *argument)
{
	struct tunnel *t;
	int error = ECONNRESET;

	pthread_mutex_lock(&all->lock);
	t = find(all,
		 strtoull(token + strlen(TUNNEL_TOKEN_PREFIX), nullptr, 16));
	if (t != nullptr && t->uid == uid && t->visitor != nullptr &&
	    strcmp(t->token.text, token) == 0) {
		error = change(t->visitor, argument);
	}
	pthread_mutex_unlock(&all->lock);
	return error;
}

bool tunnels_has_proof(struct tunnels *all, uint64_t handle,
		       struct visitor_proof proof)
{
	const struct tunnel *t;
	bool has;

	pthread_mutex_lock(&all->lock);
	t = find(all, handle);
	has = t != nullptr && t->visitor != nullptr &&
	      t->visitor->proofs[0].ino == proof.ino &&
	      (t->visitor->proofs[0].rights & proof.rights) != 0;
	pthread_mutex_unlock(&all->lock);
	return has;
}

struct tunnels *tunnels_new(void)
{
	struct tunnels *all = mem_alloc(sizeof *all);

	*all = (struct tunnels){.epoll = -1, .wake = -1};
	pthread_mutex_init(&all->lock, nullptr);
	return all;
}

void tunnels_stop(struct tunnels *all)
{
	pthread_mutex_lock(&all->lock);
	all->is_stopping = true;
	pthread_mutex_unlock(&all->lock);
	if (all->has_thread) {
		wake(all);
		CHECK(pthread_join(all->thread, nullptr) == 0);
	}
}

void tunnels_free(struct tunnels *all)
{
	while (all->by_handle != nullptr) {
		tunnels_close(all, all->by_handle->handle);
	}
	descriptors_close_one(&all->epoll);
	descriptors_close_one(&all->wake);
	pthread_mutex_destroy(&all->lock);
	mem_free(all);
}
