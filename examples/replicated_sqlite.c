/* A replicated SQLite server that keeps working if one of three machines fails.
 * Each member keeps the database on its disk, and runs a thread for each
 * client. Compile it, and start it in three terminals:
 *
 *   cc -pthread replicated_sqlite.c \
 *       $(pkg-config --cflags --libs etcdraft-member sqlite3)
 *   ./a.out 1 data1 1=127.0.0.1:7001,2=127.0.0.1:7002,3=127.0.0.1:7003
 *   ./a.out 2 data2 1=127.0.0.1:7001,2=127.0.0.1:7002,3=127.0.0.1:7003
 *   ./a.out 3 data3 1=127.0.0.1:7001,2=127.0.0.1:7002,3=127.0.0.1:7003
 *
 * On several machines, add the options `tls` and `secret` in main(), and link
 * with etcdraft-member-tls.
 *
 * Connect to any member, for example with `nc -U data1/socket`, and send lines:
 *
 *   SELECT ...             read the latest state
 *   other SQL              change the database; each line is atomic
 *   .next NAME             get the next number of a sequence (since version 2)
 *   .backup FILE           write a backup
 *   .add 4 127.0.0.1:7004  add a member: ./a.out 4 data4 127.0.0.1:7004
 *   .remove 4              remove it
 *
 * An answer starts with any rows, each beginning with "|". Its last line begins
 * with "ok", "error", "not done", "unknown" or "applied". "applied" means that
 * the statement ran, but its result was lost. Only let trusted clients connect,
 * because an endless statement would block all members.
 *
 * If a majority is lost for good, stop all members. Then start a new group from
 * a survivor or from a backup, as shown below, and add new members. Leave out
 * "recover" or "restore FILE" at later starts.
 *
 *   ./a.out 1 data1 127.0.0.1:7001 recover
 *   ./a.out 1 empty 127.0.0.1:7001 restore FILE */

#include <etcdraft/member.h>
#include <sqlite3.h>

#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

/* To try out an upgrade, build the "old" program with -DVERSION=1. */
#ifndef VERSION
#define VERSION 2
#endif

#define WAIT_MS 30000 /* time limit per line, including retries */

static char *db_path;
static sqlite3 *db;       /* only used on the member's thread */
static uint64_t applied;  /* index of the last command in `db` */
static atomic_int lowest; /* lowest version in the group */
static atomic_bool must_stop;

/* Client threads hold this lock while they make a request, so that we cannot
 * close the member under them. They release it before they wait for the
 * result. */
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct etcdraft_member *member;

/* --- the database --- */

static int run_sql(sqlite3 *in, const char *sql)
{
    return sqlite3_exec(in, sql, NULL, NULL, NULL);
}

/* Run our own SQL. If that fails, for example because the disk is full, we stop
 * this member. The other members carry on, and after a restart the library
 * repeats the commands that we did not commit. */
static bool must_run(const char *sql)
{
    bool ok = run_sql(db, sql) == SQLITE_OK;

    if (!ok) {
        etcdraft_member_fail(member, sqlite3_errmsg(db));
    }
    return ok;
}

/* Return true if every member gets this result code for the same statement.
 * Other codes mean a local problem, such as a full disk. */
static bool is_same_everywhere(int rc)
{
    return rc == SQLITE_OK || rc == SQLITE_ERROR || rc == SQLITE_CONSTRAINT ||
           rc == SQLITE_MISMATCH || rc == SQLITE_TOOBIG || rc == SQLITE_AUTH;
}

static void refuse(sqlite3_context *ctx, int n, sqlite3_value **values)
{
    (void)n, (void)values;
    sqlite3_result_error(ctx, "this function differs between members", -1);
}

/* SQLite calls this to authorize each action in a client's SQL. Clients must
 * not end our transaction, create anything that save() would miss, or change
 * the table `applied`. */
static int may_do(void *ctx, int action, const char *a, const char *b,
                  const char *schema, const char *trigger)
{
    bool is_second = action == SQLITE_ALTER_TABLE ||
                     action == SQLITE_CREATE_TRIGGER ||
                     action == SQLITE_CREATE_INDEX;
    const char *table = is_second ? b : a;

    (void)ctx, (void)trigger;
    if (action == SQLITE_TRANSACTION || action == SQLITE_SAVEPOINT ||
        action == SQLITE_PRAGMA || action == SQLITE_ATTACH ||
        (action == SQLITE_INSERT && sqlite3_stricmp(schema, "temp") == 0) ||
        (action != SQLITE_READ && sqlite3_stricmp(table, "applied") == 0)) {
        return SQLITE_DENY;
    }
    return SQLITE_OK;
}

static int add_row(void *out, int n, char **values, char **names)
{
    (void)names;
    for (int i = 0; i < n; i++) {
        sqlite3_str_appendf(out, "|%s", values[i] == NULL ? "NULL" : values[i]);
    }
    sqlite3_str_appendall(out, "\n");
    return 0;
}

/* Run a client's SQL, and append the answer to `out`. */
static int run_for_client(sqlite3 *in, const char *sql, sqlite3_str *out)
{
    sqlite3_set_authorizer(in, may_do, NULL);
    int rc = sqlite3_exec(in, sql, add_row, out, NULL);

    sqlite3_str_appendf(out, rc == SQLITE_OK ? "ok\n" : "error: %s\n",
                        sqlite3_errmsg(in));
    sqlite3_set_authorizer(in, NULL, NULL);
    return rc;
}

static int read_applied(void *ctx, int n, char **values, char **names)
{
    (void)ctx, (void)n, (void)names;
    applied = strtoull(values[0], NULL, 10);
    return 0;
}

/* Our commits need not wait for the disk, because the library repeats any
 * commands that we lose in a crash. WAL mode ensures that a crash does not
 * corrupt the file. */
static bool open_database(void)
{
    static const char *const differ[] = {
        "random",       "randomblob",        "current_date",
        "current_time", "current_timestamp", "date",
        "time",         "datetime",          "julianday",
        "strftime",     "unixepoch",         "timediff",
        "changes",      "total_changes",     "last_insert_rowid",
    };
    int rc = sqlite3_open(db_path, &db);

    for (size_t i = 0; i < sizeof(differ) / sizeof(*differ) && rc == 0; i++) {
        rc = sqlite3_create_function(db, differ[i], -1, SQLITE_UTF8, NULL,
                                     refuse, NULL, NULL);
    }
    return rc == SQLITE_OK && sqlite3_busy_timeout(db, 1000) == SQLITE_OK &&
           sqlite3_exec(db,
                        "CREATE TABLE IF NOT EXISTS applied AS SELECT 0 AS n;"
                        "SELECT n FROM applied",
                        read_applied, NULL, NULL) == SQLITE_OK &&
           run_sql(db, "PRAGMA journal_mode = WAL;"
                       "PRAGMA synchronous = NORMAL") == SQLITE_OK;
}

/* Open a connection that keeps seeing the current state, whatever the member
 * commits later. Returns NULL on failure. */
static void *freeze(void *ctx)
{
    sqlite3 *view;

    (void)ctx;
    if (sqlite3_open_v2(db_path, &view, SQLITE_OPEN_READONLY, NULL) != 0 ||
        sqlite3_busy_timeout(view, 1000) != 0 ||
        run_sql(view, "BEGIN; SELECT n FROM applied") != 0) {
        sqlite3_close(view);
        return NULL;
    }
    return view;
}

static void thaw(void *ctx, void *view)
{
    (void)ctx;
    sqlite3_close(view);
}

/* --- commands and saved states --- */

/* Translate a command to SQL. Returns NULL if the command needs a newer version
 * of this program. */
static char *sql_of(const char *command)
{
    if (VERSION >= 2 && strncmp(command, ".next ", 6) == 0) {
        return sqlite3_mprintf(
            "CREATE TABLE IF NOT EXISTS sequences (name PRIMARY KEY, n);"
            "INSERT INTO sequences VALUES (%Q, 1)"
            "    ON CONFLICT (name) DO UPDATE SET n = n + 1 RETURNING n",
            command + 6);
    }
    return command[0] == '.' ? NULL : sqlite3_mprintf("%s", command);
}

/* We run all commands of a batch in one transaction. Each command gets a
 * savepoint, so that we can roll it back alone. */
static void apply(void *ctx, const struct etcdraft_member_command *c)
{
    char *sql = sql_of(c->data);
    sqlite3_str *out = sqlite3_str_new(NULL);

    (void)ctx;
    if (sql == NULL) {
        etcdraft_member_fail(member, "unknown command: upgrade this program");
    } else if (must_run(sqlite3_get_autocommit(db) ? "BEGIN; SAVEPOINT command"
                                                   : "SAVEPOINT command")) {
        int rc = run_for_client(db, sql, out);

        if (!is_same_everywhere(rc)) {
            etcdraft_member_fail(member, sqlite3_errstr(rc));
        } else if (must_run(rc == SQLITE_OK
                                ? "RELEASE command"
                                : "ROLLBACK TO command; RELEASE command")) {
            etcdraft_member_put(c->answer, sqlite3_str_value(out),
                                (size_t)sqlite3_str_length(out));
            applied = c->index;
        }
    }
    sqlite3_free(sqlite3_str_finish(out));
    sqlite3_free(sql);
}

/* Commit the batch. We store the last command's index in the same transaction,
 * so that a restart neither repeats nor skips a command. */
static void batch(void *ctx)
{
    char sql[64];

    (void)ctx;
    snprintf(sql, sizeof(sql), "UPDATE applied SET n = %llu; COMMIT",
             (unsigned long long)applied);
    must_run(sql);
}

static int save(void *view, struct etcdraft_member_stream *to)
{
    sqlite3_int64 len;
    unsigned char *bytes = sqlite3_serialize(view, "main", &len, 0);
    int rc = bytes == NULL ? 1 : etcdraft_member_put(to, bytes, (size_t)len);

    sqlite3_free(bytes);
    return rc;
}

/* We load the saved database into memory, and copy it with SQLite's backup API.
 * This replaces our whole database in one transaction. */
static int load(void *ctx, struct etcdraft_member_stream *from)
{
    sqlite3_int64 len = (sqlite3_int64)etcdraft_member_left(from);
    unsigned char *bytes = sqlite3_malloc64((sqlite3_uint64)len);
    sqlite3 *saved = NULL;
    sqlite3_backup *copy = NULL;

    (void)ctx;
    if (bytes != NULL && len > 19 &&
        etcdraft_member_get(from, bytes, (size_t)len) == 0 &&
        sqlite3_open(":memory:", &saved) == SQLITE_OK) {
        /* Turn off WAL in the file header, because an in-memory database cannot
         * use it. */
        bytes[18] = bytes[19] = 1;
        if (sqlite3_deserialize(saved, "main", bytes, len, len, 0) == 0) {
            copy = sqlite3_backup_init(db, "main", saved, "main");
        }
    }
    bool ok = copy != NULL && sqlite3_backup_step(copy, -1) == SQLITE_DONE;

    sqlite3_backup_finish(copy);
    sqlite3_close(saved);
    sqlite3_free(bytes);
    return ok ? 0 : 1;
}

/* Add a row's FNV-1a hash to *sum. By adding, we make the result independent of
 * the order of the rows. */
static int sum_row(void *sum, int n, char **values, char **names)
{
    uint64_t hash = 0xcbf29ce484222325;

    (void)names;
    for (int i = 0; i < n; i++) {
        const char *p = values[i] == NULL ? "NULL" : values[i];

        do {
            hash = (hash ^ (unsigned char)*p) * 0x100000001b3;
        } while (*p++ != '\0');
    }
    *(uint64_t *)sum += hash;
    return 0;
}

static int sum_table(void *sum, int n, char **values, char **names)
{
    sum_row(sum, n, values, names);
    return !is_same_everywhere(sqlite3_exec(db, values[0], sum_row, sum, NULL));
}

/* We read all rows here, which would be too slow for millions of them. A
 * program that knows its tables should update the checksum in apply()
 * instead. */
static uint64_t checksum(void *ctx)
{
    uint64_t sum = 0;

    (void)ctx;
    if (sqlite3_exec(db,
                     "SELECT printf('SELECT * FROM \"%w\"', name)"
                     "    FROM sqlite_master WHERE type = 'table'",
                     sum_table, &sum, NULL) != SQLITE_OK) {
        etcdraft_member_fail(member, "the database cannot be read");
    }
    return sum;
}

/* --- clients --- */

static bool is_query(const char *line)
{
    return sqlite3_strnicmp(line, "SELECT", 6) == 0;
}

/* Submit the request that a client's line asks for, and return NULL. If we
 * refuse the line, return the answer for the client instead. */
static const char *submit(const char *line, struct etcdraft_member_future **f)
{
    char address[100];
    unsigned long long id;
    bool is_next = VERSION >= 2 && strncmp(line, ".next ", 6) == 0;

    /* A number that is too large becomes the largest id, which is as good as
     * any other. NOLINTBEGIN(cert-err34-c,bugprone-unchecked-string-*) */
    if (member == NULL) {
        return "not done: the server is stopping\n";
    } else if (sscanf(line, ".add %llu %99s", &id, address) == 2) {
        etcdraft_member_add(member, id, address, ETCDRAFT_MEMBER_FUTURE, f);
    } else if (sscanf(line, ".remove %llu", &id) == 1) {
        etcdraft_member_remove(member, id, ETCDRAFT_MEMBER_FUTURE, f);
        /* NOLINTEND(cert-err34-c,bugprone-unchecked-string-*) */
    } else if (strncmp(line, ".backup ", 8) == 0) {
        etcdraft_member_backup(member, line + 8, ETCDRAFT_MEMBER_FUTURE, f);
    } else if (is_query(line)) {
        etcdraft_member_read(member, ETCDRAFT_MEMBER_FUTURE, f);
    } else if (is_next && lowest < 2) {
        return "not done: not all members are known to have version 2\n";
    } else if (!is_next && line[0] == '.') {
        return "error: unknown command\n";
    } else if (!is_next && sqlite3_strlike("%ROLLBACK%", line, 0) == 0) {
        /* OR ROLLBACK would also undo the earlier commands of the batch. */
        return "error: the word ROLLBACK is not allowed\n";
    } else {
        etcdraft_member_write(member, line, strlen(line) + 1,
                              ETCDRAFT_MEMBER_FUTURE, f);
    }
    return NULL;
}

static const char *outcome(int error)
{
    return error == ETCDRAFT_MEMBER_NO_ANSWER ? "applied"
           : error == ETCDRAFT_MEMBER_UNKNOWN ? "unknown"
           : error == ETCDRAFT_MEMBER_REFUSED ? "error"
                                              : "not done";
}

/* Run a SELECT on the client's thread. We have waited for etcdraft_member_read,
 * so the database already has all earlier writes. */
static void query(const char *line, sqlite3_str *out)
{
    sqlite3 *view = freeze(NULL);

    if (view == NULL) {
        sqlite3_str_appendall(out, "not done: the database cannot be read\n");
    } else {
        run_for_client(view, line, out);
        thaw(NULL, view);
    }
}

static void answer(const char *line, sqlite3_str *out)
{
    struct etcdraft_member_future *future = NULL;

    pthread_mutex_lock(&lock);
    const char *refusal = submit(line, &future);

    pthread_mutex_unlock(&lock);
    if (refusal != NULL) {
        sqlite3_str_appendall(out, refusal);
        return;
    }
    struct etcdraft_member_result *r = etcdraft_member_await(future, WAIT_MS);

    if (r->error != 0) {
        sqlite3_str_appendf(out, "%s: %s\n", outcome(r->error), r->why);
    } else if (is_query(line)) {
        query(line, out);
    } else if (r->len > 0) {
        sqlite3_str_append(out, r->data, (int)r->len);
    } else {
        sqlite3_str_appendall(out, "ok\n");
    }
    free(r);
}

static void *serve(void *client)
{
    char *line = NULL;
    size_t size = 0;

    /* Ignore a last line that has no newline, since it may be cut off. */
    while (getline(&line, &size, client) > 0 && strchr(line, '\n') != NULL) {
        sqlite3_str *out = sqlite3_str_new(NULL);

        line[strcspn(line, "\n")] = '\0';
        answer(line, out);
        dprintf(fileno(client), "%s",
                sqlite3_str_errcode(out) == SQLITE_OK
                    ? sqlite3_str_value(out)
                    : "unknown: the answer is too large\n");
        sqlite3_free(sqlite3_str_finish(out));
    }
    free(line);
    fclose(client);
    return NULL;
}

static void *accept_clients(void *listener)
{
    for (;;) {
        int fd = accept(*(int *)listener, NULL, NULL);
        FILE *client = fd < 0 ? NULL : fdopen(fd, "r");
        pthread_t thread;

        if (client == NULL) {
            sleep(1); /* we may be out of file descriptors */
        } else if (pthread_create(&thread, NULL, serve, client) == 0) {
            pthread_detach(thread);
        } else {
            fclose(client);
        }
    }
    return NULL;
}

static bool listen_in(const char *dir)
{
    static int fd;
    struct sockaddr_un a = {.sun_family = AF_UNIX};
    pthread_t thread;

    if (snprintf(a.sun_path, sizeof(a.sun_path), "%s/socket", dir) >=
        (int)sizeof(a.sun_path)) {
        return false;
    }
    unlink(a.sun_path);
    fd = socket(AF_UNIX, SOCK_STREAM, 0);
    return bind(fd, (struct sockaddr *)&a, sizeof(a)) == 0 &&
           listen(fd, SOMAXCONN) == 0 &&
           pthread_create(&thread, NULL, accept_clients, &fd) == 0 &&
           pthread_detach(thread) == 0;
}

/* --- the member --- */

static void on_signal(int number)
{
    (void)number;
    must_stop = true;
}

/* Print the library's warnings. If the member stops, they tell us why. */
static void print_log(void *ctx, int level, const char *line)
{
    (void)ctx, (void)level;
    fprintf(stderr, "%s\n", line);
}

int main(int argc, char **argv)
{
    bool recovers = argc == 5 && strcmp(argv[4], "recover") == 0;
    bool restores = argc == 6 && strcmp(argv[4], "restore") == 0;

    if (argc != 4 && !recovers && !restores) {
        fprintf(stderr, "usage: %s ID DIR MEMBERS|ADDRESS %s\n", argv[0],
                "[recover | restore FILE]");
        return 2;
    }
    /* Lock the directory before we read the applied index. Otherwise an earlier
     * process could still apply commands after we read it. The library takes a
     * lock too, but only when we open the member. */
    mkdir(argv[2], 0700);
    if (flock(open(argv[2], O_RDONLY), LOCK_EX | LOCK_NB) != 0) {
        fprintf(stderr, "%s is in use, or cannot be created\n", argv[2]);
        return 1;
    }
    db_path = sqlite3_mprintf("%s/database", argv[2]);
    if (!open_database()) {
        fprintf(stderr, "%s: %s\n", db_path, sqlite3_errmsg(db));
        return 1;
    }
    bool is_list = strchr(argv[3], '=') != NULL;
    struct etcdraft_member_options o = {
        .id = strtoull(argv[1], NULL, 10),
        .dir = argv[2],
        .members = is_list ? argv[3] : NULL,
        .address = is_list ? NULL : argv[3],
        .apply = apply,
        .batch = batch,
        .applied = applied,
        .freeze = freeze,
        .save = save,
        .thaw = thaw,
        .load = load,
        .checksum = checksum,
        .version = VERSION,
        .once = 1,
        .log = print_log,
        .log_level = ETCDRAFT_MEMBER_LOG_WARNING,
    };
    struct etcdraft_member *m = recovers ? etcdraft_member_recover(&o)
                                : restores
                                    ? etcdraft_member_restore(&o, argv[5])
                                    : etcdraft_member_open(&o);

    member = m;
    signal(SIGINT, on_signal);
    signal(SIGTERM, on_signal);
    if (!listen_in(argv[2])) {
        etcdraft_member_fail(m, "the socket for clients cannot be created");
    }
    while (!must_stop && etcdraft_member_run(m, 100) == 0) {
        lowest =
            (int)etcdraft_member_get_number(m, ETCDRAFT_MEMBER_LOWEST_VERSION);
    }
    pthread_mutex_lock(&lock);
    member = NULL;
    pthread_mutex_unlock(&lock);
    etcdraft_member_close(m);
    sqlite3_close(db);
    return must_stop ? 0 : 1;
}
