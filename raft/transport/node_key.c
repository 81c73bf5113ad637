/* SPDX-License-Identifier: Apache-2.0 */
#include "raft/transport/node_key.h"

#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/sha.h>
#include <string.h>

static void init_library(void)
{
	/* The algorithms are fixed, so openssl.cnf has nothing to decide. Other
	 * threads may still use the library while one calls exit(). */
	CHECK(OPENSSL_init_crypto(OPENSSL_INIT_NO_LOAD_CONFIG |
					  OPENSSL_INIT_NO_ATEXIT,
				  nullptr) == 1);
}

bool node_key_is_supported(void)
{
	EVP_KEYMGMT *keys;
	EVP_SIGNATURE *signatures;
	bool is_supported;

	init_library();
	keys = EVP_KEYMGMT_fetch(nullptr, "ED25519", nullptr);
	signatures = EVP_SIGNATURE_fetch(nullptr, "ED25519", nullptr);
	is_supported = keys != nullptr && signatures != nullptr;
	ERR_clear_error();
	EVP_SIGNATURE_free(signatures);
	EVP_KEYMGMT_free(keys);
	return is_supported;
}

static EVP_PKEY *pair_of(const uint8_t *private_key)
{
	EVP_PKEY *pair;

	init_library();
	pair = EVP_PKEY_new_raw_private_key(EVP_PKEY_ED25519, nullptr,
					    private_key, KEY_BYTES);
	CHECK(pair != nullptr);
	return pair;
}

void node_key_init(struct node_key *key, const uint8_t *private_key)
{
	EVP_PKEY *pair = pair_of(private_key);
	size_t size = KEY_BYTES;

	memcpy(key->private_key, private_key, KEY_BYTES);
	CHECK(EVP_PKEY_get_raw_public_key(pair, key->public_key, &size) == 1);
	key->pin = pin_of(key->public_key);
	EVP_PKEY_free(pair);
}

void node_key_sign(const struct node_key *key, struct bytes message,
		   uint8_t signature[KEY_SIGNATURE_BYTES])
{
	EVP_PKEY *pair = pair_of(key->private_key);
	EVP_MD_CTX *signer = EVP_MD_CTX_new();
	size_t size = KEY_SIGNATURE_BYTES;

	CHECK(signer != nullptr);
	CHECK(EVP_DigestSignInit(signer, nullptr, nullptr, nullptr, pair) == 1);
	CHECK(EVP_DigestSign(signer, signature, &size, message.data,
			     message.size) == 1);
	EVP_MD_CTX_free(signer);
	EVP_PKEY_free(pair);
}

bool node_key_verify(const uint8_t *public_key, struct bytes message,
		     const uint8_t *signature)
{
	EVP_PKEY *key = EVP_PKEY_new_raw_public_key(EVP_PKEY_ED25519, nullptr,
						    public_key, KEY_BYTES);
	EVP_MD_CTX *verifier = EVP_MD_CTX_new();
	bool is_valid =
		key != nullptr && verifier != nullptr &&
		EVP_DigestVerifyInit(verifier, nullptr, nullptr, nullptr,
				     key) == 1 &&
		EVP_DigestVerify(verifier, signature, KEY_SIGNATURE_BYTES,
				 message.data, message.size) == 1;

	ERR_clear_error();
	EVP_MD_CTX_free(verifier);
	EVP_PKEY_free(key);
	return is_valid;
}

struct pin pin_of(const uint8_t *public_key)
{
	struct pin pin;

	CHECK(SHA256(public_key, KEY_BYTES, pin.bytes) != nullptr);
	return pin;
}

bool pin_equal(struct pin a, struct pin b)
{
	return memcmp(a.bytes, b.bytes, sizeof a.bytes) == 0;
}
