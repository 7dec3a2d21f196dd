/* wire FD...: the network between the hosts of lab.py.
 *
 * Host i owns the TUN device behind the i-th descriptor and, at first, the
 * address x.x.x.(i+1). Packets are passed whole, so the kernel's TCP sees real
 * delay and loss. Each line on stdin is answered with a number:
 *
 *   link FROM TO DELAY_US LOSS_PPM BITS_PER_S MTU IDLE_S
 *                       sets one direction of a link; 0 means no limit
 *   addr BYTE HOST      gives x.x.x.BYTE to a host, or with -1 to nobody
 *   forget              firewalls lose their state
 *   bytes FROM TO       asks for the bytes that a link has passed on
 *
 * Packets above the MTU vanish without ICMP. A link with IDLE_S is a firewall,
 * which forgets idle TCP connections and then drops their packets. */

#include <fcntl.h>
#include <netinet/in.h>
#include <poll.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <time.h>
#include <unistd.h>

#define HOSTS_MAX 8
#define SECOND    INT64_C(1000000000)
#define QUEUE_NS  (SECOND / 10) /* traffic that a thin link queues */
#define BURST     64            /* packets of one host that are read at once */
#define FLOW_BITS 20

/* Offsets in the headers of IPv4 and TCP. Of addresses, only the last byte. */
enum {
    IP_PROTOCOL = 9,
    IP_FROM = 15,
    IP_TO = 19,
    IP_HEAD = 20
};
enum {
    TCP_FLAGS = 13,
    TCP_SYN = 2
};

struct packet {
    struct packet *next;
    int64_t due;
    size_t len;
    uint8_t data[];
};

struct link {
    long delay_us, loss_ppm, bits_per_s, mtu, idle_s;
    int64_t busy_until; /* end of the transmission of the last packet */
    long bytes;
    struct packet *head, *tail;
};

static struct link links[HOSTS_MAX][HOSTS_MAX];
static int64_t last_seen[1 << FLOW_BITS]; /* by the hash of a connection */
static int owners[256];                   /* by the last byte of an address */
static struct pollfd fds[HOSTS_MAX + 1];  /* the hosts, then stdin */
static int n_hosts;

static int64_t now(void)
{
    struct timespec t;

    (void)clock_gettime(CLOCK_MONOTONIC, &t);
    return t.tv_sec * SECOND + t.tv_nsec;
}

static uint64_t endpoint(uint8_t address, const uint8_t *port)
{
    return (uint64_t)address << 16 | (uint64_t)port[0] << 8 | port[1];
}

static bool is_forgotten(const uint8_t *p, const struct link *l, int64_t t)
{
    const uint8_t *tcp = p + (size_t)(p[0] & 15) * 4;
    uint64_t a = endpoint(p[IP_FROM], tcp);
    uint64_t b = endpoint(p[IP_TO], tcp + 2);
    uint64_t flow = a < b ? a << 24 | b : b << 24 | a;
    int64_t *last = &last_seen[flow * 0x9e3779b97f4a7c15 >> (64 - FLOW_BITS)];

    if (l->idle_s != 0 && (tcp[TCP_FLAGS] & TCP_SYN) == 0 &&
        (*last == 0 || t - *last > l->idle_s * SECOND)) {
        return true;
    }
    *last = t;
    return false;
}

/* Queue a packet on its link, unless it is lost. */
static void take(int from, const uint8_t *p, size_t len)
{
    if (len < IP_HEAD || p[0] >> 4 != 4 || owners[p[IP_TO]] < 0) {
        return;
    }
    struct link *l = &links[from][owners[p[IP_TO]]];
    int64_t t = now();

    if ((l->mtu != 0 && (long)len > l->mtu) ||
        random() % 1000000 < l->loss_ppm ||
        (p[IP_PROTOCOL] == IPPROTO_TCP && is_forgotten(p, l, t))) {
        return;
    }
    if (l->bits_per_s != 0) {
        if (l->busy_until > t + QUEUE_NS) {
            return;
        }
        t = l->busy_until > t ? l->busy_until : t;
        t += (int64_t)len * 8 * SECOND / l->bits_per_s;
        l->busy_until = t;
    }
    struct packet *k = malloc(sizeof(*k) + len);

    if (k == NULL) {
        abort();
    }
    *k = (struct packet){.due = t + (int64_t)l->delay_us * 1000, .len = len};
    memcpy(k->data, p, len);
    *(l->head != NULL ? &l->tail->next : &l->head) = k;
    l->tail = k;
    l->bytes += (long)len;
}

/* Deliver the packets that are due. Returns when to call this again. */
static int64_t deliver(void)
{
    int64_t t = now();
    int64_t next = t + SECOND;

    for (int i = 0; i < n_hosts * n_hosts; i++) {
        struct link *l = &links[i / n_hosts][i % n_hosts];

        while (l->head != NULL && l->head->due <= t) {
            struct packet *k = l->head;

            (void)!write(fds[i % n_hosts].fd, k->data, k->len);
            l->head = k->next;
            free(k);
        }
        if (l->head != NULL && l->head->due < next) {
            next = l->head->due;
        }
    }
    return next;
}

static void receive(int host)
{
    static uint8_t buf[65536];

    for (int i = 0; i < BURST; i++) {
        ssize_t len = read(fds[host].fd, buf, sizeof(buf));

        if (len <= 0) {
            return;
        }
        take(host, buf, (size_t)len);
    }
}

/* One read is one line, because the sender waits for each answer. Returns false
 * at the end of the input. */
static bool obey(void)
{
    char s[256] = "";
    long v[7] = {0};
    long answer = 0;

    if (read(STDIN_FILENO, s, sizeof(s) - 1) <= 0) {
        return false;
    }
    char *rest = s + strcspn(s, " ");

    for (size_t i = 0; i < sizeof(v) / sizeof(*v); i++) {
        v[i] = strtol(rest, &rest, 10);
    }
    if (strncmp(s, "link ", 5) == 0) {
        struct link *l = &links[v[0]][v[1]];

        l->delay_us = v[2];
        l->loss_ppm = v[3];
        l->bits_per_s = v[4];
        l->mtu = v[5];
        l->idle_s = v[6];
    } else if (strncmp(s, "addr ", 5) == 0) {
        owners[v[0]] = (int)v[1];
    } else if (strncmp(s, "bytes ", 6) == 0) {
        answer = links[v[0]][v[1]].bytes;
    } else if (strncmp(s, "forget", 6) == 0) {
        memset(last_seen, 0, sizeof(last_seen));
    }
    return dprintf(STDOUT_FILENO, "%ld\n", answer) > 0;
}

int main(int argc, char **argv)
{
    (void)prctl(PR_SET_TIMERSLACK, 1);
    memset(owners, -1, sizeof(owners));
    for (; n_hosts < argc - 1 && n_hosts < HOSTS_MAX; n_hosts++) {
        int fd = (int)strtol(argv[n_hosts + 1], NULL, 10);

        (void)fcntl(fd, F_SETFL, O_NONBLOCK);
        fds[n_hosts] = (struct pollfd){.fd = fd, .events = POLLIN};
        owners[n_hosts + 1] = n_hosts;
    }
    fds[n_hosts] = (struct pollfd){.fd = STDIN_FILENO, .events = POLLIN};
    do {
        int64_t next = deliver();
        int64_t wait = next - now();
        struct timespec limit = {0};

        if (wait > 0) {
            limit = (struct timespec){(time_t)(wait / SECOND),
                                      (long)(wait % SECOND)};
        }
        (void)ppoll(fds, (nfds_t)n_hosts + 1, &limit, NULL);
        for (int i = 0; i < n_hosts; i++) {
            if (fds[i].revents != 0) {
                receive(i);
            }
        }
    } while (fds[n_hosts].revents == 0 || obey());
    return 0;
}
