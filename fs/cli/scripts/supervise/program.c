/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/cli/scripts/supervise/program.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/mem.h"
#include "fs/cli/error.h"

enum {
	EXIT_CANNOT_EXECUTE = 126,
	EXIT_NOT_FOUND = 127,
	FIRST_LINE_BYTES = 256, /* the kernel reads no more of a script */
};

static int refuse(const char *name, const char *program,
		  const char *interpreter, int error)
{
	error_print("%s: cannot run %s: %s%s%s", name, program, interpreter,
		    interpreter[0] != '\0' ? ": " : "", strerror(error));
	return error == ENOENT ? EXIT_NOT_FOUND : EXIT_CANNOT_EXECUTE;
}

/* Return 0 or an errno. */
static int check_file(const char *path)
{
	struct stat file;

	if (stat(path, &file) != 0) {
		return errno;
	}
	if (!S_ISREG(file.st_mode)) {
		return S_ISDIR(file.st_mode) ? EISDIR : EACCES;
	}
	return eaccess(path, X_OK) == 0 ? 0 : errno;
}

/* Copy what follows "#!" in a script; "" for any other file. */
static void read_interpreter(const char *path, char name[FIRST_LINE_BYTES])
{
	int fd = open(path, O_RDONLY | O_CLOEXEC);
	char line[FIRST_LINE_BYTES + 1] = "";

	if (fd < 0) {
		return;
	}
	if (read(fd, line, FIRST_LINE_BYTES) > 2 &&
	    strncmp(line, "#!", 2) == 0) {
		char *first = line + 2 + strspn(line + 2, " \t");

		first[strcspn(first, " \t\n")] = '\0';
		memcpy(name, first, strlen(first) + 1);
	}
	close(fd);
}

/* Return 0 or an errno, and then name the interpreter if it is the cause. */
static int check_path(const char *path, char interpreter[FIRST_LINE_BYTES])
{
	int error = check_file(path);

	interpreter[0] = '\0';
	if (error == 0) {
		read_interpreter(path, interpreter);
	}
	return interpreter[0] != '\0' ? check_file(interpreter) : error;
}

/* As execvp(3), go on after a file that cannot be executed. */
static int search(const char *program, char interpreter[FIRST_LINE_BYTES])
{
	const char *variable = getenv("PATH");
	const char *rest = variable != nullptr ? variable : "/bin:/usr/bin";
	int result = ENOENT;

	do {
		int size = (int)strcspn(rest, ":");
		char *path = mem_printf("%.*s%s%s", size, rest,
					size > 0 ? "/" : "", program);
		int error = access(path, F_OK) == 0
				    ? check_path(path, interpreter)
				    : -1;

		mem_free(path);
		result = error >= 0 ? error : result;
		rest += size;
	} while (result != 0 && *rest++ == ':');
	return result;
}

int program_check(const char *name, const char *program)
{
	char interpreter[FIRST_LINE_BYTES] = "";
	int error = program[0] == '\0' || strchr(program, '/') != nullptr
			    ? check_path(program, interpreter)
			    : search(program, interpreter);

	return error == 0 ? 0 : refuse(name, program, interpreter, error);
}

int program_execute(const char *name, const char *const *argv)
{
	execvp(argv[0], (char **)argv);
	return refuse(name, argv[0], "", errno);
}
