/* Preloaded into a server. In the directory DISK_SWITCHES, the file "slow" limits its log to 2 MB/s, and the file "hung"
   stops it. */
#define _GNU_SOURCE
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>

static int is_on(const char *name) {
    char path[PATH_MAX];
    snprintf(path, sizeof path, "%s/%s", getenv("DISK_SWITCHES"), name);
    return access(path, F_OK) == 0;
}

ssize_t pwrite64(int fd, const void *bytes, size_t count, off64_t at) {
    while (is_on("hung")) usleep(10000);
    if (is_on("slow")) usleep(count / 2);
    return syscall(SYS_pwrite64, fd, bytes, count, at);
}
