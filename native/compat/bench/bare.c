/* The least that a server can do for a write: it exchanges the packets of Zab, and syncs a log. It has one thread and no
   data, and answers every request with success.

       bare NUMBER PORT LEADER_PORT LOG    number 0 leads, and is started first */
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { CONNS = 64, ROOM = 1 << 20, BLOCK = 4096, LOG_SIZE = 16 << 20, WINDOW = 1 << 16, RECORD = 190, STAT = 68 };
enum kind { HELLO, REQUEST, PROPOSAL, ACK, COMMIT };

/* Follows the length of a packet between servers. */
struct packet { int32_t kind, server, conn, xid; int64_t zxid; };

static struct conn { int is_peer, is_open; size_t received, pending; char in[ROOM], out[ROOM]; } conns[CONNS];
static struct pollfd fds[CONNS];
static struct packet proposals[WINDOW];
static int64_t proposed, synced, acknowledged, committed, log_bytes;
static int me, log_file;
static _Alignas(BLOCK) char zeros[ROOM];

static long check(long result, const char *what) {
    if (result < 0) {
        perror(what);
        exit(1);
    }
    return result;
}

static void queue(int to, const void *head, size_t head_size, size_t size) {
    struct conn *conn = &conns[to];
    uint32_t length = htonl(size);
    if (conn->pending > ROOM / 2) check(-1, "too many packets at once");
    memset(conn->out + conn->pending, 0, 4 + size);
    memcpy(conn->out + conn->pending, &length, 4);
    memcpy(conn->out + conn->pending + 4, head, head_size);
    conn->pending += 4 + size;
}

static void tell_peers(enum kind kind, struct packet packet) {
    packet.kind = kind;
    for (int to = 1; to < CONNS; to++)
        if (conns[to].is_peer)
            queue(to, &packet, sizeof packet, sizeof packet + (kind == REQUEST || kind == PROPOSAL ? RECORD : 0));
}

static void flush(void) {
    for (int to = 1; to < CONNS; to++) {
        if (conns[to].pending && fds[to].fd >= 0) send(fds[to].fd, conns[to].out, conns[to].pending, MSG_NOSIGNAL);
        conns[to].pending = 0;
    }
}

static void commit_upto(int64_t zxid) {
    while (committed < zxid) {
        struct packet write = proposals[++committed % WINDOW];
        if (me == 0) tell_peers(COMMIT, write);
        if (write.server == me) queue(write.conn, &write.xid, 4, 16 + STAT);
    }
}

static void on_packet(struct packet packet) {
    if (packet.kind == REQUEST && me != 0) {
        tell_peers(REQUEST, packet);
    } else if (packet.kind == REQUEST || packet.kind == PROPOSAL) {
        packet.zxid = ++proposed;
        proposals[proposed % WINDOW] = packet;
        if (me == 0) tell_peers(PROPOSAL, packet);
    } else if (packet.kind == ACK && packet.zxid > acknowledged) {
        acknowledged = packet.zxid;
    } else if (packet.kind == COMMIT) {
        commit_upto(packet.zxid);
    }
}

static void on_frame(int from, const char *frame, size_t size) {
    struct conn *conn = &conns[from];
    struct packet packet = {REQUEST, me, from, 0, 0};
    if (conn->is_open) {
        conn->is_peer ? memcpy(&packet, frame, sizeof packet) : memcpy(&packet.xid, frame, 4);
        on_packet(packet);
    } else if (size == sizeof packet) {
        conn->is_peer = 1;
    } else {
        uint32_t session[] = {0, htonl(30000), 0, 1, htonl(16)};
        queue(from, session, sizeof session, sizeof session + 17);
    }
    conn->is_open = 1;
}

static void receive(int from) {
    struct conn *conn = &conns[from];
    ssize_t count = read(fds[from].fd, conn->in + conn->received, ROOM - conn->received);
    if (count <= 0) {
        close(fds[from].fd);
        fds[from].fd = -1;
        conn->is_open = conn->is_peer = conn->received = 0;
        return;
    }

    char *at = conn->in, *end = conn->in + conn->received + count;
    for (uint32_t length; end - at >= 4 && (memcpy(&length, at, 4), end - at - 4 >= ntohl(length));) {
        on_frame(from, at + 4, ntohl(length));
        at += 4 + ntohl(length);
    }
    conn->received = end - at;
    memmove(conn->in, at, conn->received);
}

/* Writes whole blocks past the page cache, into space that is already allocated. */
static void sync_log(void) {
    int64_t start = log_bytes / BLOCK * BLOCK;
    log_bytes += (proposed - synced) * RECORD;
    size_t size = (log_bytes - start + BLOCK - 1) / BLOCK * BLOCK;
    check(pwrite(log_file, zeros, size, start % (LOG_SIZE - ROOM)), "write");
    check(fdatasync(log_file), "sync");

    while (synced < proposed)
        if (++synced, me != 0) tell_peers(ACK, proposals[synced % WINDOW]);
}

static int add(int fd) {
    int at = 0, on = 1;
    while (fds[at].fd >= 0) check(CONNS - 1 - ++at, "too many connections");
    setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    fds[at] = (struct pollfd){fd, POLLIN, 0};
    return at;
}

static struct sockaddr *address(const char *port) {
    static struct sockaddr_in made;
    made = (struct sockaddr_in){AF_INET, htons(atoi(port)), {htonl(INADDR_LOOPBACK)}, {0}};
    return (struct sockaddr *)&made;
}

static void start(char **arguments) {
    me = atoi(arguments[1]);
    log_file = check(open(arguments[4], O_WRONLY | O_CREAT | O_DIRECT, 0600), arguments[4]);
    for (int at = 0; at < LOG_SIZE; at += ROOM) check(pwrite(log_file, zeros, ROOM, at), "write");
    for (int at = 0; at < CONNS; at++) fds[at].fd = -1;

    add(check(socket(AF_INET, SOCK_STREAM, 0), "socket"));
    check(bind(fds[0].fd, address(arguments[2]), sizeof(struct sockaddr_in)), "bind");
    check(listen(fds[0].fd, CONNS), "listen");
    if (me != 0) {
        int leader = add(check(socket(AF_INET, SOCK_STREAM, 0), "socket"));
        check(connect(fds[leader].fd, address(arguments[3]), sizeof(struct sockaddr_in)), "connect");
        conns[leader].is_peer = conns[leader].is_open = 1;
        tell_peers(HELLO, (struct packet){0});
        flush();
    }
}

int main(int count, char **arguments) {
    check(count - 5, "usage: bare NUMBER PORT LEADER_PORT LOG");
    start(arguments);
    check(write(STDOUT_FILENO, "ready\n", 6), "write");

    for (int used = 2;;) {
        check(poll(fds, used, -1), "poll");
        for (int from = 1; from < used; from++)
            if (fds[from].revents) receive(from);
        if (fds[0].revents) {
            int at = add(check(accept(fds[0].fd, NULL, NULL), "accept"));
            used = at < used ? used : at + 1;
        }

        if (me == 0) commit_upto(synced < acknowledged ? synced : acknowledged);
        flush();
        if (synced < proposed) sync_log();
        if (me == 0) commit_upto(synced < acknowledged ? synced : acknowledged);
        flush();
    }
}
