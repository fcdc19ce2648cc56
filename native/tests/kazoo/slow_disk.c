/* Preloaded into a server. In the directory DISK_SWITCHES, the file "slow" limits its log to 2 MB/s, and the file "hung"
   stops it. "snapshot-hung" and "snapshot-full" affect only snapshots, after their first megabyte. */
#define _GNU_SOURCE
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

static int is_on(const char *name) {
    char path[PATH_MAX];
    snprintf(path, sizeof path, "%s/%s", getenv("DISK_SWITCHES"), name);
    return access(path, F_OK) == 0;
}

static int is_snapshot(int fd) {
    char link[64], path[PATH_MAX] = "";
    snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    return readlink(link, path, sizeof path - 1) > 0 && strstr(path, "/snapshot.");
}

ssize_t pwrite64(int fd, const void *bytes, size_t count, off64_t at) {
    if (at >= 1 << 20 && is_snapshot(fd)) {
        while (is_on("snapshot-hung")) usleep(10000);
        if (is_on("snapshot-full")) {
            errno = ENOSPC;
            return -1;
        }
    }
    while (is_on("hung")) usleep(10000);
    if (is_on("slow")) usleep(count / 2);
    return syscall(SYS_pwrite64, fd, bytes, count, at);
}
