/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/volumes/request.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/text/quantity.h"

/* The range of RAFTFS_LIMITS_SET. */
constexpr double SIZE_BYTES_MIN = 0x1p12;
constexpr double SIZE_BYTES_MAX = 0x1p50;

#define ALPHANUMERIC                                                           \
	"abcdefghijklmnopqrstuvwxyz"                                           \
	"ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"

static const char *const paths[] = {
	[VOLUME_ACTIVATE] = "/Plugin.Activate",
	[VOLUME_CAPABILITIES] = "/VolumeDriver.Capabilities",
	[VOLUME_LIST] = "/VolumeDriver.List",
	[VOLUME_GET] = "/VolumeDriver.Get",
	[VOLUME_PATH] = "/VolumeDriver.Path",
	[VOLUME_CREATE] = "/VolumeDriver.Create",
	[VOLUME_REMOVE] = "/VolumeDriver.Remove",
	[VOLUME_MOUNT] = "/VolumeDriver.Mount",
	[VOLUME_UNMOUNT] = "/VolumeDriver.Unmount",
};

bool volume_call_find(const char *path, enum volume_call *call)
{
	for (size_t i = 0; i < sizeof paths / sizeof paths[0]; i++) {
		if (strcmp(path, paths[i]) == 0) {
			*call = (enum volume_call)i;
			return true;
		}
	}
	return false;
}

static bool is_word(const char *text, size_t size_max)
{
	size_t size = strspn(text, ALPHANUMERIC "_.-");

	return text[size] == '\0' && size <= size_max;
}

bool volume_name_is_valid(const char *name)
{
	return strspn(name, ALPHANUMERIC) > 0 &&
	       is_word(name, VOLUME_NAME_BYTES);
}

static bool is_absent(const json_t *value)
{
	return value == nullptr || json_is_null(value);
}

/* --- Options -------------------------------------------------------------- */

/* Return -1 if the text is not such a number. */
static int64_t number_of(const char *text, int base, int64_t max)
{
	size_t size = strspn(text, base == 8 ? "01234567" : "0123456789");
	int64_t value = strtoll(text, nullptr, base);

	return size > 0 && text[size] == '\0' && value <= max ? value : -1;
}

static bool parse_owner(const char *key, const char *text, int64_t *id,
			struct buffer *problem)
{
	*id = number_of(text, 10, UINT32_MAX - 1);
	if (*id < 0) {
		buffer_printf(problem,
			      "%s=%s is not a valid number; give the number "
			      "that the container uses, such as %s=1000",
			      key, text, key);
	}
	return *id >= 0;
}

/* YAML turns an unquoted 0770 into 504. No such number gives the owner all rights. */
static bool parse_mode(const char *text, int64_t *mode, struct buffer *problem)
{
	*mode = number_of(text, 8, 07777);
	if (*mode >= 0 && (*mode & S_IRWXU) == S_IRWXU) {
		return true;
	}
	buffer_printf(problem,
		      "mode=%s is not an octal mode that gives the owner all "
		      "rights; write mode=0750, for example, and quote the "
		      "number in YAML",
		      text);
	return false;
}

static bool parse_size(const char *text, int64_t *size, struct buffer *problem)
{
	double bytes = quantity_parse(text, true);

	if (bytes >= SIZE_BYTES_MIN && bytes <= SIZE_BYTES_MAX) {
		*size = ((int64_t)(2 * bytes) + 1) /
			2; /* the nearest integer */
		return true;
	}
	buffer_printf(
		problem,
		"size=%s is not a size from 4 KiB to 1 PiB; write size=500M "
		"or size=1.5G, for example",
		text);
	return false;
}

static bool parse_option(const char *key, const char *text,
			 struct volume_options *options, struct buffer *problem)
{
	if (text == nullptr) {
		buffer_printf(problem, "the option '%s' is not a string", key);
		return false;
	}
	if (strcmp(key, "uid") == 0) {
		return parse_owner(key, text, &options->uid, problem);
	}
	if (strcmp(key, "gid") == 0) {
		return parse_owner(key, text, &options->gid, problem);
	}
	if (strcmp(key, "mode") == 0) {
		return parse_mode(text, &options->mode, problem);
	}
	if (strcmp(key, "size") == 0) {
		return parse_size(text, &options->size, problem);
	}
	buffer_printf(problem,
		      "there is no option '%s'; use uid, gid, mode or size",
		      key);
	return false;
}

static bool parse_options(json_t *object, struct volume_options *options,
			  struct buffer *problem)
{
	if (!is_absent(object) && !json_is_object(object)) {
		buffer_printf(problem, "Opts is not an object");
		return false;
	}
	for (void *at = json_object_iter(object); at != nullptr;
	     at = json_object_iter_next(object, at)) {
		if (!parse_option(json_object_iter_key(at),
				  json_string_value(json_object_iter_value(at)),
				  options, problem)) {
			return false;
		}
	}
	return true;
}

/* --- The body ------------------------------------------------------------- */

static bool parse_name(const json_t *value, struct volume_request *request,
		       struct buffer *problem)
{
	const char *name = json_string_value(value);

	if (name == nullptr || !volume_name_is_valid(name)) {
		buffer_printf(problem,
			      "the name of the volume is invalid; begin with a "
			      "letter or digit, and use at most %d letters, "
			      "digits, '_', '.' and '-'",
			      VOLUME_NAME_BYTES);
		return false;
	}
	memcpy(request->name, name, strlen(name) + 1);
	return true;
}

static bool parse_id(const json_t *value, struct volume_request *request,
		     struct buffer *problem)
{
	const char *id = is_absent(value) ? "" : json_string_value(value);

	if (id == nullptr || !is_word(id, VOLUME_ID_BYTES)) {
		buffer_printf(problem,
			      "the ID is invalid; use at most %d letters, "
			      "digits, '_', '.' and '-'",
			      VOLUME_ID_BYTES);
		return false;
	}
	memcpy(request->id, id, strlen(id) + 1);
	return true;
}

static bool parse_members(const json_t *body, struct volume_request *request,
			  struct buffer *problem)
{
	if (!is_absent(body) && !json_is_object(body)) {
		buffer_printf(problem, "the request is not a JSON object");
		return false;
	}
	if (request->call < VOLUME_GET) {
		return true;
	}
	if (!parse_name(json_object_get(body, "Name"), request, problem)) {
		return false;
	}
	if (request->call == VOLUME_CREATE) {
		return parse_options(json_object_get(body, "Opts"),
				     &request->options, problem);
	}
	return request->call < VOLUME_MOUNT ||
	       parse_id(json_object_get(body, "ID"), request, problem);
}

/* jansson refuses a NUL in a string, so each one is a whole C string. */
bool volume_request_parse(enum volume_call call, struct bytes body,
			  struct volume_request *request,
			  struct buffer *problem)
{
	json_t *json = nullptr;
	json_error_t error;
	bool is_valid;

	*request = (struct volume_request){.call = call,
					   .options = {-1, -1, -1, -1}};
	if (body.size > 0) {
		json = json_loadb((const char *)body.data, body.size,
				  JSON_DECODE_ANY | JSON_REJECT_DUPLICATES,
				  &error);
		if (json == nullptr) {
			buffer_printf(problem, "the request is not JSON: %s",
				      error.text);
			return false;
		}
	}
	is_valid = parse_members(json, request, problem);
	json_decref(json);
	return is_valid;
}
