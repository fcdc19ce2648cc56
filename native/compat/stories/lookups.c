/* Preloaded into a server. While the directory LOOKUP_SWITCHES has the file "failing" or "slow", lookups of other servers
   fail or take three seconds. OWN_NAME always resolves, as from a machine's own /etc/hosts. */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <limits.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static int is_on(const char *name) {
    char path[PATH_MAX];
    snprintf(path, sizeof path, "%s/%s", getenv("LOOKUP_SWITCHES"), name);
    return access(path, F_OK) == 0;
}

static int fails(const char *name) {
    if (!name || !strstr(name, ".test") || !strcmp(name, getenv("OWN_NAME"))) return 0;
    if (is_on("slow")) sleep(3);
    return is_on("failing");
}

int getaddrinfo(const char *name, const char *port, const struct addrinfo *hints, struct addrinfo **found) {
    __typeof__(getaddrinfo) *next = dlsym(RTLD_NEXT, "getaddrinfo");
    return fails(name) ? EAI_AGAIN : next(name, port, hints, found);
}

int getnameinfo(const struct sockaddr *address, socklen_t length, char *name, socklen_t name_length, char *port,
                socklen_t port_length, int flags) {
    __typeof__(getnameinfo) *next = dlsym(RTLD_NEXT, "getnameinfo");
    int result = next(address, length, name, name_length, port, port_length, flags);
    return result == 0 && fails(name) ? EAI_AGAIN : result;
}
