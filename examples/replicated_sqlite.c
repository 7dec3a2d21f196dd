/* An SQLite database that continues if one of three machines fails. Start these
 * in three terminals, and type SQL into any of them:
 *
 *   cc replicated_sqlite.c \
 *       $(pkg-config --cflags --libs etcdraft-member sqlite3)
 *   ./a.out 1 data1 1=127.0.0.1:7001,2=127.0.0.1:7002,3=127.0.0.1:7003
 *   ./a.out 2 data2 1=127.0.0.1:7001,2=127.0.0.1:7002,3=127.0.0.1:7003
 *   ./a.out 3 data3 1=127.0.0.1:7001,2=127.0.0.1:7002,3=127.0.0.1:7003
 *
 * To add a member, type `.add 4 127.0.0.1:7004`, and start it:
 *
 *   ./a.out 4 data4 127.0.0.1:7004
 *
 * `.remove 4` removes it. After each line, the program prints the result, and
 * then "ok" or an error. A line of SQL is one transaction.
 *
 * Each process has the database in memory. For a large one, set the options
 * `freeze` and `prepare` of the library, so that saving and loading it does not
 * stop the process. */

#include <etcdraft/member.h>
#include <sqlite3.h>

#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

static sqlite3 *db;
static struct etcdraft_member *member;
static char *line;     /* the last line of the input */
static bool is_asking; /* its result is not there yet */

static void run_sql(const char *sql)
{
    if (sqlite3_exec(db, sql, NULL, NULL, NULL) != SQLITE_OK) {
        fprintf(stderr, "%s: %s\n", sql, sqlite3_errmsg(db));
        abort();
    }
}

/* --- the same result on each member --- */

static void refuse(sqlite3_context *ctx, int n, sqlite3_value **values)
{
    (void)n;
    (void)values;
    sqlite3_result_error(ctx, "this function differs between members", -1);
}

/* Return whether SQL of a client may do this. Each line is a transaction
 * already. */
static int may_do(void *ctx, int action, const char *a, const char *b,
                  const char *c, const char *d)
{
    (void)ctx, (void)a, (void)b, (void)c, (void)d;
    switch (action) {
    case SQLITE_TRANSACTION:
    case SQLITE_SAVEPOINT:
    case SQLITE_PRAGMA:
    case SQLITE_ATTACH:
    case SQLITE_DETACH:
    case SQLITE_CREATE_TEMP_TABLE: /* save() has no temporary objects */
    case SQLITE_CREATE_TEMP_INDEX:
    case SQLITE_CREATE_TEMP_VIEW:
    case SQLITE_CREATE_TEMP_TRIGGER:
        return SQLITE_DENY;
    }
    return SQLITE_OK;
}

static void open_database(void)
{
    static const char *const differ[] = {
        "random",       "randomblob",        "current_date",
        "current_time", "current_timestamp", "date",
        "time",         "datetime",          "julianday",
        "strftime",     "unixepoch",         "timediff",
        "changes",      "total_changes",     "last_insert_rowid",
    };

    sqlite3_close(db);
    if (sqlite3_open(":memory:", &db) != SQLITE_OK) {
        abort();
    }
    for (size_t i = 0; i < sizeof(differ) / sizeof(*differ); i++) {
        sqlite3_create_function(db, differ[i], -1, SQLITE_UTF8, NULL, refuse,
                                NULL, NULL);
    }
}

/* --- functions that the library calls --- */

static int put_row(void *to, int n, char **values, char **names)
{
    (void)names;
    for (int i = 0; i < n; i++) {
        const char *value = values[i] == NULL ? "NULL" : values[i];

        etcdraft_member_put(to, value, strlen(value));
        etcdraft_member_put(to, i == n - 1 ? "\n" : "|", 1);
    }
    return 0;
}

static void apply(void *ctx, const struct etcdraft_member_command *c)
{
    char *why = NULL;
    int rc;

    (void)ctx;
    run_sql("BEGIN");
    sqlite3_set_authorizer(db, may_do, NULL);
    rc = sqlite3_exec(db, c->data, put_row, c->answer, &why);
    sqlite3_set_authorizer(db, NULL, NULL);
    if (rc == SQLITE_OK) {
        run_sql("COMMIT");
        etcdraft_member_put(c->answer, "ok\n", 3);
    } else {
        if (!sqlite3_get_autocommit(db)) { /* OR ROLLBACK has ended it */
            run_sql("ROLLBACK");
        }
        etcdraft_member_put(c->answer, "error: ", 7);
        etcdraft_member_put(c->answer, why, strlen(why));
        etcdraft_member_put(c->answer, "\n", 1);
    }
    sqlite3_free(why);
}

static int save(void *ctx, struct etcdraft_member_stream *to)
{
    sqlite3_int64 len = 0;
    unsigned char *bytes = sqlite3_serialize(db, "main", &len, 0);
    int rc = etcdraft_member_put(to, bytes, (size_t)len);

    (void)ctx;
    sqlite3_free(bytes);
    return rc;
}

static int load(void *ctx, struct etcdraft_member_stream *from)
{
    uint64_t len = etcdraft_member_left(from);
    unsigned char *bytes = sqlite3_malloc64(len + 1);

    (void)ctx;
    open_database();
    if (bytes == NULL || etcdraft_member_get(from, bytes, len) != 0) {
        return 1;
    }
    return len == 0 ? 0
                    : sqlite3_deserialize(db, "main", bytes, (sqlite3_int64)len,
                                          (sqlite3_int64)len,
                                          SQLITE_DESERIALIZE_FREEONCLOSE |
                                              SQLITE_DESERIALIZE_RESIZEABLE);
}

/* --- the input --- */

static int print_row(void *ctx, int n, char **values, char **names)
{
    (void)ctx, (void)names;
    for (int i = 0; i < n; i++) {
        printf("%s%c", values[i] == NULL ? "NULL" : values[i],
               i == n - 1 ? '\n' : '|');
    }
    return 0;
}

static void done(void *ctx, const struct etcdraft_member_result *r)
{
    (void)ctx;
    if (r->error != 0) {
        printf("%s: %s\n",
               r->error == ETCDRAFT_MEMBER_UNKNOWN ? "unknown" : "not done",
               r->why);
    } else if (r->len == 0) { /* .add, .remove or SELECT */
        puts("ok");
    } else {
        printf("%.*s", (int)r->len, (const char *)r->data);
    }
    is_asking = false;
}

/* The state of this process is up to date. Let the query change nothing. */
static void query(void *ctx, const struct etcdraft_member_result *r)
{
    char *why = NULL;

    if (r->error == 0) {
        run_sql("PRAGMA query_only = 1");
        sqlite3_set_authorizer(db, may_do, NULL);
        if (sqlite3_exec(db, line, print_row, NULL, &why) != SQLITE_OK) {
            printf("error: %s\n", why);
        }
        sqlite3_set_authorizer(db, NULL, NULL);
        run_sql("PRAGMA query_only = 0");
    }
    if (why == NULL) {
        done(ctx, r);
    }
    is_asking = false;
    sqlite3_free(why);
}

static void ask(void)
{
    char address[100];
    unsigned long long id;

    is_asking = true;
    if (sscanf(line, ".add %llu %99s", &id, address) == 2) {
        etcdraft_member_add(member, id, address, done, NULL);
    } else if (sscanf(line, ".remove %llu", &id) == 1) {
        etcdraft_member_remove(member, id, done, NULL);
    } else if (strncasecmp(line, "SELECT", 6) == 0) {
        etcdraft_member_read(member, query, NULL);
    } else {
        etcdraft_member_write(member, line, strlen(line) + 1, done, NULL);
    }
}

int main(int argc, char **argv)
{
    bool is_new = argc == 4 && strchr(argv[3], '=') == NULL;
    struct etcdraft_member_options o = {
        .id = argc == 4 ? strtoull(argv[1], NULL, 10) : 0,
        .dir = argc == 4 ? argv[2] : NULL,
        .members = argc == 4 && !is_new ? argv[3] : NULL,
        .address = is_new ? argv[3] : NULL,
        .apply = apply,
        .save = save,
        .load = load,
    };
    size_t size = 0;
    bool has_input = true;

    setvbuf(stdin, NULL, _IONBF, 0); /* so that poll() knows of each line */
    open_database();
    member = etcdraft_member_open(&o);
    while (etcdraft_member_run(member, 0) == 0 && (has_input || is_asking)) {
        struct pollfd fds[] = {
            {.fd = etcdraft_member_fd(member), .events = POLLIN},
            {.fd = is_asking ? -1 : 0, .events = POLLIN},
        };

        fflush(stdout);
        poll(fds, 2, etcdraft_member_wait_ms(member));
        if (fds[1].revents != 0) {
            has_input = getline(&line, &size, stdin) > 0;
            if (has_input) {
                ask();
            }
        }
    }
    fprintf(stderr, "%s\n", etcdraft_member_why(member));
    etcdraft_member_close(member);
    sqlite3_close(db);
    free(line);
    return 0;
}
