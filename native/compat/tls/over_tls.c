/* Linked into the tests of Apache's C client, so that every handle uses TLS with the files in COMPAT_CERTIFICATES. */
#include <stdlib.h>
#include <zookeeper.h>

zhandle_t *__real_zookeeper_init_ssl(const char *, const char *, watcher_fn, int, const clientid_t *, void *, int);

zhandle_t *__wrap_zookeeper_init(const char *hosts, watcher_fn watcher, int timeout, const clientid_t *id,
                                 void *context, int flags) {
    return __real_zookeeper_init_ssl(hosts, getenv("COMPAT_CERTIFICATES"), watcher, timeout, id, context, flags);
}

zhandle_t *__wrap_zookeeper_init2(const char *hosts, watcher_fn watcher, int timeout, const clientid_t *id,
                                  void *context, int flags, log_callback_fn log) {
    zhandle_t *handle = __wrap_zookeeper_init(hosts, watcher, timeout, id, context, flags);
    zoo_set_log_callback(handle, log);
    return handle;
}

/* The one test that asks for TLS expects another port and other files. */
zhandle_t *__wrap_zookeeper_init_ssl(const char *hosts, const char *files, watcher_fn watcher, int timeout,
                                     const clientid_t *id, void *context, int flags) {
    return __wrap_zookeeper_init("127.0.0.1:22181", watcher, timeout, id, context, flags);
}
