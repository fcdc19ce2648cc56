/* Preloaded into a server. A sync only waits for the microseconds in the file SYNC_TIME_FILE. So the servers don't
   share one disk, and each can be slow on its own. */
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

int fsync(int fd) {
    (void)fd;
    unsigned microseconds;
    FILE *file = fopen(getenv("SYNC_TIME_FILE"), "r");
    if (!file || fscanf(file, "%u", &microseconds) != 1) abort();
    fclose(file);

    usleep(microseconds);
    return 0;
}

int fdatasync(int fd) { return fsync(fd); }
