/* SPDX-License-Identifier: Apache-2.0 */
/* nosync.c - disables the syncs of our own code in a test build of the daemon,
 * through the linker's --wrap. A power cut must then lose acknowledged
 * writes. */
int __wrap_fdatasync(int fd);
int __wrap_fsync(int fd);

int __wrap_fdatasync(int)
{
	return 0;
}

int __wrap_fsync(int)
{
	return 0;
}
