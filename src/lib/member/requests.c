/* Requests of the program, and the list of members. */

#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "src/base/text.h"
#include "src/lib/member/machine.h"
#include "src/lib/member/state.h"
#include "src/members/members.h"
#include "src/node/state.h"

struct call {
    struct request req;
    struct etcdraft_member *m;
    struct list link; /* link in `calls` or `finished` of the member */
    etcdraft_member_done *done;
    void *ctx;
    struct bytes answer; /* valid while the request is being finished */
    int rc;
};

/* --- results --- */

/* Return the error for the program. A member that has ended processes no
 * request, so the program must not repeat it. */
static int public_error(const struct etcdraft_member *m, int rc)
{
    if (rc == 0) {
        return 0;
    }
    if (rc == ERR_OUTCOME_UNKNOWN) {
        return ETCDRAFT_MEMBER_UNKNOWN;
    }
    if (rc == ERR_STOPPED || rc == ERR_SELF_REMOVED || m->error != 0) {
        return ETCDRAFT_MEMBER_ENDED;
    }
    return request_was_not_possible(rc) || rc == ERR_LEVEL ||
                   rc == ERR_UNHEALTHY
               ? ETCDRAFT_MEMBER_NOT_DONE
               : ETCDRAFT_MEMBER_REFUSED;
}

static const char *explain(const struct etcdraft_member *m, int rc)
{
    if (rc == 0) {
        return "";
    }
    if (m->error != 0) {
        return m->why.text;
    }
    if (rc == ERR_INVALID) {
        return "the id is 0 or too large, or the address does not have the "
               "form HOST:PORT";
    }
    if (rc == ERR_UNHEALTHY && m->host.node != NULL) {
        return members_explain_refusal(m->host.node);
    }
    return err_str(rc);
}

static void report(struct call *c)
{
    const struct host *h = &c->m->host;
    const struct etcdraft_member_result r = {
        .error = public_error(c->m, c->rc),
        .why = explain(c->m, c->rc),
        .data = c->answer.data,
        .len = c->answer.len,
    };

    if (c->done != NULL) {
        c->done(c->ctx, &r);
    }
    xfree(c);
    host_check_return(h);
}

void member_report_finished(struct etcdraft_member *m)
{
    struct list *it;

    while ((it = list_pop_front(&m->finished)) != NULL) {
        report(container_of(it, struct call, link));
    }
}

void member_end_calls(struct etcdraft_member *m)
{
    list_for_each (it, &m->calls) {
        container_of(it, struct call, link)->rc = ERR_OUTCOME_UNKNOWN;
    }
    list_splice(&m->finished, &m->calls);
}

/* Report the result, but not inside of the function that has made the
 * request. */
static void finish(struct call *c, int rc)
{
    c->rc = rc;
    list_remove(&c->link);
    if (c->m->is_requesting) {
        list_push_back(&c->m->finished, &c->link);
        if (c->m->error == 0) {
            host_wake(&c->m->host);
        } else {
            etcdraft_member_wake(c->m);
        }
    } else {
        report(c);
    }
}

static void on_request_done(struct request *req, int rc)
{
    finish(container_of(req, struct call, req), rc);
}

void member_take_answer(struct request *req, struct bytes answer)
{
    container_of(req, struct call, req)->answer = answer;
}

/* --- requests --- */

static struct call *new_call(struct etcdraft_member *m,
                             etcdraft_member_done *done, void *ctx)
{
    struct call *c = xcalloc(1, sizeof(*c));

    c->m = m;
    c->done = done;
    c->ctx = ctx;
    list_push_back(&m->calls, &c->link);
    return c;
}

static void submit_to_node(void *arg)
{
    struct call *c = arg;

    raftnode_submit(c->m->host.node, &c->req);
}

/* Submit the request, or finish it with the error `rc`. */
static void submit(struct call *c, int rc)
{
    struct etcdraft_member *m = c->m;
    bool was_requesting = m->is_requesting;

    m->is_requesting = true;
    if (rc < 0) {
        finish(c, rc);
    } else {
        (void)host_guard(&m->host, submit_to_node, c);
        host_wake(&m->host);
    }
    m->is_requesting = was_requesting;
}

/* Return an error if the member has no node that works. */
static int check_node(const struct etcdraft_member *m)
{
    return m->host.node == NULL || m->host.is_broken ? ERR_STOPPED : 0;
}

void etcdraft_member_write(struct etcdraft_member *m, const void *data,
                           size_t len, etcdraft_member_done *done, void *ctx)
{
    struct call *c = new_call(m, done, ctx);
    int rc = check_node(m);

    if (rc == 0 && len > PAYLOAD_SIZE_MAX) {
        rc = ERR_TOO_LARGE;
    }
    if (rc == 0) {
        member_init_write(m->host.node, &c->req, (struct bytes){data, len},
                          on_request_done);
    }
    submit(c, rc);
}

void etcdraft_member_read(struct etcdraft_member *m, etcdraft_member_done *done,
                          void *ctx)
{
    struct call *c = new_call(m, done, ctx);

    request_init(&c->req, REQUEST_READ, on_request_done);
    submit(c, check_node(m));
}

void etcdraft_member_add(struct etcdraft_member *m, uint64_t id,
                         const char *address, etcdraft_member_done *done,
                         void *ctx)
{
    struct call *c = new_call(m, done, ctx);
    char *url = address == NULL ? NULL : member_url(m, text_bytes(address));
    int rc = check_node(m);

    if (rc == 0 && (id == 0 || id >= RAFT_LOCAL_APPLY_THREAD || url == NULL)) {
        rc = ERR_INVALID;
    }
    if (rc == 0) {
        raftnode_init_member(m->host.node, &c->req, REQUEST_ADD_MEMBER, id, url,
                             on_request_done);
    }
    xfree(url);
    submit(c, rc);
}

void etcdraft_member_remove(struct etcdraft_member *m, uint64_t id,
                            etcdraft_member_done *done, void *ctx)
{
    struct call *c = new_call(m, done, ctx);
    int rc = check_node(m);

    if (rc == 0) {
        raftnode_init_member(m->host.node, &c->req, REQUEST_REMOVE_MEMBER, id,
                             NULL, on_request_done);
    }
    submit(c, rc);
}

/* --- the list of members --- */

/* Return the state of the member, or NULL. */
static const struct member_state *find_state(const struct members_state *st,
                                             uint64_t id)
{
    for (size_t i = 0; i < st->n; i++) {
        if (st->items[i].id == id) {
            return &st->items[i];
        }
    }
    return NULL;
}

const struct etcdraft_member_info *
etcdraft_member_list(struct etcdraft_member *m, size_t position)
{
    const struct raftnode *rn = m->host.node;
    const struct member_state *is;
    struct members_state st;
    struct roster_member r;

    if (check_node(m) < 0 || position >= roster_size(raftnode_roster(rn))) {
        return NULL;
    }
    r = roster_at(raftnode_roster(rn), position);
    members_get_state(rn, &st);
    is = find_state(&st, r.id);
    m->info = (struct etcdraft_member_info){
        .id = r.id,
        .address = r.url == NULL ? "" : strstr(r.url, "://") + 3,
        .leads = r.id == raftnode_leader(rn),
        .votes = !raftnode_is_learner(rn, r.id),
        .is_ready = is != NULL && is->lacks == MEMBER_LACKS_NOTHING,
        .may_stop = is != NULL && is->may_restart,
    };
    members_state_release(&st);
    return &m->info;
}
