/* SPDX-License-Identifier: Apache-2.0 */
#include "raft/transport/tls.h"

#include <openssl/err.h>
#include <openssl/hmac.h>
#include <openssl/ssl.h>
#include <string.h>

#include "base/mem.h"
#include "base/status.h"

enum {
	RECORD_BYTES = SSL3_RT_MAX_PLAIN_LENGTH,
	CERTIFICATES_BYTES_MAX = 1024,
	/* AES-GCM is safe for about 2^24 records under one key, and links last
	 * for months. OpenSSL does not change the key by itself. */
	RECORDS_PER_KEY = 1 << 16,
};

struct tls_context {
	SSL_CTX *ssl;
	struct pin pin;
};

struct tls {
	SSL *ssl;
	BIO *in, *out; /* owned by ssl */
	bool is_caller;
	bool is_established;
	bool has_output; /* of the handshake, in `out` */
	uint64_t records_sent;
	struct pin own, peer;
	uint8_t exported[32];
};

/* --- The context ---------------------------------------------------------- */

static X509 *certificate_of(EVP_PKEY *pair)
{
	X509 *certificate = X509_new();
	X509_NAME *name = X509_NAME_new();

	CHECK(certificate != nullptr && name != nullptr);
	CHECK(X509_NAME_add_entry_by_txt(name, "CN", MBSTRING_ASC,
					 (const uint8_t *)"raftfs", -1, -1,
					 0) == 1);
	CHECK(X509_set_subject_name(certificate, name) == 1);
	CHECK(X509_set_issuer_name(certificate, name) == 1);
	X509_NAME_free(name);
	CHECK(ASN1_TIME_set_string(X509_getm_notBefore(certificate),
				   "700101000000Z") == 1);
	CHECK(ASN1_TIME_set_string(X509_getm_notAfter(certificate),
				   "99991231235959Z") == 1);
	CHECK(X509_set_pubkey(certificate, pair) == 1);
	CHECK(X509_sign(certificate, pair, nullptr) > 0);
	return certificate;
}

/* This replaces the validation of a chain. OpenSSL still verifies that the key
 * has signed the handshake. */
static int has_node_key(X509_STORE_CTX *store, void *)
{
	EVP_PKEY *key = X509_get0_pubkey(X509_STORE_CTX_get0_cert(store));

	return key != nullptr && EVP_PKEY_get_id(key) == EVP_PKEY_ED25519;
}

static void restrict_protocol(SSL_CTX *ssl)
{
	CHECK(SSL_CTX_set_min_proto_version(ssl, TLS1_3_VERSION) == 1);
	CHECK(SSL_CTX_set_ciphersuites(ssl, "TLS_AES_128_GCM_SHA256") == 1);
	CHECK(SSL_CTX_set1_groups_list(ssl, "X25519") == 1);
	CHECK(SSL_CTX_set1_sigalgs_list(ssl, "ed25519") == 1);
	CHECK(SSL_CTX_set_num_tickets(ssl, 0) == 1);
	SSL_CTX_set_session_cache_mode(ssl, SSL_SESS_CACHE_OFF);
	SSL_CTX_set_max_cert_list(ssl, CERTIFICATES_BYTES_MAX);
	SSL_CTX_set_verify(ssl,
			   SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT,
			   nullptr);
	SSL_CTX_set_cert_verify_callback(ssl, has_node_key, nullptr);
}

struct tls_context *tls_context_new(const struct node_key *key)
{
	struct tls_context *context = mem_zalloc(sizeof *context);
	EVP_PKEY *pair = EVP_PKEY_new_raw_private_key(
		EVP_PKEY_ED25519, nullptr, key->private_key, KEY_BYTES);
	X509 *certificate = certificate_of(pair);

	context->pin = key->pin;
	context->ssl = SSL_CTX_new(TLS_method());
	CHECK(context->ssl != nullptr);
	restrict_protocol(context->ssl);
	SSL_CTX_set_mode(context->ssl, SSL_MODE_NO_AUTO_CHAIN);
	SSL_CTX_set_read_ahead(context->ssl, 1);
	CHECK(SSL_CTX_use_certificate(context->ssl, certificate) == 1);
	CHECK(SSL_CTX_use_PrivateKey(context->ssl, pair) == 1);
	X509_free(certificate);
	EVP_PKEY_free(pair);
	return context;
}

void tls_context_free(struct tls_context *context)
{
	if (context != nullptr) {
		SSL_CTX_free(context->ssl);
		mem_free(context);
	}
}

/* --- The handshake -------------------------------------------------------- */

/* Return the status of a call to OpenSSL that has not succeeded: 0 if it only
 * needs more bytes. The thread's queue of errors is left empty, or it would be
 * blamed on the next session. */
static int status_of(const struct tls *t, int result, const char **why)
{
	const char *reason;

	if (SSL_get_error(t->ssl, result) == SSL_ERROR_WANT_READ) {
		return 0;
	}
	reason = ERR_reason_error_string(ERR_peek_error());
	*why = reason != nullptr ? reason : "the TLS session has ended";
	ERR_clear_error();
	return STATUS_MALFORMED;
}

static int shake_hands(struct tls *t, const char **why)
{
	static const char label[] = "EXPORTER-raftfs-proof";
	uint8_t key[KEY_BYTES];
	size_t size = sizeof key;
	int result = SSL_do_handshake(t->ssl);
	const X509 *shown = SSL_get0_peer_certificate(t->ssl);

	t->has_output = true;
	if (result != 1) {
		return status_of(t, result, why);
	}
	if (shown == nullptr ||
	    EVP_PKEY_get_raw_public_key(X509_get0_pubkey(shown), key, &size) !=
		    1) {
		ERR_clear_error();
		*why = "it has shown no key";
		return STATUS_MALFORMED;
	}
	CHECK(SSL_export_keying_material(t->ssl, t->exported,
					 sizeof t->exported, label,
					 strlen(label), nullptr, 0, 0) == 1);
	t->peer = pin_of(key);
	t->is_established = true;
	return 0;
}

struct tls *tls_new(struct tls_context *context, bool is_caller)
{
	struct tls *t = mem_zalloc(sizeof *t);
	const char *why;

	t->ssl = SSL_new(context->ssl);
	t->in = BIO_new(BIO_s_mem());
	t->out = BIO_new(BIO_s_mem());
	CHECK(t->ssl != nullptr && t->in != nullptr && t->out != nullptr);
	SSL_set_bio(t->ssl, t->in, t->out);
	t->own = context->pin;
	t->is_caller = is_caller;
	if (is_caller) {
		SSL_set_connect_state(t->ssl);
		CHECK(shake_hands(t, &why) == 0);
	} else {
		SSL_set_accept_state(t->ssl);
	}
	return t;
}

void tls_free(struct tls *t)
{
	if (t != nullptr) {
		SSL_free(t->ssl);
		mem_free(t);
	}
}

bool tls_recognize(const uint8_t *first)
{
	return first[0] == SSL3_RT_HANDSHAKE &&
	       first[1] == SSL3_VERSION_MAJOR && first[2] != 0;
}

bool tls_is_established(const struct tls *t)
{
	return t->is_established;
}

struct pin tls_peer(const struct tls *t)
{
	CHECK(t->is_established);
	return t->peer;
}

/* --- Records -------------------------------------------------------------- */

int tls_receive(struct tls *t, struct bytes in, struct buffer *plain,
		const char **why)
{
	int rc;

	CHECK(BIO_write(t->in, in.data, (int)in.size) == (int)in.size);
	rc = t->is_established ? 0 : shake_hands(t, why);
	if (!t->is_established) {
		return rc;
	}
	do {
		int size = SSL_read(t->ssl, buffer_reserve(plain, RECORD_BYTES),
				    RECORD_BYTES);

		if (size <= 0) {
			return status_of(t, size, why);
		}
		buffer_grow(plain, (size_t)size);
	} while (SSL_has_pending(t->ssl) || BIO_ctrl_pending(t->in) > 0);
	return 0;
}

static void drain(struct tls *t, struct buffer *out)
{
	size_t size = BIO_ctrl_pending(t->out);

	if (size > 0) {
		CHECK(BIO_read(t->out, buffer_reserve(out, size), (int)size) ==
		      (int)size);
		buffer_grow(out, size);
	}
	t->has_output = false;
}

static bool write_record(struct tls *t, const uint8_t *data, int size)
{
	if (++t->records_sent % RECORDS_PER_KEY == 0 &&
	    SSL_key_update(t->ssl, SSL_KEY_UPDATE_NOT_REQUESTED) != 1) {
		return false;
	}
	return SSL_write(t->ssl, data, size) == size;
}

/* Records are taken out one by one, because a memory BIO never shrinks. */
int tls_send(struct tls *t, struct bytes plain, struct buffer *out)
{
	CHECK(t->is_established || plain.size == 0);
	if (t->has_output) {
		drain(t, out);
	}
	for (size_t at = 0; at < plain.size; at += RECORD_BYTES) {
		size_t rest = plain.size - at;
		int size = rest < RECORD_BYTES ? (int)rest : RECORD_BYTES;

		if (!write_record(t, plain.data + at, size)) {
			ERR_clear_error();
			return STATUS_IO;
		}
		drain(t, out);
	}
	return 0;
}

/* --- Proofs --------------------------------------------------------------- */

static struct tls_proof proof_of(const struct tls *t, bool by_caller,
				 const char *purpose, struct bytes secret)
{
	struct tls_proof proof = {.is_given = true};
	CLEANUP(buffer_deinit) struct buffer text = {};

	CHECK(t->is_established && secret.size > 0);
	buffer_printf(&text, "%s\n%s\n", purpose,
		      by_caller ? "caller" : "called");
	buffer_append(&text, t->exported, sizeof t->exported);
	buffer_append(&text, t->is_caller ? &t->own : &t->peer, sizeof t->own);
	buffer_append(&text, t->is_caller ? &t->peer : &t->own, sizeof t->own);
	CHECK(HMAC(EVP_sha256(), secret.data, (int)secret.size, text.data,
		   text.size, proof.bytes, nullptr) != nullptr);
	return proof;
}

struct tls_proof tls_prove(const struct tls *t, const char *purpose,
			   struct bytes secret)
{
	return proof_of(t, t->is_caller, purpose, secret);
}

bool tls_verify(const struct tls *t, const char *purpose, struct bytes secret,
		const struct tls_proof *proof)
{
	struct tls_proof right = proof_of(t, !t->is_caller, purpose, secret);

	return proof->is_given &&
	       CRYPTO_memcmp(right.bytes, proof->bytes, TLS_PROOF_BYTES) == 0;
}
