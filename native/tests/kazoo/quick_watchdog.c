/* Preloaded into a server. The watchdog counts its sleeps, so shorter ones let a test see its limit sooner. */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <string.h>
#include <sys/prctl.h>
#include <time.h>

#define SPEED 4
#define NANOSECONDS 1000000000LL

static int is_watchdog(void) {
    char name[16] = "";
    return prctl(PR_GET_NAME, name) == 0 && strcmp(name, "zebu-watchdog") == 0;
}

static struct timespec own_length(const struct timespec *length) {
    long long nanoseconds = (length->tv_sec * NANOSECONDS + length->tv_nsec) / SPEED;
    struct timespec shorter = {nanoseconds / NANOSECONDS, nanoseconds % NANOSECONDS};
    return is_watchdog() ? shorter : *length;
}

int clock_nanosleep(clockid_t clock, int flags, const struct timespec *length, struct timespec *left) {
    int (*real)(clockid_t, int, const struct timespec *, struct timespec *) = dlsym(RTLD_NEXT, "clock_nanosleep");
    struct timespec own = flags & TIMER_ABSTIME ? *length : own_length(length);
    return real(clock, flags, &own, left);
}
