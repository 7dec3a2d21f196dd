/* Check that members of different clusters never exchange messages, that
 * members of one cluster always may, and that the text of a hello is parsed as
 * it was written. There is a table of all pairs of states, which must be
 * symmetric, and texts with one error each. */

#include "proto/peer_hello.h"

#include "tests/lib/test.h"

#define ID_A "000102030405060708090a0b0c0d0e0f"
#define ID_B "f00102030405060708090a0b0c0d0e0f"

static struct hello hello_of(const char *text)
{
    struct hello h;

    assert_int_equal(
        hello_parse((struct bytes){(const uint8_t *)text, strlen(text)}, &h),
        0);
    h.id = 2;
    return h;
}

/* Everything that a node can state about its cluster. */
enum state {
    SILENT,  /* a Go node */
    UNKNOWN, /* the node does not know its cluster */
    NONE,    /* a cluster without an identity: new, or kept at level 1 */
    HAS_A,   /* some members may lack the identity */
    HAS_B,
    ALL_A, /* every member has the identity */
    ALL_B,
    THREE_A, /* has a log that Go nodes cannot read */
    NEW_3,   /* new cluster that Go nodes cannot join */
    AWAITS,  /* lets member 2 connect without an identity */
    STATES,
};

static const char *const texts[STATES] = {
    [SILENT] = "",
    [UNKNOWN] = "takes=2 process=0000000000000001 level=0",
    [NONE] = "takes=2 process=0000000000000001 level=1",
    [HAS_A] = "takes=2 process=0000000000000001 level=1 identity=" ID_A,
    [HAS_B] = "takes=2 process=0000000000000001 level=1 identity=" ID_B,
    [ALL_A] = "takes=2 process=0000000000000001 level=2 identity=" ID_A,
    [ALL_B] = "takes=2 process=0000000000000001 level=2 identity=" ID_B,
    [THREE_A] = "takes=3 process=0000000000000001 level=3 identity=" ID_A
                " client=http://h:1",
    [NEW_3] = "takes=3 process=0000000000000001 level=3",
    [AWAITS] = "takes=3 process=0000000000000001 level=3 identity=" ID_A
               " awaits=a1b2c3,2 data=123456789 binds=1 named=3"
               " checked=17 sum=4000000000 clients=http://a:1,http://b:2",
};

/* Return the hello of a node of this release. */
static struct hello hello_in(int state)
{
    struct hello h = hello_of(texts[state]);

    h.release = state == SILENT ? 0 : HELLO_RELEASE;
    return h;
}

#define OK    HELLO_WELCOME
#define OTHER HELLO_OTHER_CLUSTER
#define ITS   HELLO_PEER_IS_NEW
#define OWN   HELLO_SELF_IS_NEW
#define OLD   HELLO_PEER_IS_OLD
#define AGED  HELLO_SELF_IS_OLD

static const enum hello_verdict table[STATES][STATES] = {
    /* self        SILENT UNKNOWN NONE HAS_A  HAS_B  ALL_A  ALL_B  THREE_A
                   NEW_3  AWAITS */
    [SILENT] = {OK, OK, OK, OK, OK, OK, OK, AGED, AGED, AGED},
    [UNKNOWN] = {OK, OK, OK, OK, OK, OK, OK, AGED, AGED, AGED},
    [NONE] = {OK, OK, OK, OK, OK, OWN, OWN, OWN, AGED, AGED},
    [HAS_A] = {OK, OK, OK, OK, OK, OK, OTHER, AGED, AGED, AGED},
    [HAS_B] = {OK, OK, OK, OK, OK, OTHER, OK, OTHER, AGED, OTHER},
    [ALL_A] = {OK, OK, ITS, OK, OTHER, OK, OTHER, AGED, ITS, AGED},
    [ALL_B] = {OK, OK, ITS, OTHER, OK, OTHER, OK, OTHER, ITS, OTHER},
    [THREE_A] = {OLD, OLD, ITS, OLD, OTHER, OLD, OTHER, OK, ITS, OK},
    [NEW_3] = {OLD, OLD, OLD, OLD, OLD, OWN, OWN, OWN, OK, OK},
    [AWAITS] = {OLD, OLD, OLD, OLD, OTHER, OLD, OTHER, OK, OK, OK},
};

TEST(test_judge_all_pairs)
{
    for (int self = 0; self < STATES; self++) {
        for (int peer = 0; peer < STATES; peer++) {
            struct hello a = hello_in(self);
            struct hello b = hello_in(peer);

            if (hello_check(&a, &b) != table[self][peer]) {
                fail_msg("\"%s\" meets \"%s\": verdict %d", texts[self],
                         texts[peer], (int)hello_check(&a, &b));
            }
        }
    }
}

/* A node refuses each peer that refuses it. */
TEST(test_judge_is_symmetric)
{
    static const enum hello_verdict mirrored[] = {
        [HELLO_WELCOME] = HELLO_WELCOME,
        [HELLO_OTHER_CLUSTER] = HELLO_OTHER_CLUSTER,
        [HELLO_PEER_IS_NEW] = HELLO_SELF_IS_NEW,
        [HELLO_SELF_IS_NEW] = HELLO_PEER_IS_NEW,
        [HELLO_PEER_IS_OLD] = HELLO_SELF_IS_OLD,
        [HELLO_SELF_IS_OLD] = HELLO_PEER_IS_OLD,
    };

    for (int i = 0; i < STATES * STATES; i++) {
        struct hello a = hello_in(i / STATES);
        struct hello b = hello_in(i % STATES);

        assert_int_equal(hello_check(&a, &b), mirrored[hello_check(&b, &a)]);
    }
}

TEST(test_outdated_peer_is_refused_at_every_level)
{
    static const struct {
        const char *end; /* what follows "level=" */
        bool is_outdated;
    } cases[] = {
        {"3 identity=" ID_A " client=http://a:1", true},       /* release 0.2 */
        {"3 identity=" ID_A " binds=1 users=1 named=1", true}, /* 0.3 */
        {"3 identity=" ID_A " binds=1 users=1 named=1 release=7", true},
        {"1 release=7", true},
        {"0 release=7", true}, /* it is joining */
        {"3 identity=" ID_A " binds=1 users=1 named=1 release=8", true},
        {"0 binds=1 users=1 named=1 release=8", true}, /* it is joining */
        {"3 identity=" ID_A " binds=1 named=1 release=9", false},
        {"3 identity=" ID_A " release=10", false},
        {"0 client=http://a:1", false}, /* a process without a node */
    };
    char text[HELLO_TEXT_SIZE];

    for_each_row (i, cases) {
        (void)snprintf(text, sizeof(text),
                       "takes=3 process=0000000000000001 level=%s",
                       cases[i].end);
        struct hello peer = hello_of(text);

        for (int k = SILENT + 1; k < STATES; k++) {
            struct hello self = hello_in(k);

            assert_int_equal(hello_check(&self, &peer) == HELLO_OUTDATED,
                             cases[i].is_outdated);
        }
    }
}

TEST(test_text_survives)
{
    char text[HELLO_TEXT_SIZE];

    for (int i = SILENT + 1; i < STATES; i++) {
        struct hello h = hello_of(texts[i]);

        hello_print(&h, text);
        assert_string_equal(text, texts[i]);
    }
    hello_print(
        &(struct hello){.takes = 999999999999999999,
                        .process = UINT64_MAX,
                        .cluster = {.level = 999999999999999999, .id = {255}}},
        text);
    assert_int_equal(hello_of(text).takes, 999999999999999999);
    assert_true(hello_of(text).process == UINT64_MAX);
}

/* A URL that is too long counts as missing. */
TEST(test_client_url)
{
    static const char begin[] = "takes=3 process=0000000000000001 level=1";
    char text[2 * HELLO_TEXT_SIZE];

    (void)snprintf(text, sizeof(text), "%s client=http://h:1 more=1", begin);
    assert_string_equal(hello_of(text).client_url, "http://h:1");
    (void)snprintf(text, sizeof(text), "%s client=%0*d", begin, HELLO_URL_SIZE,
                   0);
    assert_string_equal(hello_of(text).client_url, "");
    assert_int_equal(hello_of(text).takes, 3);
}

TEST(test_name)
{
    static const char begin[] = "takes=3 process=0000000000000001 level=1";
    struct hello h = {.takes = 3,
                      .max_data = 5,
                      .name = "B\u00fcro 1 keys",
                      .keys = 6,
                      .room = 7,
                      .release = 8,
                      .delay_us = 9,
                      .offer_us = 10,
                      .ticket = 11};
    char text[2 * HELLO_TEXT_SIZE];

    hello_print(&h, text);
    assert_string_equal(hello_of(text).name, h.name);
    assert_int_equal(hello_of(text).max_data, 5);
    assert_int_equal(hello_of(text).keys, 6);
    assert_int_equal(hello_of(text).room, 7);
    assert_int_equal(hello_of(text).release, 8);
    assert_int_equal(hello_of(text).delay_us, 9);
    assert_int_equal(hello_of(text).offer_us, 10);
    assert_int_equal(hello_of(text).ticket, 11);
    (void)snprintf(text, sizeof(text), "%s name=%0*d", begin, HELLO_NAME_SIZE,
                   0);
    assert_string_equal(hello_of(text).name, "");
    assert_int_equal(hello_of(text).takes, 3);
}

/* Ids beyond HELLO_AWAITS_MAX are ignored. The longest text fits its buffer. */
TEST(test_awaits)
{
    char text[HELLO_TEXT_SIZE];
    int n = snprintf(text, sizeof(text),
                     "takes=3 process=0000000000000001 level=3 awaits=1");
    struct hello h = {.takes = UINT64_MAX, .cluster = {UINT64_MAX, {1}, 0}};
    char url[HELLO_URL_SIZE];

    for (int i = 2; i <= HELLO_AWAITS_MAX + 3; i++) {
        n += snprintf(text + n, sizeof(text) - (size_t)n, ",%x", (unsigned)i);
    }
    assert_int_equal(hello_of(text).awaits[0], 1);
    assert_int_equal(hello_of(text).awaits[HELLO_AWAITS_MAX - 1],
                     HELLO_AWAITS_MAX);
    memset(url, 'x', sizeof(url) - 1);
    url[sizeof(url) - 1] = '\0';
    memcpy(h.client_url, url, sizeof(url));
    memcpy(h.name, url, sizeof(h.name) - 1);
    memset(h.more_urls, 'x', sizeof(h.more_urls) - 1);
    h.max_data = h.disk = h.delay_us = h.offer_us = h.ticket = UINT64_C(1)
                                                               << 59;
    h.named = h.checked = h.sum = h.keys = h.room = h.release = UINT64_C(1)
                                                                << 59;
    for (size_t i = 0; i < HELLO_AWAITS_MAX; i++) {
        h.awaits[i] = h.peers.ids[i] = h.peers.kept[i] = UINT64_MAX;
    }
    h.list = h.kept = UINT64_C(1) << 59;
    h.upload = (struct hello_upload){UINT32_MAX, INT64_MAX, INT64_MAX};
    h.version = h.first_sum = h.is_behind = UINT64_C(1) << 59;
    h.archive = (struct hello_archive){INT64_MAX, INT64_MAX};
    h.protection = (struct hello_protection){INT64_MAX, INT64_MAX, UINT32_MAX};
    h.recorded = UINT64_C(1) << 59;
    h.history = UINT64_C(1) << 59;
    h.is_closed = 1;
    h.init = 1;
    h.rules = (struct hello_rules){{65536, UINT32_MAX, UINT32_MAX},
                                   {UINT64_C(1) << 32, UINT64_C(1) << 32}};
    h.is_listed = h.binds = true;
    h.restored = UINT64_C(1) << 59;
    hello_print(&h, text);
    assert_contains(text, "ffffffffffffffff,ffffffffffffffff");
    assert_contains(text, " signs=4294967296 trusts=4294967296");
}

/* The values follow all those of release 0.5, which ignores them. */
TEST(test_list_and_kept_indexes)
{
    struct hello h = {.takes = 3,
                      .offer_us = 1,
                      .list = 77,
                      .is_listed = 1,
                      .kept = 30,
                      .peers = {.ids = {2, 1001}, .kept = {31, 29}},
                      .upload = {5, 1798330000000000, 7}};
    char text[HELLO_TEXT_SIZE];
    struct hello got;

    hello_print(&h, text);
    assert_contains(
        text, " offer=1 list=77 listed=1 kept=30 peers=2,3e9 theirs=1f,1d");
    got = hello_of(text);
    assert_int_equal(got.list, 77);
    assert_int_equal(got.is_listed, 1);
    assert_int_equal(got.kept, 30);
    assert_memory_equal(&got.peers, &h.peers, sizeof(h.peers));
    assert_memory_equal(&got.upload, &h.upload, sizeof(h.upload));
}

/* The value follows all those of release 0.9, which ignores it. */
TEST(test_term_of_the_restore)
{
    struct hello h = {.takes = 3, .rules.secrets = {5, 6}, .restored = 1800};
    char text[HELLO_TEXT_SIZE];

    hello_print(&h, text);
    assert_contains(text, " trusts=6 restored=1800");
    assert_int_equal(hello_of(text).restored, 1800);
}

/* The values follow all those of release 0.7, which ignores them. */
TEST(test_protection_of_the_data)
{
    struct hello h = {.takes = 3,
                      .is_behind = 1,
                      .archive = {5, 6},
                      .protection = {7, 8, 13},
                      .recorded = 9,
                      .history = 10,
                      .init = 1,
                      .rules = {.sums = {11, 0, 12}}};
    char text[HELLO_TEXT_SIZE];

    hello_print(&h, text);
    assert_contains(text, " behind=1 archive=5 key=6 backup=7 archived=8");
    struct hello got = hello_of(text);

    assert_memory_equal(&got.archive, &h.archive, sizeof(h.archive));
    assert_memory_equal(&got.protection, &h.protection, sizeof(h.protection));
    assert_int_equal(got.recorded, 9);
    assert_int_equal(got.history, 10);
    assert_int_equal(got.init, 1);
    assert_int_equal(got.rules.sums[HELLO_TOKENS], 11);
    assert_int_equal(got.rules.sums[HELLO_PEER_CRL], 12);
}

/* The secrets follow all values of release 0.9, which ignores them. */
TEST(test_secrets)
{
    static const struct {
        struct hello_rules rules;
        const char *end;
    } cases[] = {
        {{.secrets = {0, 0}}, " written=13"},
        {{.secrets = {1, 0}}, " written=13 signs=1"},
        {{.secrets = {0x100000000, 7}},
         " written=13 signs=4294967296 trusts=7"},
    };

    for_each_row (i, cases) {
        const struct hello h = {
            .takes = 3, .protection.first_write = 13, .rules = cases[i].rules};
        char text[HELLO_TEXT_SIZE];

        hello_print(&h, text);
        assert_string_equal(strstr(text, " written="), cases[i].end);
        struct hello got = hello_of(text);

        assert_memory_equal(&got.rules, &h.rules, sizeof(h.rules));
    }
}

TEST(test_text_of_a_later_release)
{
    struct hello h = hello_of("takes=7 process=0000000000000abc level=3 "
                              "identity=" ID_A " more=1 things");

    assert_int_equal(h.takes, 7);
    assert_int_equal(h.process, 0xabc);
    assert_int_equal(h.cluster.level, 3);
    assert_int_equal(h.cluster.id[15], 15);
}

TEST(test_text_malformed)
{
    static const char *const bad[] = {
        "takes",
        "takes= process=0000000000000001 level=1",
        "takes=0 process=0000000000000001 level=1",
        "takes=1234567890123456789 process=0000000000000001 level=1",
        "takes=2 level=1",
        "takes=2 process=1 level=1",
        "takes=2 process=000000000000000G level=1",
        "takes=2 process=0000000000000001",
        "takes=2 process=0000000000000001 level=",
        "takes=2 process=0000000000000001 level=-1",
        "takes=2 process=0000000000000001 level=2 identity=00",
        "takes=2 process=0000000000000001 level=2 identity=" ID_A "0",
        "takes=3 process=0000000000000001 level=3 awaits=",
        "takes=3 process=0000000000000001 level=3 awaits=1,",
        "takes=3 process=0000000000000001 level=3 awaits=0",
        "takes=3 process=0000000000000001 level=3 data=",
        "takes=3 process=0000000000000001 level=3 data=5k",
        "takes=3 process=0000000000000001 level=3 binds=x",
        "takes=3 process=0000000000000001 level=3 named=x",
        "takes=3 process=0000000000000001 level=3 checked=x",
        "takes=3 process=0000000000000001 level=3 checked=1",
        "takes=3 process=0000000000000001 level=3 checked=1 sum=x",
        "takes=3 process=0000000000000001 level=3 keys=x",
        "takes=3 process=0000000000000001 level=3 room=x",
        "takes=3 process=0000000000000001 level=3 release=x",
        "takes=3 process=0000000000000001 level=3 release=5 disk=x",
        "takes=3 process=0000000000000001 level=3 delay=x",
        "takes=3 process=0000000000000001 level=3 delay=1 offer=",
        "takes=3 process=0000000000000001 level=3 turn=x",
        "takes=3 process=0000000000000001 level=3 list=x",
        "takes=3 process=0000000000000001 level=3 listed=x",
        "takes=3 process=0000000000000001 level=3 kept=x",
        "takes=3 process=0000000000000001 level=3 peers=x",
        "takes=3 process=0000000000000001 level=3 bucket=x",
        "takes=3 process=0000000000000001 level=3 uploaded=x",
        "takes=3 process=0000000000000001 level=3 gap=x",
        "takes=3 process=0000000000000001 level=3 version=x",
        "takes=3 process=0000000000000001 level=3 first=x",
        "takes=3 process=0000000000000001 level=3 behind=x",
        "takes=3 process=0000000000000001 level=3 archive=x",
        "takes=3 process=0000000000000001 level=3 key=x",
        "takes=3 process=0000000000000001 level=3 backup=x",
        "takes=3 process=0000000000000001 level=3 archived=x",
        "takes=3 process=0000000000000001 level=3 recorded=x",
        "takes=3 process=0000000000000001 level=3 history=x",
        "takes=3 process=0000000000000001 level=3 init=x",
        "takes=3 process=0000000000000001 level=3 closed=x",
        "takes=3 process=0000000000000001 level=3 tokens=x",
        "takes=3 process=0000000000000001 level=3 crl=x",
        "takes=3 process=0000000000000001 level=3 peercrl=x",
        "takes=3 process=0000000000000001 level=3 written=x",
        "takes=3 process=0000000000000001 level=3 signs=x",
        "takes=3 process=0000000000000001 level=3 signs=1 trusts=",
        "takes=3 process=0000000000000001 level=3 restored=x",
        "takes=3 process=0000000000000001 level=3 kept=1 peers=1 theirs=",
        "takes=3 process=0000000000000001 level=3 awaits=12345678123456781",
        " takes=2 process=0000000000000001 level=1",
    };

    for_each_row (i, bad) {
        struct bytes text = {(const uint8_t *)bad[i], strlen(bad[i])};
        struct hello h;

        if (hello_parse(text, &h) != ERR_MALFORMED) {
            fail_msg("accepted: \"%s\"", bad[i]);
        }
        assert_int_equal(h.takes, 0);
        assert_int_equal(h.cluster.level, 0);
    }
}

/* The last element of `awaits` also counts. */
TEST(test_awaited_by_a_full_list)
{
    struct hello self = {.takes = 3, .id = 1, .cluster = {3, {1}, 3}};
    struct hello peer = {
        .takes = 3, .release = HELLO_RELEASE, .id = 99, .cluster = {3, {0}, 0}};

    for (uint64_t i = 0; i < HELLO_AWAITS_MAX; i++) {
        self.awaits[i] = i + 2;
    }
    assert_int_equal(hello_check(&self, &peer), HELLO_PEER_IS_NEW);
    self.awaits[HELLO_AWAITS_MAX - 1] = 99;
    assert_int_equal(hello_check(&self, &peer), HELLO_WELCOME);
}
