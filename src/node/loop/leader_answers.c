/* Keeps responses in rn->answers until the leader can answer their questions
 * (see leader_answers.h). It is safe to drop a response, because the member
 * repeats its read after a timeout or when the leader changes. */

#include "src/node/loop/leader_answers.h"

#include "src/base/alloc.h"
#include "src/node/state.h"

struct held_answer {
    struct list link;
    struct raft_message m;
};

static struct bytes context_of(const struct raft_message *m)
{
    ASSERT(m->type == RAFT_MSG_READ_INDEX_RESP);
    return raft_entry_data(m->entries.items[0]);
}

static bool can_answer(const struct raftnode *rn, const struct raft_message *m)
{
    return rn->applied >= m->index && !rn->applying.is_half_done;
}

static bool ask_machine(struct raftnode *rn, const struct raft_message *m,
                        uint8_t answer[MACHINE_ANSWER_SIZE])
{
    return rn->machine.answer(rn->machine.ctx, reads_question(context_of(m)),
                              answer);
}

static void add_answer(struct raftnode *rn, struct raft_message *m)
{
    uint8_t answer[MACHINE_ANSWER_SIZE];
    uint8_t out[READ_ANSWER_SIZE];
    bool is_answered = ask_machine(rn, m, answer);

    /* If we have no answer yet, we send an index that we have not applied. The
     * other node then waits for one more entry before it asks again. */
    reads_put_answer(context_of(m), answer, rn->applied + !is_answered, out);
    raft_entry_unref(m->entries.items[0]);
    m->entries.items[0] =
        raft_entry_new(RAFT_ENTRY_NORMAL, (struct bytes){out, sizeof(out)});
}

static void hold_response(struct raftnode *rn, const struct raft_message *m)
{
    struct held_answer *held = xcalloc(1, sizeof(*held));

    raft_message_copy(&held->m, m);
    list_push_back(&rn->answers.held, &held->link);
    rn->answers.n++;
}

static void free_response(struct raftnode *rn, struct held_answer *held)
{
    list_remove(&held->link);
    rn->answers.n--;
    raft_message_release(&held->m);
    xfree(held);
}

bool answers_fill_in(struct raftnode *rn, struct raft_message *m)
{
    uint8_t discarded[MACHINE_ANSWER_SIZE];

    if (reads_question(context_of(m)).data == nullptr) {
        return true;
    }
    if (can_answer(rn, m)) {
        add_answer(rn, m);
        return true;
    }
    /* The question may renew a lease. Pass it to the state machine now as well,
     * so that the lease does not expire while the response waits. */
    (void)ask_machine(rn, m, discarded);
    if (rn->answers.n < PENDING_READS_MAX) {
        hold_response(rn, m);
    }
    raft_message_release(m);
    return false;
}

void answers_send_held(struct raftnode *rn)
{
    list_for_each_safe (it, &rn->answers.held) {
        struct held_answer *held = container_of(it, struct held_answer, link);
        bool still_leads = raftnode_is_leader(rn) && held->m.term == rn->term;

        if (still_leads) {
            if (!can_answer(rn, &held->m)) {
                return;
            }
            add_answer(rn, &held->m);
            rn->peers.send(rn->peers.ctx, &held->m, 1);
        }
        free_response(rn, held);
    }
}

void answers_release(struct raftnode *rn)
{
    list_for_each_safe (it, &rn->answers.held) {
        free_response(rn, container_of(it, struct held_answer, link));
    }
}
