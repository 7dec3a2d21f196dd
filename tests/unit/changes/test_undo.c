/* Goal: an undo reverts exactly the changes since a moment, in one transaction,
 * under the condition that nobody else has written the keys in the meantime.
 * Method: a node in this process, and connections in memory. */

#include "tests/unit/changes/history.h"

/* --- undo --- */

TEST(test_undo)
{
    static const char lines[] =
        "{\"revision\":7,\"key\":\"/p/1\",\"before\":\"new\","
        "\"value\":\"a\"}\n"
        "{\"revision\":8,\"key\":\"/p/2\",\"value\":\"b\"}\n"
        "{\"revision\":9,\"key\":\"/p/4\",\"before\":\"d\"}\n";
    const struct raw_answer *a;

    put("/p/1", "a");
    put("/p/2", "b");
    put("/p/3", "c");
    put("/q", "q"); /* revision 5 */
    put("/q", "new");
    put("/p/1", "new");
    delete_all("/p/2", "");
    put("/p/4", "d"); /* revision 9 */
    put("/p/3", "x");
    put("/p/3", "c"); /* revision 11, with the old value */
    put("/p/5", "e");
    delete_all("/p/5", "");
    a = expect(UNDO "X-Undo-To: 5\r\n" DRY_RUN E, 200, lines);
    assert_string_equal(raw_field(a, "X-Revision"), "13");
    assert_string_equal(raw_field(a, "X-Parts"), "1");
    expect_pair("/p/1", "new", 0);
    a = expect(UNDO "X-Undo-To: 5\r\nX-Revision: 13\r\n" E, 200, lines);
    assert_string_equal(raw_field(a, "X-Revision"), "14");
    assert_int_equal(kvstore_revision(store_of()), 14);
    expect_pair("/p/1", "a", 0);
    expect_pair("/p/2", "b", 0);
    expect_pair("/p/3", "c", 0);
    expect_pair("/p/4", NULL, 0);
    expect_pair("/q", "new", 0);

    /* An undo is a change that can be undone. */
    expect(UNDO "X-Undo-To: 13\r\n" E, 200,
           "{\"revision\":14,\"key\":\"/p/1\",\"before\":\"a\","
           "\"value\":\"new\"}\n"
           "{\"revision\":14,\"key\":\"/p/2\",\"before\":\"b\"}\n"
           "{\"revision\":14,\"key\":\"/p/4\",\"value\":\"d\"}\n");
    expect_pair("/p/1", "new", 0);
    expect_pair("/p/2", NULL, 0);
    a = expect(UNDO "X-Undo-To: 13\r\n" E, 200, "");
    assert_string_equal(raw_field(a, "X-Parts"), "0");
    assert_int_equal(kvstore_revision(store_of()), 15);
}

/* curl encodes the name of this folder. The answer has the keys in all
 * spellings of the folder, and no others. */
TEST(test_folder_with_aliases)
{
    put("/%c3%9f/1", "a");
    put("/\xc3\x9f/2", "b");
    put("/%c4%81/3", "c");
    expect("GET /%C3%9F/ HTTP/1.1\r\n" H LINES "X-Since: 1\r\n" E, 200,
           "{\"revision\":2,\"key\":\"/%c3%9f/1\",\"value\":\"a\"}\n"
           "{\"revision\":3,\"key\":\"/\xc3\x9f/2\",\"value\":\"b\"}\n");
    expect("POST /%C3%9F/ HTTP/1.1\r\n" H "X-Undo-To: 1\r\n" E, 200,
           "{\"revision\":2,\"key\":\"/%c3%9f/1\",\"before\":\"a\"}\n"
           "{\"revision\":3,\"key\":\"/\xc3\x9f/2\",\"before\":\"b\"}\n");
    expect_pair("/%c3%9f/1", NULL, 0);
    expect_pair("/\xc3\x9f/2", NULL, 0);
    expect_pair("/%c4%81/3", "c", 0);
}

TEST(test_undo_of_one_key)
{
    put("/p", "a");
    put("/p", "b");
    put("/pot", "c");
    put("/p/1", "d"); /* revision 5 */
    expect(
        UNDO "X-Undo-Key-To: 2\r\nX-Until: 5\r\n" DRY_RUN E, 200,
        "{\"revision\":3,\"key\":\"/p\",\"before\":\"b\",\"value\":\"a\"}\n");
    expect(
        UNDO "X-Undo-Key-To: 2\r\n" E, 200,
        "{\"revision\":3,\"key\":\"/p\",\"before\":\"b\",\"value\":\"a\"}\n");
    expect(UNDO "X-Undo-Key-To: 2\r\nX-Prefix: {\"key\":\"\"}\r\n" E, 200, "");
    expect_pair("/p", "a", 0);
    expect_pair("/pot", "c", 0);
    expect_pair("/p/1", "d", 0);
}

/* A path finds its key in any spelling, but X-Prefix is taken literally. */
TEST(test_undo_of_one_key_with_aliases)
{
    put("/\xc3\x9f", "a");
    put("/\xc3\x9fx", "b");
    expect(UNDO "X-Undo-Key-To: 1\r\nX-Prefix: {\"key\":\"/%C3%9F\"}\r\n" E,
           200, "");
    expect("POST /%C3%9F HTTP/1.1\r\n" H "X-Undo-Key-To: 1\r\n" E, 200,
           "{\"revision\":2,\"key\":\"/\xc3\x9f\",\"before\":\"a\"}\n");
    expect_pair("/\xc3\x9fx", "b", 0);
}

/* The prefix could also be the id of a member. */
TEST(test_undo_of_a_number)
{
    put("/3", "a");
    put("/3", "b");
    expect("POST /3 HTTP/1.1\r\n" H "X-Undo-To: 2\r\n" E, 200,
           "{\"revision\":3,\"key\":\"/3\",\"before\":\"b\","
           "\"value\":\"a\"}\n");
}

TEST(test_undo_and_leases)
{
    int64_t id;
    struct kv_pair pair;

    grant(7, 70);
    grant(8, 80);
    put_leased("/p/1", "a", 7);
    put_leased("/p/2", "b", 8);
    put_leased("/p/3", "c", 8);
    put_with_ttl("/p/4", "d", 40);
    put("/p/5", "e"); /* revision 6 */
    assert_true(kvstore_get_pair(store_of(), text_bytes("/p/4"), &pair));
    id = pair.numbers.lease;
    put("/p/1", "x");
    end_lease(8);
    grant(9, 90);
    put_leased("/p/3", "c", 9); /* by a client that has restarted */
    txn((struct txn_op){.kind = TXN_OP_PUT,
                        .put = {.key = text_bytes("/p/4"),
                                .value = text_bytes("x"),
                                .ignore_lease = true}});
    put_leased("/p/5", "e", 9);
    expect(UNDO "X-Undo-To: 6\r\n" E, 200,
           "{\"revision\":7,\"key\":\"/p/1\",\"before\":\"x\","
           "\"value\":\"a\",\"ttl\":70}\n"
           "{\"revision\":10,\"key\":\"/p/4\",\"before\":\"x\","
           "\"value\":\"d\",\"ttl\":40}\n");
    expect_pair("/p/1", "a", 7);
    expect_pair("/p/2", NULL, 0); /* it was deleted with its lease */
    expect_pair("/p/3", "c", 9);
    expect_pair("/p/4", "d", id);
    expect_pair("/p/5", "e", 9); /* it has a holder now */
}

/* Send an undo, and stop when the node has read the keys. */
static void undo_half(const char *request)
{
    r->is_held = true;
    api_dial(&end, SIZE_MAX);
    api_send(&end, request);
    sim_settle(r->c);
    assert_int_equal(end.got.len, 0);
}

static void go_on(void)
{
    r->is_held = false;
    api_pass(0);
}

TEST(test_somebody_writes_meanwhile)
{
    put("/p/1", "a");
    put("/p/2", "b");
    delete_all("/p/", "/q");
    undo_half(UNDO "X-Undo-To: 3\r\nX-Revision: 4\r\n" E);
    put("/p/2", "theirs");
    go_on();
    assert_int_equal(count("HTTP/1.1 412 "), 1);
    assert_int_equal(count("review the changes"), 1);
    expect_pair("/p/1", NULL, 0);
    expect_pair("/p/2", "theirs", 0);
    api_release(&end);

    /* Without X-Revision, the undo also reverts the other client's write, and
     * the answer shows that. */
    undo_half(UNDO "X-Undo-To: 3\r\n" E);
    put("/p/2", "others");
    go_on();
    assert_int_equal(count("\"before\":\"others\",\"value\":\"b\""), 1);
    expect_pair("/p/1", "a", 0);
    expect_pair("/p/2", "b", 0);
}

/* Keys whose lease has expired are marked, unlike those that a client has
 * deleted, or whose lease it has revoked. */
TEST(test_expired_keys)
{
    r->c->nodes[1].wall_s = T0;
    grant(7, 70);
    put_leased("/p/lock", "a", 7);
    grant(8, 70);
    put_leased("/p/other", "b", 8);
    expire_lease(7);
    end_lease(8);
    expect(GET "X-Since: 3\r\n" E, 200,
           "{\"time\":\"2025-12-22T12:03:20Z\",\"revision\":4,\"key\":\"/p/"
           "lock\",\"before\":\"a\","
           "\"expired\":true}\n"
           "{\"time\":\"2025-12-22T12:03:20Z\",\"revision\":5,\"key\":\"/p/"
           "other\",\"before\":\"b\"}\n");
}

/* A lease ends between the reading of the keys and the undo. */
TEST(test_lease_ends_meanwhile)
{
    grant(7, 70);
    put_leased("/p/1", "a", 7);
    delete_all("/p/", "/q");
    undo_half(UNDO "X-Undo-To: 2\r\n" E);
    end_lease(7);
    go_on();
    assert_int_equal(count("HTTP/1.1 200 "), 1);
    assert_int_equal(count("/p/1"), 0);
    expect_pair("/p/1", NULL, 0);
}

/* By now another client has the lock, and a new client is registered. */
TEST(test_keys_of_clients_are_left_alone)
{
    grant(7, 70);
    put_leased("/p/lock", "a", 7);
    put_with_ttl("/p/alive", "a", 40); /* revision 3 */
    end_lease(7);
    grant(9, 90);
    put_leased("/p/lock", "b", 9);
    put_leased("/p/new", "b", 9);
    delete_all("/p/alive", "/p/b");
    expect(UNDO "X-Undo-To: 3\r\n" E, 200, "");
    expect_pair("/p/lock", "b", 9);
    expect_pair("/p/new", "b", 9);
    expect_pair("/p/alive", NULL, 0);
}

/* A client has granted a lease with the id of one that had ended. The new lease
 * has nothing to do with the old keys. */
TEST(test_undo_and_a_lease_id_that_is_used_again)
{
    grant(7, 70);
    put_leased("/p/1", "a", 7);
    put("/p/1", "x");
    end_lease(7);
    grant(7, 5);
    expect(UNDO "X-Undo-To: 2\r\n" E, 200, "");
    expect_pair("/p/1", "x", 0);
}

/* The lease of a client can continue after the client has released a lock. */
TEST(test_released_lock)
{
    grant(7, 70);
    put_leased("/p/lock", "a", 7);
    delete_all("/p/lock", "/p/m");
    expect(UNDO "X-Undo-To: 2\r\n" E, 200, "");
    expect_pair("/p/lock", NULL, 0);
}

TEST(test_keys_that_change_all_the_time)
{
    put("/p", "a");
    put("/p", "b");
    undo_half(UNDO "X-Undo-To: 2\r\n" E);
    for (int i = 0; i < 30; i++) {
        (void)sim_put(r->c, 1, "/p", "c");
        (void)httpapi_turn(r->api);
        sim_settle(r->c);
    }
    go_on();
    assert_int_equal(count("HTTP/1.1 412 "), 1);
    assert_int_equal(count("change all the time"), 1);
    expect_pair("/p", "c", 0);
}

/* --- undo of one author --- */

#define BY "X-Since: 3\r\nX-Undo-By: "

static void put_as(const char *author, const char *key, const char *value)
{
    struct txn_op op = {
        .kind = TXN_OP_PUT,
        .put = {.key = text_bytes(key), .value = text_bytes(value)}};

    command(&(struct command){.kind = COMMAND_TXN,
                              .author = text_bytes(author),
                              .txn = {.success = {&op, 1}}});
}

static void delete_as(const char *author, const char *key)
{
    struct txn_op op = {.kind = TXN_OP_DELETE,
                        .delete = {.key = text_bytes(key)}};

    command(&(struct command){.kind = COMMAND_TXN,
                              .author = text_bytes(author),
                              .txn = {.success = {&op, 1}}});
}

/* The keys that somebody else has written later are kept and listed. If the
 * author has overwritten them again, the value of the other one returns. */
TEST(test_undo_of_an_author)
{
    static const char lines[] =
        "{\"time\":\"2025-12-22T12:03:20Z\",\"revision\":4,\"key\":\"/p/1\","
        "\"before\":\"bad\",\"value\":\"a\",\"by\":\"a script\"}\n"
        "{\"time\":\"2025-12-22T12:03:20Z\",\"revision\":6,\"key\":\"/p/2\","
        "\"value\":\"good\",\"by\":\"ben\",\"kept\":true}\n"
        "{\"time\":\"2025-12-22T12:03:20Z\",\"revision\":10,\"key\":\"/p/3\","
        "\"before\":\"bad\",\"value\":\"good\",\"by\":\"a script\"}\n"
        "{\"time\":\"2025-12-22T12:03:20Z\",\"revision\":12,\"key\":\"/p/5\","
        "\"before\":\"bad\",\"by\":\"a script\"}\n"
        "{\"time\":\"2025-12-22T12:03:20Z\",\"revision\":14,\"key\":\"/p/6\","
        "\"by\":\"ben\",\"kept\":true}\n";

    r->c->nodes[1].wall_s = T0;
    put_as("a script", "/p/1", "a");
    put_as("a script", "/p/6", "a"); /* revision 3 */
    put_as("a script", "/p/1", "bad");
    put_as("a script", "/p/2", "bad");
    put_as("ben", "/p/2", "good");
    put_as("a script", "/p/3", "bad");
    put_as("ben", "/p/3", "good");
    put_as("ben", "/p/4", "good");
    put_as("a script", "/p/3", "bad");
    put_as("ben", "/q", "good");
    put_as("a script", "/p/5", "bad");
    put_as("a script", "/p/6", "bad");
    delete_as("ben", "/p/6"); /* revision 14 */
    expect(UNDO BY "a script\r\n" DRY_RUN E, 200, lines);
    expect(UNDO BY "{\"by_base64\":\"YSBzY3JpcHQ=\"}\r\n" DRY_RUN E, 200,
           lines);
    expect(UNDO BY "a scrip\r\n" E, 200, "");
    expect(UNDO BY "-\r\n" E, 200, "");
    assert_int_equal(kvstore_revision(store_of()), 14);
    expect(UNDO BY "a script\r\nX-Revision: 14\r\n" E, 200, lines);
    assert_int_equal(kvstore_revision(store_of()), 15);
    expect_pair("/p/1", "a", 0);
    expect_pair("/p/2", "good", 0);
    expect_pair("/p/3", "good", 0);
    expect_pair("/p/4", "good", 0);
    expect_pair("/p/5", NULL, 0);
    expect_pair("/p/6", NULL, 0);
}

/* Keys that were written after the period are kept and listed. */
TEST(test_undo_of_a_period)
{
    static const char by_anna[] =
        "{\"time\":\"2025-12-22T12:03:20Z\",\"revision\":4,\"key\":\"/p/1\","
        "\"before\":\"bad\",\"value\":\"a\",\"by\":\"anna\"}\n"
        "{\"time\":\"2025-12-22T12:03:20Z\",\"revision\":6,\"key\":\"/p/3\","
        "\"before\":\"bad\",\"by\":\"anna\"}\n";

    r->c->nodes[1].wall_s = T0;
    put("/p/1", "a");
    put("/p/2", "a"); /* revision 3 */
    put_as("anna", "/p/1", "bad");
    put_as("ben", "/p/2", "bad");
    put_as("anna", "/p/3", "bad"); /* revision 6 */
    put_as("ben", "/p/2", "good");
    put_as("ben", "/p/4", "good");
    expect(UNDO BY "anna\r\nX-Until: 6\r\n" DRY_RUN E, 200, by_anna);
    expect(UNDO "X-Since: 3\r\nX-Until: 6\r\n" E, 200,
           "{\"time\":\"2025-12-22T12:03:20Z\",\"revision\":4,"
           "\"key\":\"/p/1\",\"before\":\"bad\",\"value\":\"a\","
           "\"by\":\"anna\"}\n"
           "{\"time\":\"2025-12-22T12:03:20Z\",\"revision\":7,"
           "\"key\":\"/p/2\",\"value\":\"good\",\"by\":\"ben\","
           "\"kept\":true}\n"
           "{\"time\":\"2025-12-22T12:03:20Z\",\"revision\":6,"
           "\"key\":\"/p/3\",\"before\":\"bad\",\"by\":\"anna\"}\n");
    expect_pair("/p/1", "a", 0);
    expect_pair("/p/2", "good", 0);
    expect_pair("/p/3", NULL, 0);
    expect_pair("/p/4", "good", 0);
}

/* An undo that was taken back does not count as a later change, however often
 * that happens. */
TEST(test_undo_after_it_was_taken_back)
{
    r->c->nodes[1].wall_s = T0;
    put("/p/changed", "a");
    put("/p/deleted", "a"); /* revision 3 */
    put_as("anna", "/p/changed", "bad");
    put_as("ben", "/p/changed", "good");
    put_as("anna", "/p/changed", "bad");
    delete_as("anna", "/p/deleted");
    put_as("anna", "/p/new", "bad"); /* revision 8 */
    for (int i = 0; i < 3; i++) {
        char back[128];

        (void)snprintf(back, sizeof(back), UNDO "X-Undo-To: %d\r\n" E,
                       8 + 2 * i);
        assert_int_equal(api_ask(UNDO BY "anna\r\n" E)->status, 200);
        expect_pair("/p/changed", "good", 0);
        expect_pair("/p/deleted", "a", 0);
        expect_pair("/p/new", NULL, 0);
        assert_int_equal(api_ask(back)->status, 200);
        expect_pair("/p/changed", "bad", 0);
        expect_pair("/p/deleted", NULL, 0);
        expect_pair("/p/new", "bad", 0);
    }
}

/* Other ways back to the author's value are decisions of somebody else. */
TEST(test_same_value_by_somebody_else_is_kept)
{
    static const char *const later[] = {"b", "bb", "cb", "abb", "cbab", "acab"};

    r->c->nodes[1].wall_s = T0;
    put("/q", "a");
    put("/q", "a"); /* revision 3 */
    for (size_t i = 0; i < ARRAY_LEN(later); i++) {
        put_as("ben", "/p/1", "a");
        put_as("anna", "/p/1", "b");
        for (const char *c = later[i]; *c != '\0'; c++) {
            put_as("ben", "/p/1", (char[]){*c, '\0'});
        }
        assert_int_equal(api_ask(UNDO BY "anna\r\n" E)->status, 200);
        expect_pair("/p/1", "b", 0);
    }
}

/* A key that has expired is restored if the author had given it its TTL. */
TEST(test_undo_of_an_author_and_leases)
{
    r->c->nodes[1].wall_s = T0;
    grant(7, 70);
    put("/p/1", "a"); /* revision 2 */
    put("/p/2", "a"); /* revision 3 */
    put_leased("/p/1", "bad", 7);
    expire_lease(7);
    put_as("ben", "/p/2", "b");
    expect(UNDO BY "-\r\n" E, 200,
           "{\"time\":\"2025-12-22T12:03:20Z\",\"revision\":5,\"key\":\"/p/1\","
           "\"value\":\"a\"}\n");
    expect_pair("/p/1", "a", 0);
    expect_pair("/p/2", "b", 0);
}

/* Somebody writes a key after the undo has read it: the key is kept. */
TEST(test_good_write_during_the_undo_of_an_author)
{
    r->c->nodes[1].wall_s = T0;
    put_as("anna", "/p/1", "a");
    put_as("anna", "/p/2", "a"); /* revision 3 */
    put_as("anna", "/p/1", "bad");
    put_as("anna", "/p/2", "bad");
    undo_half(UNDO BY "anna\r\n" E);
    put_as("ben", "/p/2", "good");
    go_on();
    assert_int_equal(count("HTTP/1.1 200 "), 1);
    assert_int_equal(count("\"by\":\"ben\",\"kept\":true"), 1);
    expect_pair("/p/1", "a", 0);
    expect_pair("/p/2", "good", 0);
}

/* The times and authors of changes are lost when an earlier release leads. */
TEST(test_undo_without_known_authors)
{
    put("/p", "a");
    put("/p", "b");
    put("/p", "c");
    expect_error(UNDO BY "-\r\n" E, 410, "authors are only known");
    expect_pair("/p", "c", 0);
    expect(UNDO "X-Since: 4\r\nX-Undo-By: -\r\n" E, 200, "");
}

/* --- more than one transaction --- */

static void put_large_values(unsigned n)
{
    static char value[900001];
    char key[20];

    memset(value, 'v', sizeof(value) - 1);
    for (unsigned i = 0; i < n; i++) {
        (void)snprintf(key, sizeof(key), "/p/%02u", i);
        put(key, value);
    }
}

/* With this data limit, ten values are too heavy for one transaction. */
static void put_many(unsigned n)
{
    kvstore_set_max_data(machine_of(r->c->nodes[1].node)->store, 128 * MiB);
    put_large_values(n);
}

TEST(test_staged_parts_are_one_revision)
{
    put_large_values(20);
    delete_all("/p/", "/q"); /* revision 22 */
    api_dial(&end, 1000);
    api_send(&end, UNDO "X-Undo-To: 21\r\n" E);
    assert_int_equal(kvstore_len(store_of()), 20);
    read_all();
    assert_int_equal(count("X-Revision: 23\r\nX-Parts: 1\r\n"), 1);
    assert_int_equal(count("{\"revision\":"), 20);
    assert_int_equal(count("\r\n0\r\n\r\n"), 1);
    assert_int_equal(kvstore_revision(store_of()), 23);
}

/* Somebody writes a key whose part is staged already. */
TEST(test_conflict_stages_all_parts_again)
{
    put_large_values(20);
    delete_all("/p/", "/q"); /* revision 22 */
    undo_half(UNDO "X-Undo-To: 21\r\n" E);
    while (kvstore_data_bytes(store_of()) == 0) {
        (void)httpapi_turn(r->api);
        sim_settle(r->c);
    }
    assert_int_equal(kvstore_len(store_of()), 0);
    put("/p/00", "theirs");
    go_on();
    read_all();
    assert_int_equal(kvstore_revision(store_of()), 24);
    assert_int_equal(kvstore_len(store_of()), 20);
    assert_int_equal(count("{\"revision\":"), 20);
    assert_int_equal(count("\"before\":\"theirs\""), 1);
}

/* Nine values of this size fit into one part. */
TEST(test_undo_in_parts)
{
    uint64_t revision;

    put_many(20);
    delete_all("/p/", "/q");
    revision = kvstore_revision(store_of());
    api_dial(&end, SIZE_MAX);
    api_send(&end, UNDO "X-Undo-To: 21\r\n" E);
    read_all();
    assert_int_equal(count("X-Parts: 3\r\n"), 1);
    assert_int_equal(count("{\"revision\":"), 20);
    assert_int_equal(kvstore_revision(store_of()), revision + 3);
    assert_int_equal(kvstore_len(store_of()), 20);
}

/* A part is done, and others write to its keys and to keys of a later part.
 * Only the later part reverts such a write. */
TEST(test_conflict_in_a_later_part)
{
    put_many(20);
    delete_all("/p/", "/q");
    api_dial(&end, 1000);
    api_send(&end, UNDO "X-Undo-To: 21\r\n" E);
    assert_int_equal(kvstore_len(store_of()), 9);
    put("/p/00", "theirs");
    put("/p/10", "theirs");
    read_all();
    assert_int_equal(kvstore_len(store_of()), 20);
    assert_int_equal(count("\"before\":\"theirs\""), 1);
    assert_int_equal(count("\r\n0\r\n\r\n"), 1);
    expect_pair("/p/00", "theirs", 0);
}

/* Begin an undo of three parts whose client stops reading after the first. */
static void write_first_part(const char *request)
{
    put_many(20);
    delete_all("/p/", "/q"); /* revision 22 */
    api_dial(&end, 1000);
    api_send(&end, request);
    assert_int_equal(kvstore_len(store_of()), 9);
}

static void expect_end_despite_conflict(void)
{
    put("/p/10", "theirs");
    read_all();
    assert_int_equal(kvstore_len(store_of()), 20);
    assert_int_equal(count("\"value\":\"theirs\",\"kept\":true"), 1);
    assert_int_equal(count("\r\n0\r\n\r\n"), 1);
    expect_pair("/p/10", "theirs", 0);
}

static void compact_all(void)
{
    machine_of(r->c->nodes[1].node)->retention.bytes = MiB;
    command(&(struct command){.kind = COMMAND_COMPACTION,
                              .compact_to = kvstore_revision(store_of())});
}

TEST(test_undo_outlasts_the_history)
{
    write_first_part(UNDO "X-Undo-To: 21\r\n" E);
    compact_all();
    expect_end_despite_conflict();
}

TEST(test_undo_of_an_author_outlasts_the_history)
{
    r->c->nodes[1].wall_s = T0;
    put_many(20);
    for (unsigned i = 0; i < 20; i++) {
        char key[20];

        (void)snprintf(key, sizeof(key), "/p/%02u", i);
        put_as("anna", key, "bad");
    }
    api_dial(&end, 1000);
    api_send(&end, UNDO "X-Since: 21\r\nX-Undo-By: anna\r\n" E);
    compact_all();
    put_as("ben", "/q", "");
    read_all();
    assert_int_equal(count("\"before\":\"bad\""), 20);
}

TEST(test_confirmed_undo_finishes_after_a_conflict)
{
    write_first_part(UNDO "X-Undo-To: 21\r\nX-Revision: 22\r\n" E);
    expect_end_despite_conflict();
}

TEST(test_one_large_undo_at_a_time)
{
    write_first_part(UNDO "X-Undo-To: 21\r\n" E);
    expect_error(UNDO "X-Undo-To: 21\r\n" E, 503, "another large undo");
    put("/q", "small");
    expect("POST /q HTTP/1.1\r\n" H "X-Undo-To: 21\r\n" E, 200,
           "{\"revision\":24,\"key\":\"/q\",\"before\":\"small\"}\n");
    api_release(&end);
    go_on();
    api_dial(&end, SIZE_MAX);
    api_send(&end, UNDO "X-Undo-To: 21\r\n" E);
    read_all();
    assert_int_equal(kvstore_len(store_of()), 20);
}

static void pass_ticks(unsigned n)
{
    for (unsigned i = 0; i < n; i++) {
        sim_run(r->c, 1);
        api_pass(0);
    }
}

/* No response would show that the undo reverts a later write, so it is kept. */
TEST(test_undo_outlasts_its_client)
{
    write_first_part(UNDO "X-Undo-To: 21\r\n" E);
    put("/p/10", "theirs");
    api_release(&end);
    go_on();
    assert_int_equal(kvstore_len(store_of()), 20);
    expect_pair("/p/10", "theirs", 0);
}

TEST(test_stalled_client_blocks_no_undo)
{
    write_first_part(UNDO "X-Undo-To: 21\r\n" E);
    pass_ticks(100);
    assert_int_equal(kvstore_len(store_of()), 20);
    assert_false(machine_of(r->c->nodes[1].node)->has_large_undo);
    assert_int_equal(count("\r\n0\r\n\r\n"), 0);
}

TEST(test_part_is_repeated_after_a_timeout)
{
    struct raftnode *node = r->c->nodes[1].node;

    write_first_part(UNDO "X-Undo-To: 21\r\n" E);
    node->holds_clients = true;
    read_all();
    pass_ticks(2 * (unsigned)node->cfg.request_timeout_ticks);
    assert_int_equal(kvstore_len(store_of()), 9);
    node->holds_clients = false;
    pass_ticks(10);
    read_all();
    assert_int_equal(kvstore_len(store_of()), 20);
    assert_int_equal(count("{\"revision\":"), 20);
    assert_int_equal(count("\r\n0\r\n\r\n"), 1);
}

/* Let the next part wait in the node, and deny it. The leader does that if a
 * lease of the part has got a key of another user in the meantime. */
static void deny_next_part(void)
{
    struct raftnode *node = r->c->nodes[1].node;

    node->holds_clients = true;
    read_all();
    raftnode_refuse_queued(node, ERR_PERMISSION_DENIED);
}

/* The undo could not plan again, because the history no longer has its
 * moment. */
TEST(test_denied_part_outlasts_the_history)
{
    write_first_part(UNDO "X-Undo-To: 21\r\n" E);
    compact_all();
    deny_next_part();
    r->c->nodes[1].node->holds_clients = false;
    pass_ticks(10);
    read_all();
    assert_int_equal(kvstore_len(store_of()), 20);
    assert_int_equal(count("\r\n0\r\n\r\n"), 1);
}

TEST(test_part_that_is_denied_all_the_time)
{
    write_first_part(UNDO "X-Undo-To: 21\r\n" E);
    compact_all();
    for (int i = 0; i < 30; i++) {
        deny_next_part();
        api_pass(0);
    }
    assert_int_equal(kvstore_len(store_of()), 9);
    assert_false(machine_of(r->c->nodes[1].node)->has_large_undo);
}

TEST(test_node_stops_during_an_undo_without_client)
{
    write_first_part(UNDO "X-Undo-To: 21\r\n" E);
    r->c->nodes[1].node->holds_clients = true;
    api_release(&end);
    go_on();
    httpapi_drain(r->api);
    assert_true(httpapi_is_busy(r->api));
    api_close();
    assert_false(machine_of(r->c->nodes[1].node)->has_large_undo);
}

/* The undo ends after its first part, as if its node had stopped. The history
 * is far above its limit by then. */
TEST(test_interrupted_undo_can_be_repeated)
{
    write_first_part(UNDO "X-Undo-To: 21\r\n" E);
    machine_of(r->c->nodes[1].node)->retention.bytes = MiB;
    for (int i = 0; i < 30; i++) {
        deny_next_part();
        api_pass(0);
    }
    r->c->nodes[1].node->holds_clients = false;
    api_release(&end);
    pass_ticks(30);
    assert_int_equal(kvstore_len(store_of()), 9);

    api_dial(&end, SIZE_MAX);
    api_send(&end, UNDO "X-Undo-To: 21\r\n" E);
    read_all();
    assert_int_equal(kvstore_len(store_of()), 20);
    pass_ticks(30);
    assert_true(kvstore_compacted(store_of()) > 21);
}

/* There is room for the first part, but not for all. */
TEST(test_undo_without_room_does_not_begin)
{
    struct kv_machine *m = machine_of(r->c->nodes[1].node);

    put_many(20);
    delete_all("/p/", "/q");
    m->store_bytes = kvstore_memory(m->store) + 12 * MiB;
    expect_error(UNDO "X-Undo-To: 21\r\n" DRY_RUN E, 507, "raftexample import");
    expect_error(UNDO "X-Undo-To: 21\r\n" E, 507, "export --at");
    kvstore_set_max_data(m->store, 12 * MiB);
    expect_error(UNDO "X-Undo-To: 21\r\n" E, 507, "raise --max-data");
    assert_int_equal(kvstore_len(store_of()), 0);
}

/* The old versions are dropped because others need the memory: first before the
 * undo writes, then after it. */
TEST(test_old_versions_are_dropped)
{
    struct kvstore *store = machine_of(r->c->nodes[1].node)->store;

    put_many(2);
    delete_all("/p/", "/q");
    undo_half(UNDO "X-Undo-To: 3\r\n" E);
    put("/q", "");
    assert_int_equal(kvstore_limit_lists(store, 0), 1);
    go_on();
    assert_int_equal(count("HTTP/1.1 503 "), 1);
    assert_int_equal(kvstore_len(store), 1);
    api_release(&end);

    undo_half(UNDO "X-Undo-To: 3\r\n" E);
    (void)httpapi_turn(r->api);
    sim_settle(r->c);
    assert_int_equal(kvstore_len(store), 3);
    assert_int_equal(kvstore_limit_lists(store, 0), 1);
    go_on();
    assert_int_equal(count("HTTP/1.1 504 "), 1);
    assert_int_equal(count("the undo has written keys"), 1);
}

/* --- clients and nodes that end --- */

TEST(test_client_that_leaves)
{
    put("/p", "a");
    put("/p", "b");
    undo_half(UNDO "X-Undo-To: 2\r\n" E);
    api_release(&end);
    go_on();
    expect_pair("/p", "b", 0);

    /* The client leaves while its write waits in the node. */
    undo_half(UNDO "X-Undo-To: 2\r\n" E);
    (void)httpapi_turn(r->api);
    api_release(&end);
    go_on();
    assert_int_equal(r->outcome, -ECANCELED);
    expect_pair("/p", "b", 0);
}

TEST(test_node_that_stops)
{
    put("/p", "a");
    put("/p", "b");
    undo_half(UNDO "X-Undo-To: 2\r\n" E);
    (void)httpapi_turn(r->api);
    api_close();
    go_on();
    expect_pair("/p", "b", 0);
}
