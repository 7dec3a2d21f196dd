/* Goal: a request with a name that is not UTF-8 is refused, but such names and
 * long passwords work if they were stored. Method: as in test_auth.c. */

#include "src/kv/users.h"
#include "src/node/state.h"
#include "tests/unit/etcdapi/logins.h"

static void delete_user(struct etcd_rig *rig, const char *name)
{
    Etcd__AuthNameRequest m = ETCD__AUTH_NAME_REQUEST__INIT;

    m.name = str(name);
    (void)rig_answer(rig_call(rig, 1, "Auth", "UserDelete", &m.base));
}

TEST(test_texts_that_are_not_utf8_are_refused)
{
    struct etcd_rig *rig = RIG(.n = 1);
    Etcd__AuthUserAddRequest user = ETCD__AUTH_USER_ADD_REQUEST__INIT;
    Etcd__MemberAddRequest member = ETCD__MEMBER_ADD_REQUEST__INIT;
    char *url = str("http://a:1/\xff");

    user.name = str("m\xfcller");
    user.password = str("word");
    member.n_peerurls = 1;
    member.peerurls = &url;
    rig_expect_error(rig_call(rig, 1, "Auth", "UserAdd", &user.base),
                     RPC_INTERNAL, NO_UTF8);
    user.name = str("m\xc3\xbcller");
    (void)rig_answer(rig_call(rig, 1, "Auth", "UserAdd", &user.base));
    rig_expect_error(rig_call(rig, 1, "Cluster", "MemberAdd", &member.base),
                     RPC_INTERNAL, NO_UTF8);
    /* Keys can consist of any bytes. */
    (void)rig_put(rig, 1, "\xff", "\xff", 0);
}

static void on_done(struct request *req, int rc)
{
    (void)req;
    assert_int_equal(rc, 0);
}

/* etcd up to 3.5.9 accepted passwords of more than 72 bytes. The hash is that
 * of 100 times the letter a. */
TEST(test_long_password_that_was_set_in_etcd)
{
    struct etcd_rig *rig = RIG(.n = 1);
    struct raftnode *rn = rig->c->nodes[1].node;
    struct command c = {
        .kind = COMMAND_AUTH,
        .auth = {.kind = AUTH_USER_ADD,
                 .name = text_bytes("bob"),
                 .secret = text_bytes("$2a$04$bJ8RBdjJFY6Iku.IVABpde7.ES8Il4"
                                      "LnTOIxOhBwp2bW0Mdfo.1Yu")}};
    struct kv_request req = {0};
    char word[101] = {0};

    (void)rig_put(rig, 1, "a", "", 0);
    kv_request_command(rn, &req, &c, on_done);
    raftnode_submit(rn, &req.base);
    rig_run(rig, 1);
    turn_on(rig);
    memset(word, 'a', 100);
    log_in(rig, 1, "bob", word);
    word[71] = 'b';
    rig_expect_error(authenticate(rig, 1, "bob", word), RPC_INVALID_ARGUMENT,
                     FAILED);
    word[71] = 'a';
    word[71 + 1] = '\0';
    log_in(rig, 1, "bob", word);
}

/* Release 0.4 has stored such a name. Lists show it, and it can be deleted as
 * it is shown. */
TEST(test_stored_name_that_is_not_utf8)
{
    struct etcd_rig *rig = RIG(.n = 1);
    struct raftnode *rn = rig->c->nodes[1].node;
    struct command c = {.kind = COMMAND_AUTH,
                        .auth = {.kind = AUTH_USER_ADD,
                                 .name = text_bytes("m\xfcller"),
                                 .no_password = true}};
    struct kv_request req = {0};

    (void)rig_put(rig, 1, "a", "", 0);
    kv_request_command(rn, &req, &c, on_done);
    raftnode_submit(rn, &req.base);
    rig_run(rig, 1);
    add_user(rig, "ann", "word");

    Etcd__AuthUserListResponse *r = rig_answer(simple(rig, 1, "UserList"));
    assert_int_equal(r->n_users, 2);
    assert_string_equal(r->users[1], "m\\xfcller");
    delete_user(rig, "m\\xfcller");
    r = rig_answer(simple(rig, 1, "UserList"));
    assert_int_equal(r->n_users, 1);
    assert_string_equal(r->users[0], "ann");
}

/* rpc_has_valid_strings checks only the strings of the request itself. */
TEST(test_no_request_has_strings_in_nested_messages)
{
    const struct etcd_rig *rig = RIG(.n = 1);

    for (const struct rpc_service *s = rig->services[1].table; s->name != NULL;
         s++) {
        for (const struct rpc_method *m = s->methods; m->name != NULL; m++) {
            for (unsigned i = 0; i < m->request->n_fields; i++) {
                const ProtobufCFieldDescriptor *f = &m->request->fields[i];
                const ProtobufCMessageDescriptor *inner =
                    f->type == PROTOBUF_C_TYPE_MESSAGE ? f->descriptor : NULL;

                for (unsigned k = 0; inner != NULL && k < inner->n_fields;
                     k++) {
                    assert_int_not_equal(inner->fields[k].type,
                                         PROTOBUF_C_TYPE_STRING);
                }
            }
        }
    }
}

/* A field with the number of a string, but sent as a number, has no bytes. */
TEST(test_string_sent_as_a_number)
{
    static const uint8_t name_is_1[] = {0x08, 1};

    assert_true(
        rpc_has_valid_strings(&etcd__auth_role_request__descriptor,
                              (struct bytes){name_is_1, sizeof(name_is_1)}));
}
