/* Hashes and checks passwords on a worker thread, one at a time. See
 * logins.h. */

#include <openssl/crypto.h> /* must precede banned.h */
#include <openssl/rand.h>

#include "src/modules/auth/logins_internal.h"

#include <uv.h>

#include "src/base/alloc.h"
#include "src/base/text.h"
#include "src/kv/kvstore.h"
#include "src/modules/auth/jwt.h"

/* Maximum number of passwords in the queue. A full queue takes about a minute
 * to hash. */
#define JOBS_MAX 1024

#define BCRYPT_PREFIX "$2b$%02u$" /* the argument is the cost */
#define PREFIX_LEN    7

/* Make a bcrypt salt from 16 random bytes, encoded as 22 characters in bcrypt's
 * base64 alphabet. */
static void make_salt(unsigned cost, char out[PASSWORD_HASH_SIZE])
{
    static const char digits[] = "./ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopq"
                                 "rstuvwxyz0123456789";
    uint8_t bytes[18] = {};
    char *p = out + PREFIX_LEN;
    int rc = RAND_bytes(bytes, 16);

    ASSERT(rc == 1);
    (void)snprintf(out, PASSWORD_HASH_SIZE, BCRYPT_PREFIX, cost);
    for (size_t i = 0; i < sizeof(bytes); i += 3) {
        uint32_t v = (uint32_t)bytes[i] << 16 | (uint32_t)bytes[i + 1] << 8 |
                     bytes[i + 2];

        for (int shift = 18; shift >= 0; shift -= 6) {
            *p++ = digits[v >> shift & 63];
        }
    }
    out[PREFIX_LEN + 22] = '\0';
}

bool is_same_hash(const char *a, const char *b)
{
    return strlen(a) == strlen(b) && CRYPTO_memcmp(a, b, strlen(a)) == 0;
}

/* Hash the password. Returns false if this fails, or if the hash differs from
 * the expected one. */
static bool hash_password(struct running_job *r)
{
    const char *hash = crypt_r(r->password, r->setting, &r->data);
    bool ok =
        hash != nullptr && hash[0] == '$' && strlen(hash) < sizeof(r->hash);

    if (ok) {
        memcpy(r->hash, hash, strlen(hash) + 1);
    }
    OPENSSL_cleanse(&r->data, sizeof(r->data));
    OPENSSL_cleanse(r->password, sizeof(r->password));
    return ok && (r->is_new || is_same_hash(r->hash, r->setting));
}

/* Hash the password, and sign a JWT if one is needed. This runs on the worker
 * thread. */
static void run_job(void *arg)
{
    const struct logins *l = arg;
    struct running_job *r = &((struct logins *)arg)->running;

    r->ok = r->is_known || hash_password(r);
    if (r->ok && r->username != nullptr) {
        jwt_make(l->o.jwt, r->username, r->revision, l->o.now_s(), &r->token);
    }
}

static void run_jobs(struct logins *l);

/* A secret can be dropped while we check a password that was set with it. */
static bool has_lost_password(const struct logins *l, uint64_t id)
{
    const struct user *user = users_by_id(users_of(l), id);

    return user != nullptr && !user_has_working_password(users_of(l), user);
}

/* Log a failed login. We include the name only if such a user exists, because
 * people sometimes type their password into the name field. */
static void warn_of_login(struct logins *l, const struct password_job *job)
{
    const struct user *user = users_by_id(users_of(l), job->named);
    AUTO_BUF name = {};

    if (user != nullptr) {
        buf_append_str(&name, " of ");
        text_put_quoted(&name, user->base.name);
    }
    log_warn_limited(l->o.lg, &l->failures[job->named % N_FAILURES],
                     uv_hrtime() / 1000000, "client %s: login%s failed: %s",
                     job->peer == nullptr ? "?" : job->peer, buf_cstr(&name),
                     user == nullptr ? "no such user"
                     : user->password.len > 0 && has_lost_password(l, user->id)
                         ? "its password has ended with the old secret"
                         : "wrong password");
}

static void complete_job(struct logins *l, struct password_job *job, bool ok)
{
    job->ok = ok;
    if (!ok && job->hash[0] != '\0') {
        warn_of_login(l, job);
    }
    if (ok && job->needs_token && l->o.jwt == nullptr &&
        kvstore_has_users_on(machine_store(l->node))) {
        logins_put_token(l, job->user, &job->token);
    }
    job->done(job);
}

/* Remember a wrong password, even if the client has already left. We also move
 * other logins for the same name to the end of the queue. That way, a client
 * that guesses passwords only slows down logins for that name. */
static void note_failure(struct logins *l, const struct running_job *r)
{
    struct list *it = l->jobs.next;

    memcpy(l->wrong[l->n_wrong++ % WRONG_MAX], r->attempt, SHA256_SIZE);
    for (size_t i = 0; i < l->n_jobs; i++) {
        struct password_job *job = container_of(it, struct password_job, link);

        it = it->next;
        if (memcmp(job->name, r->name, SHA256_SIZE) == 0) {
            list_move_back(&l->jobs, &job->link);
        }
    }
}

static bool has_failed(const struct logins *l, const struct password_job *job)
{
    for (size_t i = 0; i < min_size(l->n_wrong, WRONG_MAX); i++) {
        if (memcmp(l->wrong[i], job->attempt, SHA256_SIZE) == 0) {
            return true;
        }
    }
    return false;
}

static void on_job_done(void *arg)
{
    struct logins *l = arg;
    struct running_job *r = &l->running;
    struct password_job *job = r->job;
    struct buf token = r->token;

    r->is_running = false;
    r->job = nullptr;
    r->token = (struct buf){};
    xfree(r->username);
    r->username = nullptr;
    if (!r->ok && !r->is_new) {
        note_failure(l, r);
    }
    if (job == nullptr) {
        buf_release(&token);
    } else {
        if (r->is_new) {
            memcpy(job->hash, r->hash, sizeof(job->hash));
        }
        bool ok = r->ok && !has_lost_password(l, job->user);

        if (ok && job->user != 0) {
            (void)session_begin(l, job->session, job->user);
        }
        job->token = token;
        complete_job(l, job, ok);
    }
    run_jobs(l);
}

static void start_job(struct logins *l, struct password_job *job)
{
    struct running_job *r = &l->running;
    const struct user *user = users_by_id(users_of(l), job->user);

    r->job = job;
    r->is_running = true;
    r->is_known = job->is_known;
    r->is_new = job->hash[0] == '\0';
    memcpy(r->name, job->name, SHA256_SIZE);
    memcpy(r->attempt, job->attempt, SHA256_SIZE);
    memcpy(r->password, job->password, sizeof(r->password));
    OPENSSL_cleanse(job->password, sizeof(job->password));
    if (r->is_new) {
        make_salt(l->o.bcrypt_cost, r->setting);
    } else {
        memcpy(r->setting, job->hash, sizeof(r->setting));
    }
    if (job->needs_token && l->o.jwt != nullptr && user != nullptr) {
        r->username = xstrdup((const char *)user->base.name.data);
        r->revision = users_of(l)->revision;
    }
    raftnode_work(&l->o.worker, false, run_job, on_job_done, l);
}

/* Try to complete the job from our caches of accepted and wrong passwords.
 * Returns false if it needs the worker thread, either to hash the password or
 * to sign a JWT. */
static bool is_remembered(struct logins *l, struct password_job *job)
{
    job->is_known = job->user != 0 && session_use(l, job->session) == job->user;
    if (job->is_known ? job->needs_token && l->o.jwt != nullptr
                      : !has_failed(l, job)) {
        return false;
    }
    OPENSSL_cleanse(job->password, sizeof(job->password));
    complete_job(l, job, job->is_known);
    return true;
}

static void run_jobs(struct logins *l)
{
    struct list *it;

    while (!l->running.is_running &&
           (it = list_pop_front(&l->jobs)) != nullptr) {
        struct password_job *job = container_of(it, struct password_job, link);

        l->n_jobs--;
        if (!is_remembered(l, job)) {
            start_job(l, job);
        }
    }
}

static int queue_job(struct logins *l, struct password_job *job,
                     struct bytes password)
{
    ASSERT(password.len <= PASSWORD_MAX);
    if (l->n_jobs >= JOBS_MAX && !job->is_known) {
        return ERR_OVERLOADED;
    }
    if (password.len > 0) {
        memcpy(job->password, password.data, password.len);
    }
    job->password[password.len] = '\0';
    list_init(&job->link);
    if (job->is_known) {
        /* This job only has to sign a token, which is quick, so it goes
         * first. */
        list_push_front(&l->jobs, &job->link);
    } else {
        list_push_back(&l->jobs, &job->link);
    }
    l->n_jobs++;
    return 0;
}

/* Return whether bcrypt would use the whole password. It ignores everything
 * after PASSWORD_MAX bytes, or after a 0 byte. */
static bool fits_bcrypt(struct bytes password)
{
    return password.len <= PASSWORD_MAX && text_find(password, '\0') == nullptr;
}

int logins_hash(struct logins *l, struct password_job *job,
                struct bytes password)
{
    int rc = ERR_INVALID;

    if (fits_bcrypt(password)) {
        job->hash[0] = '\0';
        job->user = 0;
        job->is_known = false;
        rc = queue_job(l, job, password);
        run_jobs(l);
    }
    return rc;
}

/* Return whether this hash was made by etcd. Up to 3.4.27 and 3.5.9, etcd let
 * users set longer passwords, and bcrypt used only the first 72 bytes. All etcd
 * releases still accept those passwords at login, so we do too. */
static bool is_hash_of_etcd(struct bytes hash)
{
    return text_starts_with(hash, "$2a$");
}

/* Set job->name and job->attempt, by which we recognize a repeated wrong
 * password. Changing a password gives the user a new id, and putting a dropped
 * secret back changes `works`, so a failed attempt can never become valid. We
 * hash the name too. Otherwise all unknown names would share a cache entry, and
 * the quick refusals would reveal which users exist. */
static void describe_attempt(struct password_job *job, struct bytes name,
                             struct bytes password, bool works)
{
    uint8_t text[2 * SHA256_SIZE + sizeof(job->named) + 1];

    text[sizeof(text) - 1] = works;
    logins_sha256(name, job->name);
    logins_sha256(password, text);
    memcpy(text + SHA256_SIZE, job->name, SHA256_SIZE);
    memcpy(text + 2 * SHA256_SIZE, &job->named, sizeof(job->named));
    logins_sha256((struct bytes){text, sizeof(text)}, job->attempt);
    OPENSSL_cleanse(text, sizeof(text));
}

int logins_check(struct logins *l, struct password_job *job, struct bytes name,
                 struct bytes password)
{
    const struct user *user = users_find(users_of(l), name);
    bool works =
        user != nullptr && user_has_working_password(users_of(l), user);
    bool can_match;

    job->named = user == nullptr ? 0 : user->id;
    describe_attempt(job, name, password, works);
    if (user != nullptr && is_hash_of_etcd(user->password)) {
        password.len = min_size(password.len, PASSWORD_MAX);
    }
    can_match = works && user->password.len < sizeof(job->hash) &&
                fits_bcrypt(password);
    if (can_match) {
        memcpy(job->hash, user->password.data, user->password.len);
        job->hash[user->password.len] = '\0';
    } else {
        /* Use a dummy hash, which takes the usual time to check but matches no
         * password. */
        (void)snprintf(job->hash, sizeof(job->hash),
                       BCRYPT_PREFIX "......................",
                       l->o.bcrypt_cost);
    }
    password.len = can_match ? password.len : 0;
    job->user = can_match ? user->id : 0;
    session_hash_login(job->user, password, job->session);
    if (is_remembered(l, job)) { /* the job need not be queued */
        return 0;
    }
    int rc = queue_job(l, job, password);
    run_jobs(l);
    return rc;
}

void logins_forget(struct logins *l, struct password_job *job)
{
    if (l->running.job == job) {
        l->running.job = nullptr;
    } else if (job->link.next != nullptr && !list_is_empty(&job->link)) {
        list_remove(&job->link);
        l->n_jobs--;
    }
    OPENSSL_cleanse(job->password, sizeof(job->password));
}
