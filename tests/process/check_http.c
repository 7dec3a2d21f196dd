/* Sends the hostile HTTP requests of tests/lib/http_cases over real sockets.
 *
 *   check_http client|peer PORT
 *
 * Each case is sent to a daemon on this machine, first in one write, then cut
 * into two writes at different positions. The table has the expected status
 * codes, and whether the connection stays open. The daemon must run with
 * --max-value-size 64B.
 *
 * Where the table has 200, the daemon may also respond with 204, 301, 404 or
 * 405. The peer port has no route for these requests, so it may respond with
 * 404 and close before it has read their bodies. HTTP/2 cases are skipped,
 * because both ports support HTTP/2. The kernel may merge two writes; only the
 * tests of the parser cover each cut with certainty. */

#include <arpa/inet.h>
#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "src/base/buf.h"
#include "tests/lib/http_cases.h"

#define WAIT_MS 20000
/* In a long input, try every cut within ENDS bytes of either end, and one cut
 * per STRIDE bytes between them. */
#define ENDS   160
#define STRIDE 509

static int dial(uint16_t port)
{
    struct sockaddr_in sin = {.sin_family = AF_INET, .sin_port = htons(port)};
    int on = 1;
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

    sin.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    if (fd < 0 || connect(fd, (struct sockaddr *)&sin, sizeof(sin)) != 0) {
        perror("check_http: connect");
        exit(2);
    }
    (void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
    return fd;
}

/* Send all data, unless the other end has closed early. */
static void send_all(int fd, struct bytes data)
{
    size_t done = 0;

    while (done < data.len) {
        ssize_t n = send(fd, data.data + done, data.len - done, MSG_NOSIGNAL);

        if (n < 0) {
            return;
        }
        done += (size_t)n;
    }
}

/* --- responses --- */

static int status_of(const char *head)
{
    return strncmp(head, "HTTP/1.", 7) == 0 ? (int)strtol(head + 9, NULL, 10)
                                            : -1;
}

/* Return the size of the response at `text`, or 0 if it is incomplete. */
static size_t answer_size(const char *text, size_t len)
{
    const char *end = strstr(text, "\r\n\r\n");
    const char *field;
    size_t size;

    if (end == NULL) {
        return 0;
    }
    size = (size_t)(end - text) + 4;
    field = strcasestr(text, "\r\ncontent-length:");
    if (field != NULL && field < end && status_of(text) != 204) {
        size += strtoul(field + strlen("\r\ncontent-length:"), NULL, 10);
    }
    return size <= len ? size : 0;
}

/* Write the status codes of all complete responses, such as "200 400". */
static void print_answers(struct buf *got, struct buf *out)
{
    const char *at = buf_cstr(got);
    size_t left = got->len;
    size_t size;

    buf_reset(out);
    while (left > 0 && (size = answer_size(at, left)) > 0) {
        buf_printf(out, "%s%d", out->len == 0 ? "" : " ", status_of(at));
        at += size;
        left -= size;
    }
    if (left > 0) {
        buf_append_str(out, " ...");
    }
}

static bool is_success(const char *code)
{
    return strcmp(code, "200") == 0 || strcmp(code, "204") == 0 ||
           strcmp(code, "301") == 0 || strcmp(code, "404") == 0 ||
           strcmp(code, "405") == 0;
}

/* Compare the expected status codes, such as "200 400", with those received. */
static bool answers_match(const char *want, const char *got)
{
    while (*want != '\0' || *got != '\0') {
        char a[8] = "";
        char b[8] = "";
        int an = 0;
        int bn = 0;

        (void)sscanf(want, "%7s%n", a, &an);
        (void)sscanf(got, "%7s%n", b, &bn);
        if (strcmp(a, b) != 0 && !(strcmp(a, "200") == 0 && is_success(b))) {
            return false;
        }
        want += an;
        got += bn;
    }
    return true;
}

/* Return whether the last response is 404. */
static bool ends_without_route(const char *got)
{
    size_t len = strlen(got);

    return len >= 3 && strcmp(got + len - 3, "404") == 0;
}

/* Count the status codes. An incomplete response has none. */
static size_t n_codes(const char *codes)
{
    size_t n = 0;

    for (const char *at = codes; *at != '\0'; at++) {
        n += at[0] != '.' && at[0] != ' ' && (at == codes || at[-1] == ' ');
    }
    return n;
}

/* Read all responses. Returns whether the server has closed the connection. */
static bool receive(int fd, const struct http_case *hc, struct buf *got,
                    struct buf *answers)
{
    for (;;) {
        struct pollfd p = {.fd = fd, .events = POLLIN};
        char chunk[4096];
        ssize_t n;

        print_answers(got, answers);
        if (hc->open && n_codes(buf_cstr(answers)) >= n_codes(hc->answers)) {
            return poll(&p, 1, 0) == 1 && recv(fd, chunk, 1, MSG_PEEK) <= 0;
        }
        if (poll(&p, 1, WAIT_MS) != 1) {
            return false;
        }
        n = recv(fd, chunk, sizeof(chunk), 0);
        if (n <= 0) {
            print_answers(got, answers);
            return true;
        }
        buf_append(got, chunk, (size_t)n);
    }
}

/* --- conditions, lists and watches of the client API --- */

#define H     "Host: x\r\n"
#define E     "\r\n"
#define GET   "GET /k HTTP/1.1\r\n" H
#define PUT   "PUT /k HTTP/1.1\r\n" H "Content-Length: 1\r\n"
#define LIST  GET "Accept: application/x-ndjson\r\n"
#define WATCH GET "Accept: text/event-stream\r\n"

#define IN(text) {(const uint8_t *)(text), sizeof(text) - 1}
/* A second request follows on the same connection. */
#define OPEN(name, text, code)                                                 \
    {name, IN(text E GET E), code " 200", true, true, false, false}
#define PUTS(name, fields, code)                                               \
    {name, IN(PUT fields E "v" GET E), code " 200", true, true, false, false}
#define BAD(name, text, code)                                                  \
    {name, IN(text E), code, false, true, false, false}

/* The key /k exists, whatever the earlier cases have done. */
static const struct http_case api[] = {
    PUTS("create what exists", "If-None-Match: *\r\n", "412"),
    PUTS("replace what exists", "If-Match: *\r\n", "204"),
    PUTS("replace another revision", "If-Match: \"1\"\r\n", "412"),
    PUTS("an ETag that is none of ours", "If-Match: \"abc\"\r\n", "412"),
    PUTS("a weak ETag", "If-Match: W/\"1\"\r\n", "412"),
    PUTS("unless at a revision", "if-none-match:\"1\"\r\n", "204"),
    PUTS("two conditions", "If-Match: *\r\nIf-None-Match: *\r\n", "412"),
    PUTS("without an answer", "Prefer: respond-async\r\nIf-Match: *\r\n",
         "202"),
    PUTS("with a time", "X-TTL: 1h\r\n", "204"),
    PUTS("for ever again", "", "204"),
    BAD("condition without a meaning", PUT "If-None-Match: \"*\"\r\n", "400"),
    BAD("empty condition", PUT "If-None-Match:\r\n", "400"),
    BAD("two ETags", PUT "If-Match: \"1\", \"2\"\r\n", "501"),
    BAD("no duration", PUT "X-TTL: soon\r\n", "400"),
    BAD("two durations", PUT "X-TTL: 1s\r\nX-TTL: 2s\r\n", "400"),
    BAD("condition on a member", "DELETE /1 HTTP/1.1\r\n" H "If-Match: *\r\n",
        "501"),
    OPEN("unchanged", GET "If-None-Match: *\r\n", "304"),
    OPEN("changed", GET "If-None-Match: \"1\"\r\n", "200"),
    OPEN("another revision", GET "If-Match: \"1\"\r\n", "412"),
    OPEN("delete another revision",
         "DELETE /k HTTP/1.1\r\n" H "If-Match: \"1\"\r\n", "412"),
    OPEN("delete nothing", "DELETE /none HTTP/1.1\r\n" H, "404"),
    OPEN("list", LIST, "200"),
    OPEN("list with all fields",
         LIST "X-Limit: 1\r\nX-After: /\r\nX-Consistency: local\r\n", "200"),
    OPEN("list of a later revision", LIST "X-Revision: 999999999\r\n", "400"),
    BAD("list without a limit", LIST "X-Limit: 0\r\n", "400"),
    BAD("list with a condition", LIST "If-Match: *\r\n", "501"),
    BAD("watch after no number", WATCH "Last-Event-ID: x\r\n", "400"),
    BAD("watch with a condition", WATCH "If-Match: *\r\n", "501"),
};

/* --- cases --- */

struct target {
    uint16_t port;
    bool is_peer;
};

static bool run_cut(const struct http_case *hc, const struct target *to,
                    size_t cut)
{
    struct buf got = {0};
    struct buf answers = {0};
    const char *want = hc->is_incomplete ? "408" : hc->answers;
    int fd = dial(to->port);
    bool closed;
    bool ok;

    send_all(fd, (struct bytes){hc->in.data, cut});
    send_all(fd, (struct bytes){hc->in.data + cut, hc->in.len - cut});
    closed = receive(fd, hc, &got, &answers);
    ok = (answers_match(want, buf_cstr(&answers)) && closed == !hc->open) ||
         (to->is_peer && closed && ends_without_route(buf_cstr(&answers)));
    if (!ok) {
        printf("  %s, cut at %zu of %zu: want \"%s\" and %s, got \"%s\" and "
               "%s\n",
               hc->name, cut, hc->in.len, want, hc->open ? "open" : "closed",
               buf_cstr(&answers), closed ? "closed" : "open");
    }
    buf_release(&got);
    buf_release(&answers);
    (void)close(fd);
    return ok;
}

static bool run_case(const struct http_case *hc, const struct target *to,
                     size_t *n)
{
    size_t len = hc->in.len;

    *n += 1;
    if (!run_cut(hc, to, 0)) {
        return false;
    }
    if (hc->answers[0] == '\0') {
        return true; /* each try waits for a timeout, so one is enough */
    }
    for (size_t cut = 1; cut < len;) {
        *n += 1;
        if (!run_cut(hc, to, cut)) {
            return false;
        }
        cut += len > 4 * ENDS && cut > ENDS && cut + ENDS < len ? STRIDE : 1;
    }
    return true;
}

struct totals {
    size_t sent;
    size_t passed;
    size_t failed;
};

static void run_table(const struct http_case *cases, size_t n,
                      const struct target *to, struct totals *t)
{
    for (size_t i = 0; i < n; i++) {
        if (cases[i].is_http2 || (to->is_peer && cases[i].by_listener)) {
            continue;
        }
        if (run_case(&cases[i], to, &t->sent)) {
            t->passed++;
        } else {
            t->failed++;
        }
    }
}

int main(int argc, char **argv)
{
    size_t n_cases;
    struct totals t = {0};
    const struct http_case *all = http_cases(&n_cases);
    unsigned long port = argc == 3 ? strtoul(argv[2], NULL, 10) : 0;
    struct target to;

    if (port == 0 || port > UINT16_MAX) {
        (void)fputs("usage: check_http client|peer PORT\n", stderr);
        return 2;
    }
    to = (struct target){(uint16_t)port, strcmp(argv[1], "peer") == 0};
    run_table(all, n_cases, &to, &t);
    run_table(api, ARRAY_LEN(api), &to, &t);
    printf("%s port: %zu cases in %zu connections\n", argv[1],
           t.passed + t.failed, t.sent);
    printf("%zu passed, %zu failed\n", t.passed, t.failed);
    return t.failed == 0 ? 0 : 1;
}
