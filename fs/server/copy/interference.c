/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/server/copy/interference.h"

#include <sys/stat.h>

#include "fs/status/history/event_text.h"
#include "fs/tree/journal/journal.h"

int interference_begin(struct interference *i, struct kv_reader *r)
{
	struct fs_journal_span span = {};
	int rc = fs_journal_span(r, &span);

	*i = (struct interference){.next_event = span.next};
	return rc;
}

int interference_update(struct interference *i, struct kv_reader *r,
			const char *path)
{
	struct fs_journal_span span = {};
	CLEANUP(buffer_deinit) struct buffer memory = {};
	struct fs_event e;
	int rc = fs_journal_span(r, &span);

	if (rc == 0 && i->next_event < span.first) {
		*i = (struct interference){span.next, true, true, true};
	}
	for (; rc == 0 && i->next_event < span.next; i->next_event++) {
		rc = fs_journal_get(r, i->next_event, &memory, &e);
		if (rc == 0 && event_text_concerns(&e, path)) {
			i->has_change = true;
			i->has_command |= !e.origin.is_mount;
			i->has_directory_rights |=
				e.kind == FS_EVENT_ATTRIB && S_ISDIR(e.type);
		}
	}
	return rc;
}
