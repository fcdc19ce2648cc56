/* Preloaded into a server. A sync only waits for the microseconds in the file SYNC_TIME_FILE. So the servers don't
   share one disk, and each can be slow on its own. With a negative number, the disk is full. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

int fsync(int fd) {
    (void)fd;
    int microseconds;
    FILE *file = fopen(getenv("SYNC_TIME_FILE"), "r");
    if (!file || fscanf(file, "%d", &microseconds) != 1) abort();
    fclose(file);

    if (microseconds < 0) {
        errno = ENOSPC;
        return -1;
    }
    usleep(microseconds);
    return 0;
}

int fdatasync(int fd) { return fsync(fd); }
