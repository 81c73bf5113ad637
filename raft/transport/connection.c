/* SPDX-License-Identifier: Apache-2.0 */
#include "raft/transport/connection.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <string.h>
#include <sys/socket.h>

#include "base/clock.h"
#include "base/mem.h"

enum {
	READ_BYTES = 64 << 10,
	KEEP_BYTES = 256 << 10, /* a larger buffer is freed when it is empty */
};

struct conn *conn_new(uv_loop_t *loop, const struct conn_ops *ops, void *owner,
		      uint32_t frame_bytes_max)
{
	struct conn *c = mem_zalloc(sizeof *c);

	c->ops = ops;
	c->owner = owner;
	c->frame_bytes_max = frame_bytes_max;
	CHECK(uv_tcp_init(loop, &c->tcp) == 0);
	c->tcp.data = c;
	return c;
}

static void shrink(struct buffer *b)
{
	if (b->capacity > KEEP_BYTES) {
		buffer_deinit(b);
	} else {
		buffer_reset(b);
	}
}

/* --- Closing -------------------------------------------------------------- */

static void on_freed(uv_handle_t *handle)
{
	struct conn *c = handle->data;

	buffer_deinit(&c->in);
	buffer_deinit(&c->filling);
	buffer_deinit(&c->writing);
	buffer_deinit(&c->whole);
	bulk_queue_deinit(&c->bulk_queue);
	tls_free(c->tls);
	mem_free(c);
}

void conn_close(struct conn *c, int status, const char *why)
{
	if (c->closing) {
		return;
	}
	c->closing = true;
	c->ops->closed(c, status, why);
	uv_close((uv_handle_t *)&c->tcp, on_freed);
}

/* --- Receiving ------------------------------------------------------------ */

/* Return a MARK as an ECHO. This side sends no data on the connection, so the
 * ECHO is not delayed. */
static void echo(struct conn *c, struct bytes body)
{
	size_t start;

	buffer_append_bytes(conn_frame(c, &start), body);
	conn_send(c, start, BULK_QUEUE_ECHO);
}

enum { SLOW_FRAME_MS = 100 }; /* the largest entry at about 80 Mbit/s */

static void note_part(struct conn *c, raft_ms frame_begun, raft_ms now)
{
	c->part_moved = now;
	if (now >= frame_begun + SLOW_FRAME_MS) {
		c->slow_part_moved = now;
	}
}

/* The last part may have no mark of its own. One that is sent later does not tell when that
 * part arrived. */
static void on_echo(struct conn *c, struct bytes body)
{
	struct bulk_queue *q = &c->bulk_queue;
	uint64_t before = q->arrived;

	if (!bulk_queue_echo(q, body, clock_ms())) {
		conn_close(c, STATUS_MALFORMED, "an echo without a mark");
		return;
	}
	if (before < q->arrived && q->arrived <= q->parts_marked) {
		note_part(c, q->begun, clock_ms());
	}
	conn_flush(c);
	if (!c->closing && c->drained != nullptr) {
		c->drained(c);
	}
}

static void on_part(struct conn *c, const struct frame *frame)
{
	raft_ms now = clock_ms();
	struct frame whole;

	if (c->whole.size == 0) {
		c->whole_begun = now;
	}
	note_part(c, c->whole_begun, now);
	if (!bulk_queue_join(&c->whole, frame->body, c->frame_bytes_max)) {
		conn_close(c, STATUS_MALFORMED, "parts that do not fit");
	} else if (frame->kind == BULK_QUEUE_LAST) {
		whole.kind = c->whole.data[0];
		whole.body = bytes_of(c->whole.data + 1, c->whole.size - 1);
		c->ops->frame(c, &whole);
		shrink(&c->whole);
	}
}

static void on_frame(struct conn *c, const struct frame *frame)
{
	bool is_known = c->has_bulk_queue && frame->body.size > 0;

	if (is_known && frame->kind == BULK_QUEUE_ECHO &&
	    c->bulk_queue.slack_ms > 0) {
		on_echo(c, frame->body);
	} else if (is_known && frame->kind == BULK_QUEUE_MARK &&
		   frame->body.size == sizeof(uint64_t)) {
		echo(c, frame->body);
	} else if (is_known && (frame->kind == BULK_QUEUE_PART ||
				frame->kind == BULK_QUEUE_LAST)) {
		on_part(c, frame);
	} else {
		c->ops->frame(c, frame);
	}
}

/* A frame that takes long to arrive is a sign of life too, as long as more of
 * it arrives. */
static void count_received(struct conn *c, size_t bytes, bool is_whole)
{
	c->in_part += bytes;
	if (is_whole || c->in_part >= CONN_ALIVE_BYTES) {
		c->in_part = 0;
		c->silent = 0;
	}
}

static void parse(struct conn *c)
{
	struct frame frame;
	struct bytes rest;
	size_t used;
	int rc = 0;

	while (!c->closing) {
		rest = bytes_of(c->in.data + c->in_start,
				c->in.size - c->in_start);
		rc = frame_parse(rest, c->in_number, &frame, &used);
		if ((rc == 0 || rc == STATUS_SHORT) &&
		    used > FRAME_HEADER_BYTES + (size_t)c->frame_bytes_max) {
			rc = STATUS_MALFORMED;
		}
		if (rc != 0) {
			break;
		}
		c->in_number++;
		c->in_start += used;
		count_received(c, 0, true);
		on_frame(c, &frame);
	}
	if (!c->closing && rc != STATUS_SHORT) {
		conn_close(c, rc, status_text(rc));
	}
}

static void on_alloc(uv_handle_t *handle, size_t, uv_buf_t *buf)
{
	struct conn *c = handle->data;
	size_t rest = c->in.size - c->in_start;

	if (rest == 0) {
		shrink(&c->in);
	} else if (c->in_start > 0) {
		memmove(c->in.data, c->in.data + c->in_start, rest);
		c->in.size = rest;
	}
	c->in_start = 0;
	*buf = uv_buf_init((char *)buffer_reserve(&c->in, READ_BYTES),
			   READ_BYTES);
}

/* The bytes that have arrived lie behind the end of c->in. */
static void receive_encrypted(struct conn *c, size_t size)
{
	bool was_established = tls_is_established(c->tls);
	const char *why;
	int rc = tls_receive(c->tls, bytes_of(c->in.data + c->in.size, size),
			     &c->in, &why);

	if (rc != 0) {
		conn_close(c, rc, why);
		return;
	}
	if (!was_established && tls_is_established(c->tls) &&
	    c->ready != nullptr) {
		c->ready(c);
	}
	parse(c);
	if (c->in_number > 0) {
		count_received(c, size, false);
		return;
	}
	c->handshake_bytes += size;
	if (c->handshake_bytes > LIMIT_HANDSHAKE_BYTES) {
		conn_close(c, STATUS_MALFORMED, "its handshake is too long");
	}
}

static void answer_handshake(struct conn *c)
{
	struct tls_context *context = c->handshake(c);
	size_t size = c->in.size;

	if (context == nullptr) {
		conn_close(c, STATUS_DENIED, "no handshake is possible now");
		return;
	}
	c->tls = tls_new(context, false);
	buffer_reset(&c->in);
	receive_encrypted(c, size);
}

static void receive(struct conn *c, size_t size)
{
	if (c->tls != nullptr) {
		receive_encrypted(c, size);
		return;
	}
	buffer_grow(&c->in, size);
	if (c->in_number == 0 && c->handshake != nullptr &&
	    c->in.size >= TLS_RECOGNIZE_BYTES && tls_recognize(c->in.data)) {
		answer_handshake(c);
		return;
	}
	count_received(c, size, false);
	parse(c);
}

static void on_read(uv_stream_t *stream, ssize_t size, const uv_buf_t *)
{
	struct conn *c = stream->data;

	if (size == UV_EOF && c->tls != nullptr &&
	    !tls_is_established(c->tls)) {
		conn_close(c, STATUS_IO,
			   "it refuses TLS; it may have been started without "
			   "--secret");
	} else if (size == UV_EOF) {
		conn_close(c, STATUS_IO, "closed by the other side");
	} else if (size < 0) {
		conn_close(c, STATUS_IO, uv_strerror((int)size));
	} else if (size > 0 && !c->closing) {
		receive(c, (size_t)size);
		conn_flush(c); /* send the echoes at once */
	}
}

void conn_begin(struct conn *c)
{
	unsigned silent_ms = CONN_SILENT_MS;
	uv_os_fd_t fd;
	int rc = uv_tcp_nodelay(&c->tcp, 1);

	if (rc == 0) {
		rc = uv_fileno((uv_handle_t *)&c->tcp, &fd);
	}
	/* A broken network gives no sign. Without this option the kernel keeps
	 * trying for a long time. */
	if (rc == 0 && setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &silent_ms,
				  sizeof silent_ms) != 0) {
		rc = UV_EINVAL;
	}
	if (rc == 0) {
		rc = uv_read_start((uv_stream_t *)&c->tcp, on_alloc, on_read);
	}
	if (rc != 0) {
		conn_close(c, STATUS_IO, uv_strerror(rc));
	}
}

void conn_call(struct conn *c, struct tls_context *tls,
	       void (*ready)(struct conn *c))
{
	conn_begin(c);
	if (c->closing) {
		return;
	}
	if (tls != nullptr) {
		c->tls = tls_new(tls, true);
		c->ready = ready;
	} else {
		ready(c);
	}
	conn_flush(c);
}

/* --- Sending -------------------------------------------------------------- */

struct buffer *conn_frame(struct conn *c, size_t *start)
{
	*start = frame_begin(&c->filling);
	return &c->filling;
}

size_t conn_queued(const struct conn *c)
{
	return c->filling.size + c->writing.size - c->written +
	       c->bulk_queue.waiting;
}

bool conn_is_full(const struct conn *c)
{
	return c->bulk_queue.waiting > 0;
}

void conn_enable_bulk_queue(struct conn *c, uint32_t slack_ms)
{
	CHECK(!c->has_bulk_queue);
	c->has_bulk_queue = true;
	bulk_queue_init(&c->bulk_queue, slack_ms, clock_ms());
}

void conn_send(struct conn *c, size_t start, uint8_t kind)
{
	frame_seal(&c->filling, start, kind, c->out_number++);
	if (conn_queued(c) > CONN_OUT_BYTES_MAX) {
		conn_close(c, STATUS_FULL, "it does not keep up");
	}
}

void conn_send_data(struct conn *c, size_t start, uint8_t kind)
{
	size_t from = start + FRAME_HEADER_BYTES;
	size_t size = c->filling.size - from;

	if (c->bulk_queue.slack_ms == 0 ||
	    bulk_queue_passes(&c->bulk_queue, size, clock_ms())) {
		conn_send(c, start, kind);
		return;
	}
	bulk_queue_wait(&c->bulk_queue, kind,
			bytes_of(c->filling.data + from, size));
	c->filling.size = start;
	if (conn_queued(c) > CONN_OUT_BYTES_MAX) {
		conn_close(c, STATUS_FULL, "it does not keep up");
	}
}

static void on_written(uv_write_t *write, int status)
{
	struct conn *c = write->handle->data;

	c->write_pending = false;
	if (status != 0) {
		if (!c->closing) {
			conn_close(c, STATUS_IO, uv_strerror(status));
		}
		return;
	}
	shrink(&c->writing);
	c->written = 0;
	conn_flush(c);
}

/* Write directly what the kernel accepts at once: that needs no request and no
 * callback. Return whether nothing remains to be written. */
static bool write_at_once(struct conn *c)
{
	uv_buf_t buf =
		uv_buf_init((char *)c->writing.data, (unsigned)c->writing.size);
	int sent = uv_try_write((uv_stream_t *)&c->tcp, &buf, 1);

	if (sent < 0 && sent != UV_EAGAIN) {
		conn_close(c, STATUS_IO, uv_strerror(sent));
		return true;
	}
	c->written = sent > 0 ? (size_t)sent : 0;
	if (c->written < c->writing.size) {
		return false;
	}
	shrink(&c->writing);
	c->written = 0;
	return true;
}

/* Move the frames to c->writing. Return whether there is anything to write. */
static bool fill_writing(struct conn *c)
{
	struct buffer empty = c->writing;

	if (c->tls != nullptr) {
		if (tls_send(c->tls, buffer_bytes(&c->filling), &c->writing) !=
		    0) {
			conn_close(c, STATUS_IO, "the TLS session has ended");
			return false;
		}
		shrink(&c->filling);
	} else if (c->filling.size > 0) {
		c->writing = c->filling;
		c->filling = empty;
	}
	return c->writing.size > 0;
}

void conn_flush(struct conn *c)
{
	struct bulk_queue_stream stream = {&c->filling, &c->out_number};
	uv_buf_t buf;

	if (c->closing) {
		return;
	}
	if (bulk_queue_is_silent(&c->bulk_queue, clock_ms())) {
		conn_close(c, STATUS_TIMED_OUT, "its echoes do not come");
		return;
	}
	if (c->write_pending) {
		return;
	}
	if (c->bulk_queue.slack_ms > 0) {
		bulk_queue_fill(&c->bulk_queue, stream, clock_ms());
	}
	if (!fill_writing(c) || write_at_once(c)) {
		return;
	}
	buf = uv_buf_init((char *)c->writing.data + c->written,
			  (unsigned)(c->writing.size - c->written));
	c->write_pending = true;
	if (uv_write(&c->write, (uv_stream_t *)&c->tcp, &buf, 1, on_written) !=
	    0) {
		c->write_pending = false;
		conn_close(c, STATUS_IO, "cannot write");
	}
}
